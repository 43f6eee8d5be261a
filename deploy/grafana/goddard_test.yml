# Tests of queries in goddard.json, with all variables set to "All": make test-alerts.
# A test in test/repository/alerts_test.go checks that the dashboard has these queries.
tests:
  - name: one of three servers has stopped, and another one is impaired
    interval: 1m
    input_series:
      - {series: 'role{instance="a", address="a:9876"}', values: 3x10}
      - {series: 'role{instance="b", address="b:9876"}', values: 2x10}
      - {series: 'goddard_controller_has_leader{cluster="C", instance="a"}', values: 1x10}
      - {series: 'goddard_controller_has_leader{cluster="C", instance="b"}', values: 1x10}
      - {series: 'goddard_controller_group_brokers{cluster="C", node_id="g", state="in_sync"}', values: 3x4 2x5}
      - {series: 'goddard_controller_group_brokers{cluster="C", node_id="g", state="behind"}', values: 0x10}
      - {series: 'goddard_controller_group_brokers{cluster="C", node_id="g", state="down"}', values: 0x4 1x5}
      - {series: 'goddard_controller_group_has_master{cluster="C", node_id="g"}', values: 1x10}
      - {series: 'goddard_controller_server_impaired{cluster="C", server="b:9876", cause="disk"}', values: 900x10}
      - {series: 'goddard_broker_replicas{cluster="C", node_id="g", instance="a", in_sync="true"}', values: 2x4 1x5}
      - {series: 'goddard_broker_replicas{cluster="C", node_id="g", instance="a", in_sync="false"}', values: 0x10}
    promql_expr_test:
      - expr: &notInSync sum(max by (job, namespace, cluster, node_id) (sum without (state) (goddard_controller_group_brokers{cluster=~".*",node_id=~".*",state!="in_sync"})) or max by (job, namespace, cluster, node_id) (goddard_broker_replicas{cluster=~".*",node_id=~".*",in_sync="false"} or max_over_time(goddard_broker_replicas{cluster=~".*",node_id=~".*",in_sync="true"}[7d]) - goddard_broker_replicas{cluster=~".*",node_id=~".*",in_sync="true"}))
        eval_time: 8m
        exp_samples: [{labels: '{}', value: 1}]
      - {expr: *notInSync, eval_time: 2m, exp_samples: [{labels: '{}', value: 0}]}
      - expr: (role{job=~".*"} == 3 and on (job, namespace, instance) goddard_controller_has_leader{cluster=~".*"}) / 3
        eval_time: 8m
        exp_samples: [{labels: '{instance="a", address="a:9876"}', value: 1}]
      - expr: group by (job, namespace, cluster, node_id, instance) (goddard_broker_replicas{cluster=~".*",node_id=~".*"})
        eval_time: 8m
        exp_samples: [{labels: '{cluster="C", node_id="g", instance="a"}', value: 1}]
      - expr: 1 - max by (job, namespace, cluster, node_id) (goddard_controller_group_has_master{cluster=~".*",node_id=~".*"})
        eval_time: 8m
        exp_samples: [{labels: '{cluster="C", node_id="g"}', value: 0}]
      - expr: group by (job, namespace, server, cause) (goddard_controller_server_impaired{cluster=~".*"})
        eval_time: 8m
        exp_samples: [{labels: '{server="b:9876", cause="disk"}', value: 1}]

  - name: the slave of a master without controllers has stopped
    interval: 1m
    input_series:
      - {series: 'goddard_broker_replicas{cluster="C", node_id="g", in_sync="true"}', values: 1x4 0x5}
      - {series: 'goddard_broker_replicas{cluster="C", node_id="g", in_sync="false"}', values: 0x10}
    promql_expr_test:
      - {expr: *notInSync, eval_time: 8m, exp_samples: [{labels: '{}', value: 1}]}
