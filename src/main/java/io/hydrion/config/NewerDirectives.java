package io.hydrion.config;

import static io.hydrion.config.DirectiveTypes.bool;
import static io.hydrion.config.DirectiveTypes.bytes;
import static io.hydrion.config.DirectiveTypes.choice;
import static io.hydrion.config.DirectiveTypes.memoryOrPercent;
import static io.hydrion.config.DirectiveTypes.number;
import static io.hydrion.config.DirectiveTypes.row;
import static io.hydrion.config.DirectiveTypes.text;
import static io.hydrion.config.DirectiveTypes.textOrNone;

import io.hydrion.util.Bytes;
import java.util.List;
import java.util.Set;

/**
 * Directives of Redis 8.12 and Valkey 9.2 that Redis 8.0 lacks and that have no effect here. They
 * are recognized so that those servers' configuration files load, but hidden from {@code CONFIG GET
 * *}.
 */
final class NewerDirectives {
  static final List<Directive<?>> ALL =
      List.of(
          // Unimplemented security features: non-default values are refused.
          textOrNone("unixsocketgroup").immutable().refused(),
          textOrNone("tls-alt-cert-file").refused(),
          textOrNone("tls-alt-key-file").refused(),
          textOrNone("tls-alt-key-file-pass").sensitiveValue().refused(),
          textOrNone("tls-expected-peer-name").refused(),
          textOrNone("tls-groups").refused(),

          // Without this file, the server would start with other data.
          textOrNone("preload-file").immutable().refused(),

          // A monitor that orders CLUSTER SLOT-STATS by these metrics would get only errors.
          words("cluster-slot-stats-enabled", "no")
              .refused("is not supported: slots have only a key count. INFO.SLOW finds hot keys"),

          // Unimplemented features: non-default values cause a warning.
          count("aof-load-corrupt-tail-max-size", 0).accepted(),
          textOrNone("cluster-announce-client-ipv4").accepted(),
          textOrNone("cluster-announce-client-ipv6").accepted(),
          count("cluster-announce-client-port", 0).accepted(),
          count("cluster-announce-client-tls-port", 0).accepted(),
          textOrNone("hash-seed").immutable().sensitiveValue().accepted(),
          bool("key-memory-histograms", "no").accepted(),
          choice("log-timestamp-format", "legacy", "legacy", "iso8601", "milliseconds").accepted(),
          bool("mptcp", "no").immutable().accepted(),
          choice("rdb-version-check", "strict", "strict", "relaxed").accepted(),
          count("rdma-port", 0).accepted(),
          bool("repl-mptcp", "no").immutable().accepted(),
          count("slowlog-entry-max-argc", 32).accepted(),
          count("slowlog-entry-max-string-len", 128).accepted(),
          text("backupdirname", "backupdir").immutable().accepted(),
          count("backup-sealed-ttl", 0).accepted(),
          bool("bitmap-default-roaring", "no").accepted(),
          count("cluster-replica-priority", 0).accepted(),
          count("hotkeys-top-k", 0).accepted(),
          bool("json-auto-create-deep-paths", "no").immutable().accepted(),
          count("maxclients-reserved", 0).accepted(),
          memoryOrPercent("maxmemory-scripts", -100, Long.MAX_VALUE, 0).accepted(),
          words("priority-subnets", "").accepted(),
          text("repl-compression", "no").accepted(), // a codec in Valkey, a level in Redis
          bool("repl-throttling-enabled", "no").accepted(),
          bool("stream-stats", "no").accepted(),

          // Tuning of Redis and Valkey internals: stored but ignored.
          count("active-defrag-cycle-us", 500).stored(),
          count("array-slice-size", 4096).stored(),
          count("array-sparse-kmax", 10).stored(),
          count("array-sparse-kmin", 5).stored(),
          count("cluster-blacklist-ttl", 60).stored(),
          choice("cluster-config-save-behavior", "sync", "sync", "best-effort").stored(),
          count("cluster-manual-failover-timeout", 5000).stored(),
          count("cluster-message-gossip-perc", 10).stored(),
          bytes("cluster-slot-migration-handoff-max-lag-bytes", 0, Long.MAX_VALUE, 1 << 20)
              .stored(),
          count("cluster-slot-migration-log-max-len", 1000).stored(),
          count("cluster-slot-migration-max-archived-tasks", 32).stored(),
          count("cluster-slot-migration-sync-buffer-drain-timeout", 60_000).stored(),
          count("cluster-slot-migration-write-pause-timeout", 10_000).stored(),
          textOrNone("debug-context").stored(),
          bool("dual-channel-replication-enabled", "no").stored(),
          bool("enable-debug-assert", "no").immutable().stored(),
          bool("extended-redis-compatibility", "no").stored(),
          bool("forkless-infrastructure-enabled", "no").immutable().stored(),
          choice("forkless-policy", "require-fork", "require-fork", "prefer-forkless").stored(),
          count("hash-max-template-entries", 0).stored(),
          count("hash-min-template-entries", 0).stored(),
          count("hash-rdb-load-max-template-entries", 0).stored(),
          count("hash-rdb-load-min-template-entries", 0).stored(),
          count("hash-rdb-load-template-disassembly-threshold", 0).stored(),
          count("hotkeys-sampling-percentage", 1).stored(),
          count("hotkeys-window-seconds", 1).stored(),
          bool("io-threads-always-active", "no").stored(),
          words("io-threads-client-types", "all").immutable().stored(),
          bool("json-legacy-rdb-depth-limit", "no").stored(),
          bool("lazyexpire-nested-arbitrary-keys", "yes").stored(),
          count("lookahead", 16).stored(),
          count("min-io-threads-avoid-copy-reply", 7).stored(),
          count("min-string-size-avoid-copy-reply", 16_384).stored(),
          count("min-string-size-avoid-copy-reply-threaded", 65_536).stored(),
          bool("off-cpu-tracking", "yes").stored(),
          count("prefetch-batch-max-size", 16).stored(),
          count("priority-preemptive-poll-interval-us", 2000).stored(),
          words("rdma-bind", "").stored(),
          count("rdma-completion-vector", -1).immutable().stored(),
          count("rdma-rx-size", 1 << 20).immutable().stored(),
          count("repl-compression-max-latency", 100).stored(),
          text("slot-migration-max-failover-repl-bytes", "0").stored(), // a size in bytes, or -1
          bool("vset-force-single-threaded-execution", "no").stored());

  static {
    ALL.forEach(Directive::hiddenName);
  }

  private NewerDirectives() {}

  private static Directive<Long> count(String name, long byDefault) {
    return number(name, -1, Long.MAX_VALUE, byDefault);
  }

  private static Directive<Object> words(String name, String byDefault) {
    return row(name, new ListKinds.Addresses(), byDefault, value -> value);
  }

  /**
   * Whether an unknown directive is one of the dozens that belong to Redis's search or time series
   * module.
   */
  static boolean isOfMissingModule(String name) {
    return name.startsWith("search-") || name.startsWith("ts-");
  }

  /**
   * Whether {@code log-format} has one of Valkey's values. In Valkey it configures the server log,
   * in Hydrion the append log.
   */
  static boolean isValkeysLogFormat(List<String> arguments) {
    return arguments.size() == 1
        && Set.of("legacy", "logfmt", "json").contains(Bytes.lower(arguments.getFirst()));
  }

  /** Whether {@code rdbcompression} names a codec, as it may since Valkey 9.2. */
  static boolean isValkeysCodec(List<String> arguments) {
    return arguments.size() == 1
        && Set.of("lzf", "lz4", "zstd").contains(Bytes.lower(arguments.getFirst()));
  }
}
