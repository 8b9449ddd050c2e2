# promtool test rules swarmdr.test.yaml
#
# Each case queries all firing alerts, so that an unexpected alert fails the test.
rule_files: [swarmdr.rules.yaml]
evaluation_interval: 1m

tests:
  - name: the quorum is lost, two agents are left to tell
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x60
      - series: 'swarmdr_quorum_status{cluster="prod", job="swarmdr", instance="m1", status="critical"}'
        values: 0x9 1x50
      - series: 'swarmdr_quorum_status{cluster="prod", job="swarmdr", instance="m2", status="critical"}'
        values: 0x9 1x50
      - series: 'swarmdr_quorum_margin{cluster="prod", job="swarmdr", instance="m1"}'
        values: 1x9 -1x50
      - series: 'swarmdr_quorum_majority{cluster="prod", job="swarmdr", instance="m1"}'
        values: 2x60
      - series: 'swarmdr_quorum_status{cluster="lab", job="swarmdr", instance="l1", status="critical"}'
        values: 0x60
    alert_rule_test:
      - eval_time: 9m
        alertname: SwarmdrQuorumLost
        exp_alerts: []
      - eval_time: 12m
        alertname: SwarmdrQuorumLost
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, job: swarmdr}
            exp_annotations:
              summary: The swarm has no quorum or no leader
              description: Running tasks continue, but the swarm accepts no changes and does not replace failed tasks. Read the runbook before you change any manager.
              runbook: quorum-lost
              runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/quorum-lost.md
    promql_expr_test:
      - expr: count by (alertname, cluster, severity) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="SwarmdrQuorumLost", cluster="prod", severity="critical"}', value: 1}

  - name: one manager is cut off and sees no quorum, the others do
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x60
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m1", status="critical"}'
        values: 0x60
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m2", status="critical"}'
        values: 0x60
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m3", status="critical"}'
        values: 1x60
      - series: 'swarmdr_quorum_margin{job="swarmdr", instance="m1"}'
        values: 0x60
      - series: 'swarmdr_quorum_margin{job="swarmdr", instance="m3"}'
        values: -1x60
      - series: 'swarmdr_quorum_majority{job="swarmdr", instance="m1"}'
        values: 2x60
      - series: 'swarmdr_manager_reachable{job="swarmdr", instance="m1", node_id="3", hostname="m3"}'
        values: 0x60
      - series: 'swarmdr_manager_reachable{job="swarmdr", instance="m2", node_id="3", hostname="m3"}'
        values: 0x60
      - series: 'swarmdr_manager_reachable{job="swarmdr", instance="m3", node_id="1", hostname="m1"}'
        values: 0x60
      - series: 'swarmdr_manager_reachable{job="swarmdr", instance="m2", node_id="1", hostname="m1"}'
        values: 1x60
    promql_expr_test:
      - expr: count by (alertname, instance, hostname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="SwarmdrManagerCutOff", instance="m3"}', value: 1}
          - {labels: '{alertname="SwarmdrQuorumMarginZero"}', value: 1}
          - {labels: '{alertname="SwarmdrManagerUnreachable", hostname="m3"}', value: 1}

  - name: a single manager has no margin and needs no alert of it
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x60
      - series: 'swarmdr_quorum_margin{job="swarmdr", instance="m1"}'
        values: 0x60
      - series: 'swarmdr_quorum_majority{job="swarmdr", instance="m1"}'
        values: 1x60
    promql_expr_test:
      - expr: count(ALERTS)
        eval_time: 30m
        exp_samples: []

  - name: nobody can tell, and the number of managers is even
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x500
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m1", status="unknown"}'
        values: 1x500
      - series: 'swarmdr_quorum_voters{job="swarmdr", instance="m1", reach="reachable"}'
        values: 1x500
      - series: 'swarmdr_quorum_voters{job="swarmdr", instance="m1", reach="unknown"}'
        values: 3x500
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 7h
        exp_samples:
          - {labels: '{alertname="SwarmdrQuorumUnknown", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrEvenVoters", severity="info"}', value: 1}

  # The interval is 900 s. The last successful backup finished at 600 s, on the agent that
  # ran the slot.
  - name: backups stop
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x200
      - series: 'swarmdr_schedule_expected_interval_seconds{job="swarmdr", instance="m1", schedule="nightly", command="backup"}'
        values: 900x200
      - series: 'swarmdr_schedule_expected_interval_seconds{job="swarmdr", instance="m2", schedule="nightly", command="backup"}'
        values: 900x200
      - series: 'swarmdr_backup_last_success_timestamp_seconds{job="swarmdr", instance="m1", schedule="nightly"}'
        values: 600x200
      - series: 'swarmdr_backup_last_success_timestamp_seconds{job="swarmdr", instance="m2", schedule="nightly"}'
        values: 60x200
      - series: 'swarmdr_schedule_consecutive_failures{job="swarmdr", instance="m1", schedule="nightly", command="backup"}'
        values: 0x45 1x15 2x140
      - series: 'swarmdr_schedule_missed_slots{job="swarmdr", instance="m2", schedule="nightly", command="backup"}'
        values: 1x60 2x140
      - series: 'swarmdr_store_readable{job="swarmdr", instance="m1"}'
        values: 0x200
      - series: 'swarmdr_spool_snapshots{job="swarmdr", instance="m1"}'
        values: 2x200
    alert_rule_test:
      - eval_time: 46m
        alertname: SwarmdrBackupStale
        exp_alerts:
          - exp_labels: {severity: warning, job: swarmdr, schedule: nightly}
            exp_annotations:
              summary: The backup nightly is 36m 0s old
              description: No backup has succeeded for more than twice the schedule's interval.
              runbook: backup-failing
              runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 44m
        exp_samples: []
      - expr: count by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 62m
        exp_samples:
          - {labels: '{alertname="SwarmdrBackupStale", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrScheduleFailing", instance="m1", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrScheduleMissed", instance="m2", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrStoreUnreadable", severity="warning"}', value: 1}
      - expr: count by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 130m
        exp_samples:
          - {labels: '{alertname="SwarmdrBackupStale", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrBackupVeryStale", severity="critical"}', value: 1}
          - {labels: '{alertname="SwarmdrScheduleFailing", instance="m1", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrScheduleMissed", instance="m2", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrStoreUnreadable", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrSpoolNotEmpty", instance="m1", severity="warning"}', value: 1}

  # m2 was retired, so its old snapshots must not raise an alert.
  - name: snapshots that are old, or bad
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x100
      - series: 'swarmdr_manager_info{job="swarmdr", instance="m1", node_id="1", hostname="m1"}'
        values: 1x100
      - series: 'swarmdr_manager_info{job="swarmdr", instance="m3", node_id="1", hostname="m1"}'
        values: 1x100
      - series: 'swarmdr_snapshot_timestamp_seconds{job="swarmdr", instance="m1", node_id="1", hostname="m1", mode="hot"}'
        values: -260000x100
      - series: 'swarmdr_snapshot_timestamp_seconds{job="swarmdr", instance="m1", node_id="2", hostname="m2", mode="hot"}'
        values: -260000x100
      - series: 'swarmdr_snapshot_proven{job="swarmdr", instance="m1", node_id="1", hostname="m1", mode="cold"}'
        values: 1x50 0x50
      - series: 'swarmdr_snapshot_proven{job="swarmdr", instance="m1", node_id="1", hostname="m1", mode="hot"}'
        values: 1x100
    promql_expr_test:
      - expr: count by (alertname, hostname, mode, severity) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="SwarmdrManagerWithoutSnapshot", hostname="m1", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrSnapshotBad", hostname="m1", mode="cold", severity="critical"}', value: 1}

  # m1 runs the first and third slots, and m2 the second. The gap or fork is then accepted.
  # Exit code 8 of log verify has a different meaning.
  - name: the snapshots do not follow from each other
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x100
      - series: 'swarmdr_schedule_last_exit_code{job="swarmdr", instance="m1", schedule="verify", command="snapshot verify"}'
        values: 5x9 8x19 0x70
      - series: 'swarmdr_schedule_last_exit_code{job="swarmdr", instance="m2", schedule="verify", command="snapshot verify"}'
        values: 0x29 8x29 0x40
      - series: 'swarmdr_schedule_last_exit_code{job="swarmdr", instance="m1", schedule="log", command="log verify"}'
        values: 8x100
    promql_expr_test:
      - expr: count by (alertname, schedule, severity) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: []
      - expr: count by (alertname, schedule, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="SwarmdrHistoryBroken", schedule="verify", severity="critical"}', value: 1}
      - expr: count by (alertname, schedule, severity) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="SwarmdrHistoryBroken", schedule="verify", severity="critical"}', value: 1}
      - expr: count by (alertname, schedule, severity) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: []

  - name: drills are forgotten, and the last one failed
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x500
      - series: 'swarmdr_schedule_expected_interval_seconds{job="swarmdr", instance="m1", schedule="drill", command="drill"}'
        values: 3600x500
      - series: 'swarmdr_schedule_last_success_timestamp_seconds{job="swarmdr", instance="m1", schedule="drill", command="drill"}'
        values: 60x500
      - series: 'swarmdr_drill_succeeded{job="swarmdr", instance="m1"}'
        values: 0x500
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 200m
        exp_samples:
          - {labels: '{alertname="SwarmdrDrillStale", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrDrillFailed", severity="critical"}', value: 1}

  # m2 is kept stopped for a short recovery, and m3 for an abandoned one.
  - name: an engine stays stopped for a recovery
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x60
      - series: 'swarmdr_engine_held{job="swarmdr", instance="m1"}'
        values: 0x60
      - series: 'swarmdr_engine_held{job="swarmdr", instance="m2"}'
        values: 0x5 1x9 0x45
      - series: 'swarmdr_engine_held{job="swarmdr", instance="m3"}'
        values: 0x5 1x54
    alert_rule_test:
      - eval_time: 19m
        alertname: SwarmdrEngineHeld
        exp_alerts: []
      - eval_time: 22m
        alertname: SwarmdrEngineHeld
        exp_alerts:
          - exp_labels: {severity: warning, job: swarmdr, instance: m3}
            exp_annotations:
              summary: dockerd on m3 is kept stopped for the recovery of another manager
              description: If you start dockerd, the agent stops it again. `swarmdr quorum` on that host shows where and when the recovery began. When it is finished or abandoned, run `swarmdr recover unfence` on that host.
              runbook: quorum-lost
              runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/quorum-lost.md

  - name: a lease whose holder died
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x60
      - series: 'swarmdr_lease_held{job="swarmdr", instance="m1"}'
        values: 1x60
      - series: 'swarmdr_lease_expiry_timestamp_seconds{job="swarmdr", instance="m1"}'
        values: 60x60
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="SwarmdrLeaseStuck"}', value: 1}

  - name: agents that are gone, and one that hangs
    interval: 1m
    input_series:
      - series: 'up{job="swarmdr", instance="m1"}'
        values: 1x60
      - series: 'up{job="swarmdr", instance="m2"}'
        values: 1x5 0x55
      - series: 'up{job="node", instance="m2"}'
        values: 0x60
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x60
      - series: 'swarmdr_report_timestamp_seconds{job="swarmdr", instance="m1"}'
        values: 60x60
      - series: 'swarmdr_manager_agent_up{job="swarmdr", instance="m1", node_id="2", hostname="m2"}'
        values: 0x60
      - series: 'swarmdr_manager_agent_up{job="swarmdr", instance="m1", node_id="3", hostname="m3"}'
        values: 0x60
      - series: 'swarmdr_manager_agent_up{job="swarmdr", instance="m3", node_id="3", hostname="m3"}'
        values: 1x60
    alert_rule_test:
      - eval_time: 20m
        alertname: SwarmdrAgentAbsent
        exp_alerts:
          - exp_labels: {severity: warning, job: swarmdr, node_id: "2", hostname: m2}
            exp_annotations:
              summary: No agent runs on m2
              description: That manager is neither backed up nor monitored.
              runbook: agent-down
              runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/agent-down.md
    promql_expr_test:
      - expr: count by (alertname, instance, hostname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="SwarmdrAgentDown", instance="m2"}', value: 1}
          - {labels: '{alertname="SwarmdrAgentAbsent", hostname="m2"}', value: 1}
          - {labels: '{alertname="SwarmdrReportStale", instance="m1"}', value: 1}

  - name: nobody tells anything
    interval: 1m
    input_series: []
    alert_rule_test:
      - eval_time: 20m
        alertname: SwarmdrAgentAbsent
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: No agent runs on any manager that is scraped
              description: That manager is neither backed up nor monitored.
              runbook: agent-down
              runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/agent-down.md

  - name: a manager that is in a bad way
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x200
      - series: 'swarmdr_engine_state{job="swarmdr", instance="m1", state="locked"}'
        values: 1x200
      - series: 'swarmdr_unlock_key_opens{job="swarmdr", instance="m1"}'
        values: 0x200
      - series: 'swarmdr_certificate_expiry_timestamp_seconds{job="swarmdr", instance="m1", certificate="root"}'
        values: 2000000x200
      - series: 'swarmdr_finding{job="swarmdr", instance="m1", code="certificate-ends", severity="warning", subject="m1"}'
        values: 1x200
      - series: 'swarmdr_finding{job="swarmdr", instance="m2", code="certificate-ends", severity="warning", subject="m1"}'
        values: 1x200
      - series: 'swarmdr_finding{job="swarmdr", instance="m2", code="clock-skew", severity="critical", subject="m1"}'
        values: 1x200
      - series: 'swarmdr_finding{job="swarmdr", instance="m2", code="ghost", severity="warning", subject="m9"}'
        values: 1x200
      - series: 'swarmdr_finding{job="swarmdr", instance="m2", code="zone-missing", severity="ok", subject="m9"}'
        values: 1x200
      - series: 'swarmdr_disk_free_bytes{job="swarmdr", instance="m1"}'
        values: 800e6x100 100e6x100
      - series: 'swarmdr_raft_fsync_seconds{job="swarmdr", instance="m1", write="fastest"}'
        values: 0.02x100 2x100
      - series: 'swarmdr_raft_fsync_seconds{job="swarmdr", instance="m1", write="slowest"}'
        values: 0.02x100 2x100
      - series: 'swarmdr_quorum_leader_changes{job="swarmdr", instance="m1"}'
        values: 0x150 0+1x10 10x40
    alert_rule_test:
      - eval_time: 60m
        alertname: SwarmdrDiskLow
        exp_alerts:
          - exp_labels: {severity: warning, job: swarmdr, instance: m1}
            exp_annotations:
              summary: m1 has 800MB left on the disk of the raft log
              description: A manager that cannot write its log leaves the quorum.
              runbook: disk-full
              runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/disk-full.md
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="SwarmdrEngineLocked", severity="critical"}', value: 1}
          - {labels: '{alertname="SwarmdrUnlockKeyWrong", severity="critical"}', value: 1}
          - {labels: '{alertname="SwarmdrCertificateEnding", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrClockSkew", severity="critical"}', value: 1}
          - {labels: '{alertname="SwarmdrRootEnding", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrRootAlmostOver", severity="critical"}', value: 1}
          - {labels: '{alertname="SwarmdrDiskLow", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrFsyncSlow", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrFinding", severity="warning"}', value: 1}
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing", alertname=~".*(Disk|Fsync|Leader).*"})
        eval_time: 170m
        exp_samples:
          - {labels: '{alertname="SwarmdrDiskLow", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrDiskFull", severity="critical"}', value: 1}
          - {labels: '{alertname="SwarmdrFsyncSlow", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrFsyncVerySlow", severity="critical"}', value: 1}
          - {labels: '{alertname="SwarmdrLeaderChanges", severity="warning"}', value: 1}

  # The swarm "slow" ships every ten minutes, and is never late.
  - name: findings about the stores have their own alerts, and are no lost quorum
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x30
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m1", status="critical"}'
        values: 1x30
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m2", status="critical"}'
        values: 0x9 1x20
      - series: 'swarmdr_manager_leader{job="swarmdr", instance="m1", node_id="1"}'
        values: 1x30
      - series: 'swarmdr_finding{job="swarmdr", instance="m1", code="shipping-unverified", severity="warning"}'
        values: 1x30
      - series: 'swarmdr_finding{job="swarmdr", instance="m1", code="snapshot-outdated", severity="warning"}'
        values: 1x30
      - series: 'swarmdr_finding{job="swarmdr", instance="m1", code="timeline-conflict", severity="critical"}'
        values: 1x30
      - series: 'swarmdr_finding{job="swarmdr", instance="m1", code="log-backwards", severity="critical"}'
        values: 1x30
      - series: 'swarmdr_finding{job="swarmdr", instance="m1", code="shipping-late", severity="warning"}'
        values: 1x30
    promql_expr_test:
      - expr: ALERTS{alertname="SwarmdrManagerCutOff"}
        eval_time: 8m
        exp_samples: []
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="SwarmdrShipperAbsent", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrShippingUnverified", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrSnapshotOutdated", severity="warning"}', value: 1}
          - {labels: '{alertname="SwarmdrTimelineConflict", severity="critical"}', value: 1}
          - {labels: '{alertname="SwarmdrLogBackwards", severity="critical"}', value: 1}

  - name: the swarm of an only manager is replaced
    interval: 1m
    input_series:
      - series: 'swarmdr_finding{job="swarmdr", instance="m1", code="single-manager", severity="ok"}'
        values: 1x60
      - series: 'swarmdr_quorum_margin{job="swarmdr", instance="m1"}'
        values: 0x60
      - series: 'swarmdr_quorum_majority{job="swarmdr", instance="m1"}'
        values: 1x60
      - series: 'swarmdr_finding{job="swarmdr", instance="m1", code="swarm-replaced", severity="critical", subject="m1"}'
        values: _x40 1x20
    promql_expr_test:
      - expr: ALERTS{job="swarmdr"}
        eval_time: 35m
        exp_samples: []
      - expr: count by (alertname, severity) (ALERTS{job="swarmdr", alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - {labels: '{alertname="SwarmdrSwarmReplaced", severity="critical"}', value: 1}

  - name: shipping falls behind
    interval: 1m
    input_series:
      - series: 'swarmdr_shipping_interval_seconds{job="swarmdr", instance="m1"}'
        values: 1x30
      - series: 'swarmdr_shipping_unshipped_seconds{job="swarmdr", instance="m1", store="0"}'
        values: 0.5x9 60+60x9 0x10
      - series: 'swarmdr_shipping_interval_seconds{job="slow", instance="m1"}'
        values: 600x30
      - series: 'swarmdr_shipping_unshipped_seconds{job="slow", instance="m1", store="0"}'
        values: 590x30
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertname="SwarmdrShippingLate", alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="SwarmdrShippingLate", job="swarmdr"}', value: 1}
      - expr: ALERTS{alertname="SwarmdrShippingLate"}
        eval_time: 25m
        exp_samples: []

  # The agent of m2 is killed at 5m, and the quorum is lost at 6m.
  - name: a killed agent's textfile does not hide a lost quorum
    interval: 1m
    input_series:
      - series: 'swarmdr_report_timestamp_seconds{job="node", instance="m1"}'
        values: 0+60x20
      - series: 'swarmdr_quorum_status{job="node", instance="m1", status="critical"}'
        values: 0x5 1x14
      - series: 'swarmdr_report_timestamp_seconds{job="node", instance="m2"}'
        values: 0+60x5 300x14
      - series: 'swarmdr_quorum_status{job="node", instance="m2", status="critical"}'
        values: 0x20
      - series: 'swarmdr_manager_leader{job="node", instance="m2", hostname="m2"}'
        values: 1x20
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="SwarmdrQuorumLost"}', value: 1}

  - name: an agent that cannot tell does not hide a lost quorum
    interval: 1m
    input_series:
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m1", status="critical"}'
        values: 1x10
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m1", status="unknown"}'
        values: 0x10
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m2", status="critical"}'
        values: 0x10
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m2", status="unknown"}'
        values: 1x10
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="SwarmdrQuorumLost"}', value: 1}

  - name: a manager whose clock is ahead does not outdate the others
    interval: 1m
    input_series:
      - series: 'swarmdr_report_timestamp_seconds{job="swarmdr", instance="m1"}'
        values: 0+60x10
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m1", status="critical"}'
        values: 0x10
      - series: 'swarmdr_report_timestamp_seconds{job="swarmdr", instance="m2"}'
        values: 86400+60x10
      - series: 'swarmdr_quorum_status{job="swarmdr", instance="m2", status="critical"}'
        values: 1x10
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="SwarmdrManagerCutOff"}', value: 1}

  - name: the series of one of two swarms disappear, and a recipient fails in the other
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{cluster="lab", job="node", instance="l1"}'
        values: 1x30
      - series: 'swarmdr_finding{cluster="lab", job="node", instance="l1", code="notify-fails", severity="warning", subject="l1"}'
        values: 1x30
      - series: 'swarmdr_build_info{cluster="prod", job="node", instance="m1"}'
        values: 1x5 stale
    promql_expr_test:
      - expr: count by (alertname, cluster) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="SwarmdrAgentAbsent", cluster="prod"}', value: 1}
          - {labels: '{alertname="SwarmdrNotificationsFailing", cluster="lab"}', value: 1}

  - name: the data backup of one service is old, one catches up, and one is not requested
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x70
      - series: 'swarmdr_finding{job="swarmdr", instance="m1", code="data-backup-stale", severity="warning", subject="db"}'
        values: 1x70
      - series: 'swarmdr_finding{job="swarmdr", instance="m2", code="data-backup-stale", severity="warning", subject="db"}'
        values: 1x70
      - series: 'swarmdr_finding{job="swarmdr", instance="m1", code="no-data-backup", severity="warning", subject="files"}'
        values: 1x30 stale
      - series: 'swarmdr_data_backup_excluded_mounts{job="swarmdr", instance="m1", service="cache"}'
        values: 1x70
    promql_expr_test:
      - expr: count by (alertname, subject) (ALERTS{alertstate="firing"})
        eval_time: 29m
        exp_samples: []
      - expr: count by (alertname, subject) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {labels: '{alertname="SwarmdrDataNotBackedUp", subject="db"}', value: 1}

  - name: a service is down, and the disks of a worker and a manager are nearly full
    interval: 1m
    input_series:
      - series: 'swarmdr_build_info{job="swarmdr", instance="m1"}'
        values: 1x40
      - series: 'swarmdr_manager_info{job="swarmdr", instance="m1", node_id="1", hostname="m1"}'
        values: 1x40
      - series: 'swarmdr_finding{job="swarmdr", instance="m1", code="disk-low", severity="warning", subject="m1"}'
        values: 1x40
      - series: 'swarmdr_finding{job="swarmdr", instance="m1", code="disk-low", severity="warning", subject="w1"}'
        values: 1x40
      - series: 'swarmdr_finding{job="swarmdr", instance="m1", code="service-down", severity="warning", subject="db"}'
        values: 1x40
    promql_expr_test:
      - expr: count by (subject) (ALERTS{alertstate="firing", alertname="SwarmdrFinding"})
        eval_time: 35m
        exp_samples:
          - {labels: '{subject="w1"}', value: 1}
          - {labels: '{subject="db"}', value: 1}
