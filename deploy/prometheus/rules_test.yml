# Test cases for rules.yml. Each alert has a case that fires it, and one that does not. To run them:
# promtool test rules rules_test.yml
rule_files: [rules.yml]
evaluation_interval: 1m

tests:
  - name: ZajilRequestsFailFast fires at 2 % of failures
    interval: 1m
    input_series:
      - { series: 'zajil_http_requests_total{code="201",instance="a"}', values: 0+98x120 }
      - { series: 'zajil_http_requests_total{code="503",instance="a"}', values: 0+2x120 }
    alert_rule_test:
      - eval_time: 90m
        alertname: ZajilRequestsFailFast
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: More than 1.4 % of requests have returned 5xx for an hour.
              description: At this rate, the error budget of 30 days lasts two days.
              runbook_url: docs/ALERTS.md#zajilrequestsfailfast

  - name: ZajilRequestsFailFast is silent at 1 %, and ignores 4xx responses
    interval: 1m
    input_series:
      - { series: 'zajil_http_requests_total{code="201",instance="a"}', values: 0+50x120 }
      - { series: 'zajil_http_requests_total{code="503",instance="a"}', values: 0+1x120 }
      - { series: 'zajil_http_requests_total{code="429",instance="a"}', values: 0+49x120 }
    alert_rule_test:
      - { eval_time: 90m, alertname: ZajilRequestsFailFast, exp_alerts: [] }

  - name: ZajilRequestsFailFast ends soon after the failures
    interval: 1m
    input_series:
      - { series: 'zajil_http_requests_total{code="201",instance="a"}', values: 0+98x120 }
      - { series: 'zajil_http_requests_total{code="503",instance="a"}', values: 0+2x79 158x40 }
    alert_rule_test:
      - { eval_time: 75m, alertname: ZajilRequestsFailFast, exp_alerts: [ { exp_labels: { severity: page }, exp_annotations: { summary: More than 1.4 % of requests have returned 5xx for an hour., description: "At this rate, the error budget of 30 days lasts two days.", runbook_url: docs/ALERTS.md#zajilrequestsfailfast } } ] }
      - { eval_time: 90m, alertname: ZajilRequestsFailFast, exp_alerts: [] }

  - name: ZajilRequestsFailSlowly fires at 0.5 % of failures, ZajilRequestsFailFast does not
    interval: 10m
    input_series:
      - { series: 'zajil_http_requests_total{code="201",instance="a"}', values: 0+995x200 }
      - { series: 'zajil_http_requests_total{code="500",instance="a"}', values: 0+5x200 }
    alert_rule_test:
      - eval_time: 26h
        alertname: ZajilRequestsFailSlowly
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: More than 0.3 % of requests have returned 5xx for a day.
              description: At this rate, the error budget of 30 days lasts ten days.
              runbook_url: docs/ALERTS.md#zajilrequestsfailslowly
      - { eval_time: 26h, alertname: ZajilRequestsFailFast, exp_alerts: [] }

  - name: ZajilRequestsFailSlowly is silent at 0.2 %
    interval: 10m
    input_series:
      - { series: 'zajil_http_requests_total{code="201",instance="a"}', values: 0+998x200 }
      - { series: 'zajil_http_requests_total{code="500",instance="a"}', values: 0+2x200 }
    alert_rule_test:
      - { eval_time: 26h, alertname: ZajilRequestsFailSlowly, exp_alerts: [] }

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
              summary: More than 1 % of send requests wait longer than 250 ms for their response.
              description: The store is slow, or the nodes are overloaded.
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

  - name: ZajilMessagesStartLate fires when 5 % start late
    interval: 1m
    input_series:
      - { series: 'zajil_excess_wait_seconds_bucket{le="30",instance="a"}', values: 0+95x60 }
      - { series: 'zajil_excess_wait_seconds_count{instance="a"}', values: 0+100x60 }
    alert_rule_test:
      - eval_time: 50m
        alertname: ZajilMessagesStartLate
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: More than 1 % of messages are sent over 30 s later than pacing and schedule allow.
              description: The configured rate is not the cause. Check `zajil status`, then CPU and store latency.
              runbook_url: docs/ALERTS.md#zajilmessagesstartlate

  - name: ZajilMessagesStartLate is silent when 0.5 % do
    interval: 1m
    input_series:
      - { series: 'zajil_excess_wait_seconds_bucket{le="30",instance="a"}', values: 0+995x60 }
      - { series: 'zajil_excess_wait_seconds_count{instance="a"}', values: 0+1000x60 }
    alert_rule_test:
      - { eval_time: 50m, alertname: ZajilMessagesStartLate, exp_alerts: [] }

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
              summary: Nothing leaves 1 instances, because WhatsApp cannot be reached or fails.
              description: Their messages wait and may expire. `zajil status` names the instances.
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
              summary: The callbacks of 1 instances have stopped.
              description: No STOP is heard, and by default their marketing waits. `zajil status` names the instances.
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
              summary: Nearly all messages of 1 instances fail.
              description: The command `zajil status` names them, and `zajil number show NAME` the error.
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
              summary: 1 instances send messages, and have never had a callback.
              description: No STOP is heard, and their marketing goes on. `zajil status` names the instances.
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
              summary: Messages of 1 instances wait for a template that WhatsApp does not send.
              description: The command `zajil status` names the instances, and `zajil number check NAME` the template.
              runbook_url: docs/ALERTS.md#zajiltemplateheld

  - name: ZajilTemplateHeld ignores a short fault, and other causes
    interval: 1m
    input_series:
      - { series: 'zajil_instances_faulty{cause="template_held",instance="a"}', values: 0x6 1 1 1 }
      - { series: 'zajil_instances_faulty{cause="outage",instance="a"}', values: 1x9 }
    alert_rule_test:
      - { eval_time: 9m, alertname: ZajilTemplateHeld, exp_alerts: [] }

  - name: ZajilRequestsFailFast fires although callbacks succeed
    interval: 1m
    input_series:
      - { series: 'zajil_http_requests_total{route="/webhooks/{channel}/{app}",code="200"}', values: 0+9000x90 }
      - { series: 'zajil_http_requests_total{route="/integration/v1/webhooks/{id}",code="503"}', values: 0+50x90 }
    alert_rule_test:
      - eval_time: 70m
        alertname: ZajilRequestsFailFast
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations:
              summary: More than 1.4 % of requests have returned 5xx for an hour.
              description: At this rate, the error budget of 30 days lasts two days.
              runbook_url: docs/ALERTS.md#zajilrequestsfailfast

  - name: ZajilRequestsFailFast ignores callbacks
    interval: 1m
    input_series:
      - { series: 'zajil_http_requests_total{route="/webhooks/{channel}/{app}",code="200"}', values: 0+80x90 }
      - { series: 'zajil_http_requests_total{route="/webhooks/{channel}/{app}",code="503"}', values: 0+20x90 }
      - { series: 'zajil_http_requests_total{route="/integration/v1/webhooks/{id}",code="200"}', values: 0+50x90 }
    alert_rule_test:
      - { eval_time: 70m, alertname: ZajilRequestsFailFast, exp_alerts: [] }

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
              summary: More than 10 % of the callbacks get a 5xx response.
              description: Meta repeats them, so statuses, replies and opt-outs arrive late.
              runbook_url: docs/ALERTS.md#zajilcallbacksfail

  - name: ZajilCallbacksFail ignores the requests of customers
    interval: 1m
    input_series:
      - { series: 'zajil_http_requests_total{route="/webhooks/{channel}/{app}",code="200"}', values: 0+90x90 }
      - { series: 'zajil_http_requests_total{route="/integration/v1/webhooks/{id}",code="503"}', values: 0+50x90 }
    alert_rule_test:
      - { eval_time: 30m, alertname: ZajilCallbacksFail, exp_alerts: [] }

  - name: ZajilMessagesStartLate fires while late messages still wait
    interval: 1m
    input_series:
      - { series: 'zajil_excess_wait_seconds_bucket{le="30"}', values: 500x20 }
      - { series: 'zajil_excess_wait_seconds_count', values: 500x20 }
      - { series: 'zajil_queue_late_messages', values: 5768x20 }
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilMessagesStartLate
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: More than 1 % of messages are sent over 30 s later than pacing and schedule allow.
              description: The configured rate is not the cause. Check `zajil status`, then CPU and store latency.
              runbook_url: docs/ALERTS.md#zajilmessagesstartlate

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
              summary: Messages have waited for more than 10 minutes, and none was submitted to WhatsApp.
              description: 7 messages are pending. Check whether their instances are paused.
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
              summary: More than a tenth of the running instances lost their session within 10 minutes.
              description: WhatsApp may be banning numbers, or the nodes cannot reach WhatsApp.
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
    alert_rule_test:
      - eval_time: 10m
        alertname: ZajilSendingRestricted
        exp_alerts:
          - exp_labels: { severity: ticket, scope: marketing }
            exp_annotations:
              summary: WhatsApp restricts 2 instances (scope marketing).
              description: Their messages wait. `zajil number show NAME` has the reason and the end of the restriction.
              runbook_url: docs/ALERTS.md#zajilsendingrestricted

  - name: ZajilSendingRestricted ignores a paused template
    interval: 1m
    input_series:
      - { series: 'zajil_instances_restricted{scope="template",instance="a"}', values: 1x30 }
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
              summary: 2 instances cannot send (invalid_token).
              description: Their messages wait until somebody acts. `zajil number show NAME` has the remedy.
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
              summary: WhatsApp has warned a sender (ban_scheduled).
              description: A restriction or ban may follow. `zajil status` names the instances.
              runbook_url: docs/ALERTS.md#zajilchannelwarning

  - name: ZajilChannelWarning ignores earlier warnings
    interval: 1m
    input_series:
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
              summary: 2 instances have due messages and send nothing, for no known reason.
              description: The command `zajil status` names them.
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
              summary: 2 linked phones cannot send (banned).
              description: The command `zajil number show NAME` has the remedy.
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
              summary: 2 linked phones have no connection.
              description: Their messages wait. `zajil number show NAME` has the cause.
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
              summary: WhatsApp refuses the client version of linked phones, or will soon.
              description: Set web.client_version to auto or to a current number.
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
              summary: Messages of linked phones are refused as malformed, or cannot be decrypted.
              description: The protocol of WhatsApp may have changed.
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
              summary: A batch has paused by itself (rule same_failure).
              description: It waits until its sender resumes it. `zajil campaign show ID` has the cause.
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
              summary: The access token of a Cloud API instance expires within 14 days.
              description: After that, the messages of this instance wait. The log names the instance.
              runbook_url: docs/ALERTS.md#zajilaccesstokenends

  - name: ZajilAccessTokenEnds ends a day after the last check that found an expiring token
    interval: 1h
    input_series:
      - { series: 'zajil_cloud_ending_tokens_total{instance="a"}', values: 0 1x40 }
    alert_rule_test:
      - { eval_time: 40h, alertname: ZajilAccessTokenEnds, exp_alerts: [] }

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
              summary: Zajil refuses events from Meta, because they are signed with another app secret.
              description: Receipts, replies and opt-outs do not arrive. Meta repeats them for some days.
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
              summary: The webhook of a customer is more than 15 minutes behind.
              description: Its receiver is down or too slow. `zajil status` names the webhook.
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
              summary: The webhook of a customer was more than 7 days behind, and may have missed events.
              description: The log names the webhook, and `zajil webhook show ID` the period.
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
              summary: Within 90 days, Meta ends the version of the Graph API that Zajil uses.
              description: Update Zajil. Otherwise, Meta answers as a newer version, which may behave differently.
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
              summary: An instance actor on a was stopped after repeated failures.
              description: The messages of its instance wait. Find the cause in the log, then run `zajil number connect NAME`.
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
              summary: Stored messages of 2 instances on a cannot be read.
              description: The queues of these instances are stalled. The log shows which data is damaged.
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
              summary: Store operations on a fail.
              description: Operation append, reason io.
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
              summary: Store operations on a fail.
              description: Operation append, reason io.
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
              summary: More than 1 % of the database requests fail.
              description: Zajil retries them, which delays accepting and sending.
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
              summary: The background work erasures keeps failing, or has found a damaged row.
              description: "`zajil status` has the error, and names the row."
              runbook_url: docs/ALERTS.md#zajildutyfails

  - name: ZajilDutyFails fires for a day after a row was set aside
    interval: 5m
    input_series:
      - { series: 'zajil_duty_damaged_rows{instance="a",duty="downloads"}', values: 1x310 }
    alert_rule_test:
      - eval_time: 23h
        alertname: ZajilDutyFails
        exp_alerts:
          - exp_labels: { severity: ticket, duty: downloads }
            exp_annotations:
              summary: The background work downloads keeps failing, or has found a damaged row.
              description: "`zajil status` has the error, and names the row."
              runbook_url: docs/ALERTS.md#zajildutyfails
      - { eval_time: 25h, alertname: ZajilDutyFails, exp_alerts: [] }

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
              summary: The database refuses the requests of 1 shards on a.
              description: Instances of these shards soon accept and send nothing. `/readyz` has the error.
              runbook_url: docs/ALERTS.md#zajilshardsstalled

  - name: ZajilShardsStalled is silent when a shard recovers within a minute
    interval: 1m
    input_series:
      - { series: 'zajil_cql_stalled_shards{instance="a"}', values: 0x5 1 0x10 }
    alert_rule_test:
      - { eval_time: 10m, alertname: ZajilShardsStalled, exp_alerts: [] }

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
              summary: a cannot complete writes that another node left unfinished.
              description: Some names, contacts or instances may be incomplete. The log has the error.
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
              summary: The disk of a is full or almost full.
              description: Below `storage.min_free`, new messages get a 503 response. Accepted messages are still sent.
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
              summary: a does not respond.
              description: In a cluster, other nodes have taken over its shards, and total capacity is reduced. A single node accepts and sends nothing.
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
              summary: Some shards have had no owner for a minute.
              description: "12 of 1,024 shards: their messages are neither accepted nor sent."
              runbook_url: docs/ALERTS.md#zajilshardsunowned

  - name: ZajilShardsUnowned is silent during a takeover
    interval: 15s
    input_series:
      - { series: 'zajil_shards_unowned{job="zajil",instance="a"}', values: 0x3 341 341 0x20 }
    alert_rule_test:
      - { eval_time: 1m, alertname: ZajilShardsUnowned, exp_alerts: [] }
      - { eval_time: 3m, alertname: ZajilShardsUnowned, exp_alerts: [] }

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
              summary: Nodes have disagreed for 2 minutes about which nodes are alive.
              description: There are 2 different views. Gossip may not reach some nodes.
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
              summary: Several lease renewals of a took longer than 2.5 s.
              description: A node that cannot renew its lease in time stops sending and loses its shards.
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
              summary: The certificate of a expires within 30 days.
              description: Without a valid certificate, the node cannot connect to the others.
              runbook_url: docs/ALERTS.md#zajilcertificateends

  - name: ZajilCertificateEnds is silent ten years before the end
    interval: 1m
    input_series:
      - { series: 'zajil_link_certificate_end_time_seconds{instance="a"}', values: 315360000x20 }
    alert_rule_test:
      - { eval_time: 10m, alertname: ZajilCertificateEnds, exp_alerts: [] }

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
              summary: a drops packets or connections that do not belong to this cluster.
              description: "Reason: forged. A node may have the wrong keys, or somebody forges packets."
              runbook_url: docs/ALERTS.md#zajilforgedpackets
          - exp_labels: { severity: ticket, instance: b, reason: cluster }
            exp_annotations:
              summary: b drops packets or connections that do not belong to this cluster.
              description: "Reason: cluster. A node may have the wrong keys, or somebody forges packets."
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
              summary: a has no backup from the last two days.
              description: A restore loses everything since the last backup, also opt-outs.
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
              summary: Nothing has been sent for 30 minutes after a restore or an import.
              description: Messages wait until an operator runs `zajil restore release`.
              runbook_url: docs/ALERTS.md#zajilheldafterrestore

  - name: ZajilHeldAfterRestore is silent after a release
    interval: 1m
    input_series:
      - { series: 'zajil_restore_hold{instance="a"}', values: 1x20 0x20 }
    alert_rule_test:
      - { eval_time: 35m, alertname: ZajilHeldAfterRestore, exp_alerts: [] }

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
              summary: Batch 7 comes from a backup, and sends nothing.
              description: It waits until an operator confirms or cancels it.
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
              summary: Always fires, to show that alerts arrive.
              description: Send it to an external service that reports when this alert stops arriving.
              runbook_url: docs/ALERTS.md#zajilalarmswork
