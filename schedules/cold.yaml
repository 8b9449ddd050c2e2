# This schedule restarts every container on the managers, and closes each manager's published ports
# meanwhile, even for tasks on other nodes. Enable it only if you accept that.
# Every night, one agent makes a cold backup of each manager in turn, followers first,
# while the others keep the quorum. It uses UTC to avoid daylight saving changes.
# A manager whose stop could separate a service from its data gets a hot backup.
# With --mode cold, the run would fail instead.
schedules:
  - name: cold
    cron: "17 2 * * *"
    catch_up: 3h
    once: true
    run: [backup, --all, --newer-than, 12h, --lock-wait, 30m]
    timeout: 2h
