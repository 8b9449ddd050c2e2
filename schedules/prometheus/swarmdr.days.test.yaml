# promtool test rules swarmdr.days.test.yaml
#
# Cases that span hours. They are evaluated every five minutes to keep the test fast.
rule_files: [swarmdr.rules.yaml]
evaluation_interval: 5m

tests:
  - name: a swarm that is well
    interval: 5m
    input_series:
      - series: 'up{job="swarmdr", instance="m1"}'
        values: 1x120
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1", version="1", goversion="1"}'
        values: 1x120
      - series: 'swarmdr_report_timestamp_seconds{job="swarmdr", instance="m1"}'
        values: 0+300x120
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m1", status="ok"}'
        values: 1x120
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m1", status="critical"}'
        values: 0x120
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m1", status="unknown"}'
        values: 0x120
      - series: 'swarmdr_quorum_margin{job="swarmdr", instance="m1"}'
        values: 1x120
      - series: 'swarmdr_quorum_majority{job="swarmdr", instance="m1"}'
        values: 2x120
      - series: 'swarmdr_quorum_voters{job="swarmdr", instance="m1", reach="reachable"}'
        values: 3x120
      - series: 'swarmdr_quorum_voters{job="swarmdr", instance="m1", reach="unreachable"}'
        values: 0x120
      - series: 'swarmdr_manager_reachable{job="swarmdr", instance="m1", node_id="2", hostname="m2"}'
        values: 1x120
      - series: 'swarmdr_manager_agent_up{job="swarmdr", instance="m1", node_id="2", hostname="m2"}'
        values: 1x120
      - series: 'swarmdr_manager_info{job="swarmdr", instance="m1", node_id="1", hostname="m1"}'
        values: 1x120
      - series: 'swarmdr_schedule_expected_interval_seconds{job="swarmdr", instance="m1", schedule="hot", command="backup"}'
        values: 900x120
      - series: 'swarmdr_backup_last_success_timestamp_seconds{job="swarmdr", instance="m1", schedule="hot"}'
        values: 0+300x120
      - series: 'swarmdr_schedule_last_success_timestamp_seconds{job="swarmdr", instance="m1", schedule="hot", command="backup"}'
        values: 0+300x120
      - series: 'swarmdr_schedule_consecutive_failures{job="swarmdr", instance="m1", schedule="hot", command="backup"}'
        values: 0x120
      - series: 'swarmdr_schedule_missed_slots{job="swarmdr", instance="m1", schedule="hot", command="backup"}'
        values: 0x120
      - series: 'swarmdr_snapshot_timestamp_seconds{job="swarmdr", instance="m1", node_id="1", hostname="m1", mode="hot"}'
        values: 0+300x120
      - series: 'swarmdr_snapshot_proven{job="swarmdr", instance="m1", node_id="1", hostname="m1", mode="hot"}'
        values: 1x120
      - series: 'swarmdr_store_readable{job="swarmdr", instance="m1"}'
        values: 1x120
      - series: 'swarmdr_spool_snapshots{job="swarmdr", instance="m1"}'
        values: 0x120
      - series: 'swarmdr_drill_succeeded{job="swarmdr", instance="m1"}'
        values: 1x120
      - series: 'swarmdr_lease_held{job="swarmdr", instance="m1"}'
        values: 0x20 1x12 0x87
      - series: 'swarmdr_engine_state{job="swarmdr", instance="m1", state="locked"}'
        values: 0x120
      - series: 'swarmdr_unlock_key_opens{job="swarmdr", instance="m1"}'
        values: 1x120
      - series: 'swarmdr_certificate_expiry_timestamp_seconds{job="swarmdr", instance="m1", certificate="root"}'
        values: 600000000x120
      - series: 'swarmdr_disk_free_bytes{job="swarmdr", instance="m1"}'
        values: 20000000000x120
      - series: 'swarmdr_raft_fsync_seconds{job="swarmdr", instance="m1", write="fastest"}'
        values: 0.002x40 3 0.002x79
      - series: 'swarmdr_raft_fsync_seconds{job="swarmdr", instance="m1", write="slowest"}'
        values: 0.002x40 3 0.002x79
      - series: 'swarmdr_raft_term{job="swarmdr", instance="m1"}'
        values: 2x60 3x59
      - series: 'swarmdr_finding{job="swarmdr", instance="m1", code="manager-tasks", severity="ok", subject="m1"}'
        values: 1x120
    promql_expr_test:
      - expr: count(ALERTS)
        eval_time: 10h
        exp_samples: []
      - expr: count(count_over_time(ALERTS{alertstate="firing"}[10h]))
        eval_time: 10h
        exp_samples: []

  - name: a new schedule that never succeeds is told after a day, and only once
    interval: 5m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x400
      - series: 'swarmdr_schedule_last_success_timestamp_seconds{job="swarmdr", instance="m1", schedule="hot", command="backup"}'
        values: 0x400
      - series: 'swarmdr_backup_last_success_timestamp_seconds{job="swarmdr", instance="m1", schedule="hot"}'
        values: 0x400
      - series: 'swarmdr_schedule_expected_interval_seconds{job="swarmdr", instance="m1", schedule="hot", command="backup"}'
        values: 900x400
      - series: 'swarmdr_schedule_last_success_timestamp_seconds{job="swarmdr", instance="m1", schedule="verify", command="snapshot verify"}'
        values: 0x400
      - series: 'swarmdr_schedule_last_success_timestamp_seconds{job="swarmdr", instance="m2", schedule="verify", command="snapshot verify"}'
        values: 0+300x400
    promql_expr_test:
      - expr: count by (alertname, schedule) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples: []
      - expr: count by (alertname, schedule) (ALERTS{alertstate="firing"})
        eval_time: 27h
        exp_samples:
          - {labels: '{alertname="SwarmdrNeverRan", schedule="hot"}', value: 1}

  - name: a lease that is renewed for hours
    interval: 5m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x100
      - series: 'swarmdr_lease_held{job="swarmdr", instance="m1"}'
        values: 0x12 1x60
      - series: 'swarmdr_lease_expiry_timestamp_seconds{job="swarmdr", instance="m1"}'
        values: 30+300x72
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 280m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 320m
        exp_samples:
          - {labels: '{alertname="SwarmdrLeaseLong"}', value: 1}
