# Prometheus alerts for Zajil. The label `severity` is `page` to wake a person, `ticket` if the
# problem can wait until the morning, and `none` for alerts that only machines read. Each alert has
# a section in docs/ALERTS.md, and test cases in rules_test.yml or rules_days_test.yml: one that
# fires the alert, and one that does not. The scrape job of the nodes must have the name `zajil`. To
# make the links to the sections absolute, set the external label `docs_url` to the URL above
# `docs/`, with its `/`.
groups:
  - name: zajil-objectives
    rules:
      # Objective: in 30 days, at most 0.1 % of requests get a 5xx response. At 14.4 times this
      # rate, an hour uses up 2 % of the failures that are allowed in 30 days. The condition for the
      # last 5 minutes ends the alert soon after the problem is solved.
      # The minimum of 15 keeps a few failures in a small installation from alerting.
      - alert: ZajilRequestsFailFast
        expr: |
          sum(rate(zajil_http_api_requests_total{result="server_error"}[1h]))
            > 14.4 * 0.001 * sum(rate(zajil_http_api_requests_total[1h]))
          and sum(rate(zajil_http_api_requests_total{result="server_error"}[5m]))
            > 14.4 * 0.001 * sum(rate(zajil_http_api_requests_total[5m]))
          and sum(increase(zajil_http_api_requests_total{result="server_error"}[1h])) >= 15
        labels: { severity: page }
        annotations:
          summary: More than 1.4 % of the API requests in the last hour got a 5xx response.
          description: If this continues, a month's error budget will be used up in two days. Read `/readyz` on each node.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilrequestsfailfast"

      - alert: ZajilRequestsFailSlowly
        expr: |
          sum(rate(zajil_http_api_requests_total{result="server_error"}[1d]))
            > 3 * 0.001 * sum(rate(zajil_http_api_requests_total[1d]))
          and sum(rate(zajil_http_api_requests_total{result="server_error"}[2h]))
            > 3 * 0.001 * sum(rate(zajil_http_api_requests_total[2h]))
          and sum(increase(zajil_http_api_requests_total{result="server_error"}[1d])) >= 15
        labels: { severity: ticket }
        annotations:
          summary: More than 0.3 % of the API requests in the last day got a 5xx response.
          description: If this continues, a month's error budget will be used up in ten days. Find out which routes fail.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilrequestsfailslowly"

      # A node refuses some callbacks at the peak of a campaign, and Meta repeats them.
      - alert: ZajilCallbacksFail
        expr: |
          sum(rate(zajil_http_requests_total{route=~"/webhooks/.*",code=~"5.."}[10m])) > 0.1 * sum(rate(zajil_http_requests_total{route=~"/webhooks/.*"}[10m]))
          and sum(increase(zajil_http_requests_total{route=~"/webhooks/.*"}[10m])) > 100
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: Zajil responds with 5xx to more than 10 % of Meta's callbacks.
          description: Meta retries the failed callbacks later, so delivery receipts, replies and opt-outs arrive late.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilcallbacksfail"

      # Objective: 99 % of send requests are accepted within 250 ms.
      - alert: ZajilSendsAcceptedSlowly
        expr: |
          sum(rate(zajil_http_request_duration_seconds_bucket{route=~".*/messages/send.*|/graph/.*/messages",le="0.25"}[15m]))
            < 0.99 * sum(rate(zajil_http_request_duration_seconds_count{route=~".*/messages/send.*|/graph/.*/messages"}[15m]))
          and sum(increase(zajil_http_request_duration_seconds_count{route=~".*/messages/send.*|/graph/.*/messages"}[15m])) > 100
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: More than 1 % of the API requests to send a message take longer than 250 ms.
          description: Either the disk or the database is slow, or the nodes are overloaded.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilsendsacceptedslowly"

      # Objective: 99 % of the messages outside campaigns are sent within 30 s after they are due.
      # The counter has only those that have left their queue, so add those that still wait.
      - alert: ZajilMessagesStartLate
        expr: |
          (sum by (lane) (increase(zajil_single_messages_total{timing="late"}[30m])) + sum by (lane) (zajil_single_messages_overdue) >= 10)
            > 0.01 * (sum by (lane) (increase(zajil_single_messages_total[30m])) + sum by (lane) (zajil_single_messages_overdue))
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "More than 1 % of the single messages with {{ $labels.lane }} priority are over 30 seconds late."
          description: Look for blocked or paused WhatsApp numbers in `zajil status`. Then check their rate limits, the CPU, and the latency of the disk or the database.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilmessagesstartlate"

  - name: zajil-delivery
    rules:
      # Nodes judge each instance by itself, so that healthy ones hide nothing.
      # After a restart, a node needs a minute to find an outage again. The maximum bridges that.
      - alert: ZajilOutage
        expr: max_over_time(sum(zajil_instances_faulty{cause="outage"})[2m:15s]) > 0
        for: 6m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} of your WhatsApp numbers cannot send, because WhatsApp is unreachable or failing."
          description: The messages stay in the queue, and may expire there. Run `zajil status` to find the numbers.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajiloutage"

      - alert: ZajilCallbacksStopped
        expr: sum(zajil_instances_faulty{cause="callbacks_stopped"}) > 0
        for: 3m
        labels: { severity: page }
        annotations:
          summary: "Meta's callbacks (delivery receipts and replies) have stopped arriving for {{ $value }} of your WhatsApp numbers."
          description: Zajil cannot see who opts out by replying STOP, so by default it has paused marketing messages on these numbers. Run `zajil status` to find the numbers.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilcallbacksstopped"

      - alert: ZajilMessagesFail
        expr: sum(zajil_instances_faulty{cause="failing"}) > 0
        for: 3m
        labels: { severity: ticket }
        annotations:
          summary: "Nearly all messages are failing on {{ $value }} of your WhatsApp numbers."
          description: Zajil does not retry the failed messages. Run `zajil status` to find the numbers, and `zajil number show NAME` to see the error.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilmessagesfail"

      - alert: ZajilNoCallbacks
        expr: sum(zajil_instances_faulty{cause="no_callbacks"}) > 0
        for: 3m
        labels: { severity: ticket }
        annotations:
          summary: "Zajil has never received a callback (a delivery receipt or a reply) from Meta for {{ $value }} of your WhatsApp numbers."
          description: Zajil cannot see who opts out by replying STOP, so by default the marketing messages of these numbers wait. Their setup is probably incomplete. Run `zajil status` to find the numbers.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilnocallbacks"

      - alert: ZajilTemplateHeld
        expr: sum(zajil_instances_faulty{cause="template_held"}) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "Messages are waiting on {{ $value }} of your WhatsApp numbers, because Meta has paused, disabled or rejected their template."
          description: Run `zajil status` to find the numbers, and `zajil number check NAME` to find the template.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajiltemplateheld"

      # This alert also fires if all instances with waiting messages are paused, or may send less
      # than one message in ten minutes. The rows of a batch have no age while they wait for its own
      # rate or hours, or while somebody has paused it.
      - alert: ZajilNothingIsSent
        expr: |
          sum(zajil_queue_messages{state="pending"}) > 0
          and max(zajil_queue_oldest_age_seconds) > 600
          and sum(increase(zajil_pacing_tokens_granted_total[10m])) == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Zajil has sent nothing to WhatsApp for 10 minutes, although messages are waiting.
          description: "Messages in the queues: {{ $value }}. Check whether the WhatsApp numbers that should send them are paused."
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilnothingissent"

      # Count closed sessions, because a falling number of running instances can be normal: Zajil
      # stops idle instances.
      - alert: ZajilInstancesClose
        expr: |
          sum(increase(zajil_instance_transitions_total{to="close"}[10m])) > 0.1 * sum(max_over_time(zajil_instances_running[10m]))
          and sum(max_over_time(zajil_instances_running[10m])) >= 10
        labels: { severity: page }
        annotations:
          summary: More than 10 % of your active WhatsApp numbers lost their connection to WhatsApp within 10 minutes.
          description: WhatsApp may be banning your numbers, or the nodes cannot reach WhatsApp. Pause the running campaigns, and search the log for `session ended`.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilinstancesclose"

      # Restrictions of a single template or recipient are common. Those with the scopes below stop
      # whole batches.
      # A blocked number has its own alert.
      - alert: ZajilSendingRestricted
        expr: |
          sum by (scope) (
            zajil_instances_restricted{scope=~"account|instance|first_contacts|marketing"}
            - zajil_instances_restricted_by_block
          ) > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "WhatsApp restricts what {{ $value }} of your numbers may send (scope: {{ $labels.scope }})."
          description: The affected messages stay in the queue, and may expire there. Run `zajil status` to find the numbers, and `zajil number show NAME` to see why a number is restricted and until when.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilsendingrestricted"

      # Between two holds for a missing permission, other messages are tried for half a minute.
      - alert: ZajilSendingBlocked
        expr: sum by (reason) (max_over_time(zajil_instances_blocked[1m])) > 0
        for: 3m
        labels: { severity: page }
        annotations:
          summary: "Meta is rejecting all messages or all templates from {{ $value }} of your WhatsApp numbers (reason: {{ $labels.reason }})."
          description: The messages stay in the queue until somebody fixes the cause. Run `zajil status` to find the numbers, and `zajil number show NAME` to see what to do.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilsendingblocked"

      - alert: ZajilChannelWarning
        expr: sum by (kind) (increase(zajil_channel_warnings_total{kind!~"token_ends|callbacks_missing"}[1d])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "Meta has sent a warning about one of your WhatsApp numbers (kind: {{ $labels.kind }})."
          description: Meta may restrict or ban the number next. Run `zajil status` to find the number.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilchannelwarning"

      - alert: ZajilInstanceStalled
        expr: sum(zajil_instances_stalled) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "Sending has been stuck for a minute on {{ $value }} of your WhatsApp numbers, although messages are ready to be sent."
          description: Either Zajil is waiting for its disk or database, or it cannot tell why sending is stuck. Run `zajil status` to find the numbers.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilinstancestalled"

      - alert: ZajilPhoneNeedsAttention
        expr: sum by (state) (zajil_linked_phones{state=~"logged_out|banned|temporarily_banned|replaced|login_refused"}) > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} of your linked phones cannot send (state: {{ $labels.state }})."
          description: Run `zajil status` to find the phones, and `zajil number show NAME` to see what to do.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilphoneneedsattention"

      - alert: ZajilPhoneOffline
        expr: sum(zajil_linked_phones{state=~"offline|connecting"}) > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} of your linked phones cannot connect to WhatsApp."
          description: The messages of these phones stay in the queue. Run `zajil number show NAME` to see the cause.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilphoneoffline"

      - alert: ZajilWebClientOutdated
        expr: sum(zajil_linked_phones{state="client_outdated"}) > 0 or max(zajil_web_client_expiring) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: WhatsApp rejects the version of WhatsApp Web that Zajil uses for linked phones, or soon will.
          description: Linked phones cannot reconnect with a rejected version. Set `web.client_version` to `auto` or to a current version.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilwebclientoutdated"

      - alert: ZajilPhoneMessagesFail
        expr: sum(increase(zajil_web_refusals_total{code=~"400|479|other"}[1h])) > 10 or sum(increase(zajil_web_undecryptable_total[1h])) > 50
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: WhatsApp rejects messages from your linked phones as malformed, or Zajil cannot decrypt the messages that they receive.
          description: WhatsApp may have changed its protocol, so upgrade Zajil.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilphonemessagesfail"

      - alert: ZajilBatchPaused
        expr: sum by (rule) (increase(zajil_batch_auto_pauses_total[1h])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "Zajil has paused a campaign automatically (rule: {{ $labels.rule }})."
          description: The campaign stays paused until somebody resumes it. Find its id in the log, and run `zajil campaign show ID` to see the cause.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilbatchpaused"

      # The nodes make the forecast. A loss pages if it cannot wait until the morning, and is more
      # than the 1 % by which a forecast can easily be wrong. The next alert has the other losses.
      - alert: ZajilBatchExpiresSoon
        expr: |
          max by (id) (zajil_batch_expiring_messages) > 0.01 * max by (id) (sum without (status) (zajil_batch_messages))
          and max by (id) (zajil_batch_expiry_time_seconds) - time() < 12 * 3600
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "About {{ $value }} messages of campaign {{ $labels.id }} will expire unsent within 12 hours."
          description: "The campaign is too slow, or one of its numbers cannot send. Run `zajil campaign show {{ $labels.id }}` to see when the messages expire and what they wait for."
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilbatchexpiressoon"

      - alert: ZajilBatchWillExpire
        expr: |
          max by (id) (zajil_batch_expiring_messages) > 0
          unless (
            max by (id) (zajil_batch_expiring_messages) > 0.01 * max by (id) (sum without (status) (zajil_batch_messages))
            and max by (id) (zajil_batch_expiry_time_seconds) - time() < 12 * 3600
          )
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "About {{ $value }} messages of campaign {{ $labels.id }} will expire unsent."
          description: "The campaign is too slow for its end time or its time limit. Run `zajil campaign show {{ $labels.id }}` to see when the messages expire."
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilbatchwillexpire"

      # Each token is checked once a day, so the alert ends a day after the token was replaced.
      - alert: ZajilAccessTokenEnds
        expr: sum(increase(zajil_cloud_ending_tokens_total[25h])) > 0
        labels: { severity: ticket }
        annotations:
          summary: The Meta access token of one of your WhatsApp numbers expires within 14 days.
          description: The number cannot send once its token has expired. Run `zajil status` to find the number, and replace the token. The alert ends within 25 hours after that.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilaccesstokenends"

      # Ignore a few refused requests, because anybody can forge them. If Meta's own requests are
      # refused, there are soon more, because Meta repeats each of them, at first every few seconds.
      - alert: ZajilWebhooksRefused
        expr: sum(increase(zajil_webhook_posts_refused_total[15m])) > 10
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: Zajil is rejecting Meta's callbacks, because their signatures do not match the app secret.
          description: Delivery receipts, replies and opt-outs are not getting through, but Meta retries them for several days. Check whether somebody has reset the app secret at Meta.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilwebhooksrefused"

      # A campaign may outrun a receiver for some minutes.
      - alert: ZajilWebhookBehind
        expr: max(zajil_webhook_behind_seconds) > 900 or max(zajil_webhook_endpoints_in_outage) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: A webhook accepts no events, or receives them more than 15 minutes late.
          description: The receiving application is down or too slow. Run `zajil status` to find the webhook.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilwebhookbehind"

      - alert: ZajilWebhookGap
        expr: sum(increase(zajil_webhook_gaps_total[2h])) > 0
        labels: { severity: ticket }
        annotations:
          summary: A webhook may have missed events, because Zajil could not deliver them within 7 days.
          description: Search the log for `may miss events` to find the webhook. `zajil webhook show ID` shows the period from which events may be missing.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilwebhookgap"

      - alert: ZajilGraphVersionEnds
        expr: min(zajil_cloud_api_version_end_time_seconds) - time() < 90 * 86400
        labels: { severity: ticket }
        annotations:
          summary: Within 90 days, Meta will retire the version of the Graph API that Zajil uses.
          description: Upgrade Zajil. Otherwise, Meta will handle Zajil's requests with a newer version of the API, which may behave differently.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilgraphversionends"

      - alert: ZajilActorQuarantined
        expr: sum by (instance) (increase(zajil_actors_quarantined_total[15m])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "A WhatsApp number on node {{ $labels.instance }} has stopped sending because of repeated internal errors."
          description: The number's messages stay in the queue. Search the log for `quarantined`, fix the cause, and then run `zajil number connect NAME`.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilactorquarantined"

      # Zajil retries failed work, so only a failure that lasts needs a person. A damaged row is
      # counted for 30 days, but the alert ends a day after the count has risen.
      - alert: ZajilDutyFails
        expr: |
          max by (duty, instance) (zajil_duty_failing_seconds) > 3600
          or (
            max by (duty) (zajil_duty_damaged_rows) > 0
            unless max by (duty) (zajil_duty_damaged_rows) <= max by (duty) (zajil_duty_damaged_rows offset 1d)
          )
        labels: { severity: ticket }
        annotations:
          summary: "The background job {{ $labels.duty }} has been failing for an hour, or has found a stored task that it cannot read."
          description: Run `zajil status` to see the error and the affected task.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajildutyfails"

      - alert: ZajilMessagesDamaged
        expr: zajil_instances_damaged{job="zajil"} > 0
        labels: { severity: page }
        annotations:
          summary: "Node {{ $labels.instance }} cannot read some stored messages of {{ $value }} of your WhatsApp numbers."
          description: Each queue that contains a damaged message has stopped sending. The log says where the damage is.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilmessagesdamaged"

  - name: zajil-store
    rules:
      # The excluded reasons are intended refusals, which have their own alerts or need none. The
      # second condition finds the first failure: it starts a new series, and `increase` ignores the
      # first value of a series.
      - alert: ZajilStoreFails
        expr: |
          increase(zajil_store_errors_total{reason!~"full|overloaded|fenced|closed|not_open|invalid"}[10m]) > 0
          or (
            zajil_store_errors_total{reason!~"full|overloaded|fenced|closed|not_open|invalid"} > 0
            unless zajil_store_errors_total offset 10m
          )
        labels: { severity: page }
        annotations:
          summary: "Node {{ $labels.instance }} gets errors from its disk or database."
          description: "The operation {{ $labels.op }} failed with the reason {{ $labels.reason }}. The node's log contains the error."
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilstorefails"

      # When a database server stops, a few requests fail. That is no reason for an alert: most of
      # them succeed when Zajil repeats them, and clients notice nothing.
      - alert: ZajilCqlRequestsFail
        expr: |
          sum(rate(zajil_cql_requests_total{outcome!="ok"}[10m])) > 0.01 * sum(rate(zajil_cql_requests_total[10m]))
          and sum(increase(zajil_cql_requests_total[10m])) > 100
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: More than 1 % of Zajil's database requests are failing.
          description: Zajil retries the requests, so it accepts and sends messages more slowly. Check the database servers.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilcqlrequestsfail"

      # Zajil retries a refused request until it succeeds. After 10 s of retries, its shard counts
      # as stalled. If only one database server stops, the others take over before that.
      - alert: ZajilShardsStalled
        expr: zajil_cql_stalled_shards > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "The database keeps rejecting the requests of node {{ $labels.instance }} for {{ $value }} of the 1,024 shards (groups of WhatsApp numbers)."
          description: The numbers in these shards will soon stop accepting and sending messages. The node's `/readyz` shows the database's error.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilshardsstalled"

      # A node repeats the reads that it needs for sending, so the alert lasts while they fail. The
      # second condition finds a node that has counted before its first scrape.
      # A waiting message without its text stops its queue, and requests that would show it get 503.
      # A missing change leaves its group of 16 shards without an owner. Webhooks do not wait: they
      # post the status without the message's details.
      - alert: ZajilDataMissing
        expr: |
          increase(zajil_cql_missing_data_total[10m]) > 0
          or (zajil_cql_missing_data_total > 0 unless zajil_cql_missing_data_total offset 10m)
        labels: { severity: page }
        annotations:
          summary: "Node {{ $labels.instance }} needs stored messages or changes that are missing in the database."
          description: The affected queues or shards have stopped. Search the log for `is missing in the database`, and repair the database.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajildatamissing"

      - alert: ZajilInterruptedWritesStalled
        expr: zajil_cql_interrupted_writes_stalled > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "Node {{ $labels.instance }} cannot finish saving changes that another node left incomplete."
          description: Some contacts, WhatsApp numbers or their names may be only partly saved. Search the log for `cannot finish interrupted writes`.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilinterruptedwritesstalled"

      - alert: ZajilDiskFull
        expr: |
          sum by (instance) (increase(zajil_store_errors_total{reason="full"}[5m])) > 0
          or min by (instance) (zajil_store_free_bytes) < 1073741824
        labels: { severity: page }
        annotations:
          summary: "The disk of node {{ $labels.instance }} is full or almost full."
          description: With less free space than `storage.min_free`, the node rejects new messages with 503, but at first still sends the queued ones. Free some space, but never delete files in the data folder.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajildiskfull"

      # Only the embedded store has backups, and only it reports free space. The time is 0 before
      # the first backup.
      - alert: ZajilBackupOld
        expr: |
          time() - max by (instance) (zajil_store_last_backup_time_seconds) > 2 * 86400
          and on (instance) zajil_store_free_bytes
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "Node {{ $labels.instance }} has no backup from the last two days."
          description: If the disk fails, you lose everything since the last backup, including opt-outs. Run `zajil backup FILE`, and check the backup timer.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilbackupold"

      - alert: ZajilHeldAfterRestore
        expr: max(zajil_restore_hold) > 0
        for: 30m
        labels: { severity: page }
        annotations:
          summary: Zajil has sent no messages for 30 minutes, because somebody has not finished a restore or a data import.
          description: Zajil deliberately sends nothing until you run `zajil restore release`. Complete the other steps of the restore first, or messages may be sent twice.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilheldafterrestore"

      - alert: ZajilBatchUnconfirmed
        expr: max by (id) (zajil_batch_unconfirmed) > 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "Campaign {{ $labels.id }} was restored from a backup, and sends nothing until you confirm it."
          description: Zajil cannot tell whether the campaign was sent after the backup. Find that out, and then confirm or cancel the campaign.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilbatchunconfirmed"

  - name: zajil-cluster
    rules:
      - alert: ZajilNodeDown
        expr: up{job="zajil"} == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "Node {{ $labels.instance }} has not responded to Prometheus for 2 minutes."
          description: If this is your only node, no messages are being accepted or sent. In a cluster, the other nodes have taken over its work, so the cluster has less capacity.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilnodedown"

      - alert: ZajilShardsUnowned
        expr: max(zajil_shards_unowned{job="zajil"}) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: Some WhatsApp numbers can neither accept nor send messages, because no node is responsible for them.
          description: "No node owns {{ $value }} of the 1,024 shards (groups of numbers). Run `zajil cluster status`, and read `/readyz` on each node."
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilshardsunowned"

      # The second part finds a connection that keeps breaking. A node reports each break only after
      # some seconds, so the metric shows a smaller share of the time than the true one.
      - alert: ZajilNodesCannotConnect
        expr: |
          zajil_link_unreachable{job="zajil"} > 0
          or
          (
            avg_over_time(zajil_link_unreachable{job="zajil"}[5m]) > 0.25
            and changes(zajil_link_unreachable{job="zajil"}[5m]) >= 4
          )
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "Node {{ $labels.instance }} cannot connect to node {{ $labels.peer }} at {{ $labels.address }} (TCP), although both are running."
          description: Requests that need this connection are slow or fail. Check the firewall and the network between them, and run `zajil cluster status`.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilnodescannotconnect"

      - alert: ZajilNodesDisagree
        expr: count(count_values("view", zajil_cluster_view_hash{job="zajil"})) > 1
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: For 2 minutes, the nodes have disagreed about which nodes are alive.
          description: "The nodes report {{ $value }} different views of the cluster. Check that UDP traffic reaches the address `cluster.gossip` of every node."
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilnodesdisagree"

      # A lease lasts 6 s, and a renewal should take less than half of that. The histogram has no
      # bucket that ends at 3 s, so the alert uses the one that ends at 2.5 s.
      - alert: ZajilLeaseRenewalsSlow
        expr: |
          sum by (instance) (increase(zajil_lease_renew_duration_seconds_count[10m]))
            - sum by (instance) (increase(zajil_lease_renew_duration_seconds_bucket{le="2.5"}[10m])) > 3
        labels: { severity: ticket }
        annotations:
          summary: "Node {{ $labels.instance }} has repeatedly needed more than 2.5 seconds to renew its lease (its permission to send) in the database."
          description: If the node cannot renew its lease for 5 seconds, it stops sending, and other nodes take over its WhatsApp numbers. Check the database and the node's CPU.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilleaserenewalsslow"

      # Certificates that were created together expire together. Then no node can connect to
      # another.
      - alert: ZajilCertificateEnds
        expr: zajil_link_certificate_end_time_seconds - time() < 30 * 86400
        labels: { severity: ticket }
        annotations:
          summary: "The cluster certificate of node {{ $labels.instance }} expires within 30 days."
          description: Once the certificate has expired, the node cannot connect to the other nodes. To replace the certificates, you must stop all nodes.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilcertificateends"

      # Tools such as cert-manager renew a certificate 30 days before its end.
      # If the server's certificate was already renewed, or the server was removed, restarting the
      # node ends the alert.
      - alert: ZajilDatabaseCertificateEnds
        expr: min by (certificate) (zajil_cql_certificate_end_time_seconds) - time() < 14 * 86400
        labels: { severity: ticket }
        annotations:
          summary: "A certificate for TLS to the database ({{ $labels.certificate }}) expires within 14 days."
          description: Once the certificate has expired, the node cannot connect to the database. Replace the certificate, and restart the nodes one at a time.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajildatabasecertificateends"

      # Ignore a few packets, because some are also dropped when nodes restart or keys change.
      - alert: ZajilForgedPackets
        expr: |
          sum by (instance, reason) (increase(zajil_gossip_packets_dropped_total{reason=~"cluster|key|forged"}[10m])) > 10
          or sum by (instance, reason) (increase(zajil_link_handshake_failures_total{reason=~"cluster|certificate|not_a_node|same_node|other_node|unprotected"}[10m])) > 10
        labels: { severity: ticket }
        annotations:
          summary: "Node {{ $labels.instance }} is dropping packets or connections that do not come from its cluster (reason: {{ $labels.reason }})."
          description: Usually another node has the wrong keys or settings, but somebody may also be forging packets. In the log, the field `peer` shows their address.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilforgedpackets"

  - name: zajil-alarms
    rules:
      # Always fires. An external service has to report when this alert stops arriving.
      - alert: ZajilAlarmsWork
        expr: vector(1)
        labels: { severity: none }
        annotations:
          summary: This alert always fires, to show that alerting works. Nothing is wrong.
          description: Route this alert to an external service that notifies you when the alert stops arriving.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilalarmswork"
