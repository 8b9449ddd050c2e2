# Every day, after the verification: remove the snapshots that the retention
# policy does not keep, from every store.
schedules:
  - name: expire
    cron: "10 6 * * *"
    jitter: 10m
    catch_up: 12h
    once: true
    run: [snapshot, expire, --delete]
    timeout: 1h
