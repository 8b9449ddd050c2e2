# This one restarts every container on the managers: switch it on only if you want that.
# Every night, by one agent for all managers: a cold copy of each, one after
# another, followers first, while the others keep the quorum. In UTC, so that no
# change of the clocks is met. A manager whose stop could separate a service from its
# data gets a hot copy; with --mode cold the run would fail instead.
schedules:
  - name: cold
    cron: "17 2 * * *"
    catch_up: 3h
    once: true
    run: [backup, --all, --newer-than, 12h, --lock-wait, 30m]
    timeout: 2h
