# docker compose up -d --wait && redis-cli -u "redis://$(docker compose port hydrion 6380)" ping
# docker compose up -d --wait --scale hydrion=6
#
# One server or many: they find each other. Any of them serves any client. Docker picks their ports
# from the ranges below, not always from the start: `docker compose ps` shows them.
# CLUSTER=no starts a server that is no cluster, with databases and commands over any keys.
#
# docker compose up -d --wait gpu   starts a single server with the GPU instead; it needs NVIDIA's Container Toolkit.
services:
  hydrion:
    build: .
    image: hydrion
    entrypoint: ["/opt/hydrion/node", "/data"]
    command: ["/etc/hydrion/cluster.conf"]
    environment:
      HYDRION_CLUSTER_ENABLED: ${CLUSTER:-yes}
      HYDRION_CLUSTER_SECRET: ${CLUSTER_SECRET:-}
      HYDRION_HTTP_BIND: "*"
      HYDRION_HTTP_ALLOWED_HOSTS: hydrion # the name by which other containers reach it
    ports:
      - "127.0.0.1:6379-6478:6380" # the proxy port, for any client
      - "127.0.0.1:9080-9179:9080"
    volumes:
      - ./conf/cluster.conf:/etc/hydrion/cluster.conf:ro
      - data:/data
    healthcheck: &healthcheck
      test: ["CMD", "/opt/hydrion/healthcheck"]
      interval: 5s
      timeout: 3s
      retries: 3
      start_period: 120s
      start_interval: 1s
    stop_grace_period: 30s
    restart: unless-stopped

  gpu:
    profiles: [gpu]
    build:
      context: .
      args:
        KERNELS: cuda
    image: hydrion:gpu
    ports:
      - "127.0.0.1:6379:6379"
      - "127.0.0.1:9080:9080"
    volumes:
      - gpu-data:/data
    deploy:
      resources:
        reservations:
          devices:
            - driver: nvidia
              count: 1
              capabilities: [gpu]
    healthcheck: *healthcheck
    stop_grace_period: 30s
    restart: unless-stopped

volumes:
  data:
  gpu-data:
