# Service lone, exported by swarmdr. To deploy it:
#   docker stack deploy -c compose.yaml STACK
# It needs a docker command that reads Compose version 3.9.
#
# Before you deploy:
#   service lone belongs to no stack: docker stack deploy calls it STACK_lone and gives it labels and an alias of the stack
#   config lone-config becomes part of the stack, and docker stack rm removes it
#   config gone is no longer in the swarm
#   service lone has no network: docker stack deploy attaches it to the stack's default network

version: "3.9"
services:
  lone:
    image: lone
    configs:
      - source: lone-config
        target: lone-config
        uid: "0"
        gid: "0"
        mode: 0444
      - source: gone
        target: gone
        uid: "0"
        gid: "0"
        mode: 0444
    deploy:
      mode: global
configs:
  lone-config:
    name: lone-config
    file: "./configs/lone-config"
  gone:
    external: true
    name: gone
