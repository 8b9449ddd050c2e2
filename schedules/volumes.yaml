# Every six hours, by one agent for all nodes: the data of each service that has the label
# swarmdr.backup. The nodes with that data need restic.
schedules:
  - name: volumes
    cron: "25 */6 * * *"
    jitter: 10m
    catch_up: 5h
    once: true
    run: [volume, backup]
    timeout: 24h
