# docker compose up -d --wait && redis-cli ping      three shards, each with a replica; the console is on port 9080
# docker compose up -d --wait --scale node=7         eight servers: the new ones get their share of the slots
# SERVERS=3 docker compose up -d --wait --scale node=2      a new cluster of fewer than six
# MEMORY=4g docker compose up -d --wait              another memory limit for each container
# SPLIT_COMMANDS=yes docker compose up -d --wait     MSET takes keys of any slots, and is then not atomic
#
# compose.single.yml, compose.ha.yml and compose.gpu.yml are alternatives to this file. Their services have the same
# names as these, so that a plain "docker compose down" stops them too.
x-node: &node
  extends: {file: docker/server.yml, service: server}
  entrypoint: ["/opt/hydrion/node", "/data"]
  command: ["/etc/hydrion/cluster.conf"]
  environment:
    HYDRION_CLUSTER_ENABLED: "yes"
    HYDRION_CLUSTER_BOOTSTRAP_EXPECT: ${SERVERS:-6}
    HYDRION_CLUSTER_SPLIT_COMMANDS: ${SPLIT_COMMANDS:-no}
  volumes:
    - ./conf/cluster.conf:/etc/hydrion/cluster.conf:ro
    - data:/data

services:
  # A node like the others, whose ports are published. It passes commands on to them.
  hydrion:
    <<: *node
    ports:
      - "127.0.0.1:6379:6380" # the proxy port, for any client
      - "127.0.0.1:9080:9080"

  node:
    <<: *node
    deploy:
      replicas: 5

volumes:
  data:
