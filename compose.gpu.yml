# One server with the GPU. It needs NVIDIA's Container Toolkit.
#
#   docker compose -f compose.gpu.yml up -d --wait
services:
  hydrion:
    extends: {file: docker/server.yml, service: server}
    image: localhost/hydrion-gpu # under the default name, Compose would reuse an image that is not prepared for a GPU
    pull_policy: build
    build:
      context: .
      args:
        GPU: "yes"
    mem_limit: ${MEMORY:-4g}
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

volumes:
  gpu-data:
