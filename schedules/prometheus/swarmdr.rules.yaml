# Alerting rules for swarmdr. docs/metrics.md describes the metrics and how to scrape
# them. Put all managers of a swarm in one job. If one Prometheus monitors several
# swarms, also add a "cluster" label.
#
# The comment after an alert's name is its condition in docs/findings.md.
#
# Each agent reports on the whole swarm. An alert about the swarm therefore aggregates
# all agents (by cluster, job), and uses the one with the best view.
#
# node_exporter serves a textfile however old it is. These alerts therefore ignore
# the instances in swarmdr:outdated. Alerts about one manager, and about the age of
# a backup or drill, do not: the last known state holds until there is a newer one.
groups:
  - name: swarmdr-quorum
    rules:
      # Reports that are two minutes older than the newest one of their swarm. If all
      # are old, the newest still counts. A clock that is ahead outdates no other report.
      - record: swarmdr:outdated
        expr: |
          swarmdr_report_timestamp_seconds + 120
          < on (cluster, job) group_left clamp_max(max by (cluster, job) (swarmdr_report_timestamp_seconds), time())

      # An agent with an unknown status, such as one on a demoted node, is ignored.
      - record: swarmdr:critical
        expr: |
          swarmdr_quorum_status{status="critical"}
          unless on (cluster, job, instance) swarmdr_quorum_status{status="unknown"} == 1
          unless on (cluster, job, instance) swarmdr:outdated

      # Any critical finding makes the status critical, so a leader rules these two out.
      - alert: SwarmdrQuorumLost # No manager has a quorum or a leader.
        expr: |
          min by (cluster, job) (swarmdr:critical) == 1
          unless on (cluster, job) (swarmdr_manager_leader == 1 unless on (cluster, job, instance) swarmdr:outdated)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The swarm has no quorum or no leader
          description: Running tasks continue, but the swarm accepts no changes and does not replace failed tasks. Read the runbook before you change any manager.
          runbook: quorum-lost
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/quorum-lost.md

      - alert: SwarmdrManagerCutOff # One manager reports a critical status and no leader, while others do not.
        expr: |
          swarmdr:critical == 1
          and on (cluster, job) min by (cluster, job) (swarmdr:critical) == 0
          unless on (cluster, job, instance) swarmdr_manager_leader == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no quorum, but other managers do"
          description: The manager is partitioned from the others, or its clock, certificate or key is wrong.
          runbook: manager-broken
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/manager-broken.md

      - alert: SwarmdrQuorumUnknown # No agent can determine whether there is a quorum.
        expr: min by (cluster, job) (swarmdr_quorum_status{status="unknown"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The state of the quorum is unknown
          description: "Too few managers could be checked. Run `swarmdr quorum` on a manager to see which."
          runbook: quorum-lost
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/quorum-lost.md

      - alert: SwarmdrQuorumMarginZero # One more manager failure would lose the quorum. Not for a single manager.
        expr: |
          max by (cluster, job) (swarmdr_quorum_margin unless on (cluster, job, instance) swarmdr:outdated) == 0
          and on (cluster, job) max by (cluster, job) (swarmdr_quorum_majority unless on (cluster, job, instance) swarmdr:outdated) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: You cannot lose another manager
          description: "The next manager failure loses the quorum. Repair the unreachable managers or the broken links that `swarmdr quorum` lists."
          runbook: manager-broken
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/manager-broken.md

      - alert: SwarmdrManagerUnreachable # No agent can reach a manager.
        expr: max by (cluster, job, node_id, hostname) (swarmdr_manager_reachable unless on (cluster, job, instance) swarmdr:outdated) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Manager {{ $labels.hostname }} is unreachable"
          description: An unreachable manager does not count toward the quorum.
          runbook: manager-broken
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/manager-broken.md

      - alert: SwarmdrEvenVoters # The number of managers is even.
        expr: max by (cluster, job) (sum by (cluster, job, instance) (swarmdr_quorum_voters unless on (cluster, job, instance) swarmdr:outdated)) % 2 == 0
        for: 6h
        labels: {severity: info}
        annotations:
          summary: The number of managers is even
          description: An even number of managers tolerates no more failures than one manager fewer. Promote or demote a node.
          runbook: manager-broken
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/manager-broken.md

  - name: swarmdr-backup
    rules:
      # A slot that another agent has taken counts for the swarm: hence the maximum.
      - alert: SwarmdrBackupStale # The last successful backup is older than 2 intervals of its schedule.
        expr: |
          time() - max by (cluster, job, schedule) (swarmdr_backup_last_success_timestamp_seconds > 0)
          > 2 * max by (cluster, job, schedule) (swarmdr_schedule_expected_interval_seconds{command="backup"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The backup {{ $labels.schedule }} is {{ $value | humanizeDuration }} old"
          description: No backup has succeeded for more than twice the schedule's interval.
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrBackupVeryStale # The last successful backup is older than 4 intervals of its schedule.
        expr: |
          time() - max by (cluster, job, schedule) (swarmdr_backup_last_success_timestamp_seconds > 0)
          > 4 * max by (cluster, job, schedule) (swarmdr_schedule_expected_interval_seconds{command="backup"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The backup {{ $labels.schedule }} is {{ $value | humanizeDuration }} old"
          description: No backup has succeeded for more than four times the schedule's interval.
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrNeverRan # A schedule has never succeeded on any manager.
        expr: max by (cluster, job, schedule, command) (swarmdr_schedule_last_success_timestamp_seconds) == 0
        for: 26h
        labels: {severity: warning}
        annotations:
          summary: "The schedule {{ $labels.schedule }} has never succeeded"
          description: "No agent has recorded a successful run of `swarmdr {{ $labels.command }}`. A weekly schedule may not have been due yet."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrScheduleFailing # The last run of a schedule failed.
        expr: swarmdr_schedule_consecutive_failures > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The schedule {{ $labels.schedule }} fails on {{ $labels.instance }}"
          description: "Consecutive failures of `swarmdr {{ $labels.command }}`: {{ $value }}. See the status page or the agent's journal for the error."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrScheduleMissed # A schedule missed more than 1 run.
        expr: swarmdr_schedule_missed_slots > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The schedule {{ $labels.schedule }} was missed on {{ $labels.instance }}"
          description: "{{ $value }} runs were missed, because a run took longer than the interval or the agent was down."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      # Without an agent, the store is the only source.
      - alert: SwarmdrManagerWithoutSnapshot # A manager's newest snapshot is older than 3 days.
        expr: |
          time() - max by (cluster, job, node_id, hostname) (swarmdr_snapshot_timestamp_seconds unless on (cluster, job, instance) swarmdr:outdated) > 3 * 86400
          and on (cluster, job, node_id) (swarmdr_manager_info unless on (cluster, job, instance) swarmdr:outdated)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The newest snapshot of {{ $labels.hostname }} is {{ $value | humanizeDuration }} old"
          description: No store has a newer snapshot of this manager.
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrSnapshotBad # A manager's newest snapshot failed verification.
        expr: min by (cluster, job, node_id, hostname, mode) (swarmdr_snapshot_proven unless on (cluster, job, instance) swarmdr:outdated) == 0
        labels: {severity: critical}
        annotations:
          summary: "The newest {{ $labels.mode }} snapshot of {{ $labels.hostname }} is bad"
          description: The snapshot does not match its manifest. Make a new backup now, and find out what changed the snapshot.
          runbook: snapshot-bad
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/snapshot-bad.md

      # The agent that ran the last slot reports 8. The other agents report 0.
      - alert: SwarmdrHistoryBroken # A scheduled `snapshot verify` exited with code 8.
        expr: max by (cluster, job, schedule) (swarmdr_schedule_last_exit_code{command="snapshot verify"} == 8)
        labels: {severity: critical}
        annotations:
          summary: The snapshot history has a gap or a fork
          description: "Two swarms may share one cluster ID, or a manager's log lost entries. Run `swarmdr snapshot verify --all` to find the affected snapshots."
          runbook: snapshot-bad
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/snapshot-bad.md

      - alert: SwarmdrStoreUnreadable # No agent can list all stores.
        expr: max by (cluster, job) (swarmdr_store_readable unless on (cluster, job, instance) swarmdr:outdated) == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A store cannot be listed
          description: "It is unknown whether the store has snapshots to recover from. Run `swarmdr store check`."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrSpoolNotEmpty # Snapshots are waiting in a manager's spool.
        expr: swarmdr_spool_snapshots > 0
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "Snapshots waiting for upload on {{ $labels.instance }}: {{ $value }}"
          description: "At least one store lacks these snapshots. Run `swarmdr snapshot drain` to upload them or to see the error."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrShippingLate # The oldest unshipped write is older than the shipping interval plus 60 s.
        expr: |
          max by (cluster, job, store) (swarmdr_shipping_unshipped_seconds
          > ignoring (store) group_left swarmdr_shipping_interval_seconds + 60
          unless on (cluster, job, instance) swarmdr:outdated)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The oldest write that store {{ $labels.store }} lacks is {{ $value | humanizeDuration }} old"
          description: "If all managers are lost now, all writes since then are lost. Run `swarmdr quorum` to see why the log is not shipped."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrShipperAbsent # Finding `shipping-late`, and no agent is shipping.
        expr: |
          max by (cluster, job) (swarmdr_finding{severity!="ok", code="shipping-late"} unless on (cluster, job, instance) swarmdr:outdated) == 1
          unless on (cluster, job) (swarmdr_shipping_interval_seconds unless on (cluster, job, instance) swarmdr:outdated)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Shipping is configured, but the log does not reach a store and no agent ships it
          description: "Start or reload the agents, or run `swarmdr ship`. `swarmdr status` shows the recovery point."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrShippingUnverified # Finding `shipping-unverified`.
        expr: max by (cluster, job) (swarmdr_finding{severity!="ok", code="shipping-unverified"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: A recovery may not reach the last write
          description: "The shipper cannot verify what it has uploaded. `swarmdr status` names the store and the error."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrSnapshotOutdated # Finding `snapshot-outdated`.
        expr: max by (cluster, job) (swarmdr_finding{severity!="ok", code="snapshot-outdated"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A store needs a new snapshot
          description: "The store has no snapshot of this timeline, or its newest snapshot predates a change of the unlock key or the recipients. Run `swarmdr backup --mode hot`."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      # Data for which no label requests a backup never alerts.
      - alert: SwarmdrDataNotBackedUp # A warning about the backups of data or images, such as `data-unprotected` or `data-backup-failed`.
        expr: |
          max by (cluster, job, code, subject) (swarmdr_finding{severity!="ok", code=~"no-data-backup|data-backup-stale|data-backup-labels|data-backup-unscheduled|data-backup-suspect|data-backup-damaged|data-backup-failed|data-unprotected|no-image-backup|live-database|anonymous-volume|data-node-unreachable|store-lacks-data|restic-unusable"}
          unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The data of {{ or $labels.subject \"a service\" }} is not backed up"
          description: "The finding is {{ $labels.code }}. `swarmdr status` names the node and the remedy."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrTimelineConflict # Finding `timeline-conflict`.
        expr: max by (cluster, job, severity) (swarmdr_finding{severity!="ok", code="timeline-conflict"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 3m
        labels: {severity: "{{ $labels.severity }}"}
        annotations:
          summary: Another swarm with this cluster ID writes to a store
          description: "If this is critical, `latest` is ambiguous or is not this swarm. `swarmdr status` names the other timeline."
          runbook: split-brain
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/split-brain.md

      - alert: SwarmdrSwarmReplaced # Finding `swarm-replaced`.
        expr: max by (cluster, job, subject) (swarmdr_finding{severity!="ok", code="swarm-replaced"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The swarm of {{ $labels.subject }} was replaced by another one"
          description: "The manager's cluster ID has changed. `swarmdr status` shows how to restore the old swarm or accept the new one."
          runbook: only-server
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/only-server.md

      - alert: SwarmdrLogBackwards # Finding `log-backwards`.
        expr: max by (cluster, job, severity) (swarmdr_finding{severity!="ok", code="log-backwards"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 3m
        labels: {severity: "{{ $labels.severity }}"}
        annotations:
          summary: The raft log went backwards without a recovery
          description: "Objects may be missing. `swarmdr status` names the last snapshot of the earlier history."
          runbook: split-brain
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/split-brain.md

      - alert: SwarmdrDrillStale # The last successful drill is older than 2 intervals of its schedule.
        expr: |
          time() - max by (cluster, job, schedule) (swarmdr_schedule_last_success_timestamp_seconds{command="drill"} > 0)
          > 2 * max by (cluster, job, schedule) (swarmdr_schedule_expected_interval_seconds{command="drill"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "No drill has succeeded for {{ $value | humanizeDuration }}"
          description: "Recent backups have not been tested with a recovery. Run `swarmdr drill`."
          runbook: rehearsal
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/rehearsal.md

      - alert: SwarmdrDrillFailed # The last drill failed.
        expr: swarmdr_drill_succeeded == 0
        labels: {severity: critical}
        annotations:
          summary: The last drill did not restore everything
          description: A recovery from the newest snapshot may fail in the same way. See the drill's report for the failed step.
          runbook: rehearsal
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/rehearsal.md

      - alert: SwarmdrLeaseStuck # The lease expired more than 15 minutes ago and was not released.
        expr: time() - max by (cluster, job) (swarmdr_lease_expiry_timestamp_seconds unless on (cluster, job, instance) swarmdr:outdated) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The lease to stop managers expired {{ $value | humanizeDuration }} ago and was not released"
          description: The lease holder crashed. The next rolling backup takes over the lease, so check that one is scheduled. Also check that the last stopped manager is running again.
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrLeaseLong # The lease to stop managers is held.
        expr: max by (cluster, job) (swarmdr_lease_held unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 4h
        labels: {severity: warning}
        annotations:
          summary: The lease to stop managers has been held for hours
          description: Rolling backups are waiting for the lease. The status page names its holder.
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

  - name: swarmdr-manager
    rules:
      - alert: SwarmdrAgentDown # A scrape fails in a job whose name begins with swarmdr.
        expr: up{job=~"swarmdr.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The agent on {{ $labels.instance }} is unreachable"
          description: "Run `systemctl status swarmdr` on that host."
          runbook: agent-down
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/agent-down.md

      # absent() cannot notice that one of several swarms has gone. The last line does, for a day.
      - alert: SwarmdrAgentAbsent # No agent can reach a manager's agent, or a swarm has no series.
        expr: |
          max by (cluster, job, node_id, hostname) (swarmdr_manager_agent_up unless on (cluster, job, instance) swarmdr:outdated) == 0
          or absent(swarmdr_build_info)
          or max by (cluster, job) (max_over_time(swarmdr_build_info[1d]) unless on (cluster, job) swarmdr_build_info and on () swarmdr_build_info)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "No agent runs on {{ or $labels.hostname \"any manager that is scraped\" }}"
          description: That manager is neither backed up nor monitored.
          runbook: agent-down
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/agent-down.md

      # Without an agent, the file of `swarmdr metrics --textfile` was not renewed.
      - alert: SwarmdrReportStale # An agent's last report is older than 5 minutes.
        expr: time() - swarmdr_report_timestamp_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The report of {{ $labels.instance }} is {{ $value | humanizeDuration }} old"
          description: The agent is hanging, or it has stopped and left its textfile behind. Its other metrics are equally old.
          runbook: agent-down
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/agent-down.md

      - alert: SwarmdrNotificationsFailing # Finding `notify-fails`.
        expr: max by (cluster, job, subject) (swarmdr_finding{severity!="ok", code="notify-fails"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Notifications from {{ $labels.subject }} do not reach a recipient"
          description: "`swarmdr status` names the recipient and the cause."
          runbook: agent-down
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/agent-down.md

      - alert: SwarmdrEngineLocked # dockerd is waiting for the unlock key.
        expr: swarmdr_engine_state{state="locked"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Manager {{ $labels.instance }} is waiting for its unlock key"
          description: A locked manager does not count toward the quorum.
          runbook: locked-after-reboot
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/locked-after-reboot.md

      # A recovery takes minutes.
      - alert: SwarmdrEngineHeld # dockerd is kept stopped for a recovery on another manager.
        expr: swarmdr_engine_held == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "dockerd on {{ $labels.instance }} is kept stopped for the recovery of another manager"
          description: "If you start dockerd, the agent stops it again. `swarmdr quorum` on that host shows where and when the recovery began. When it is finished or abandoned, run `swarmdr recover unfence` on that host."
          runbook: quorum-lost
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/quorum-lost.md

      - alert: SwarmdrUnlockKeyWrong # The configured unlock key does not unlock a manager.
        expr: swarmdr_unlock_key_opens == 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The configured unlock key does not unlock {{ $labels.instance }}"
          description: This manager's backups fail, and the key cannot unlock it after its next restart. The key may have been rotated.
          runbook: unlock-key-lost
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/unlock-key-lost.md

      # The finding accounts for the certificate's lifetime: dockerd renews it when
      # 50 to 80 % of the lifetime has passed.
      - alert: SwarmdrCertificateEnding # Finding `certificate-ends`.
        expr: max by (cluster, job, subject, severity) (swarmdr_finding{severity!="ok", code="certificate-ends"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 15m
        labels: {severity: "{{ $labels.severity }}"}
        annotations:
          summary: "The certificate of {{ $labels.subject }} was not renewed in time"
          description: dockerd renews the certificate automatically while the swarm has a leader. A manager with an expired certificate cannot rejoin by itself.
          runbook: certificates-expired
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/certificates-expired.md

      - alert: SwarmdrRootEnding # The CA certificate expires within 180 days.
        expr: min by (cluster, job) (swarmdr_certificate_expiry_timestamp_seconds{certificate="root"} unless on (cluster, job, instance) swarmdr:outdated) - time() < 180 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The swarm's CA certificate expires in {{ $value | humanizeDuration }}"
          description: "Run `docker swarm ca --rotate` while the swarm is healthy."
          runbook: ca-certificate
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/ca-certificate.md

      - alert: SwarmdrRootAlmostOver # The CA certificate expires within 30 days.
        expr: min by (cluster, job) (swarmdr_certificate_expiry_timestamp_seconds{certificate="root"} unless on (cluster, job, instance) swarmdr:outdated) - time() < 30 * 86400
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: "The swarm's CA certificate expires in {{ $value | humanizeDuration }}"
          description: "All node certificates become invalid with it. Run `docker swarm ca --rotate` now."
          runbook: certificates-expired
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/certificates-expired.md

      - alert: SwarmdrClockSkew # Finding `clock-skew`.
        expr: max by (cluster, job, subject, severity) (swarmdr_finding{severity!="ok", code="clock-skew"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 10m
        labels: {severity: "{{ $labels.severity }}"}
        annotations:
          summary: "The clock of {{ $labels.subject }} is wrong"
          description: Certificates and schedules depend on the clock. Check the host's time synchronization.
          runbook: certificates-expired
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/certificates-expired.md

      # A log segment takes 64 MB, and dockerd preallocates the next one.
      - alert: SwarmdrDiskLow # Less than 1 GiB of disk space is left.
        expr: swarmdr_disk_free_bytes < 1073741824
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize }}B left on the disk of the raft log"
          description: A manager that cannot write its log leaves the quorum.
          runbook: disk-full
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/disk-full.md

      - alert: SwarmdrDiskFull # Less than 128 MB of disk space is left.
        expr: swarmdr_disk_free_bytes < 128e6
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize }}B left on the disk of the raft log"
          description: A manager that cannot write its log leaves the quorum.
          runbook: disk-full
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/disk-full.md

      # etcd recommends at most 10 ms, and warns at 1 s. The rules take the minimum
      # over time, because one slow sample is not significant.
      - alert: SwarmdrFsyncSlow # The fastest fsync has exceeded 10 ms in every check for 15 minutes.
        expr: min_over_time(swarmdr_raft_fsync_seconds{write="fastest"}[15m]) > 0.010
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "fsync takes {{ $value | humanizeDuration }} on {{ $labels.instance }}"
          description: Every change to the swarm waits for the disks of a majority of the managers. Check what else writes to this disk.
          runbook: disk-full
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/disk-full.md

      - alert: SwarmdrFsyncVerySlow # The slowest fsync has exceeded 1 s in every check for 5 minutes.
        expr: min_over_time(swarmdr_raft_fsync_seconds{write="slowest"}[5m]) > 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "fsync takes {{ $value | humanizeDuration }} on {{ $labels.instance }}"
          description: A disk this slow causes missed heartbeats and leader changes.
          runbook: disk-full
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/disk-full.md

      # A rolling backup causes one election.
      - alert: SwarmdrLeaderChanges # The leader has changed more than 3 times within an hour.
        expr: max by (cluster, job) (swarmdr_quorum_leader_changes unless on (cluster, job, instance) swarmdr:outdated) > 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The leader has changed {{ $value }} times within an hour"
          description: The network between the managers, or a manager's disk, is too slow.
          runbook: disk-full
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/disk-full.md

      # Findings that have no alert of their own.
      - alert: SwarmdrFinding # A warning or critical finding that no other alert covers.
        expr: |
          max by (cluster, job, code, subject, severity) (swarmdr_finding{
            severity!="ok",
            code=~"too-many-voters|ghost|stale-voter|zone-majority|zone-margin|engine-skew|version-differs|join-unsafe|log-lag|log-growth|port-closed|gossip-split|one-way|link-cut|unlock-key-unproven|no-escrow|ca-rotation|autopilot-advice|spare-unfit|replaced|agent-disabled|config-not-loaded|page-unavailable|no-kit|kit-differs|kit-untrusted|kit-outdated|kit-incomplete|backups-on-host|kit-recipients|signer-unlisted|service-held|service-down|engine-fault|recovery-unfinished|unlock-key-on-worker|outside-container|image-missing|host-replaced|dynamic-address|single-manager|unasked"
          } unless on (cluster, job, instance) swarmdr:outdated) == 1
          # One manager may fail to read a store that the others can read.
          or max by (cluster, job, code, subject, severity) (swarmdr_finding{severity!="ok", code="store-error"}
            unless on (cluster, job, instance) swarmdr:outdated
            unless on (cluster, job) ALERTS{alertname="SwarmdrStoreUnreadable"}) == 1
          # A manager's disk has the alerts above, but a worker has no metrics.
          or max by (cluster, job, code, subject, severity) (swarmdr_finding{severity!="ok", code="disk-low"}
            unless on (cluster, job, instance) swarmdr:outdated
            unless on (cluster, job, subject) label_replace(swarmdr_manager_info, "subject", "$1", "hostname", "(.*)")) == 1
        for: 30m
        labels: {severity: "{{ $labels.severity }}"}
        annotations:
          summary: "swarmdr reports {{ $labels.code }} {{ $labels.subject }}"
          description: "Run `swarmdr status` on a manager for details and the runbook."
          runbook: manager-broken
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/manager-broken.md
