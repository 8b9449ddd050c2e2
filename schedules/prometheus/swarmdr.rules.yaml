# Alerts on what the agents of a swarm tell; docs/metrics.md says what each metric
# is. The agents serve /metrics on the loopback address alone, or write a file for
# node_exporter. Give all managers of a swarm one job and, where one Prometheus
# looks after several swarms, a label "cluster".
#
# Each agent tells of the whole swarm. An alert about the swarm therefore asks all
# of them (by cluster, job), and goes by the one that sees most.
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

      # An agent that cannot tell, such as one on a demoted node, has no say.
      - record: swarmdr:critical
        expr: |
          swarmdr_quorum_status{status="critical"}
          unless on (cluster, job, instance) swarmdr_quorum_status{status="unknown"} == 1
          unless on (cluster, job, instance) swarmdr:outdated

      # Any critical finding makes the status critical, so a leader rules these two out.
      - alert: SwarmdrQuorumLost
        expr: |
          min by (cluster, job) (swarmdr:critical) == 1
          unless on (cluster, job) (swarmdr_manager_leader == 1 unless on (cluster, job, instance) swarmdr:outdated)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No manager sees a quorum or a leader any more
          description: Services run on, but nothing can be changed and no failed task is replaced. Touch no manager before the runbook is read.
          runbook: quorum-lost
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/quorum-lost.md

      - alert: SwarmdrManagerCutOff
        expr: |
          swarmdr:critical == 1
          and on (cluster, job) min by (cluster, job) (swarmdr:critical) == 0
          unless on (cluster, job, instance) swarmdr_manager_leader == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees no quorum while others do"
          description: It is cut off from the other managers, or its clock, certificate or key keeps it out.
          runbook: manager-broken
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/manager-broken.md

      - alert: SwarmdrQuorumUnknown
        expr: min by (cluster, job) (swarmdr_quorum_status{status="unknown"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No agent can tell whether there is a quorum
          description: Too few managers could be asked. `swarmdr quorum` on a manager says which.
          runbook: quorum-lost
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/quorum-lost.md

      - alert: SwarmdrQuorumMarginZero
        expr: |
          max by (cluster, job) (swarmdr_quorum_margin unless on (cluster, job, instance) swarmdr:outdated) == 0
          and on (cluster, job) max by (cluster, job) (swarmdr_quorum_majority unless on (cluster, job, instance) swarmdr:outdated) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: You cannot lose another manager
          description: The next manager that fails takes the quorum with it. Repair the unreachable managers or the broken links that `swarmdr quorum` names.
          runbook: manager-broken
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/manager-broken.md

      - alert: SwarmdrManagerUnreachable
        expr: max by (cluster, job, node_id, hostname) (swarmdr_manager_reachable unless on (cluster, job, instance) swarmdr:outdated) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Manager {{ $labels.hostname }} is not reachable"
          description: It does not count for the quorum as long as it is not.
          runbook: manager-broken
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/manager-broken.md

      - alert: SwarmdrEvenVoters
        expr: max by (cluster, job) (sum by (cluster, job, instance) (swarmdr_quorum_voters unless on (cluster, job, instance) swarmdr:outdated)) % 2 == 0
        for: 6h
        labels: {severity: info}
        annotations:
          summary: The number of managers is even
          description: An even number of managers bears no more failures than one manager less. Promote or demote one.
          runbook: manager-broken
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/manager-broken.md

  - name: swarmdr-backup
    rules:
      # A slot that another agent has taken counts for the swarm: hence the maximum.
      - alert: SwarmdrBackupStale
        expr: |
          time() - max by (cluster, job, schedule) (swarmdr_backup_last_success_timestamp_seconds > 0)
          > 2 * max by (cluster, job, schedule) (swarmdr_schedule_expected_interval_seconds{command="backup"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The backup {{ $labels.schedule }} is {{ $value | humanizeDuration }} old"
          description: More than twice the interval of its schedule went by without one that succeeded.
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrBackupVeryStale
        expr: |
          time() - max by (cluster, job, schedule) (swarmdr_backup_last_success_timestamp_seconds > 0)
          > 4 * max by (cluster, job, schedule) (swarmdr_schedule_expected_interval_seconds{command="backup"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The backup {{ $labels.schedule }} is {{ $value | humanizeDuration }} old"
          description: More than four times the interval of its schedule went by without one that succeeded.
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrNeverRan
        expr: max by (cluster, job, schedule, command) (swarmdr_schedule_last_success_timestamp_seconds) == 0
        for: 26h
        labels: {severity: warning}
        annotations:
          summary: "The schedule {{ $labels.schedule }} has never succeeded"
          description: "No agent knows of a run of `swarmdr {{ $labels.command }}` that succeeded. A schedule that runs once a week may just not have been due yet."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrScheduleFailing
        expr: swarmdr_schedule_consecutive_failures > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The schedule {{ $labels.schedule }} fails on {{ $labels.instance }}"
          description: "{{ $value }} runs of `swarmdr {{ $labels.command }}` in a row failed. The status page and the journal of the agent say why."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrScheduleMissed
        expr: swarmdr_schedule_missed_slots > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The schedule {{ $labels.schedule }} was missed on {{ $labels.instance }}"
          description: "{{ $value }} slots went by unused: a run took longer than the interval, or the agent was down."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      # Without an agent the store is all that tells.
      - alert: SwarmdrManagerWithoutSnapshot
        expr: |
          time() - max by (cluster, job, node_id, hostname) (swarmdr_snapshot_timestamp_seconds unless on (cluster, job, instance) swarmdr:outdated) > 3 * 86400
          and on (cluster, job, node_id) (swarmdr_manager_info unless on (cluster, job, instance) swarmdr:outdated)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The newest snapshot of {{ $labels.hostname }} is {{ $value | humanizeDuration }} old"
          description: The first store holds no newer one of this manager.
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrSnapshotBad
        expr: min by (cluster, job, node_id, hostname, mode) (swarmdr_snapshot_proven unless on (cluster, job, instance) swarmdr:outdated) == 0
        labels: {severity: critical}
        annotations:
          summary: "The newest {{ $labels.mode }} snapshot of {{ $labels.hostname }} is bad"
          description: A verification found that it is not what its manifest says. Make another one now, and find out who or what changed it.
          runbook: snapshot-bad
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/snapshot-bad.md

      # The agent that had the last slot tells 8; those that left it to another, 0.
      - alert: SwarmdrHistoryBroken
        expr: max by (cluster, job, schedule) (swarmdr_schedule_last_exit_code{command="snapshot verify"} == 8)
        labels: {severity: critical}
        annotations:
          summary: The snapshots do not follow from each other
          description: "There may be two swarms under one cluster id, or a manager's log lost entries. `swarmdr snapshot verify --all` tells between which snapshots."
          runbook: snapshot-bad
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/snapshot-bad.md

      - alert: SwarmdrStoreUnreadable
        expr: max by (cluster, job) (swarmdr_store_readable unless on (cluster, job, instance) swarmdr:outdated) == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: No agent can list the first store
          description: It is unknown whether there are snapshots to recover from. `swarmdr store check` says what is wrong.
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrSpoolNotEmpty
        expr: swarmdr_spool_snapshots > 0
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} snapshots wait on {{ $labels.instance }} for a store"
          description: They were made, but stand on the manager alone. `swarmdr snapshot drain` delivers them, or says why not.
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrShippingLate
        expr: |
          max by (cluster, job, store) (swarmdr_shipping_unshipped_seconds
          > ignoring (store) group_left swarmdr_shipping_interval_seconds + 60
          unless on (cluster, job, instance) swarmdr:outdated)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The oldest write that store {{ $labels.store }} lacks is {{ $value | humanizeDuration }} old"
          description: If all managers are lost now, so is all since then. `swarmdr quorum` says why the log is not shipped.
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrShipperAbsent
        expr: |
          max by (cluster, job) (swarmdr_finding{code="shipping-late"} unless on (cluster, job, instance) swarmdr:outdated) == 1
          unless on (cluster, job) (swarmdr_shipping_interval_seconds unless on (cluster, job, instance) swarmdr:outdated)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Shipping is configured, but the log does not reach a store and no agent ships it
          description: "Start or reload the agents, or `swarmdr ship`. `swarmdr status` says how far a recovery reaches."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrShippingUnverified
        expr: max by (cluster, job) (swarmdr_finding{code="shipping-unverified"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: A recovery may not reach the last write
          description: "The shipper cannot verify what it has uploaded. `swarmdr status` names the store and the error."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrSnapshotOutdated
        expr: max by (cluster, job) (swarmdr_finding{code="snapshot-outdated"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A store needs a new snapshot
          description: "It has none of this timeline, or its newest predates a change of the unlock key or the recipients. Run `swarmdr backup --mode hot`."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      # Data for which no label requests a backup never alerts.
      - alert: SwarmdrDataNotBackedUp
        expr: |
          max by (cluster, job, code, subject) (swarmdr_finding{code=~"no-data-backup|data-backup-stale|data-backup-labels|data-backup-unscheduled"}
          unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The data of {{ or $labels.subject \"a service\" }} is not backed up as its labels request"
          description: "The finding is {{ $labels.code }}. `swarmdr status` names the node and the remedy."
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrTimelineConflict
        expr: max by (cluster, job, severity) (swarmdr_finding{code="timeline-conflict"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 3m
        labels: {severity: "{{ $labels.severity }}"}
        annotations:
          summary: Another swarm with this cluster ID writes to a store
          description: "If this is critical, `latest` is ambiguous or is not this swarm. `swarmdr status` names the other timeline."
          runbook: split-brain
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/split-brain.md

      - alert: SwarmdrSwarmReplaced
        expr: max by (cluster, job, subject) (swarmdr_finding{code="swarm-replaced"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The swarm of {{ $labels.subject }} was replaced by another one"
          description: "Its cluster ID has changed. `swarmdr status` says how to put the old swarm back, or to accept the new one."
          runbook: only-server
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/only-server.md

      - alert: SwarmdrLogBackwards
        expr: max by (cluster, job, severity) (swarmdr_finding{code="log-backwards"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 3m
        labels: {severity: "{{ $labels.severity }}"}
        annotations:
          summary: The raft log went backwards without a recovery
          description: "Objects may be missing. `swarmdr status` names the last snapshot of the earlier history."
          runbook: split-brain
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/split-brain.md

      - alert: SwarmdrDrillStale
        expr: |
          time() - max by (cluster, job, schedule) (swarmdr_schedule_last_success_timestamp_seconds{command="drill"} > 0)
          > 2 * max by (cluster, job, schedule) (swarmdr_schedule_expected_interval_seconds{command="drill"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "No recovery was rehearsed for {{ $value | humanizeDuration }}"
          description: A backup that was never restored is a hope.
          runbook: rehearsal
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/rehearsal.md

      - alert: SwarmdrDrillFailed
        expr: swarmdr_drill_succeeded == 0
        labels: {severity: critical}
        annotations:
          summary: The last rehearsal of a recovery did not bring back all
          description: A recovery from the newest snapshot may fail in the same way. The report of the drill says where.
          runbook: rehearsal
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/rehearsal.md

      - alert: SwarmdrLeaseStuck
        expr: time() - max by (cluster, job) (swarmdr_lease_expiry_timestamp_seconds unless on (cluster, job, instance) swarmdr:outdated) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The lease to stop managers ended {{ $value | humanizeDuration }} ago and is still there
          description: Its holder died. The next rolling backup takes it over; is there one? Look whether the manager that was last stopped is up again.
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

      - alert: SwarmdrLeaseLong
        expr: max by (cluster, job) (swarmdr_lease_held unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 4h
        labels: {severity: warning}
        annotations:
          summary: Somebody holds the lease to stop managers for hours
          description: Rolling backups wait for it. The status page names its holder.
          runbook: backup-failing
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/backup-failing.md

  - name: swarmdr-manager
    rules:
      - alert: SwarmdrAgentDown
        expr: up{job=~"swarmdr.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The agent on {{ $labels.instance }} does not answer"
          description: "On that host: systemctl status swarmdr"
          runbook: agent-down
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/agent-down.md

      # absent() cannot notice that one of several swarms has gone. The last line does, for a day.
      - alert: SwarmdrAgentAbsent
        expr: |
          max by (cluster, job, node_id, hostname) (swarmdr_manager_agent_up unless on (cluster, job, instance) swarmdr:outdated) == 0
          or absent(swarmdr_build_info)
          or max by (cluster, job) (max_over_time(swarmdr_build_info[1d]) unless on (cluster, job) swarmdr_build_info and on () swarmdr_build_info)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "No agent runs on {{ or $labels.hostname \"any manager that is scraped\" }}"
          description: That manager is neither backed up nor watched.
          runbook: agent-down
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/agent-down.md

      # Without an agent, the file of `swarmdr metrics --textfile` was not renewed.
      - alert: SwarmdrReportStale
        expr: time() - swarmdr_report_timestamp_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "What {{ $labels.instance }} tells is {{ $value | humanizeDuration }} old"
          description: The agent hangs, or it has stopped and left its textfile. Its other metrics are as old.
          runbook: agent-down
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/agent-down.md

      - alert: SwarmdrNotificationsFailing
        expr: max by (cluster, job, subject) (swarmdr_finding{code="notify-fails"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Notifications from {{ $labels.subject }} do not reach a recipient"
          description: "`swarmdr status` names the recipient and the cause."
          runbook: agent-down
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/agent-down.md

      - alert: SwarmdrEngineLocked
        expr: swarmdr_engine_state{state="locked"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The manager {{ $labels.instance }} waits for its unlock key"
          description: It does not count for the quorum until it is unlocked.
          runbook: locked-after-reboot
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/locked-after-reboot.md

      # A recovery takes minutes.
      - alert: SwarmdrEngineHeld
        expr: swarmdr_engine_held == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "dockerd on {{ $labels.instance }} is kept stopped for the recovery of another manager"
          description: "Its agent stops it again when it is started. `swarmdr quorum` there tells on which manager that recovery is, and since when. Once it is over or given up, `swarmdr recover unfence` there starts dockerd."
          runbook: quorum-lost
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/quorum-lost.md

      - alert: SwarmdrUnlockKeyWrong
        expr: swarmdr_unlock_key_opens == 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The configured unlock key does not open {{ $labels.instance }}"
          description: After its next restart nobody could unlock this manager with it, and its backups fail. The key may have been rotated.
          runbook: unlock-key-lost
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/unlock-key-lost.md

      # The finding knows how long the certificate lives: the engine renews it when
      # 50 to 80 % of that are over.
      - alert: SwarmdrCertificateEnding
        expr: max by (cluster, job, subject, severity) (swarmdr_finding{code="certificate-ends"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 15m
        labels: {severity: "{{ $labels.severity }}"}
        annotations:
          summary: "The certificate of {{ $labels.subject }} ends, and was not renewed"
          description: The engine renews it by itself while it has a leader. A manager whose certificate has ended cannot come back by itself.
          runbook: certificates-expired
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/certificates-expired.md

      - alert: SwarmdrRootEnding
        expr: min by (cluster, job) (swarmdr_certificate_expiry_timestamp_seconds{certificate="root"} unless on (cluster, job, instance) swarmdr:outdated) - time() < 180 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The swarm's CA ends in {{ $value | humanizeDuration }}"
          description: "Rotate it while the swarm is well: docker swarm ca --rotate"
          runbook: ca-certificate
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/ca-certificate.md

      - alert: SwarmdrRootAlmostOver
        expr: min by (cluster, job) (swarmdr_certificate_expiry_timestamp_seconds{certificate="root"} unless on (cluster, job, instance) swarmdr:outdated) - time() < 30 * 86400
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: "The swarm's CA ends in {{ $value | humanizeDuration }}"
          description: "With it end all certificates of the swarm. Rotate it now: docker swarm ca --rotate"
          runbook: certificates-expired
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/certificates-expired.md

      - alert: SwarmdrClockSkew
        expr: max by (cluster, job, subject, severity) (swarmdr_finding{code="clock-skew"} unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 10m
        labels: {severity: "{{ $labels.severity }}"}
        annotations:
          summary: "The clock of {{ $labels.subject }} is wrong"
          description: Certificates and schedules go by it. Look at its time service.
          runbook: certificates-expired
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/certificates-expired.md

      # A segment of the log takes 64 MB, and the engine makes the next in advance.
      - alert: SwarmdrDiskLow
        expr: swarmdr_disk_free_bytes < 1073741824
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left on the disk of the raft log"
          description: A manager that cannot write its log leaves the quorum.
          runbook: disk-full
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/disk-full.md

      - alert: SwarmdrDiskFull
        expr: swarmdr_disk_free_bytes < 128e6
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left on the disk of the raft log"
          description: A manager that cannot write its log leaves the quorum.
          runbook: disk-full
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/disk-full.md

      # 10 ms is what etcd advises, 1 s what it warns of. The least of all looks: one
      # that was slow says nothing.
      - alert: SwarmdrFsyncSlow
        expr: min_over_time(swarmdr_raft_fsync_seconds{write="fastest"}[15m]) > 0.010
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A durable write takes {{ $value | humanizeDuration }} on {{ $labels.instance }}"
          description: Each change of the swarm waits for the disks of a majority. Find out what else writes there.
          runbook: disk-full
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/disk-full.md

      - alert: SwarmdrFsyncVerySlow
        expr: min_over_time(swarmdr_raft_fsync_seconds{write="slowest"}[5m]) > 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A durable write takes {{ $value | humanizeDuration }} on {{ $labels.instance }}"
          description: Heartbeats are missed and leaders change when the disk is this slow.
          runbook: disk-full
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/disk-full.md

      # A rolling backup costs one.
      - alert: SwarmdrLeaderChanges
        expr: max by (cluster, job) (max_over_time(swarmdr_raft_term[1h]) - min_over_time(swarmdr_raft_term[1h])) > 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} elections within an hour"
          description: The network between the managers, or the disk of one, is too slow.
          runbook: disk-full
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/disk-full.md

      # What has no alert of its own.
      - alert: SwarmdrFinding
        expr: |
          max by (cluster, job, code, subject, severity) (swarmdr_finding{
            severity!="ok",
            code=~"too-many-voters|ghost|stale-voter|zone-majority|zone-margin|engine-skew|log-lag|log-growth|port-closed|one-way|link-cut|unlock-key-unproven|no-escrow|ca-rotation|autopilot-advice|spare-unfit|replaced|agent-disabled|no-kit|kit-differs|kit-untrusted|kit-outdated|kit-incomplete|backups-on-host"
          } unless on (cluster, job, instance) swarmdr:outdated) == 1
        for: 30m
        labels: {severity: "{{ $labels.severity }}"}
        annotations:
          summary: "swarmdr quorum finds {{ $labels.code }} {{ $labels.subject }}"
          description: "`swarmdr quorum` on a manager tells more, and names the runbook."
          runbook: manager-broken
          runbook_url: https://github.com/swarmdr/swarmdr/blob/main/docs/runbooks/manager-broken.md
