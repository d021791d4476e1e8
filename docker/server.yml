# What the services of all Compose files have in common. They name no image, so Compose builds them, and pulls none.
# Each setup has a file of its own with the same service names, because docker compose down ignores services that have a profile.
services:
  server:
    build: ..
    mem_limit: ${MEMORY:-1g}
    environment:
      HYDRION_HTTP_BIND: "*"
      HYDRION_HTTP_ALLOWED_HOSTS: hydrion node # the names by which other containers reach them
      # Compose passes these on from the shell or from .env, if they are set there.
      HYDRION_REQUIREPASS:
      HYDRION_REQUIREPASS_FILE:
      HYDRION_CLUSTER_SECRET:
      HYDRION_CLUSTER_SECRET_FILE:
      HYDRION_CLUSTER_SECRET_ALTERNATE:
      HYDRION_MAXMEMORY:
      HYDRION_MAXMEMORY_POLICY:
      HYDRION_APPENDONLY:
      HYDRION_CLUSTER_NODE_TIMEOUT:
      HYDRION_POSTGRES_PORT:
      HYDRION_POSTGRES_ALLOW_CLEARTEXT:
      HYDRION_WARM_UP:
      HYDRION_JAVA_OPTS:
      # A volume that is restored into another project becomes a cluster of its own.
      HYDRION_CLUSTER_NAME: ${COMPOSE_PROJECT_NAME:-}
    healthcheck:
      test: ["CMD", "/opt/hydrion/healthcheck"]
      interval: 2s
      timeout: 5s
      retries: 5
      start_period: 120s
    stop_grace_period: 30s
    restart: unless-stopped
