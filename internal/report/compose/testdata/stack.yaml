# Stack shop, exported by swarmdr. To deploy it:
#   docker stack deploy -c compose.yaml shop
# It needs a docker command that reads Compose version 3.10.
#
# Needed in the environment:
#   WEB_ENTRYPOINT_1
#   WEB_COMMAND_1
#   WEB_COMMAND_2
#   WEB_COMMAND_3
#   WEB_COMMAND_4
#   WEB_PASSWORD
#   WEB_PATH
#   WEB_EMPTY
#   WEB_ENV_NUMBER_4
#   WEB_LABEL_ON
#   VOLUME_DATA_O
#   SECRET_SHARED_LABEL_A
#   NETWORK_DEFAULT_LABEL_TIER
#   NETWORK_PROXY_IPAM_TOKEN
#   NETWORK_PROXY_LABEL_TEAM
#   WEB_LOGGING_SYSLOG_ADDRESS
#   WEB_DEPLOY_LABEL_RULE
#
# Not exported, because Compose cannot express it:
#   service plugin: runs no containers
#   service shop_job: replicated_job.max_concurrent (Compose makes it the number of completions)
#   network shop_default: ipam.configs[0].gateway
#   service shop_web: task.placement.platforms (docker stack deploy asks the registry for them)
#   service shop_web: task.container.mounts[2].tmpfs_options.mode
#   service shop_web: task.container.pull_options.registry_auth (docker stack deploy --with-registry-auth sets it again)
#   service shop_web: task.force_update (a counter)
#   network shop_spare: no service uses it, so docker stack deploy would not create it
#
# Before you deploy:
#   config shop_page-v3 must exist: docker config create --label com.docker.stack.namespace=shop --template-driver golang shop_page-v3 FILE
#   secret shop_password must exist: docker secret create --label com.docker.stack.namespace=shop shop_password FILE
#   secret shop_vault must exist: docker secret create --label com.docker.stack.namespace=shop --driver vault shop_vault
#   secret shared must exist: docker secret create --label a="${SECRET_SHARED_LABEL_A?its value was not exported}" shared FILE
#   network proxy must exist: docker network create --scope swarm --driver overlay --attachable --ipv6 --subnet 10.8.0.0/16 --ip-range 10.8.1.0/24 --ipam-driver default --ipam-opt token="${NETWORK_PROXY_IPAM_TOKEN?its value was not exported}" --label team="${NETWORK_PROXY_LABEL_TEAM?its value was not exported}" proxy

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
  web:
    image: web:1@sha256:0123456789012345678901234567890123456789012345678901234567890123
    entrypoint:
      - "${WEB_ENTRYPOINT_1?its value was not exported}"
    command:
      - "${WEB_COMMAND_1?its value was not exported}"
      - "${WEB_COMMAND_2?its value was not exported}"
      - "${WEB_COMMAND_3?its value was not exported}"
      - "${WEB_COMMAND_4?its value was not exported}"
    environment:
      - "PASSWORD=${WEB_PASSWORD?its value was not exported}"
      - "PATH=${WEB_PATH?its value was not exported}"
      - "EMPTY=${WEB_EMPTY?its value was not exported}"
      - "${WEB_ENV_NUMBER_4?its value was not exported}"
    labels:
      "on": "${WEB_LABEL_ON?its value was not exported}"
    user: "1000:1000"
    extra_hosts:
      - "db db.local:10.1.2.3"
      - six:::1
    volumes:
      - type: volume
        source: data
        target: /data
      - type: volume
        source: "__.Service.Name__-cache"
        target: /cache
      - type: tmpfs
        tmpfs:
          size: 1048576
        target: /run
    secrets:
      - source: password
        target: password
        uid: "0"
        gid: "0"
        mode: 0440
      - source: shared
        target: /etc/shared
        uid: "33"
        gid: "0"
        mode: 0444
    configs:
      - source: page-v3
        target: /page
        uid: "0"
        gid: "0"
        mode: 0444
    networks:
      default:
        aliases:
          - www
      proxy: {}
    ports:
      - target: 80
        published: 8080
        protocol: tcp
        mode: host
    logging:
      driver: syslog
      options:
        syslog-address: "${WEB_LOGGING_SYSLOG_ADDRESS?its value was not exported}"
    deploy:
      mode: replicated
      replicas: 0
      labels:
        rule: "${WEB_DEPLOY_LABEL_RULE?its value was not exported}"
      update_config:
        parallelism: 0
        delay: "1m30s"
        failure_action: rollback
        max_failure_ratio: 0.3
        order: stop-first
      resources:
        limits:
          cpus: "1.5"
          memory: "67108864"
networks:
  host:
    external: true
    name: host
  default:
    driver: overlay
    driver_opts:
      encrypted: ""
    ipam:
      config:
        - subnet: "10.7.0.0/24"
    labels:
      tier: "${NETWORK_DEFAULT_LABEL_TIER?its value was not exported}"
  proxy:
    external: true
    name: proxy
volumes:
  data:
    driver: nfs
    driver_opts:
      o: "${VOLUME_DATA_O?its value was not exported}"
  "__.Service.Name__-cache":
    external: true
    name: "{{.Service.Name}}-cache"
secrets:
  password:
    external: true
    name: shop_password
  vault:
    external: true
    name: shop_vault
  shared:
    external: true
    name: shared
configs:
  page-v3:
    external: true
    name: shop_page-v3
