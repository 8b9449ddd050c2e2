# Service shop_job of stack shop, exported by swarmdr. To deploy it:
#   docker stack deploy -c compose.yaml shop
# It needs a docker command that reads Compose version 3.10.
#
# Not exported, because Compose cannot express it:
#   service shop_job: replicated_job.max_concurrent (Compose makes it the number of completions)

version: "3.10"
services:
  job:
    image: job
    init: false
    stop_grace_period: "0s"
    healthcheck:
      test:
        - NONE
    networks:
      host: {}
    deploy:
      mode: replicated-job
      replicas: 10
      restart_policy:
        condition: on-failure
        delay: "1.5s"
networks:
  host:
    external: true
    name: host
