# The image is the release archive on Debian, and takes the commands of the redis and valkey images.
# It declares no health check: it cannot know a port or a certificate that is set in a file, and Swarm kills unhealthy containers.
# HTTP stays on loopback, or it would be a way into a server that relies on bind 127.0.0.1.
# With GPU=yes, as in compose.gpu.yml, it can use a GPU too.

FROM maven:3.9-eclipse-temurin-25 AS archive
WORKDIR /src
COPY . .
# Of the repository, only what names the commit is copied. Git also wants to see these folders.
RUN mkdir -p .git/objects .git/refs && commit=$(git rev-parse --short=8 HEAD 2>/dev/null || true) && rm -r .git \
 && mvn -B -ntp -q -f release package -Parchive -Dhydrion.commit="$commit" \
 && mkdir /opt/hydrion && tar -xzf target/hydrion-*.tar.gz -C /opt/hydrion --strip-components 1

FROM debian:bookworm-slim AS gpu
ARG GPU=no
COPY --from=archive /opt/hydrion/gpu /gpu
RUN if [ "$GPU" = yes ]; then apt-get update && apt-get install -y --no-install-recommends gcc && /gpu/build /gpu; fi

FROM debian:bookworm-slim
# The health check speaks TLS through openssl. Debian's redis-check tools are too old for our files.
RUN apt-get update && apt-get install -y --no-install-recommends openssl redis-tools \
 && rm -rf /var/lib/apt/lists/* /usr/bin/redis-check-* && userdel redis
# The server's user also has the names that it has in the other images. Any --user can write to a new volume.
RUN for name in hydrion redis valkey; do \
      groupadd --system --non-unique --gid 999 $name \
      && useradd --system --non-unique --uid 999 --gid 999 --home-dir /data --shell /usr/sbin/nologin $name || exit; \
    done \
 && install -d -o hydrion -g hydrion -m 1777 /data
COPY --from=archive /opt/hydrion /opt/hydrion
COPY --from=gpu /gpu /opt/hydrion/gpu
# The start-up caches hold only for the files, and their paths, with which they were made. They fit any CPU.
RUN /opt/hydrion/hydrion build cluster && test -s /opt/hydrion/server-*.aot
COPY docker/entrypoint docker/healthcheck docker/node /opt/hydrion/
# With sh -c 'redis-server …', dash would remain process 1, and the server would never get SIGTERM. Bash execs the command.
RUN ln -sf bash /bin/sh && cd /usr/local/bin \
 && ln -s /usr/bin/redis-cli /usr/bin/redis-benchmark . && ln -s redis-benchmark valkey-benchmark \
 && for name in hydrion docker-entrypoint.sh valkey-cli; do ln -s /opt/hydrion/entrypoint $name; done \
 && for name in server sentinel check-rdb check-aof; do ln -s hydrion redis-$name && ln -s hydrion valkey-$name; done
WORKDIR /data
VOLUME /data
EXPOSE 6379
ENTRYPOINT ["/opt/hydrion/entrypoint"]
CMD ["redis-server"]
