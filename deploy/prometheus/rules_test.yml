# Test cases for rules.yml. Each alert has a case that fires it, and one that does not. To run them:
# promtool test rules rules_test.yml rules_days_test.yml
rule_files: [rules.yml]
evaluation_interval: 1m

tests:
  - name: ZajilRequestsFailFast fires at 2 % of failures
    interval: 1m
    input_series:
      - { series: 'zajil_http_api_requests_total{result="ok",instance="a"}', values: 0+98x120 }
      - { series: 'zajil_http_api_requests_total{result="server_error",instance="a"}', values: 0+2x120 }
    alert_rule_test:
      - eval_time: 90m
        alertname: ZajilRequestsFailFast
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: More than 1.4 % of the API requests in the last hour got a 5xx response.
              description: If this continues, a month's error budget will be used up in two days. Read `/readyz` on each node.
              runbook_url: docs/ALERTS.md#zajilrequestsfailfast

  - name: ZajilRequestsFailFast is silent at 1 %
    interval: 1m
    input_series:
      - { series: 'zajil_http_api_requests_total{result="ok",instance="a"}', values: 0+99x120 }
      - { series: 'zajil_http_api_requests_total{result="server_error",instance="a"}', values: 0+1x120 }
    alert_rule_test:
      - { eval_time: 90m, alertname: ZajilRequestsFailFast, exp_alerts: [] }

  - name: ZajilRequestsFailFast fires for a small shop from 15 failures
    interval: 1m
    input_series:
      - { series: 'zajil_http_api_requests_total{result="server_error"}', values: 0+1x20 }
    alert_rule_test:
      - { eval_time: 10m, alertname: ZajilRequestsFailFast, exp_alerts: [] }
      - eval_time: 20m
        alertname: ZajilRequestsFailFast
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: More than 1.4 % of the API requests in the last hour got a 5xx response.
              description: If this continues, a month's error budget will be used up in two days. Read `/readyz` on each node.
              runbook_url: docs/ALERTS.md#zajilrequestsfailfast

  - name: ZajilRequestsFailFast ends soon after the failures
    interval: 1m
    input_series:
      - { series: 'zajil_http_api_requests_total{result="ok",instance="a"}', values: 0+98x120 }
      - { series: 'zajil_http_api_requests_total{result="server_error",instance="a"}', values: 0+2x79 158x40 }
    alert_rule_test:
      - { eval_time: 75m, alertname: ZajilRequestsFailFast, exp_alerts: [ { exp_labels: { severity: page }, exp_annotations: { summary: "More than 1.4 % of the API requests in the last hour got a 5xx response.", description: "If this continues, a month's error budget will be used up in two days. Read `/readyz` on each node.", runbook_url: docs/ALERTS.md#zajilrequestsfailfast } } ] }
      - { eval_time: 90m, alertname: ZajilRequestsFailFast, exp_alerts: [] }

  - name: ZajilSendsAcceptedSlowly fires when 5 % of sends take longer
    interval: 1m
    input_series:
      - { series: 'zajil_http_request_duration_seconds_bucket{route="/integration/v1/messages/send",le="0.25",instance="a"}', values: 0+95x60 }
      - { series: 'zajil_http_request_duration_seconds_count{route="/integration/v1/messages/send",instance="a"}', values: 0+100x60 }
    alert_rule_test:
      - eval_time: 40m
        alertname: ZajilSendsAcceptedSlowly
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: More than 1 % of the API requests to send a message take longer than 250 ms.
              description: Either the disk or the database is slow, or the nodes are overloaded.
              runbook_url: docs/ALERTS.md#zajilsendsacceptedslowly

  - name: ZajilSendsAcceptedSlowly ignores slow requests that send nothing
    interval: 1m
    input_series:
      - { series: 'zajil_http_request_duration_seconds_bucket{route="/integration/v1/messages/send",le="0.25",instance="a"}', values: 0+100x60 }
      - { series: 'zajil_http_request_duration_seconds_count{route="/integration/v1/messages/send",instance="a"}', values: 0+100x60 }
      - { series: 'zajil_http_request_duration_seconds_bucket{route="/integration/v1/messages",le="0.25",instance="a"}', values: 0+0x60 }
      - { series: 'zajil_http_request_duration_seconds_count{route="/integration/v1/messages",instance="a"}', values: 0+100x60 }
    alert_rule_test:
      - { eval_time: 40m, alertname: ZajilSendsAcceptedSlowly, exp_alerts: [] }

  - name: ZajilMessagesStartLate fires after a short outage of login codes, among many other messages
    interval: 1m
    input_series:
      - { series: 'zajil_single_messages_total{lane="high",timing="in_time"}', values: 0+1x40 }
      - { series: 'zajil_single_messages_total{lane="high",timing="late"}', values: 0 0 30x38 }
      - { series: 'zajil_single_messages_overdue{lane="high"}', values: 0 30 0x38 }
      - { series: 'zajil_single_messages_total{lane="normal",timing="in_time"}', values: 0+9000x40 }
      - { series: 'zajil_single_messages_total{lane="normal",timing="late"}', values: 0x40 }
      - { series: 'zajil_single_messages_overdue{lane="normal"}', values: 0x40 }
    alert_rule_test:
      - eval_time: 20m
        alertname: ZajilMessagesStartLate
        exp_alerts:
          - exp_labels: { severity: ticket, lane: high }
            exp_annotations:
              summary: More than 1 % of the single messages with high priority are over 30 seconds late.
              description: Look for blocked or paused WhatsApp numbers in `zajil status`. Then check their rate limits, the CPU, and the latency of the disk or the database.
              runbook_url: docs/ALERTS.md#zajilmessagesstartlate
      - { eval_time: 35m, alertname: ZajilMessagesStartLate, exp_alerts: [] }

  - name: ZajilMessagesStartLate fires while late messages still wait
    interval: 1m
    input_series:
      - { series: 'zajil_single_messages_total{lane="normal",timing="in_time"}', values: 500x20 }
      - { series: 'zajil_single_messages_total{lane="normal",timing="late"}', values: 0x20 }
      - { series: 'zajil_single_messages_overdue{lane="normal"}', values: 30x20 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilMessagesStartLate
        exp_alerts:
          - exp_labels: { severity: ticket, lane: normal }
            exp_annotations:
              summary: More than 1 % of the single messages with normal priority are over 30 seconds late.
              description: Look for blocked or paused WhatsApp numbers in `zajil status`. Then check their rate limits, the CPU, and the latency of the disk or the database.
              runbook_url: docs/ALERTS.md#zajilmessagesstartlate

  - name: ZajilMessagesStartLate is silent at 0.5 %, and for a few messages
    interval: 1m
    input_series:
      - { series: 'zajil_single_messages_total{lane="normal",timing="in_time"}', values: 0+995x20 }
      - { series: 'zajil_single_messages_total{lane="normal",timing="late"}', values: 0+5x20 }
      - { series: 'zajil_single_messages_overdue{lane="normal"}', values: 0x20 }
      - { series: 'zajil_single_messages_total{lane="high",timing="in_time"}', values: 0x20 }
      - { series: 'zajil_single_messages_total{lane="high",timing="late"}', values: 0 3x19 }
      - { series: 'zajil_single_messages_overdue{lane="high"}', values: 3x20 }
    alert_rule_test:
      - { eval_time: 20m, alertname: ZajilMessagesStartLate, exp_alerts: [] }

  - name: ZajilOutage fires after 6 minutes, also across a takeover
    interval: 1m
    input_series:
      - { series: 'zajil_instances_faulty{cause="outage",instance="a"}', values: 1 1 0x9 }
      - { series: 'zajil_instances_faulty{cause="outage",instance="b"}', values: 0 0 0 1x9 }
    alert_rule_test:
      - eval_time: 6m
        alertname: ZajilOutage
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: 1 of your WhatsApp numbers cannot send, because WhatsApp is unreachable or failing.
              description: The messages stay in the queue, and may expire there. Run `zajil status` to find the numbers.
              runbook_url: docs/ALERTS.md#zajiloutage

  - name: ZajilOutage ignores a short fault, and other causes
    interval: 1m
    input_series:
      - { series: 'zajil_instances_faulty{cause="outage",instance="a"}', values: 0x6 1 1 1 }
      - { series: 'zajil_instances_faulty{cause="failing",instance="a"}', values: 1x9 }
    alert_rule_test:
      - { eval_time: 9m, alertname: ZajilOutage, exp_alerts: [] }

  - name: ZajilCallbacksStopped fires after 3 minutes, also if the instance moves
    interval: 1m
    input_series:
      - { series: 'zajil_instances_faulty{cause="callbacks_stopped",instance="a"}', values: 1 1 0x9 }
      - { series: 'zajil_instances_faulty{cause="callbacks_stopped",instance="b"}', values: 0 0 1x9 }
    alert_rule_test:
      - eval_time: 3m
        alertname: ZajilCallbacksStopped
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: Meta's callbacks (delivery receipts and replies) have stopped arriving for 1 of your WhatsApp numbers.
              description: Zajil cannot see who opts out by replying STOP, so by default it has paused marketing messages on these numbers. Run `zajil status` to find the numbers.
              runbook_url: docs/ALERTS.md#zajilcallbacksstopped

  - name: ZajilCallbacksStopped ignores a short fault, and other causes
    interval: 1m
    input_series:
      - { series: 'zajil_instances_faulty{cause="callbacks_stopped",instance="a"}', values: 0x6 1 1 1 }
      - { series: 'zajil_instances_faulty{cause="outage",instance="a"}', values: 1x9 }
    alert_rule_test:
      - { eval_time: 9m, alertname: ZajilCallbacksStopped, exp_alerts: [] }

  - name: ZajilMessagesFail fires after 3 minutes, also if the instance moves
    interval: 1m
    input_series:
      - { series: 'zajil_instances_faulty{cause="failing",instance="a"}', values: 1 1 0x9 }
      - { series: 'zajil_instances_faulty{cause="failing",instance="b"}', values: 0 0 1x9 }
    alert_rule_test:
      - eval_time: 3m
        alertname: ZajilMessagesFail
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: Nearly all messages are failing on 1 of your WhatsApp numbers.
              description: Zajil does not retry the failed messages. Run `zajil status` to find the numbers, and `zajil number show NAME` to see the error.
              runbook_url: docs/ALERTS.md#zajilmessagesfail

  - name: ZajilMessagesFail ignores a short fault, and other causes
    interval: 1m
    input_series:
      - { series: 'zajil_instances_faulty{cause="failing",instance="a"}', values: 0x6 1 1 1 }
      - { series: 'zajil_instances_faulty{cause="outage",instance="a"}', values: 1x9 }
    alert_rule_test:
      - { eval_time: 9m, alertname: ZajilMessagesFail, exp_alerts: [] }

  - name: ZajilNoCallbacks fires after 3 minutes, also if the instance moves
    interval: 1m
    input_series:
      - { series: 'zajil_instances_faulty{cause="no_callbacks",instance="a"}', values: 1 1 0x9 }
      - { series: 'zajil_instances_faulty{cause="no_callbacks",instance="b"}', values: 0 0 1x9 }
    alert_rule_test:
      - eval_time: 3m
        alertname: ZajilNoCallbacks
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: Zajil has never received a callback (a delivery receipt or a reply) from Meta for 1 of your WhatsApp numbers.
              description: Zajil cannot see who opts out by replying STOP, so by default the marketing messages of these numbers wait. Their setup is probably incomplete. Run `zajil status` to find the numbers.
              runbook_url: docs/ALERTS.md#zajilnocallbacks

  - name: ZajilNoCallbacks ignores a short fault, and other causes
    interval: 1m
    input_series:
      - { series: 'zajil_instances_faulty{cause="no_callbacks",instance="a"}', values: 0x6 1 1 1 }
      - { series: 'zajil_instances_faulty{cause="outage",instance="a"}', values: 1x9 }
    alert_rule_test:
      - { eval_time: 9m, alertname: ZajilNoCallbacks, exp_alerts: [] }

  - name: ZajilTemplateHeld fires after 5 minutes, also if the instance moves
    interval: 1m
    input_series:
      - { series: 'zajil_instances_faulty{cause="template_held",instance="a"}', values: 1 1 0x9 }
      - { series: 'zajil_instances_faulty{cause="template_held",instance="b"}', values: 0 0 1x9 }
    alert_rule_test:
      - eval_time: 5m
        alertname: ZajilTemplateHeld
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: Messages are waiting on 1 of your WhatsApp numbers, because Meta has paused, disabled or rejected their template.
              description: Run `zajil status` to find the numbers, and `zajil number check NAME` to find the template.
              runbook_url: docs/ALERTS.md#zajiltemplateheld

  - name: ZajilTemplateHeld ignores a short fault, and other causes
    interval: 1m
    input_series:
      - { series: 'zajil_instances_faulty{cause="template_held",instance="a"}', values: 0x6 1 1 1 }
      - { series: 'zajil_instances_faulty{cause="outage",instance="a"}', values: 1x9 }
    alert_rule_test:
      - { eval_time: 9m, alertname: ZajilTemplateHeld, exp_alerts: [] }

  - name: ZajilCallbacksFail fires at 20 %
    interval: 1m
    input_series:
      - { series: 'zajil_http_requests_total{route="/webhooks/{channel}/{app}",code="200"}', values: 0+80x90 }
      - { series: 'zajil_http_requests_total{route="/webhooks/{channel}/{app}",code="503"}', values: 0+20x90 }
      - { series: 'zajil_http_requests_total{route="/integration/v1/webhooks/{id}",code="200"}', values: 0+50x90 }
    alert_rule_test:
      - eval_time: 30m
        alertname: ZajilCallbacksFail
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: Zajil responds with 5xx to more than 10 % of Meta's callbacks.
              description: Meta retries the failed callbacks later, so delivery receipts, replies and opt-outs arrive late.
              runbook_url: docs/ALERTS.md#zajilcallbacksfail

  - name: ZajilCallbacksFail ignores the requests of customers
    interval: 1m
    input_series:
      - { series: 'zajil_http_requests_total{route="/webhooks/{channel}/{app}",code="200"}', values: 0+90x90 }
      - { series: 'zajil_http_requests_total{route="/integration/v1/webhooks/{id}",code="503"}', values: 0+50x90 }
    alert_rule_test:
      - { eval_time: 30m, alertname: ZajilCallbacksFail, exp_alerts: [] }

  - name: ZajilNothingIsSent fires when messages wait and none is submitted
    interval: 1m
    input_series:
      - { series: 'zajil_queue_messages{state="pending",instance="a"}', values: 7x60 }
      - { series: 'zajil_queue_oldest_age_seconds{instance="a"}', values: 0+60x60 }
      - { series: 'zajil_pacing_tokens_granted_total{instance="a"}', values: 100x60 }
    alert_rule_test:
      - eval_time: 30m
        alertname: ZajilNothingIsSent
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: Zajil has sent nothing to WhatsApp for 10 minutes, although messages are waiting.
              description: "Messages in the queues: 7. Check whether the WhatsApp numbers that should send them are paused."
              runbook_url: docs/ALERTS.md#zajilnothingissent

  - name: ZajilNothingIsSent is silent while messages are submitted
    interval: 1m
    input_series:
      - { series: 'zajil_queue_messages{state="pending",instance="a"}', values: 7x60 }
      - { series: 'zajil_queue_oldest_age_seconds{instance="a"}', values: 0+60x60 }
      - { series: 'zajil_pacing_tokens_granted_total{instance="a"}', values: 100+1x60 }
    alert_rule_test:
      - { eval_time: 30m, alertname: ZajilNothingIsSent, exp_alerts: [] }

  - name: ZajilNothingIsSent ignores drafts of batches
    interval: 1m
    input_series:
      - { series: 'zajil_queue_messages{state="pending",instance="a"}', values: 0x60 }
      - { series: 'zajil_queue_messages{state="draft",instance="a"}', values: 7x60 }
      - { series: 'zajil_queue_oldest_age_seconds{instance="a"}', values: 0x60 }
      - { series: 'zajil_pacing_tokens_granted_total{instance="a"}', values: 100x60 }
    alert_rule_test:
      - { eval_time: 30m, alertname: ZajilNothingIsSent, exp_alerts: [] }

  - name: ZajilInstancesClose fires when 4 of 20 instances lose their session
    interval: 1m
    input_series:
      - { series: 'zajil_instance_transitions_total{to="close",instance="a"}', values: 0x30 0+1x4 4x30 }
      - { series: 'zajil_instances_running{instance="a"}', values: 20x60 }
    alert_rule_test:
      - eval_time: 36m
        alertname: ZajilInstancesClose
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: More than 10 % of your active WhatsApp numbers lost their connection to WhatsApp within 10 minutes.
              description: WhatsApp may be banning your numbers, or the nodes cannot reach WhatsApp. Pause the running campaigns, and search the log for `session ended`.
              runbook_url: docs/ALERTS.md#zajilinstancesclose

  - name: ZajilInstancesClose ignores one of 20, and idle instances whose actors stop
    interval: 1m
    input_series:
      - { series: 'zajil_instance_transitions_total{to="close",instance="a"}', values: 0x30 1x30 }
      - { series: 'zajil_instances_running{instance="a"}', values: 20x30 11x30 }
    alert_rule_test:
      - { eval_time: 36m, alertname: ZajilInstancesClose, exp_alerts: [] }

  - name: ZajilSendingRestricted fires when marketing messages are restricted
    interval: 1m
    input_series:
      - { series: 'zajil_instances_restricted{scope="marketing",instance="a"}', values: 0x5 2x30 }
      - { series: 'zajil_instances_restricted_by_block{scope="marketing",instance="a"}', values: 0x35 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilSendingRestricted
        exp_alerts:
          - exp_labels: { severity: ticket, scope: marketing }
            exp_annotations:
              summary: "WhatsApp restricts what 2 of your numbers may send (scope: marketing)."
              description: The affected messages stay in the queue, and may expire there. Run `zajil status` to find the numbers, and `zajil number show NAME` to see why a number is restricted and until when.
              runbook_url: docs/ALERTS.md#zajilsendingrestricted

  - name: ZajilSendingRestricted leaves a refused token to ZajilSendingBlocked
    interval: 1m
    input_series:
      - { series: 'zajil_instances_restricted{scope="instance",instance="a"}', values: 1x30 }
      - { series: 'zajil_instances_restricted_by_block{scope="instance",instance="a"}', values: 1x30 }
    alert_rule_test:
      - { eval_time: 20m, alertname: ZajilSendingRestricted, exp_alerts: [] }

  - name: ZajilSendingRestricted ignores a paused template
    interval: 1m
    input_series:
      - { series: 'zajil_instances_restricted{scope="template",instance="a"}', values: 1x30 }
      - { series: 'zajil_instances_restricted_by_block{scope="template",instance="a"}', values: 0x30 }
    alert_rule_test:
      - { eval_time: 20m, alertname: ZajilSendingRestricted, exp_alerts: [] }

  - name: ZajilSendingBlocked fires when a token is refused
    interval: 1m
    input_series:
      - { series: 'zajil_instances_blocked{reason="invalid_token",instance="a"}', values: 0x5 2x30 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilSendingBlocked
        exp_alerts:
          - exp_labels: { severity: page, reason: invalid_token }
            exp_annotations:
              summary: "Meta is rejecting all messages or all templates from 2 of your WhatsApp numbers (reason: invalid_token)."
              description: The messages stay in the queue until somebody fixes the cause. Run `zajil status` to find the numbers, and `zajil number show NAME` to see what to do.
              runbook_url: docs/ALERTS.md#zajilsendingblocked

  - name: ZajilSendingBlocked ignores a refusal that ends within a minute
    interval: 1m
    input_series:
      - { series: 'zajil_instances_blocked{reason="invalid_token",instance="a"}', values: 0x8 1 0x20 }
    alert_rule_test:
      - { eval_time: 10m, alertname: ZajilSendingBlocked, exp_alerts: [] }

  - name: ZajilChannelWarning fires after one warning
    interval: 1m
    input_series:
      - { series: 'zajil_channel_warnings_total{kind="ban_scheduled",instance="a"}', values: 0x5 1x30 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilChannelWarning
        exp_alerts:
          - exp_labels: { severity: ticket, kind: ban_scheduled }
            exp_annotations:
              summary: "Meta has sent a warning about one of your WhatsApp numbers (kind: ban_scheduled)."
              description: Meta may restrict or ban the number next. Run `zajil status` to find the number.
              runbook_url: docs/ALERTS.md#zajilchannelwarning

  - name: ZajilChannelWarning ignores earlier warnings, and those about the setup
    interval: 1m
    input_series:
      - { series: 'zajil_channel_warnings_total{kind="token_ends",instance="a"}', values: 0x5 1x30 }
      - { series: 'zajil_channel_warnings_total{kind="ban_scheduled",instance="a"}', values: 1x30 }
    alert_rule_test:
      - { eval_time: 10m, alertname: ZajilChannelWarning, exp_alerts: [] }

  - name: ZajilInstanceStalled fires when instances send nothing without a reason
    interval: 1m
    input_series:
      - { series: 'zajil_instances_stalled{instance="a"}', values: 0x5 2x30 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilInstanceStalled
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: Sending has been stuck for a minute on 2 of your WhatsApp numbers, although messages are ready to be sent.
              description: Either Zajil is waiting for its disk or database, or it cannot tell why sending is stuck. Run `zajil status` to find the numbers.
              runbook_url: docs/ALERTS.md#zajilinstancestalled

  - name: ZajilInstanceStalled ignores a stall that has ended
    interval: 1m
    input_series:
      - { series: 'zajil_instances_stalled{instance="a"}', values: 0x3 1x2 0x20 }
    alert_rule_test:
      - { eval_time: 10m, alertname: ZajilInstanceStalled, exp_alerts: [] }

  - name: ZajilPhoneNeedsAttention fires when phones are banned
    interval: 1m
    input_series:
      - { series: 'zajil_linked_phones{state="banned",instance="a"}', values: 0x5 2x60 }
    alert_rule_test:
      - eval_time: 30m
        alertname: ZajilPhoneNeedsAttention
        exp_alerts:
          - exp_labels: { severity: ticket, state: banned }
            exp_annotations:
              summary: "2 of your linked phones cannot send (state: banned)."
              description: Run `zajil status` to find the phones, and `zajil number show NAME` to see what to do.
              runbook_url: docs/ALERTS.md#zajilphoneneedsattention

  - name: ZajilPhoneNeedsAttention ignores phones that were never paired
    interval: 1m
    input_series:
      - { series: 'zajil_linked_phones{state="unpaired",instance="a"}', values: 2x60 }
    alert_rule_test:
      - { eval_time: 30m, alertname: ZajilPhoneNeedsAttention, exp_alerts: [] }

  - name: ZajilPhoneOffline fires when phones stay offline
    interval: 1m
    input_series:
      - { series: 'zajil_linked_phones{state="offline",instance="a"}', values: 0x5 2x60 }
    alert_rule_test:
      - eval_time: 30m
        alertname: ZajilPhoneOffline
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: 2 of your linked phones cannot connect to WhatsApp.
              description: The messages of these phones stay in the queue. Run `zajil number show NAME` to see the cause.
              runbook_url: docs/ALERTS.md#zajilphoneoffline

  - name: ZajilPhoneOffline ignores a few minutes without a connection
    interval: 1m
    input_series:
      - { series: 'zajil_linked_phones{state="offline",instance="a"}', values: 0x25 2x30 }
    alert_rule_test:
      - { eval_time: 30m, alertname: ZajilPhoneOffline, exp_alerts: [] }

  - name: ZajilWebClientOutdated fires when WhatsApp announces the end
    interval: 1m
    input_series:
      - { series: 'zajil_web_client_expiring{instance="a"}', values: 0x5 1x60 }
    alert_rule_test:
      - eval_time: 30m
        alertname: ZajilWebClientOutdated
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: WhatsApp rejects the version of WhatsApp Web that Zajil uses for linked phones, or soon will.
              description: Linked phones cannot reconnect with a rejected version. Set `web.client_version` to `auto` or to a current version.
              runbook_url: docs/ALERTS.md#zajilwebclientoutdated

  - name: ZajilWebClientOutdated ignores a refusal that a new version ends
    interval: 1m
    input_series:
      - { series: 'zajil_linked_phones{state="client_outdated",instance="a"}', values: 0x28 2 0x30 }
    alert_rule_test:
      - { eval_time: 30m, alertname: ZajilWebClientOutdated, exp_alerts: [] }

  - name: ZajilPhoneMessagesFail fires when many messages are malformed
    interval: 1m
    input_series:
      - { series: 'zajil_web_refusals_total{code="479",instance="a"}', values: 0+2x60 }
    alert_rule_test:
      - eval_time: 30m
        alertname: ZajilPhoneMessagesFail
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: WhatsApp rejects messages from your linked phones as malformed, or Zajil cannot decrypt the messages that they receive.
              description: WhatsApp may have changed its protocol, so upgrade Zajil.
              runbook_url: docs/ALERTS.md#zajilphonemessagesfail

  - name: ZajilPhoneMessagesFail ignores numbers that are not on WhatsApp
    interval: 1m
    input_series:
      - { series: 'zajil_web_refusals_total{code="404",instance="a"}', values: 0+2x60 }
    alert_rule_test:
      - { eval_time: 30m, alertname: ZajilPhoneMessagesFail, exp_alerts: [] }

  - name: ZajilBatchPaused fires when a batch pauses by itself
    interval: 1m
    input_series:
      - { series: 'zajil_batch_auto_pauses_total{rule="same_failure",instance="a"}', values: 0x5 1x30 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilBatchPaused
        exp_alerts:
          - exp_labels: { severity: ticket, rule: same_failure }
            exp_annotations:
              summary: "Zajil has paused a campaign automatically (rule: same_failure)."
              description: The campaign stays paused until somebody resumes it. Find its id in the log, and run `zajil campaign show ID` to see the cause.
              runbook_url: docs/ALERTS.md#zajilbatchpaused

  - name: ZajilBatchPaused ignores earlier pauses
    interval: 1m
    input_series:
      - { series: 'zajil_batch_auto_pauses_total{rule="same_failure",instance="a"}', values: 3x30 }
    alert_rule_test:
      - { eval_time: 10m, alertname: ZajilBatchPaused, exp_alerts: [] }

  - name: ZajilAccessTokenEnds fires after a daily check finds an expiring token
    interval: 1m
    input_series:
      - { series: 'zajil_cloud_ending_tokens_total{instance="a"}', values: 0x5 1x30 }
    alert_rule_test:
      - eval_time: 20m
        alertname: ZajilAccessTokenEnds
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: The Meta access token of one of your WhatsApp numbers expires within 14 days.
              description: The number cannot send once its token has expired. Run `zajil status` to find the number, and replace the token. The alert ends within 25 hours after that.
              runbook_url: docs/ALERTS.md#zajilaccesstokenends

  - name: ZajilWebhooksRefused fires when many events are refused
    interval: 1m
    input_series:
      - { series: 'zajil_webhook_posts_refused_total{instance="a"}', values: 0+5x60 }
    alert_rule_test:
      - eval_time: 45m
        alertname: ZajilWebhooksRefused
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: Zajil is rejecting Meta's callbacks, because their signatures do not match the app secret.
              description: Delivery receipts, replies and opt-outs are not getting through, but Meta retries them for several days. Check whether somebody has reset the app secret at Meta.
              runbook_url: docs/ALERTS.md#zajilwebhooksrefused

  - name: ZajilWebhooksRefused ignores a few forged events
    interval: 1m
    input_series:
      - { series: 'zajil_webhook_posts_refused_total{instance="a"}', values: 0x10 5x50 }
    alert_rule_test:
      - { eval_time: 45m, alertname: ZajilWebhooksRefused, exp_alerts: [] }

  - name: ZajilWebhookBehind fires when a webhook gets nothing
    interval: 1m
    input_series:
      - { series: 'zajil_webhook_behind_seconds{instance="a"}', values: 0+60x30 }
    alert_rule_test:
      - eval_time: 25m
        alertname: ZajilWebhookBehind
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: A webhook accepts no events, or receives them more than 15 minutes late.
              description: The receiving application is down or too slow. Run `zajil status` to find the webhook.
              runbook_url: docs/ALERTS.md#zajilwebhookbehind

  - name: ZajilWebhookBehind fires after five minutes of an outage
    interval: 1m
    input_series:
      - { series: 'zajil_webhook_endpoints_in_outage{instance="a"}', values: 1x30 }
    alert_rule_test:
      - eval_time: 6m
        alertname: ZajilWebhookBehind
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: A webhook accepts no events, or receives them more than 15 minutes late.
              description: The receiving application is down or too slow. Run `zajil status` to find the webhook.
              runbook_url: docs/ALERTS.md#zajilwebhookbehind

  - name: ZajilWebhookBehind ignores a backlog of ten minutes
    interval: 1m
    input_series:
      - { series: 'zajil_webhook_behind_seconds{instance="a"}', values: 600x30 }
    alert_rule_test:
      - { eval_time: 25m, alertname: ZajilWebhookBehind, exp_alerts: [] }

  - name: ZajilWebhookGap fires after a gap
    interval: 1m
    input_series:
      - { series: 'zajil_webhook_gaps_total{instance="a"}', values: 0x5 1x10 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilWebhookGap
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: A webhook may have missed events, because Zajil could not deliver them within 7 days.
              description: Search the log for `may miss events` to find the webhook. `zajil webhook show ID` shows the period from which events may be missing.
              runbook_url: docs/ALERTS.md#zajilwebhookgap

  - name: ZajilWebhookGap ends after two hours
    interval: 1m
    input_series:
      - { series: 'zajil_webhook_gaps_total{instance="a"}', values: 0x5 1x180 }
    alert_rule_test:
      - { eval_time: 3h, alertname: ZajilWebhookGap, exp_alerts: [] }

  - name: ZajilGraphVersionEnds fires 90 days before the end
    interval: 1m
    input_series:
      - { series: 'zajil_cloud_api_version_end_time_seconds{instance="a"}', values: 7776000x20 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilGraphVersionEnds
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: Within 90 days, Meta will retire the version of the Graph API that Zajil uses.
              description: Upgrade Zajil. Otherwise, Meta will handle Zajil's requests with a newer version of the API, which may behave differently.
              runbook_url: docs/ALERTS.md#zajilgraphversionends

  - name: ZajilGraphVersionEnds is silent a year before the end
    interval: 1m
    input_series:
      - { series: 'zajil_cloud_api_version_end_time_seconds{instance="a"}', values: 31536000x20 }
    alert_rule_test:
      - { eval_time: 10m, alertname: ZajilGraphVersionEnds, exp_alerts: [] }

  - name: ZajilActorQuarantined fires when the first actor is quarantined
    interval: 1m
    input_series:
      - { series: 'zajil_actors_quarantined_total{actor="instance",instance="a"}', values: 0x5 1x30 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilActorQuarantined
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations:
              summary: A WhatsApp number on node a has stopped sending because of repeated internal errors.
              description: The number's messages stay in the queue. Search the log for `quarantined`, fix the cause, and then run `zajil number connect NAME`.
              runbook_url: docs/ALERTS.md#zajilactorquarantined

  - name: ZajilActorQuarantined ignores actors that were quarantined earlier
    interval: 1m
    input_series:
      - { series: 'zajil_actors_quarantined_total{actor="instance",instance="a"}', values: 3x30 }
    alert_rule_test:
      - { eval_time: 25m, alertname: ZajilActorQuarantined, exp_alerts: [] }

  - name: ZajilMessagesDamaged fires while messages cannot be read
    interval: 1m
    input_series:
      - { series: 'zajil_instances_damaged{job="zajil",instance="a"}', values: 0x5 2x30 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilMessagesDamaged
        exp_alerts:
          - exp_labels: { severity: page, job: zajil, instance: a }
            exp_annotations:
              summary: Node a cannot read some stored messages of 2 of your WhatsApp numbers.
              description: Each queue that contains a damaged message has stopped sending. The log says where the damage is.
              runbook_url: docs/ALERTS.md#zajilmessagesdamaged

  - name: ZajilMessagesDamaged is silent while all messages can be read
    interval: 1m
    input_series:
      - { series: 'zajil_instances_damaged{job="zajil",instance="a"}', values: 0x30 }
    alert_rule_test:
      - { eval_time: 25m, alertname: ZajilMessagesDamaged, exp_alerts: [] }

  - name: ZajilStoreFails fires at the first failure, which starts a new series
    interval: 1m
    input_series:
      - { series: 'zajil_store_errors_total{op="append",reason="io",instance="a"}', values: _x20 1x20 }
    alert_rule_test:
      - eval_time: 25m
        alertname: ZajilStoreFails
        exp_alerts:
          - exp_labels: { severity: page, op: append, reason: io, instance: a }
            exp_annotations:
              summary: Node a gets errors from its disk or database.
              description: The operation append failed with the reason io. The node's log contains the error.
              runbook_url: docs/ALERTS.md#zajilstorefails

  - name: ZajilStoreFails fires at a further failure
    interval: 1m
    input_series:
      - { series: 'zajil_store_errors_total{op="append",reason="io",instance="a"}', values: 1x20 2x20 }
    alert_rule_test:
      - eval_time: 25m
        alertname: ZajilStoreFails
        exp_alerts:
          - exp_labels: { severity: page, op: append, reason: io, instance: a }
            exp_annotations:
              summary: Node a gets errors from its disk or database.
              description: The operation append failed with the reason io. The node's log contains the error.
              runbook_url: docs/ALERTS.md#zajilstorefails

  - name: ZajilStoreFails ignores earlier failures and intended refusals
    interval: 1m
    input_series:
      - { series: 'zajil_store_errors_total{op="append",reason="io",instance="a"}', values: 1x40 }
      - { series: 'zajil_store_errors_total{op="append",reason="overloaded",instance="a"}', values: 0+5x40 }
      - { series: 'zajil_store_errors_total{op="append",reason="not_open",instance="a"}', values: 0+5x40 }
    alert_rule_test:
      - { eval_time: 25m, alertname: ZajilStoreFails, exp_alerts: [] }

  - name: ZajilCqlRequestsFail fires when 2 % fail
    interval: 1m
    input_series:
      - { series: 'zajil_cql_requests_total{kind="append",outcome="ok",instance="a"}', values: 0+98x40 }
      - { series: 'zajil_cql_requests_total{kind="append",outcome="unknown",instance="a"}', values: 0+2x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: ZajilCqlRequestsFail
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: More than 1 % of Zajil's database requests are failing.
              description: Zajil retries the requests, so it accepts and sends messages more slowly. Check the database servers.
              runbook_url: docs/ALERTS.md#zajilcqlrequestsfail

  - name: ZajilCqlRequestsFail is silent when 0.5 % fail
    interval: 1m
    input_series:
      - { series: 'zajil_cql_requests_total{kind="append",outcome="ok",instance="a"}', values: 0+199x40 }
      - { series: 'zajil_cql_requests_total{kind="append",outcome="refused",instance="a"}', values: 0+1x40 }
    alert_rule_test:
      - { eval_time: 30m, alertname: ZajilCqlRequestsFail, exp_alerts: [] }

  - name: ZajilDutyFails fires when work has been failing for an hour
    interval: 1m
    input_series:
      - { series: 'zajil_duty_failing_seconds{instance="a",duty="erasures"}', values: 0+60x70 }
    alert_rule_test:
      - eval_time: 65m
        alertname: ZajilDutyFails
        exp_alerts:
          - exp_labels: { severity: ticket, duty: erasures, instance: a }
            exp_annotations:
              summary: The background job erasures has been failing for an hour, or has found a stored task that it cannot read.
              description: Run `zajil status` to see the error and the affected task.
              runbook_url: docs/ALERTS.md#zajildutyfails

  - name: ZajilDutyFails is silent for a failure that has lasted half an hour
    interval: 1m
    input_series:
      - { series: 'zajil_duty_failing_seconds{instance="a",duty="erasures"}', values: 0+60x30 }
      - { series: 'zajil_duty_damaged_rows{instance="a",duty="erasures"}', values: 0x30 }
    alert_rule_test:
      - { eval_time: 30m, alertname: ZajilDutyFails, exp_alerts: [] }

  - name: ZajilShardsStalled fires for one shard
    interval: 1m
    input_series:
      - { series: 'zajil_cql_stalled_shards{instance="a"}', values: 0x5 1x10 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilShardsStalled
        exp_alerts:
          - exp_labels: { severity: page, instance: a }
            exp_annotations:
              summary: The database keeps rejecting the requests of node a for 1 of the 1,024 shards (groups of WhatsApp numbers).
              description: The numbers in these shards will soon stop accepting and sending messages. The node's `/readyz` shows the database's error.
              runbook_url: docs/ALERTS.md#zajilshardsstalled

  - name: ZajilShardsStalled is silent when a shard recovers within a minute
    interval: 1m
    input_series:
      - { series: 'zajil_cql_stalled_shards{instance="a"}', values: 0x5 1 0x10 }
    alert_rule_test:
      - { eval_time: 10m, alertname: ZajilShardsStalled, exp_alerts: [] }

  - name: ZajilDataMissing fires for one read
    interval: 1m
    input_series:
      - { series: 'zajil_cql_missing_data_total{instance="a"}', values: 0x15 1x10 }
    alert_rule_test:
      - eval_time: 18m
        alertname: ZajilDataMissing
        exp_alerts:
          - exp_labels: { severity: page, instance: a }
            exp_annotations:
              summary: Node a needs stored messages or changes that are missing in the database.
              description: The affected queues or shards have stopped. Search the log for `is missing in the database`, and repair the database.
              runbook_url: docs/ALERTS.md#zajildatamissing

  - name: ZajilDataMissing is silent after the data is back
    interval: 1m
    input_series:
      - { series: 'zajil_cql_missing_data_total{instance="a"}', values: 0+1x5 5x20 }
    alert_rule_test:
      - { eval_time: 20m, alertname: ZajilDataMissing, exp_alerts: [] }

  - name: ZajilInterruptedWritesStalled fires after five minutes
    interval: 1m
    input_series:
      - { series: 'zajil_cql_interrupted_writes_stalled{instance="a"}', values: 1x10 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilInterruptedWritesStalled
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations:
              summary: Node a cannot finish saving changes that another node left incomplete.
              description: Some contacts, WhatsApp numbers or their names may be only partly saved. Search the log for `cannot finish interrupted writes`.
              runbook_url: docs/ALERTS.md#zajilinterruptedwritesstalled

  - name: ZajilInterruptedWritesStalled is silent when the writes are completed in time
    interval: 1m
    input_series:
      - { series: 'zajil_cql_interrupted_writes_stalled{instance="a"}', values: 1x3 0x10 }
    alert_rule_test:
      - { eval_time: 10m, alertname: ZajilInterruptedWritesStalled, exp_alerts: [] }

  - name: ZajilDiskFull fires while some space is left
    interval: 1m
    input_series:
      - { series: 'zajil_store_free_bytes{instance="a"}', values: 5e8x20 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilDiskFull
        exp_alerts:
          - exp_labels: { severity: page, instance: a }
            exp_annotations:
              summary: The disk of node a is full or almost full.
              description: With less free space than `storage.min_free`, the node rejects new messages with 503, but at first still sends the queued ones. Free some space, but never delete files in the data folder.
              runbook_url: docs/ALERTS.md#zajildiskfull

  - name: ZajilDiskFull is silent with enough space
    interval: 1m
    input_series:
      - { series: 'zajil_store_free_bytes{instance="a"}', values: 5e9x20 }
      - { series: 'zajil_store_errors_total{op="append",reason="full",instance="a"}', values: 4x20 }
    alert_rule_test:
      - { eval_time: 10m, alertname: ZajilDiskFull, exp_alerts: [] }

  - name: ZajilNodeDown fires after two minutes
    interval: 1m
    input_series:
      - { series: 'up{job="zajil",instance="a"}', values: 1x5 0x10 }
      - { series: 'up{job="zajil",instance="b"}', values: 1x15 }
    alert_rule_test:
      - eval_time: 9m
        alertname: ZajilNodeDown
        exp_alerts:
          - exp_labels: { severity: page, job: zajil, instance: a }
            exp_annotations:
              summary: Node a has not responded to Prometheus for 2 minutes.
              description: If this is your only node, no messages are being accepted or sent. In a cluster, the other nodes have taken over its work, so the cluster has less capacity.
              runbook_url: docs/ALERTS.md#zajilnodedown

  - name: ZajilNodeDown ignores a restart and other jobs
    interval: 1m
    input_series:
      - { series: 'up{job="zajil",instance="a"}', values: 1x5 0 1x10 }
      - { series: 'up{job="other",instance="c"}', values: 0x15 }
    alert_rule_test:
      - { eval_time: 7m, alertname: ZajilNodeDown, exp_alerts: [] }
      - { eval_time: 9m, alertname: ZajilNodeDown, exp_alerts: [] }

  - name: ZajilShardsUnowned fires after a minute
    interval: 15s
    input_series:
      - { series: 'zajil_shards_unowned{job="zajil",instance="a"}', values: 0x4 12x20 }
      - { series: 'zajil_shards_unowned{job="zajil",instance="b"}', values: 0x4 11x20 }
    alert_rule_test:
      - eval_time: 4m
        alertname: ZajilShardsUnowned
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: Some WhatsApp numbers can neither accept nor send messages, because no node is responsible for them.
              description: No node owns 12 of the 1,024 shards (groups of numbers). Run `zajil cluster status`, and read `/readyz` on each node.
              runbook_url: docs/ALERTS.md#zajilshardsunowned

  - name: ZajilShardsUnowned is silent during a takeover
    interval: 15s
    input_series:
      - { series: 'zajil_shards_unowned{job="zajil",instance="a"}', values: 0x3 341 341 0x20 }
    alert_rule_test:
      - { eval_time: 1m, alertname: ZajilShardsUnowned, exp_alerts: [] }
      - { eval_time: 3m, alertname: ZajilShardsUnowned, exp_alerts: [] }

  - name: ZajilNodesCannotConnect names both nodes and the port
    interval: 1m
    input_series:
      - { series: 'zajil_link_unreachable{job="zajil",instance="a",peer="3",address="10.0.0.3:7947"}', values: 1x10 }
    alert_rule_test:
      - eval_time: 2m
        alertname: ZajilNodesCannotConnect
        exp_alerts:
          - exp_labels: { severity: page, job: zajil, instance: a, peer: "3", address: "10.0.0.3:7947" }
            exp_annotations:
              summary: Node a cannot connect to node 3 at 10.0.0.3:7947 (TCP), although both are running.
              description: Requests that need this connection are slow or fail. Check the firewall and the network between them, and run `zajil cluster status`.
              runbook_url: docs/ALERTS.md#zajilnodescannotconnect

  - name: ZajilNodesCannotConnect fires while a connection keeps breaking
    interval: 15s
    input_series:
      - { series: 'zajil_link_unreachable{job="zajil",instance="a",peer="3",address="10.0.0.3:7947"}', values: 0 1 1 0 0 1 0 1 0 1 1 0 0 0 1 1 0x30 }
    alert_rule_test:
      - eval_time: 4m
        alertname: ZajilNodesCannotConnect
        exp_alerts:
          - exp_labels: { severity: page, job: zajil, instance: a, peer: "3", address: "10.0.0.3:7947" }
            exp_annotations:
              summary: Node a cannot connect to node 3 at 10.0.0.3:7947 (TCP), although both are running.
              description: Requests that need this connection are slow or fail. Check the firewall and the network between them, and run `zajil cluster status`.
              runbook_url: docs/ALERTS.md#zajilnodescannotconnect
      - { eval_time: 8m, alertname: ZajilNodesCannotConnect, exp_alerts: [] }

  - name: ZajilNodesCannotConnect is silent after two short cuts
    interval: 15s
    input_series:
      - { series: 'zajil_link_unreachable{job="zajil",instance="a",peer="3",address="10.0.0.3:7947"}', values: 0x20 1 0x3 1 0x20 }
    alert_rule_test:
      - { eval_time: 8m, alertname: ZajilNodesCannotConnect, exp_alerts: [] }

  - name: ZajilNodesCannotConnect is silent after a short cut
    interval: 1m
    input_series:
      - { series: 'zajil_link_unreachable{job="zajil",instance="a",peer="3",address="10.0.0.3:7947"}', values: 0 1 0x10 }
    alert_rule_test:
      - { eval_time: 1m, alertname: ZajilNodesCannotConnect, exp_alerts: [] }
      - { eval_time: 3m, alertname: ZajilNodesCannotConnect, exp_alerts: [] }

  - name: ZajilNodesDisagree fires after two minutes
    interval: 1m
    input_series:
      - { series: 'zajil_cluster_view_hash{job="zajil",instance="a"}', values: 11x10 }
      - { series: 'zajil_cluster_view_hash{job="zajil",instance="b"}', values: 11x10 }
      - { series: 'zajil_cluster_view_hash{job="zajil",instance="c"}', values: 12x10 }
    alert_rule_test:
      - eval_time: 5m
        alertname: ZajilNodesDisagree
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: For 2 minutes, the nodes have disagreed about which nodes are alive.
              description: The nodes report 2 different views of the cluster. Check that UDP traffic reaches the address `cluster.gossip` of every node.
              runbook_url: docs/ALERTS.md#zajilnodesdisagree

  - name: ZajilNodesDisagree is silent when all nodes change to the same view
    interval: 1m
    input_series:
      - { series: 'zajil_cluster_view_hash{job="zajil",instance="a"}', values: 11x3 12x10 }
      - { series: 'zajil_cluster_view_hash{job="zajil",instance="b"}', values: 11x4 12x10 }
    alert_rule_test:
      - { eval_time: 4m, alertname: ZajilNodesDisagree, exp_alerts: [] }
      - { eval_time: 8m, alertname: ZajilNodesDisagree, exp_alerts: [] }

  - name: ZajilLeaseRenewalsSlow fires when renewals take longer than 2.5 s
    interval: 1m
    input_series:
      - { series: 'zajil_lease_renew_duration_seconds_count{instance="a"}', values: 0+30x30 }
      - { series: 'zajil_lease_renew_duration_seconds_bucket{le="2.5",instance="a"}', values: 0+29x30 }
    alert_rule_test:
      - eval_time: 20m
        alertname: ZajilLeaseRenewalsSlow
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations:
              summary: Node a has repeatedly needed more than 2.5 seconds to renew its lease (its permission to send) in the database.
              description: If the node cannot renew its lease for 5 seconds, it stops sending, and other nodes take over its WhatsApp numbers. Check the database and the node's CPU.
              runbook_url: docs/ALERTS.md#zajilleaserenewalsslow

  - name: ZajilLeaseRenewalsSlow ignores a single slow renewal
    interval: 1m
    input_series:
      - { series: 'zajil_lease_renew_duration_seconds_count{instance="a"}', values: 0+30x30 }
      - { series: 'zajil_lease_renew_duration_seconds_bucket{le="2.5",instance="a"}', values: 0+30x10 329+30x19 }
    alert_rule_test:
      - { eval_time: 20m, alertname: ZajilLeaseRenewalsSlow, exp_alerts: [] }

  - name: ZajilCertificateEnds fires 30 days before the end
    interval: 1m
    input_series:
      - { series: 'zajil_link_certificate_end_time_seconds{instance="a"}', values: 2592000x20 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilCertificateEnds
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations:
              summary: The cluster certificate of node a expires within 30 days.
              description: Once the certificate has expired, the node cannot connect to the other nodes. To replace the certificates, you must stop all nodes.
              runbook_url: docs/ALERTS.md#zajilcertificateends

  - name: ZajilCertificateEnds is silent ten years before the end
    interval: 1m
    input_series:
      - { series: 'zajil_link_certificate_end_time_seconds{instance="a"}', values: 315360000x20 }
    alert_rule_test:
      - { eval_time: 10m, alertname: ZajilCertificateEnds, exp_alerts: [] }

  - name: ZajilDatabaseCertificateEnds fires 14 days before the end
    interval: 1m
    input_series:
      - { series: 'zajil_cql_certificate_end_time_seconds{instance="a",certificate="client"}', values: 1209900x20 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilDatabaseCertificateEnds
        exp_alerts:
          - exp_labels: { severity: ticket, certificate: client }
            exp_annotations:
              summary: A certificate for TLS to the database (client) expires within 14 days.
              description: Once the certificate has expired, the node cannot connect to the database. Replace the certificate, and restart the nodes one at a time.
              runbook_url: docs/ALERTS.md#zajildatabasecertificateends

  - name: ZajilDatabaseCertificateEnds is silent 30 days before the end
    interval: 1m
    input_series:
      - { series: 'zajil_cql_certificate_end_time_seconds{instance="a",certificate="10.0.0.11"}', values: 2592000x20 }
    alert_rule_test:
      - { eval_time: 4m, alertname: ZajilDatabaseCertificateEnds, exp_alerts: [] }

  - name: ZajilForgedPackets fires for packets and for connections
    interval: 1m
    input_series:
      - { series: 'zajil_gossip_packets_dropped_total{reason="forged",instance="a"}', values: 0+4x30 }
      - { series: 'zajil_link_handshake_failures_total{reason="cluster",way="in",instance="b"}', values: 0+4x30 }
    alert_rule_test:
      - eval_time: 20m
        alertname: ZajilForgedPackets
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a, reason: forged }
            exp_annotations:
              summary: "Node a is dropping packets or connections that do not come from its cluster (reason: forged)."
              description: Usually another node has the wrong keys or settings, but somebody may also be forging packets. In the log, the field `peer` shows their address.
              runbook_url: docs/ALERTS.md#zajilforgedpackets
          - exp_labels: { severity: ticket, instance: b, reason: cluster }
            exp_annotations:
              summary: "Node b is dropping packets or connections that do not come from its cluster (reason: cluster)."
              description: Usually another node has the wrong keys or settings, but somebody may also be forging packets. In the log, the field `peer` shows their address.
              runbook_url: docs/ALERTS.md#zajilforgedpackets

  - name: ZajilForgedPackets ignores a few forged packets, and repeated ones
    interval: 1m
    input_series:
      - { series: 'zajil_gossip_packets_dropped_total{reason="forged",instance="a"}', values: 0x10 5x20 }
      - { series: 'zajil_gossip_packets_dropped_total{reason="repeated",instance="a"}', values: 0+9x30 }
    alert_rule_test:
      - { eval_time: 20m, alertname: ZajilForgedPackets, exp_alerts: [] }

  - name: ZajilBackupOld fires after two days, with an absolute link
    interval: 5m
    external_labels: { docs_url: "https://example.com/zajil/" }
    input_series:
      - { series: 'zajil_store_last_backup_time_seconds{instance="a"}', values: -172800x30 }
      - { series: 'zajil_store_free_bytes{instance="a"}', values: 9000000000x30 }
    alert_rule_test:
      - eval_time: 70m
        alertname: ZajilBackupOld
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations:
              summary: Node a has no backup from the last two days.
              description: If the disk fails, you lose everything since the last backup, including opt-outs. Run `zajil backup FILE`, and check the backup timer.
              runbook_url: https://example.com/zajil/docs/ALERTS.md#zajilbackupold

  - name: ZajilBackupOld ignores a backup of yesterday, and a node with a database
    interval: 5m
    input_series:
      - { series: 'zajil_store_last_backup_time_seconds{instance="a"}', values: -86400x30 }
      - { series: 'zajil_store_free_bytes{instance="a"}', values: 9000000000x30 }
      - { series: 'zajil_store_last_backup_time_seconds{instance="b"}', values: -172800x30 }
    alert_rule_test:
      - { eval_time: 70m, alertname: ZajilBackupOld, exp_alerts: [] }

  - name: ZajilHeldAfterRestore fires if nobody releases
    interval: 1m
    input_series:
      - { series: 'zajil_restore_hold{instance="a"}', values: 1x40 }
    alert_rule_test:
      - eval_time: 35m
        alertname: ZajilHeldAfterRestore
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: Zajil has sent no messages for 30 minutes, because somebody has not finished a restore or a data import.
              description: Zajil deliberately sends nothing until you run `zajil restore release`. Complete the other steps of the restore first, or messages may be sent twice.
              runbook_url: docs/ALERTS.md#zajilheldafterrestore

  - name: ZajilHeldAfterRestore is silent after a release
    interval: 1m
    input_series:
      - { series: 'zajil_restore_hold{instance="a"}', values: 1x20 0x20 }
    alert_rule_test:
      - { eval_time: 35m, alertname: ZajilHeldAfterRestore, exp_alerts: [] }

  - name: ZajilBatchExpiresSoon fires alone half an hour before the end of a sale
    interval: 1m
    input_series:
      - { series: 'zajil_batch_expiring_messages{instance="a",id="7"}', values: 0x9 4100x80 }
      - { series: 'zajil_batch_expiry_time_seconds{instance="a",id="7"}', values: 2700x90 }
      - { series: 'zajil_batch_messages{instance="a",id="7",status="pending"}', values: 30000x90 }
      - { series: 'zajil_batch_messages{instance="a",id="7",status="read"}', values: 40000x90 }
    alert_rule_test:
      - eval_time: 13m
        alertname: ZajilBatchExpiresSoon
        exp_alerts:
          - exp_labels: { severity: page, id: "7" }
            exp_annotations:
              summary: About 4100 messages of campaign 7 will expire unsent within 12 hours.
              description: The campaign is too slow, or one of its numbers cannot send. Run `zajil campaign show 7` to see when the messages expire and what they wait for.
              runbook_url: docs/ALERTS.md#zajilbatchexpiressoon
      - { eval_time: 30m, alertname: ZajilBatchWillExpire, exp_alerts: [] }

  - name: ZajilBatchExpiresSoon ignores a short stop, and leaves a small loss to the ticket
    interval: 1m
    input_series:
      - { series: 'zajil_batch_expiring_messages{instance="a",id="7"}', values: 0x9 30000 0x9 600x70 }
      - { series: 'zajil_batch_expiry_time_seconds{instance="a",id="7"}', values: 2700x90 }
      - { series: 'zajil_batch_messages{instance="a",id="7",status="pending"}', values: 30000x90 }
      - { series: 'zajil_batch_messages{instance="a",id="7",status="read"}', values: 40000x90 }
    alert_rule_test:
      - { eval_time: 12m, alertname: ZajilBatchExpiresSoon, exp_alerts: [] }
      - { eval_time: 40m, alertname: ZajilBatchExpiresSoon, exp_alerts: [] }
      - eval_time: 40m
        alertname: ZajilBatchWillExpire
        exp_alerts:
          - exp_labels: { severity: ticket, id: "7" }
            exp_annotations:
              summary: About 600 messages of campaign 7 will expire unsent.
              description: The campaign is too slow for its end time or its time limit. Run `zajil campaign show 7` to see when the messages expire.
              runbook_url: docs/ALERTS.md#zajilbatchwillexpire

  - name: ZajilBatchWillExpire fires for a later day, until the loss is near enough to page
    interval: 1m
    input_series:
      - { series: 'zajil_batch_expiring_messages{instance="a",id="7"}', values: 4100x90 }
      - { series: 'zajil_batch_expiry_time_seconds{instance="a",id="7"}', values: 46800x90 }
      - { series: 'zajil_batch_messages{instance="a",id="7",status="pending"}', values: 30000x90 }
      - { series: 'zajil_batch_messages{instance="a",id="7",status="read"}', values: 40000x90 }
    alert_rule_test:
      - eval_time: 15m
        alertname: ZajilBatchWillExpire
        exp_alerts:
          - exp_labels: { severity: ticket, id: "7" }
            exp_annotations:
              summary: About 4100 messages of campaign 7 will expire unsent.
              description: The campaign is too slow for its end time or its time limit. Run `zajil campaign show 7` to see when the messages expire.
              runbook_url: docs/ALERTS.md#zajilbatchwillexpire
      - { eval_time: 15m, alertname: ZajilBatchExpiresSoon, exp_alerts: [] }
      - eval_time: 65m
        alertname: ZajilBatchExpiresSoon
        exp_alerts:
          - exp_labels: { severity: page, id: "7" }
            exp_annotations:
              summary: About 4100 messages of campaign 7 will expire unsent within 12 hours.
              description: The campaign is too slow, or one of its numbers cannot send. Run `zajil campaign show 7` to see when the messages expire and what they wait for.
              runbook_url: docs/ALERTS.md#zajilbatchexpiressoon
      - { eval_time: 65m, alertname: ZajilBatchWillExpire, exp_alerts: [] }

  - name: ZajilBatchWillExpire is silent while the time suffices
    interval: 1m
    input_series:
      - { series: 'zajil_batch_expiring_messages{instance="a",id="7"}', values: 0x90 }
      - { series: 'zajil_batch_expiry_time_seconds{instance="a",id="7"}', values: 2700x90 }
      - { series: 'zajil_batch_messages{instance="a",id="7",status="pending"}', values: 30000x90 }
      - { series: 'zajil_batch_messages{instance="a",id="7",status="read"}', values: 40000x90 }
    alert_rule_test:
      - { eval_time: 30m, alertname: ZajilBatchWillExpire, exp_alerts: [] }
      - { eval_time: 30m, alertname: ZajilBatchExpiresSoon, exp_alerts: [] }

  - name: ZajilBatchUnconfirmed fires if nobody decides
    interval: 1m
    input_series:
      - { series: 'zajil_batch_unconfirmed{instance="a", id="7"}', values: 1x70 }
    alert_rule_test:
      - eval_time: 65m
        alertname: ZajilBatchUnconfirmed
        exp_alerts:
          - exp_labels: { severity: ticket, id: "7" }
            exp_annotations:
              summary: Campaign 7 was restored from a backup, and sends nothing until you confirm it.
              description: Zajil cannot tell whether the campaign was sent after the backup. Find that out, and then confirm or cancel the campaign.
              runbook_url: docs/ALERTS.md#zajilbatchunconfirmed

  - name: ZajilBatchUnconfirmed is silent after a confirmation
    interval: 1m
    input_series:
      - { series: 'zajil_batch_unconfirmed{instance="a", id="7"}', values: 1x40 0x30 }
    alert_rule_test:
      - { eval_time: 65m, alertname: ZajilBatchUnconfirmed, exp_alerts: [] }

  - name: ZajilAlarmsWork always fires
    alert_rule_test:
      - eval_time: 1m
        alertname: ZajilAlarmsWork
        exp_alerts:
          - exp_labels: { severity: none }
            exp_annotations:
              summary: This alert always fires, to show that alerting works. Nothing is wrong.
              description: Route this alert to an external service that notifies you when the alert stops arriving.
              runbook_url: docs/ALERTS.md#zajilalarmswork
