# Every day: verify a different tenth of the archives of each store, and check
# the history for gaps and forks. Bad snapshots are marked.
schedules:
  - name: verify
    cron: "10 5 * * *"
    jitter: 10m
    catch_up: 12h
    once: true
    run: [snapshot, verify, --all, --sample, 10%, --mark]
    timeout: 6h
