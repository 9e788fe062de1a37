# Prometheus alerts for Zajil. The label `severity` is `page` to wake a person, `ticket` if the
# problem can wait until the morning, and `none` for alerts that only machines read. Each alert has
# a section in docs/ALERTS.md, and test cases in rules_test.yml: one that fires the alert, and
# one that does not. The scrape job of the nodes must have the name `zajil`. To make the links to
# the sections absolute, set the external label `docs_url` to the URL above `docs/`, with its `/`.
groups:
  - name: zajil-objectives
    rules:
      # Objective: in 30 days, at most 0.1 % of requests get a 5xx response. At 14.4 times this
      # rate, an hour uses up 2 % of the failures that are allowed in 30 days. The condition for the
      # last 5 minutes ends the alert soon after the problem is solved.
      # Callbacks are left out: in a campaign, they are nearly all requests.
      - alert: ZajilRequestsFailFast
        expr: |
          sum(rate(zajil_http_requests_total{route!~"/webhooks/.*",code=~"5.."}[1h])) > 14.4 * 0.001 * sum(rate(zajil_http_requests_total{route!~"/webhooks/.*"}[1h]))
          and sum(rate(zajil_http_requests_total{route!~"/webhooks/.*",code=~"5.."}[5m])) > 14.4 * 0.001 * sum(rate(zajil_http_requests_total{route!~"/webhooks/.*"}[5m]))
          and sum(increase(zajil_http_requests_total{route!~"/webhooks/.*"}[1h])) > 1000
        labels: { severity: page }
        annotations:
          summary: More than 1.4 % of requests have returned 5xx for an hour.
          description: At this rate, the error budget of 30 days lasts two days.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilrequestsfailfast"

      - alert: ZajilRequestsFailSlowly
        expr: |
          sum(rate(zajil_http_requests_total{route!~"/webhooks/.*",code=~"5.."}[1d])) > 3 * 0.001 * sum(rate(zajil_http_requests_total{route!~"/webhooks/.*"}[1d]))
          and sum(rate(zajil_http_requests_total{route!~"/webhooks/.*",code=~"5.."}[2h])) > 3 * 0.001 * sum(rate(zajil_http_requests_total{route!~"/webhooks/.*"}[2h]))
          and sum(increase(zajil_http_requests_total{route!~"/webhooks/.*"}[1d])) > 1000
        labels: { severity: ticket }
        annotations:
          summary: More than 0.3 % of requests have returned 5xx for a day.
          description: At this rate, the error budget of 30 days lasts ten days.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilrequestsfailslowly"

      # A node refuses some callbacks at the peak of a campaign, and Meta repeats them.
      - alert: ZajilCallbacksFail
        expr: |
          sum(rate(zajil_http_requests_total{route=~"/webhooks/.*",code=~"5.."}[10m])) > 0.1 * sum(rate(zajil_http_requests_total{route=~"/webhooks/.*"}[10m]))
          and sum(increase(zajil_http_requests_total{route=~"/webhooks/.*"}[10m])) > 100
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "More than 10 % of the callbacks get a 5xx response."
          description: Meta repeats them, so statuses, replies and opt-outs arrive late.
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
          summary: More than 1 % of send requests wait longer than 250 ms for their response.
          description: The store is slow, or the nodes are overloaded.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilsendsacceptedslowly"

      # Objective: 99 % of messages are sent within 30 s after rate limit and schedule allow it.
      # The histogram has only those that were sent, so add those that are late and still wait.
      - alert: ZajilMessagesStartLate
        expr: |
          sum(increase(zajil_excess_wait_seconds_bucket{le="30"}[30m]))
            < 0.99 * (sum(increase(zajil_excess_wait_seconds_count[30m])) + (sum(zajil_queue_late_messages) or vector(0)) > 100)
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: More than 1 % of messages are sent over 30 s later than pacing and schedule allow.
          description: The configured rate is not the cause. Check `zajil status`, then CPU and store latency.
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
          summary: "Nothing leaves {{ $value }} instances, because WhatsApp cannot be reached or fails."
          description: Their messages wait and may expire. `zajil status` names the instances.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajiloutage"

      - alert: ZajilCallbacksStopped
        expr: sum(zajil_instances_faulty{cause="callbacks_stopped"}) > 0
        for: 3m
        labels: { severity: page }
        annotations:
          summary: "The callbacks of {{ $value }} instances have stopped."
          description: No STOP is heard, and by default their marketing waits. `zajil status` names the instances.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilcallbacksstopped"

      - alert: ZajilMessagesFail
        expr: sum(zajil_instances_faulty{cause="failing"}) > 0
        for: 3m
        labels: { severity: ticket }
        annotations:
          summary: "Nearly all messages of {{ $value }} instances fail."
          description: The command `zajil status` names them, and `zajil number show NAME` the error.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilmessagesfail"

      - alert: ZajilNoCallbacks
        expr: sum(zajil_instances_faulty{cause="no_callbacks"}) > 0
        for: 3m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} instances send messages, and have never had a callback."
          description: No STOP is heard, and their marketing goes on. `zajil status` names the instances.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilnocallbacks"

      - alert: ZajilTemplateHeld
        expr: sum(zajil_instances_faulty{cause="template_held"}) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "Messages of {{ $value }} instances wait for a template that WhatsApp does not send."
          description: The command `zajil status` names the instances, and `zajil number check NAME` the template.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajiltemplateheld"

      # This alert also fires if all instances with waiting messages are paused, or may send less
      # than one message in ten minutes.
      - alert: ZajilNothingIsSent
        expr: |
          sum(zajil_queue_messages{state="pending"}) > 0
          and max(zajil_queue_oldest_age_seconds) > 600
          and sum(increase(zajil_pacing_tokens_granted_total[10m])) == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Messages have waited for more than 10 minutes, and none was submitted to WhatsApp.
          description: "{{ $value }} messages are pending. Check whether their instances are paused."
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilnothingissent"

      # Count closed sessions, because a falling number of running instances can be normal: Zajil
      # stops idle instances.
      - alert: ZajilInstancesClose
        expr: |
          sum(increase(zajil_instance_transitions_total{to="close"}[10m])) > 0.1 * sum(max_over_time(zajil_instances_running[10m]))
          and sum(max_over_time(zajil_instances_running[10m])) >= 10
        labels: { severity: page }
        annotations:
          summary: More than a tenth of the running instances lost their session within 10 minutes.
          description: WhatsApp may be banning numbers, or the nodes cannot reach WhatsApp.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilinstancesclose"

      # Restrictions of a single template or recipient are common. Those with the scopes below stop
      # whole batches.
      - alert: ZajilSendingRestricted
        expr: sum by (scope) (zajil_instances_restricted{scope=~"account|instance|first_contacts|marketing"}) > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: WhatsApp restricts {{ $value }} instances (scope {{ $labels.scope }}).
          description: Their messages wait. `zajil number show NAME` has the reason and the end of the restriction.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilsendingrestricted"

      # Between two holds for a missing permission, other messages are tried for half a minute.
      - alert: ZajilSendingBlocked
        expr: sum by (reason) (max_over_time(zajil_instances_blocked[1m])) > 0
        for: 3m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} instances cannot send ({{ $labels.reason }})."
          description: Their messages wait until somebody acts. `zajil number show NAME` has the remedy.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilsendingblocked"

      - alert: ZajilChannelWarning
        expr: sum by (kind) (increase(zajil_channel_warnings_total[1d])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "WhatsApp has warned a sender ({{ $labels.kind }})."
          description: A restriction or ban may follow. `zajil status` names the instances.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilchannelwarning"

      - alert: ZajilInstanceStalled
        expr: sum(zajil_instances_stalled) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} instances have due messages and send nothing, for no known reason."
          description: The command `zajil status` names them.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilinstancestalled"

      - alert: ZajilPhoneNeedsAttention
        expr: sum by (state) (zajil_linked_phones{state=~"logged_out|banned|temporarily_banned|replaced|login_refused"}) > 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} linked phones cannot send ({{ $labels.state }})."
          description: The command `zajil number show NAME` has the remedy.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilphoneneedsattention"

      - alert: ZajilPhoneOffline
        expr: sum(zajil_linked_phones{state=~"offline|connecting"}) > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} linked phones have no connection."
          description: Their messages wait. `zajil number show NAME` has the cause.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilphoneoffline"

      - alert: ZajilWebClientOutdated
        expr: sum(zajil_linked_phones{state="client_outdated"}) > 0 or max(zajil_web_client_expiring) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "WhatsApp refuses the client version of linked phones, or will soon."
          description: Set web.client_version to auto or to a current number.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilwebclientoutdated"

      - alert: ZajilPhoneMessagesFail
        expr: sum(increase(zajil_web_refusals_total{code=~"400|479|other"}[1h])) > 10 or sum(increase(zajil_web_undecryptable_total[1h])) > 50
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "Messages of linked phones are refused as malformed, or cannot be decrypted."
          description: The protocol of WhatsApp may have changed.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilphonemessagesfail"

      - alert: ZajilBatchPaused
        expr: sum by (rule) (increase(zajil_batch_auto_pauses_total[1h])) > 0
        labels: { severity: ticket }
        annotations:
          summary: "A batch has paused by itself (rule {{ $labels.rule }})."
          description: It waits until its sender resumes it. `zajil campaign show ID` has the cause.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilbatchpaused"

      # Each token is checked once a day, so the alert ends a day after the token was replaced.
      - alert: ZajilAccessTokenEnds
        expr: sum(increase(zajil_cloud_ending_tokens_total[25h])) > 0
        labels: { severity: ticket }
        annotations:
          summary: The access token of a Cloud API instance expires within 14 days.
          description: After that, the messages of this instance wait. The log names the instance.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilaccesstokenends"

      # Ignore a few refused requests, because anybody can forge them. If Meta's own requests are
      # refused, there are soon more, because Meta repeats each of them, at first every few seconds.
      - alert: ZajilWebhooksRefused
        expr: sum(increase(zajil_webhook_posts_refused_total[15m])) > 10
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: Zajil refuses events from Meta, because they are signed with another app secret.
          description: Receipts, replies and opt-outs do not arrive. Meta repeats them for some days.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilwebhooksrefused"

      # A campaign may outrun a receiver for some minutes.
      - alert: ZajilWebhookBehind
        expr: max(zajil_webhook_behind_seconds) > 900
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: The webhook of a customer is more than 15 minutes behind.
          description: Its receiver is down or too slow. `zajil status` names the webhook.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilwebhookbehind"

      - alert: ZajilWebhookGap
        expr: sum(increase(zajil_webhook_gaps_total[2h])) > 0
        labels: { severity: ticket }
        annotations:
          summary: The webhook of a customer was more than 7 days behind, and may have missed events.
          description: The log names the webhook, and `zajil webhook show ID` the period.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilwebhookgap"

      - alert: ZajilGraphVersionEnds
        expr: min(zajil_cloud_api_version_end_time_seconds) - time() < 90 * 86400
        labels: { severity: ticket }
        annotations:
          summary: Within 90 days, Meta ends the version of the Graph API that Zajil uses.
          description: Update Zajil. Otherwise, Meta answers as a newer version, which may behave differently.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilgraphversionends"

      - alert: ZajilActorQuarantined
        expr: sum by (instance) (increase(zajil_actors_quarantined_total[15m])) > 0
        labels: { severity: ticket }
        annotations:
          summary: An instance actor on {{ $labels.instance }} was stopped after repeated failures.
          description: The messages of its instance wait. Find the cause in the log, then run `zajil number connect NAME`.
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
          summary: The background work {{ $labels.duty }} keeps failing, or has found a damaged row.
          description: "`zajil status` has the error, and names the row."
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajildutyfails"

      - alert: ZajilMessagesDamaged
        expr: zajil_instances_damaged{job="zajil"} > 0
        labels: { severity: page }
        annotations:
          summary: Stored messages of {{ $value }} instances on {{ $labels.instance }} cannot be read.
          description: The queues of these instances are stalled. The log shows which data is damaged.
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
          summary: Store operations on {{ $labels.instance }} fail.
          description: Operation {{ $labels.op }}, reason {{ $labels.reason }}.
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
          summary: More than 1 % of the database requests fail.
          description: Zajil retries them, which delays accepting and sending.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilcqlrequestsfail"

      # Zajil retries a refused request until it succeeds. After 10 s of retries, its shard counts
      # as stalled. If only one database server stops, the others take over before that.
      - alert: ZajilShardsStalled
        expr: zajil_cql_stalled_shards > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: The database refuses the requests of {{ $value }} shards on {{ $labels.instance }}.
          description: Instances of these shards soon accept and send nothing. `/readyz` has the error.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilshardsstalled"

      - alert: ZajilInterruptedWritesStalled
        expr: zajil_cql_interrupted_writes_stalled > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} cannot complete writes that another node left unfinished."
          description: Some names, contacts or instances may be incomplete. The log has the error.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilinterruptedwritesstalled"

      - alert: ZajilDiskFull
        expr: |
          sum by (instance) (increase(zajil_store_errors_total{reason="full"}[5m])) > 0
          or min by (instance) (zajil_store_free_bytes) < 1073741824
        labels: { severity: page }
        annotations:
          summary: The disk of {{ $labels.instance }} is full or almost full.
          description: Below `storage.min_free`, new messages get a 503 response. Accepted messages are still sent.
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
          summary: "{{ $labels.instance }} has no backup from the last two days."
          description: A restore loses everything since the last backup, also opt-outs.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilbackupold"

      - alert: ZajilHeldAfterRestore
        expr: max(zajil_restore_hold) > 0
        for: 30m
        labels: { severity: page }
        annotations:
          summary: Nothing has been sent for 30 minutes after a restore or an import.
          description: Messages wait until an operator runs `zajil restore release`.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilheldafterrestore"

      - alert: ZajilBatchUnconfirmed
        expr: max by (id) (zajil_batch_unconfirmed) > 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: Batch {{ $labels.id }} comes from a backup, and sends nothing.
          description: It waits until an operator confirms or cancels it.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilbatchunconfirmed"

  - name: zajil-cluster
    rules:
      - alert: ZajilNodeDown
        expr: up{job="zajil"} == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} does not respond."
          description: In a cluster, other nodes have taken over its shards, and total capacity is reduced. A single node accepts and sends nothing.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilnodedown"

      - alert: ZajilShardsUnowned
        expr: max(zajil_shards_unowned{job="zajil"}) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: Some shards have had no owner for a minute.
          description: "{{ $value }} of 1,024 shards: their messages are neither accepted nor sent."
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilshardsunowned"

      - alert: ZajilNodesDisagree
        expr: count(count_values("view", zajil_cluster_view_hash{job="zajil"})) > 1
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: Nodes have disagreed for 2 minutes about which nodes are alive.
          description: There are {{ $value }} different views. Gossip may not reach some nodes.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilnodesdisagree"

      # A lease lasts 6 s, and a renewal should take less than half of that. The histogram has no
      # bucket that ends at 3 s, so the alert uses the one that ends at 2.5 s.
      - alert: ZajilLeaseRenewalsSlow
        expr: |
          sum by (instance) (increase(zajil_lease_renew_duration_seconds_count[10m]))
            - sum by (instance) (increase(zajil_lease_renew_duration_seconds_bucket{le="2.5"}[10m])) > 3
        labels: { severity: ticket }
        annotations:
          summary: Several lease renewals of {{ $labels.instance }} took longer than 2.5 s.
          description: A node that cannot renew its lease in time stops sending and loses its shards.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilleaserenewalsslow"

      # Certificates that were created together expire together. Then no node can connect to
      # another.
      - alert: ZajilCertificateEnds
        expr: zajil_link_certificate_end_time_seconds - time() < 30 * 86400
        labels: { severity: ticket }
        annotations:
          summary: The certificate of {{ $labels.instance }} expires within 30 days.
          description: Without a valid certificate, the node cannot connect to the others.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilcertificateends"

      # Ignore a few packets, because some are also dropped when nodes restart or keys change.
      - alert: ZajilForgedPackets
        expr: |
          sum by (instance, reason) (increase(zajil_gossip_packets_dropped_total{reason=~"cluster|key|forged"}[10m])) > 10
          or sum by (instance, reason) (increase(zajil_link_handshake_failures_total{reason=~"cluster|certificate|not_a_node|same_node|other_node|unprotected"}[10m])) > 10
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} drops packets or connections that do not belong to this cluster."
          description: "Reason: {{ $labels.reason }}. A node may have the wrong keys, or somebody forges packets."
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilforgedpackets"

  - name: zajil-alarms
    rules:
      # Always fires. An external service has to report when this alert stops arriving.
      - alert: ZajilAlarmsWork
        expr: vector(1)
        labels: { severity: none }
        annotations:
          summary: Always fires, to show that alerts arrive.
          description: Send it to an external service that reports when this alert stops arriving.
          runbook_url: "{{ $externalLabels.docs_url }}docs/ALERTS.md#zajilalarmswork"
