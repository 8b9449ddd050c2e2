# Every six hours, by one agent for all nodes: the data and the images that the swarm's policy
# or the labels of a service cover. The nodes with that data need restic.
schedules:
  - name: volumes
    cron: "25 */6 * * *"
    jitter: 10m
    catch_up: 5h
    once: true
    run: [volume, backup]
    timeout: 24h
