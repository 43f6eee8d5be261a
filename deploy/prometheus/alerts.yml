# Alert rules for Prometheus 2.42 or later. Add this file to rule_files. make test-alerts tests them.
#
# keep_firing_for bridges missed scrapes: without it, an alert would end and fire again.
#
# Clusters can have the same name, and a mirror always has that of its source. So every aggregation and comparison keeps job and namespace.
# Where a healthy cluster could hide the fault of another one, the rule uses a recorded series that also has the id of the cluster.
# Servers without a controller, and earlier releases, have no id.
#
# An alert about a topic or group has the team's namespace in the label goddard_namespace. label_replace cuts it out of the name,
# which may begin with a marker such as %DLQ%. The label namespace is that of Kubernetes.
groups:
  - name: goddard
    rules:
      - record: goddard:controller_has_leader
        expr: >
          goddard_controller_has_leader * on (job, namespace, instance) group_left (cluster_id) goddard_controller_cluster_info
          or on (job, namespace, instance) goddard_controller_has_leader

      - record: goddard:controller_group_has_master
        expr: >
          goddard_controller_group_has_master * on (job, namespace, instance) group_left (cluster_id) goddard_controller_cluster_info
          or on (job, namespace, instance) goddard_controller_group_has_master

      - record: goddard:store_writable
        expr: >
          goddard_store_writable * on (job, namespace, instance) group_left (cluster_id) goddard_controller_cluster_info
          or on (job, namespace, instance) goddard_store_writable

      - record: goddard:backup_last_success_timestamp_seconds
        expr: >
          goddard_backup_last_success_timestamp_seconds * on (job, namespace, instance) group_left (cluster_id) goddard_controller_cluster_info
          or on (job, namespace, instance) goddard_backup_last_success_timestamp_seconds

      - record: goddard:backup_interval_seconds
        expr: >
          goddard_backup_interval_seconds * on (job, namespace, instance) group_left (cluster_id) goddard_controller_cluster_info
          or on (job, namespace, instance) goddard_backup_interval_seconds

      - alert: GoddardNeedsPerson
        # Only the server that judges has the metric. The other rules report the same faults in more detail.
        expr: max by (job, namespace, goddard_namespace, kind) (goddard_findings{severity=~"error|warning"}) > 0
        for: 1m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has the finding {{ $labels.kind }}"
          description: "goddard status names the cause, and a command that helps."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers

      - alert: GoddardServerDown
        # A target counts as Goddard's if the name of its job says so, or for a week after it has answered.
        # A pod returns with a new address, which has never answered. So pods are also recognized by name and by label.
        expr: >
          up{job=~"(?i).*goddard.*"} == 0 or
          (up == 0 and on (job, namespace, instance) last_over_time(goddard_build_info[7d])) or
          (up == 0 and on (job, namespace, pod) last_over_time(goddard_build_info{pod!=""}[7d])) or
          up{app_kubernetes_io_name="goddard"} == 0
        for: 2m
        keep_firing_for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Server {{ $labels.instance }} does not respond"
          description: "Start it. goddard cluster describe says what its absence means for the cluster."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers

      - alert: GoddardNoServers
        # Service discovery removes targets that do not run, so that they have no series up.
        expr: group by (job, namespace) (last_over_time(goddard_build_info[7d])) unless on (job, namespace) up
        for: 2m
        keep_firing_for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Job {{ $labels.job }} has no servers any more"
          description: "Start them, or correct the service discovery."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers

      - alert: GoddardNoLeader
        expr: max by (job, namespace, cluster, cluster_id) (goddard:controller_has_leader) == 0
        for: 1m
        keep_firing_for: 3m
        labels: {severity: critical}
        annotations:
          summary: "The controllers of {{ $labels.cluster }} have no leader, so they cannot elect masters"
          description: "Most servers must run and reach each other. goddard cluster describe names those to start."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers

      - alert: GoddardNoMaster
        expr: >
          max by (job, namespace, cluster, cluster_id, node_id) (goddard:controller_group_has_master) == 0
          unless on (job, namespace, cluster, cluster_id) max by (job, namespace, cluster, cluster_id) (goddard:controller_has_leader) == 0
        for: 1m
        keep_firing_for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Broker group {{ $labels.node_id }} has no master, and accepts no messages"
          description: "goddard cluster describe names the server to start."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers

      - alert: GoddardServerImpaired
        # Over some minutes, because a server may be impaired again and again for a short time.
        expr: max by (job, namespace, cluster, server, cause) (last_over_time(goddard_controller_server_impaired[2m]))
        for: 3m
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Server {{ $labels.server }} is impaired: {{ $labels.cause }}, measured {{ $value }}"
          description: "The other servers do its work, possibly with one copy less. goddard cluster describe has the remedy."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers

      - alert: GoddardReplicaIncomplete
        expr: max by (job, namespace, cluster, node_id) (goddard_controller_group_incomplete_brokers) > 0
        for: 10m
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A replica of {{ $labels.node_id }} lacks old or tiered messages"
          description: "goddard cluster elect {{ $labels.node_id }} names it. Correct its tieredStoreURL, or let it copy the group again."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers

      - alert: GoddardRefusesMessages
        # Not while one of the two rules above names the cause.
        expr: >
          goddard:store_writable == 0
          unless on (job, namespace, cluster, cluster_id) max by (job, namespace, cluster, cluster_id) (goddard:controller_has_leader) == 0
          unless on (job, namespace, cluster, cluster_id, node_id) max by (job, namespace, cluster, cluster_id, node_id) (goddard:controller_group_has_master) == 0
        for: 1m
        keep_firing_for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.node_id }} refuses messages"
          description: "/readyz and the log of the broker name the reason."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers

      - alert: GoddardDiskFull
        expr: goddard_store_disk_used_ratio > 0.85
        for: 5m
        keep_firing_for: 3m
        labels: {severity: critical}
        annotations:
          summary: "The disk of broker {{ $labels.node_id }} is {{ $value | humanizePercentage }} full"
          description: "Old messages are removed early, unless a group holds them. Above 90 % new messages are refused. Free space, or run goddard group check."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#storage

      - alert: GoddardDiskFillsUp
        expr: goddard_store_disk_used_ratio > 0.75 or goddard_store_disk_full_seconds < 86400
        for: 15m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "The disk of broker {{ $labels.node_id }} fills up"
          description: "See goddard_store_disk_used_ratio and goddard_store_disk_full_seconds."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#storage

      - alert: GoddardGroupHoldsLog
        expr: >
          label_replace(
            max by (job, namespace, cluster, node_id, consumer_group, topic) (goddard_broker_log_hold_ratio) >= 0.5,
            "goddard_namespace", "$1", "consumer_group", "(?:%[A-Z]+%[$]?)*([^%]+)%.*")
        for: 2m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumer_group }} holds {{ $value | humanizePercentage }} of the space for unread messages at {{ $labels.node_id }}"
          description: "Sends are refused at 100 %. Let the group consume topic {{ $labels.topic }}, or see goddard group check {{ $labels.consumer_group }}."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#storage

      - alert: GoddardTopicRefused
        expr: >
          label_replace(
            max by (job, namespace, cluster, node_id, topic) (goddard_broker_topic_refused) > 0,
            "goddard_namespace", "$1", "topic", "(?:%[A-Z]+%[$]?)*([^%]+)%.*")
        keep_firing_for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node_id }} refuses sends to topic {{ $labels.topic }}"
          description: "The messages that it must keep fill the disk. See goddard topic describe {{ $labels.topic }}."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#storage

      - alert: GoddardTierUploadLate
        # Replicas keep their log files, too, so the group has one alert.
        expr: max by (job, namespace, cluster, node_id) (goddard_tier_upload_overdue_seconds) > 120
        for: 3m
        keep_firing_for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Broker group {{ $labels.node_id }} is late with its uploads to the tiered store"
          description: "Its log files cannot be removed, and messages are refused when the disk is full. The log of the master has the cause."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#storage

      - alert: GoddardLogDamaged
        expr: max by (job, namespace, cluster, node_id, instance) (goddard_scrub_unrepaired_parts) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Data of broker group {{ $labels.node_id }} at {{ $labels.instance }} is damaged"
          description: "Scrubbing has found damage that it could not repair. The log of the broker has the places and the reasons."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#storage

      - alert: GoddardDiskDamagesData
        # Both counters include some repairs, so they are not added.
        expr: >-
          sum by (job, namespace, cluster, instance) (increase(goddard_scrub_repaired_parts_total[15d])) > 2.5
          or sum by (job, namespace, cluster, instance) (increase(goddard_store_repairs_total[15d])) > 2.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} keeps damaging data"
          description: "Three or more damaged places were repaired in 15 days. Replace the disk."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#storage

      - alert: GoddardCompactionFailing
        expr: max by (job, namespace, cluster, node_id) (max_over_time(goddard_compaction_failing[2m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Compaction fails in broker group {{ $labels.node_id }}"
          description: "A file with compacted messages is damaged, or old log files cannot be removed. The log of the broker has cause and remedy."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#storage

      - alert: GoddardTierUnreadable
        expr: sum by (job, namespace, cluster, node_id) (rate(goddard_tier_download_failures_total[2m])) > 0
        for: 5m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Broker group {{ $labels.node_id }} cannot read from the tiered store"
          description: "Consumers of old messages wait, and log files may stay on the disk. The log of the broker names the object and the cause."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#storage

      - alert: GoddardBackupLate
        # The timestamp is 0 before the first success. A mirror makes no backups until its promotion.
        expr: >
          time() - max by (job, namespace, cluster, cluster_id) (goddard:backup_last_success_timestamp_seconds) >
          2 * max by (job, namespace, cluster, cluster_id) (goddard:backup_interval_seconds > 0 unless on (job, namespace, instance) goddard_mirror_fault)
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has had no complete backup for two intervals"
          description: "'goddard backup status' shows why the attempts have failed."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#storage

      - alert: GoddardMirrorStopped
        expr: max by (job, namespace, cluster, node_id, instance) (goddard_mirror_state{state="stopped"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "The mirror of {{ $labels.node_id }} at {{ $labels.instance }} has stopped"
          description: "It does not continue by itself. 'goddard mirror status' shows the reason and the remedy."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#mirrors

      - alert: GoddardMirrorConflict
        expr: max by (job, namespace, cluster, node_id) (goddard_mirror_conflict) > 0
        labels: {severity: critical}
        annotations:
          summary: "Two sites accept the messages of {{ $labels.node_id }}"
          description: "Consumers at one site miss what is sent to the other. 'goddard mirror status' shows the command that makes one the mirror."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#mirrors

      - alert: GoddardMirrorBehind
        expr: max by (job, namespace, cluster, node_id, instance) (goddard_mirror_lag_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The mirror of {{ $labels.node_id }} at {{ $labels.instance }} is more than a minute behind"
          description: "If the source is lost now, so are its newer messages. See 'goddard mirror status'."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#mirrors

      - alert: GoddardMirrorCannotReadSource
        expr: max by (job, namespace, instance) (goddard_mirror_state{state="connecting"} or goddard_mirror_fault) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The mirror at {{ $labels.instance }} cannot read its source"
          description: "'goddard mirror status' shows the reason. Check the source, the network and the credentials."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#mirrors

      - alert: GoddardConsumerStuck
        expr: >
          label_replace(
            sum by (job, namespace, cluster, node_id, consumer_group, topic, kind) (goddard_broker_stuck_queues) > 0,
            "goddard_namespace", "$1", "consumer_group", "(?:%[A-Z]+%[$]?)*([^%]+)%.*")
        for: 1m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumer_group }} makes no progress in {{ $value }} queues of {{ $labels.topic }}"
          description: "goddard group check {{ $labels.consumer_group }} names the queues and the client."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#messages

      - alert: GoddardGroupMembersDiffer
        expr: >
          label_replace(
            max by (job, namespace, cluster, consumer_group, kind) (goddard_consumer_group_faults{kind=~"unequal_subscriptions|shared_client_id"}) > 0,
            "goddard_namespace", "$1", "consumer_group", "(?:%[A-Z]+%[$]?)*([^%]+)%.*")
        for: 5m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "The members of group {{ $labels.consumer_group }} do not fit together: {{ $labels.kind }}"
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#messages

      - alert: GoddardQueueWaitsForFilter
        expr: >
          label_replace(
            max by (job, namespace, cluster, consumer_group) (goddard_consumer_group_faults{kind="blocked_by_filters"}) > 0,
            "goddard_namespace", "$1", "consumer_group", "(?:%[A-Z]+%[$]?)*([^%]+)%.*")
        for: 5m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Queues of group {{ $labels.consumer_group }} wait, because its members have different filters"
          description: "goddard group check {{ $labels.consumer_group }} names the members, and says when the waiting messages will become dead letters."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#messages

      - alert: GoddardLaneBlocked
        expr: >
          label_replace(
            max by (job, namespace, cluster, consumer_group) (goddard_consumer_group_faults{kind="blocked_lane"}) > 0,
            "goddard_namespace", "$1", "consumer_group", "(?:%[A-Z]+%[$]?)*([^%]+)%.*")
        for: 5m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Messages or changes of a lane wait in group {{ $labels.consumer_group }}"
          description: "goddard group check {{ $labels.consumer_group }} names the reason and the remedy."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#messages

      - alert: GoddardConsumerLag
        expr: >
          label_replace(
            max by (job, namespace, cluster, consumer_group, topic) (rocketmq_consumer_lag_latency_milliseconds{is_system="false"}) > 600000,
            "goddard_namespace", "$1", "consumer_group", "(?:%[A-Z]+%[$]?)*([^%]+)%.*")
        for: 5m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumer_group }} is more than 10 minutes behind in {{ $labels.topic }}"
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#messages

      - alert: GoddardTimedMessagesLate
        expr: rocketmq_timer_dequeue_latency_milliseconds > 60 # seconds, whatever the name says
        for: 1m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.node_id }} delivers timed messages {{ $value | humanizeDuration }} late"
          description: "Its log names the reason."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#messages

      - alert: GoddardMessagesLost
        # The series begins with the first loss, which increase() does not see. A gap in an old series is no beginning.
        expr: >
          label_replace(
            increase(goddard_broker_removed_unconsumed_messages_total[10m]) > 0 or
            (goddard_broker_removed_unconsumed_messages_total unless last_over_time(goddard_broker_removed_unconsumed_messages_total[1d] offset 10m)),
            "goddard_namespace", "$1", "consumer_group", "(?:%[A-Z]+%[$]?)*([^%]+)%.*")
        keep_firing_for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Messages of {{ $labels.topic }} were removed before group {{ $labels.consumer_group }} had consumed them"
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#messages

      - alert: GoddardDeadLetters
        expr: >
          label_replace(
            increase(rocketmq_send_to_dlq_messages_total[10m]) > 0 or
            (rocketmq_send_to_dlq_messages_total unless last_over_time(rocketmq_send_to_dlq_messages_total[1d] offset 10m)),
            "goddard_namespace", "$1", "consumer_group", "(?:%[A-Z]+%[$]?)*([^%]+)%.*")
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumer_group }} gave up messages of {{ $labels.topic }}"
          description: "goddard dlq lists them and sends them again."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#messages

      - alert: GoddardBusy
        expr: sum by (job, namespace, cluster, node_id, reason) (rate(goddard_broker_refused_requests_total{reason=~"overload|timeout_clean_queue|rejectrequest|pc_synchronized"}[5m])) > 1
        for: 5m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.node_id }} refuses requests because of load: {{ $labels.reason }}"
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers

      - alert: GoddardSlowDisk
        expr: histogram_quantile(0.99, sum by (job, namespace, cluster, node_id, instance, le) (rate(goddard_store_fsync_seconds_bucket[5m]))) > 0.25
        for: 10m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "fsync takes {{ $value | humanizeDuration }} on broker {{ $labels.node_id }}"
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#storage

      - alert: GoddardReplicaBehind
        # Controllers know the brokers of a group until they are removed. Without controllers, a slave is missed for a week.
        expr: >
          group by (job, namespace, cluster, node_id) (
            goddard_controller_group_brokers{state!="in_sync"} > 0 or
            (
              goddard_broker_replicas{in_sync="false"} > 0 or
              goddard_broker_replicas{in_sync="true"} < max_over_time(goddard_broker_replicas{in_sync="true"}[7d]) or
              goddard_broker_replication_connected == 0
            ) unless on (job, namespace, cluster, node_id) goddard_controller_group_brokers
          )
        for: 5m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "A replica of {{ $labels.node_id }} is not connected, or does not have all messages"
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers

      - alert: GoddardTransactionsGivenUp
        expr: increase(goddard_broker_transactions_total{outcome="undecided"}[10m]) > 0
        keep_firing_for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.node_id }} gave up transactions that no producer had decided"
          description: "goddard transaction list --given-up shows them, and goddard transaction resume asks the producers again."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#messages

      - alert: GoddardPendingTransactions
        expr: sum by (job, namespace, cluster, node_id) (rocketmq_half_messages) > 10000
        for: 15m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} transactions are pending on broker {{ $labels.node_id }}"
          description: "goddard transaction list shows them."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#messages

      - alert: GoddardOpenFiles
        expr: process_open_fds / process_max_fds > 0.8 and on (job, namespace, instance) goddard_build_info
        for: 5m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers

      - alert: GoddardMemoryShort
        expr: max_over_time(goddard_memory_waiting_requests[3m]) > 0 or increase(goddard_memory_closed_connections_total[3m]) > 0
        for: 10m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.instance }} wait for memory, or are closed to free it"
          description: "goddard_memory_held_bytes and the broker's page in the console show who holds the memory."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers

      - alert: GoddardCertificateExpires
        expr: goddard_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400 >= 2 * 86400
        for: 5m
        keep_firing_for: 3m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.use }} certificate of {{ $labels.instance }} has {{ $value | humanizeDuration }} left"
          description: "Replace its files, which the server reads without a restart. For the cluster's CA, run 'goddard cluster ca rotate'."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers

      - alert: GoddardCertificateExpires
        expr: goddard_tls_certificate_expiry_timestamp_seconds - time() < 2 * 86400
        for: 5m
        keep_firing_for: 3m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.use }} certificate of {{ $labels.instance }} has {{ $value | humanizeDuration }} left"
          description: "Replace its files, which the server reads without a restart. For the cluster's CA, run 'goddard cluster ca rotate'."
          runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers
