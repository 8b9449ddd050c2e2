# Every 15 minutes, on each manager: a hot backup, which stops nothing.
schedules:
  - name: hot
    cron: "*/15 * * * *"
    jitter: 3m
    run: [backup, --mode, hot, --lock-wait, 10m]
    timeout: 20m
