apiVersion: v2
name: hydrion
description: A Redis-compatible server, as a replication group, a single server or a sharded cluster
type: application
version: 0.1.0
appVersion: "0.1.0"
keywords: [redis, valkey, cache, database]
