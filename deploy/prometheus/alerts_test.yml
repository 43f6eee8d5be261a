# Tests of alerts.yml: make test-alerts. Series have a value each minute, and "stale" is a missed scrape.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a healthy cluster, and a dead target of another program
    interval: 1m
    input_series:
      - {series: 'up{job="mq", instance="a"}', values: 1x30}
      - {series: 'up{job="database", instance="d"}', values: 0x30}
      - {series: 'goddard_build_info{job="mq", instance="a"}', values: 1x30}
      - {series: 'goddard_controller_has_leader{cluster="C", instance="a"}', values: 1x30}
      - {series: 'goddard_controller_group_has_master{cluster="C", node_id="g", instance="a"}', values: 1x10 0 1x20}
      - {series: 'goddard_controller_group_brokers{cluster="C", node_id="g", state="in_sync"}', values: 3x30}
      - {series: 'goddard_controller_group_brokers{cluster="C", node_id="g", state="down"}', values: 0x30}
      - {series: 'goddard_store_writable{cluster="C", node_id="g", instance="a"}', values: 1x10 0 1x20}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[30m])', eval_time: 30m, exp_samples: []}

  - name: a finding needs a person, and a notice does not
    interval: 1m
    input_series:
      - {series: 'goddard_findings{job="mq", instance="a", kind="no_members", severity="warning"}', values: 1x10}
      - {series: 'goddard_findings{job="mq", instance="a", kind="server_down", severity="notice"}', values: 1x10}
    alert_rule_test:
      - eval_time: 5m
        alertname: GoddardNeedsPerson
        exp_alerts:
          - exp_labels: {severity: warning, job: mq, kind: no_members}
            exp_annotations: {summary: The cluster has the finding no_members, description: "goddard status names the cause, and a command that helps.", runbook_url: "https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers"}

  - name: alerts about the objects of a team name its namespace
    interval: 1m
    input_series:
      - {series: 'goddard_findings{namespace="k8s", goddard_namespace="media", kind="namespace_full", severity="warning"}', values: 1x10}
      - {series: 'goddard_broker_topic_refused{namespace="k8s", topic="%DLQ%shop%billing"}', values: 1x10}
      - {series: 'goddard_broker_topic_refused{namespace="k8s", topic="%DLQ%billing"}', values: 1x10}
      - {series: 'goddard_broker_stuck_queues{namespace="k8s", consumer_group="media%cutters", topic="clips"}', values: 1x10}
    promql_expr_test:
      - expr: count by (alertname, namespace, goddard_namespace) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="GoddardNeedsPerson", namespace="k8s", goddard_namespace="media"}', value: 1}
          - {labels: '{alertname="GoddardTopicRefused", namespace="k8s", goddard_namespace="shop"}', value: 1}
          - {labels: '{alertname="GoddardTopicRefused", namespace="k8s"}', value: 1}
          - {labels: '{alertname="GoddardConsumerStuck", namespace="k8s", goddard_namespace="media"}', value: 1}

  - name: all servers are down, one of them since before Prometheus started
    interval: 1m
    input_series:
      - {series: 'up{job="mq", instance="a"}', values: 1x5 0x200}
      - {series: 'goddard_build_info{job="mq", instance="a"}', values: 1x5 stale}
      - {series: 'up{job="goddard", instance="b"}', values: 0x205}
    alert_rule_test:
      - eval_time: 3h
        alertname: GoddardServerDown
        exp_alerts:
          - exp_labels: {severity: critical, job: mq, instance: a}
            exp_annotations: {summary: Server a does not respond, description: Start it. goddard cluster describe says what its absence means for the cluster., runbook_url: "https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers"}
          - exp_labels: {severity: critical, job: goddard, instance: b}
            exp_annotations: {summary: Server b does not respond, description: Start it. goddard cluster describe says what its absence means for the cluster., runbook_url: "https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#servers"}
      - {eval_time: 3h, alertname: GoddardNoServers, exp_alerts: []}

  - name: a pod returns at a new address and never starts, as does a pod of another program
    interval: 1m
    input_series:
      - {series: 'up{job="pods", namespace="n", pod="mq-0", instance="old"}', values: 1x5 stale}
      - {series: 'goddard_build_info{job="pods", namespace="n", pod="mq-0", instance="old"}', values: 1x5 stale}
      - {series: 'up{job="pods", namespace="n", pod="mq-0", instance="new"}', values: _x6 0x30}
      - {series: 'up{job="pods", namespace="n", pod="shop-0", instance="shop"}', values: 0x36}
      - {series: 'up{job="pods", namespace="other", pod="mq-0", instance="other"}', values: 0x36}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardServerDown", alertstate="firing", severity="critical", job="pods", namespace="n", pod="mq-0", instance="new"}', value: 1}

  - name: a pod with the label of the chart has never started
    interval: 1m
    input_series:
      - {series: 'up{job="pods", app_kubernetes_io_name="goddard", instance="a"}', values: 0x30}
      - {series: 'up{job="pods", app_kubernetes_io_name="shop", instance="b"}', values: 0x30}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardServerDown", alertstate="firing", severity="critical", job="pods", app_kubernetes_io_name="goddard", instance="a"}', value: 1}

  - name: a pod returns without an address, so that only the controllers miss it
    interval: 1m
    input_series:
      - {series: 'goddard_controller_group_brokers{job="pods", cluster="C", node_id="g", state="down"}', values: 0x5 1x30}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardReplicaBehind", alertstate="firing", severity="warning", job="pods", cluster="C", node_id="g"}', value: 1}

  - name: service discovery has removed all servers
    interval: 1m
    input_series:
      - {series: 'up{job="mq", instance="a"}', values: 1x5 stale}
      - {series: 'goddard_build_info{job="mq", instance="a"}', values: 1x5 stale}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 3h
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardNoServers", alertstate="firing", severity="critical", job="mq"}', value: 1}

  - name: no leader is named once, and fires without a break although a scrape is missed
    interval: 1m
    input_series:
      - {series: 'goddard_controller_has_leader{cluster="C", instance="a"}', values: 1x4 0x10 stale 0x20}
      - {series: 'goddard_controller_has_leader{cluster="C", instance="b"}', values: 1x4 stale}
      - {series: 'goddard_controller_group_has_master{cluster="C", node_id="g", instance="a"}', values: 1x4 0x10 stale 0x20}
      - {series: 'goddard_store_writable{cluster="C", node_id="g", instance="a"}', values: 1x4 0x10 stale 0x20}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[19m30s])
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="GoddardNoLeader", alertstate="firing", severity="critical", cluster="C"}', value: 20}

  - name: one group has no master, a broker of another one has a full disk, and a controller is cut off
    interval: 1m
    input_series:
      - {series: 'goddard_controller_has_leader{cluster="C", instance="a"}', values: 1x20}
      - {series: 'goddard_controller_has_leader{cluster="C", instance="b"}', values: 0x20}
      - {series: 'goddard_controller_group_has_master{cluster="C", node_id="g", instance="a"}', values: 1x4 0x15}
      - {series: 'goddard_controller_group_has_master{cluster="C", node_id="h", instance="a"}', values: 1x20}
      - {series: 'goddard_controller_group_has_master{cluster="C", node_id="h", instance="b"}', values: 0x20}
      - {series: 'goddard_store_writable{cluster="C", node_id="g"}', values: 1x4 0x15}
      - {series: 'goddard_store_writable{cluster="C", node_id="h"}', values: 1x4 0x15}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 10m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardNoMaster", alertstate="firing", severity="critical", cluster="C", node_id="g"}', value: 1}
          - {labels: 'ALERTS{alertname="GoddardRefusesMessages", alertstate="firing", severity="critical", cluster="C", node_id="h"}', value: 1}

  - name: an impaired server is named, also after a change of the leader, but not for one short fault
    interval: 1m
    input_series:
      - {series: 'goddard_controller_server_impaired{cluster="C", server="s:9876", cause="slow_disk", instance="a"}', values: 200x1 stale}
      - {series: 'goddard_controller_server_impaired{cluster="C", server="s:9876", cause="slow_disk", instance="b"}', values: _x2 200x9}
      - {series: 'goddard_controller_server_impaired{cluster="D", server="t:9876", cause="hung_disk"}', values: _ 2000 stale}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardServerImpaired", alertstate="firing", severity="warning", cluster="C", server="s:9876", cause="slow_disk"}', value: 1}

  - name: an incomplete replica is reported if that lasts
    interval: 1m
    input_series:
      - {series: 'goddard_controller_group_incomplete_brokers{cluster="C", node_id="a"}', values: 1x12}
      - {series: 'goddard_controller_group_incomplete_brokers{cluster="C", node_id="b"}', values: 0x8 1x3}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 11m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardReplicaIncomplete", alertstate="firing", severity="warning", cluster="C", node_id="a"}', value: 1}

  - name: dead slaves are missed for hours, also after a change of the leader, but not after their removal
    interval: 1m
    input_series:
      - {series: 'goddard_controller_group_brokers{cluster="C", node_id="elected", state="down", instance="a"}', values: 0x4 1x60 stale}
      - {series: 'goddard_controller_group_brokers{cluster="C", node_id="elected", state="down", instance="b"}', values: _x67 1x200}
      - {series: 'goddard_broker_replicas{cluster="C", node_id="configured", in_sync="true"}', values: 2x4 0x260}
      - {series: 'goddard_controller_group_brokers{cluster="C", node_id="removed", state="down"}', values: 0x4 1x20 0x240}
      - {series: 'goddard_broker_replicas{cluster="C", node_id="removed", in_sync="true"}', values: 2x4 1x260}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[199m30s])
        eval_time: 4h
        exp_samples:
          - {labels: '{alertname="GoddardReplicaBehind", alertstate="firing", severity="warning", cluster="C", node_id="elected"}', value: 200}
          - {labels: '{alertname="GoddardReplicaBehind", alertstate="firing", severity="warning", cluster="C", node_id="configured"}', value: 200}

  - name: a transaction is given up, and others are committed
    interval: 1m
    input_series:
      - {series: 'goddard_broker_transactions_total{node_id="g", outcome="undecided"}', values: 0x5 1x40}
      - {series: 'goddard_broker_transactions_total{node_id="g", outcome="committed"}', values: 0+9x45}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 7m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardTransactionsGivenUp", alertstate="firing", severity="critical", node_id="g", outcome="undecided"}', value: 1}
      - {expr: ALERTS, eval_time: 40m, exp_samples: []}

  - name: the first loss and the first dead letter fire, and a missed scrape later does not
    interval: 1m
    input_series:
      - {series: 'goddard_broker_removed_unconsumed_messages_total{topic="t", consumer_group="c"}', values: _x15 7x30 stale 7x60}
      - {series: 'rocketmq_send_to_dlq_messages_total{topic="t", consumer_group="c"}', values: _x15 7x30 stale 7x60}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 16m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardMessagesLost", alertstate="firing", severity="critical", topic="t", consumer_group="c"}', value: 1}
          - {labels: 'ALERTS{alertname="GoddardDeadLetters", alertstate="firing", severity="warning", topic="t", consumer_group="c"}', value: 1}
      - {expr: 'count_over_time(ALERTS[60m])', eval_time: 100m, exp_samples: []}

  - name: the tiered store fails for one group, and another one has a short delay
    interval: 1m
    input_series:
      - {series: 'up{job="mq", instance="a"}', values: 1x20}
      - {series: 'goddard_build_info{job="mq", instance="a"}', values: 1x20}
      - {series: 'goddard_tier_upload_overdue_seconds{cluster="C", node_id="g", instance="a"}', values: 0+60x20}
      - {series: 'goddard_tier_upload_overdue_seconds{cluster="C", node_id="g", instance="b"}', values: 0x20}
      - {series: 'goddard_tier_download_failures_total{cluster="C", node_id="g", instance="a"}', values: 0+20x20}
      - {series: 'goddard_tier_upload_overdue_seconds{cluster="C", node_id="h", instance="a"}', values: 0x5 60 130 0x13}
      - {series: 'goddard_tier_download_failures_total{cluster="C", node_id="h", instance="a"}', values: 0x5 3x15}
    promql_expr_test:
      - expr: ALERTS{alertname=~"GoddardTier.*"}
        eval_time: 10m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardTierUploadLate", alertstate="firing", severity="critical", cluster="C", node_id="g"}', value: 1}
          - {labels: 'ALERTS{alertname="GoddardTierUnreadable", alertstate="firing", severity="warning", cluster="C", node_id="g"}', value: 1}

  - name: damage remains at one broker, and a second pass repairs it at another
    interval: 1m
    input_series:
      - {series: 'goddard_scrub_unrepaired_parts{cluster="C", node_id="g", instance="a"}', values: 1x20}
      - {series: 'goddard_scrub_unrepaired_parts{cluster="C", node_id="g", instance="b"}', values: 1x2 0x17}
    promql_expr_test:
      - expr: ALERTS{alertname="GoddardLogDamaged"}
        eval_time: 10m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardLogDamaged", alertstate="firing", severity="critical", cluster="C", node_id="g", instance="a"}', value: 1}

  - name: scrubbing and reads keep repairing two disks, and a third disk has two repairs that both counters include
    interval: 1m
    input_series:
      - {series: 'goddard_scrub_repaired_parts_total{cluster="C", node_id="g", instance="scrubbed"}', values: 0x5 2x25}
      - {series: 'goddard_scrub_repaired_parts_total{cluster="C", node_id="h", instance="scrubbed"}', values: 0x9 1x21}
      - {series: 'goddard_store_repairs_total{cluster="C", node_id="g", instance="read"}', values: 0x5 3x25}
      - {series: 'goddard_scrub_repaired_parts_total{cluster="C", node_id="g", instance="twice"}', values: 0x5 2x25}
      - {series: 'goddard_store_repairs_total{cluster="C", node_id="g", instance="twice"}', values: 0x5 2x25}
    promql_expr_test:
      - expr: ALERTS{alertname="GoddardDiskDamagesData"}
        eval_time: 30m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardDiskDamagesData", alertstate="firing", severity="warning", cluster="C", instance="scrubbed"}', value: 1}
          - {labels: 'ALERTS{alertname="GoddardDiskDamagesData", alertstate="firing", severity="warning", cluster="C", instance="read"}', value: 1}

  - name: compaction keeps failing in one group, and fails once in another
    interval: 1m
    input_series:
      - {series: 'goddard_compaction_failing{cluster="C", node_id="g", instance="a"}', values: 1x20}
      - {series: 'goddard_compaction_failing{cluster="C", node_id="h", instance="a"}', values: 0x3 1 0x15}
    promql_expr_test:
      - expr: ALERTS{alertname="GoddardCompactionFailing"}
        eval_time: 10m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardCompactionFailing", alertstate="firing", severity="critical", cluster="C", node_id="g"}', value: 1}

  - name: one cluster makes backups, one has stopped, and one has no schedule
    interval: 1m
    input_series:
      - {series: 'goddard_backup_last_success_timestamp_seconds{cluster="good"}', values: 0+60x70}
      - {series: 'goddard_backup_interval_seconds{cluster="good"}', values: 600x70}
      - {series: 'goddard_backup_last_success_timestamp_seconds{cluster="late"}', values: 60x70}
      - {series: 'goddard_backup_interval_seconds{cluster="late"}', values: 600x70}
      - {series: 'goddard_backup_last_success_timestamp_seconds{cluster="none"}', values: 0x70}
      - {series: 'goddard_backup_interval_seconds{cluster="none"}', values: 0x70}
    promql_expr_test:
      - expr: ALERTS{alertname="GoddardBackupLate"}
        eval_time: 60m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardBackupLate", alertstate="firing", severity="critical", cluster="late"}', value: 1}

  - name: mirrors that follow, have a short peak, fall behind, stop, and cannot read their source
    interval: 1m
    input_series:
      - {series: 'goddard_mirror_lag_seconds{cluster="c", node_id="a", instance="good"}', values: 0.2x10}
      - {series: 'goddard_mirror_state{cluster="c", node_id="a", instance="good", state="following"}', values: 1x10}
      - {series: 'goddard_mirror_state{cluster="c", node_id="a", instance="good", state="stopped"}', values: 0x10}
      - {series: 'goddard_mirror_lag_seconds{cluster="c", node_id="a", instance="peak"}', values: 0x7 90x2}
      - {series: 'goddard_mirror_lag_seconds{cluster="c", node_id="a", instance="slow"}', values: 0+30x10}
      - {series: 'goddard_mirror_state{cluster="c", node_id="a", instance="overtaken", state="stopped"}', values: 0x8 1x1}
      - {series: 'goddard_mirror_state{cluster="c", node_id="a", instance="cut", state="connecting"}', values: 1x10}
      - {series: 'goddard_mirror_conflict{cluster="c", node_id="a", instance="promoted"}', values: 1x10}
      - {series: 'goddard_mirror_fault{instance="cut"}', values: 0x10}
      - {series: 'goddard_mirror_fault{instance="refused"}', values: 1x10}
    promql_expr_test:
      - expr: ALERTS{alertname=~"GoddardMirror.*", alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardMirrorBehind", alertstate="firing", severity="warning", cluster="c", node_id="a", instance="slow"}', value: 1}
          - {labels: 'ALERTS{alertname="GoddardMirrorConflict", alertstate="firing", severity="critical", cluster="c", node_id="a"}', value: 1}
          - {labels: 'ALERTS{alertname="GoddardMirrorStopped", alertstate="firing", severity="critical", cluster="c", node_id="a", instance="overtaken"}', value: 1}
          - {labels: 'ALERTS{alertname="GoddardMirrorCannotReadSource", alertstate="firing", severity="critical", instance="cut"}', value: 1}
          - {labels: 'ALERTS{alertname="GoddardMirrorCannotReadSource", alertstate="firing", severity="critical", instance="refused"}', value: 1}

  - name: a healthy cluster with the same name hides nothing, in the same job or in another one
    interval: 1m
    input_series:
      - {series: 'goddard_controller_cluster_info{instance="a", cluster_id="A"}', values: 1x60}
      - {series: 'goddard_controller_cluster_info{instance="b", cluster_id="B"}', values: 1x60}
      - {series: 'goddard_controller_cluster_info{instance="m", cluster_id="M"}', values: 1x60}
      - {series: 'goddard_controller_has_leader{cluster="C", instance="a"}', values: 0x60}
      - {series: 'goddard_controller_has_leader{cluster="C", instance="b"}', values: 1x60}
      - {series: 'goddard_controller_has_leader{cluster="C", instance="m"}', values: 1x60}
      - {series: 'goddard_controller_group_has_master{cluster="C", node_id="g", instance="b"}', values: 0x60}
      - {series: 'goddard_controller_group_has_master{cluster="C", node_id="g", instance="m"}', values: 1x60}
      - {series: 'goddard_store_writable{cluster="C", node_id="g", instance="single"}', values: 0x60}
      - {series: 'goddard_controller_has_leader{cluster="C", job="east"}', values: 0x60}
      - {series: 'goddard_controller_has_leader{cluster="C", job="west"}', values: 1x60}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 10m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardNoLeader", alertstate="firing", severity="critical", cluster="C", cluster_id="A"}', value: 1}
          - {labels: 'ALERTS{alertname="GoddardNoLeader", alertstate="firing", severity="critical", cluster="C", job="east"}', value: 1}
          - {labels: 'ALERTS{alertname="GoddardNoMaster", alertstate="firing", severity="critical", cluster="C", cluster_id="B", node_id="g"}', value: 1}
          - {labels: 'ALERTS{alertname="GoddardRefusesMessages", alertstate="firing", severity="critical", cluster="C", node_id="g", instance="single"}', value: 1}

  - name: backups of another cluster with the same name do not count, and a mirror needs none
    interval: 1m
    input_series:
      - {series: 'goddard_controller_cluster_info{instance="a", cluster_id="A"}', values: 1x60}
      - {series: 'goddard_controller_cluster_info{instance="b", cluster_id="B"}', values: 1x60}
      - {series: 'goddard_controller_cluster_info{instance="m", cluster_id="M"}', values: 1x60}
      - {series: 'goddard_backup_interval_seconds{cluster="C", instance="a"}', values: 600x60}
      - {series: 'goddard_backup_interval_seconds{cluster="C", instance="b"}', values: 600x60}
      - {series: 'goddard_backup_interval_seconds{cluster="C", instance="m"}', values: 600x60}
      - {series: 'goddard_backup_last_success_timestamp_seconds{cluster="C", instance="a"}', values: 0x60}
      - {series: 'goddard_backup_last_success_timestamp_seconds{cluster="C", instance="b"}', values: 0+60x60}
      - {series: 'goddard_backup_last_success_timestamp_seconds{cluster="C", instance="m"}', values: 0x60}
      - {series: 'goddard_mirror_fault{instance="m"}', values: 0x60}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 60m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardBackupLate", alertstate="firing", severity="critical", cluster="C", cluster_id="A"}', value: 1}

  - name: certificates with 30 days left, with 10 days, and expired
    interval: 1m
    input_series:
      - {series: 'goddard_tls_certificate_expiry_timestamp_seconds{use="server"}', values: 2592000x10}
      - {series: 'goddard_tls_certificate_expiry_timestamp_seconds{use="client"}', values: 864000x10}
      - {series: 'goddard_tls_certificate_expiry_timestamp_seconds{use="grpc"}', values: 1x10}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 10m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardCertificateExpires", alertstate="firing", severity="warning", use="client"}', value: 1}
          - {labels: 'ALERTS{alertname="GoddardCertificateExpires", alertstate="firing", severity="critical", use="grpc"}', value: 1}

  - name: memory that is short for a moment, for long, and because of stalled clients
    interval: 1m
    input_series:
      - {series: 'goddard_memory_waiting_requests{instance="burst"}', values: 0x9 50 50 0x4}
      - {series: 'goddard_memory_waiting_requests{instance="overloaded"}', values: 20x15}
      - {series: 'goddard_memory_closed_connections_total{instance="burst"}', values: 7x15}
      - {series: 'goddard_memory_closed_connections_total{instance="stalled"}', values: 0+2x15}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="GoddardMemoryShort", alertstate="firing", severity="warning", instance="overloaded"}', value: 1}
          - {labels: 'ALERTS{alertname="GoddardMemoryShort", alertstate="firing", severity="warning", instance="stalled"}', value: 1}

  - name: a stopped group holds more and more of the log
    interval: 1m
    input_series:
      - series: goddard_broker_log_hold_ratio{cluster="c", node_id="a", consumer_group="billing", topic="orders"}
        values: 0.25x5 0.5x10
    alert_rule_test:
      - {eval_time: 5m, alertname: GoddardGroupHoldsLog, exp_alerts: []}
      - eval_time: 10m
        alertname: GoddardGroupHoldsLog
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: a, consumer_group: billing, topic: orders}
            exp_annotations:
              summary: "Group billing holds 50% of the space for unread messages at a"
              description: "Sends are refused at 100 %. Let the group consume topic orders, or see goddard group check billing."
              runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#storage

  - name: a backlog makes a master refuse its topic
    interval: 1m
    input_series:
      - series: goddard_broker_topic_refused{cluster="c", node_id="a", topic="orders"}
        values: _x5 1x10
    alert_rule_test:
      - {eval_time: 3m, alertname: GoddardTopicRefused, exp_alerts: []}
      - eval_time: 8m
        alertname: GoddardTopicRefused
        exp_alerts:
          - exp_labels: {severity: critical, cluster: c, node_id: a, topic: orders}
            exp_annotations:
              summary: "a refuses sends to topic orders"
              description: "The messages that it must keep fill the disk. See goddard topic describe orders."
              runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#storage

  - name: a lane that keeps messages
    interval: 1m
    input_series:
      - series: goddard_consumer_group_faults{cluster="c", node_id="a", consumer_group="billing", kind="blocked_lane"}
        values: 1x10
    alert_rule_test:
      - {eval_time: 4m, alertname: GoddardLaneBlocked, exp_alerts: []}
      - eval_time: 6m
        alertname: GoddardLaneBlocked
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, consumer_group: billing}
            exp_annotations:
              summary: "Messages or changes of a lane wait in group billing"
              description: "goddard group check billing names the reason and the remedy."
              runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#messages

  - name: queues that wait for a member with another filter
    interval: 1m
    input_series:
      - series: goddard_consumer_group_faults{cluster="c", node_id="a", consumer_group="billing", kind="blocked_by_filters"}
        values: 1x10
    alert_rule_test:
      - {eval_time: 4m, alertname: GoddardQueueWaitsForFilter, exp_alerts: []}
      - eval_time: 6m
        alertname: GoddardQueueWaitsForFilter
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, consumer_group: billing}
            exp_annotations:
              summary: "Queues of group billing wait, because its members have different filters"
              description: "goddard group check billing names the members, and says when the waiting messages will become dead letters."
              runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#messages

  - name: members that differ for longer than a deployment
    interval: 1m
    input_series:
      - series: goddard_consumer_group_faults{cluster="c", node_id="a", consumer_group="billing", kind="unequal_subscriptions"}
        values: 1x10
    alert_rule_test:
      - {eval_time: 4m, alertname: GoddardGroupMembersDiffer, exp_alerts: []}
      - eval_time: 6m
        alertname: GoddardGroupMembersDiffer
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, consumer_group: billing, kind: unequal_subscriptions}
            exp_annotations:
              summary: "The members of group billing do not fit together: unequal_subscriptions"
              runbook_url: https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#messages

  - name: old messages and old retries of a topic give one alert
    interval: 1m
    input_series:
      - {series: 'rocketmq_consumer_lag_latency_milliseconds{cluster="C", consumer_group="billing", topic="orders", is_retry="false", is_system="false"}', values: 700000x10 0x20}
      - {series: 'rocketmq_consumer_lag_latency_milliseconds{cluster="C", consumer_group="billing", topic="orders", is_retry="true", is_system="false"}', values: 700000x30}
    alert_rule_test:
      - eval_time: 8m
        alertname: GoddardConsumerLag
        exp_alerts: &behindInOrders
          - exp_labels: {severity: warning, cluster: C, consumer_group: billing, topic: orders}
            exp_annotations: {summary: Group billing is more than 10 minutes behind in orders, runbook_url: "https://github.com/goddard-mq/goddard/blob/main/docs/operate/alerts.md#messages"}
      - {eval_time: 25m, alertname: GoddardConsumerLag, exp_alerts: *behindInOrders}
