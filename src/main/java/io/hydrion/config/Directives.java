package io.hydrion.config;

import static io.hydrion.config.DirectiveTypes.bool;
import static io.hydrion.config.DirectiveTypes.bytes;
import static io.hydrion.config.DirectiveTypes.choice;
import static io.hydrion.config.DirectiveTypes.integer;
import static io.hydrion.config.DirectiveTypes.memoryOrPercent;
import static io.hydrion.config.DirectiveTypes.number;
import static io.hydrion.config.DirectiveTypes.octal;
import static io.hydrion.config.DirectiveTypes.ranges;
import static io.hydrion.config.DirectiveTypes.row;
import static io.hydrion.config.DirectiveTypes.statement;
import static io.hydrion.config.DirectiveTypes.text;
import static io.hydrion.config.DirectiveTypes.textOrNone;
import static io.hydrion.config.DirectiveTypes.unsigned;
import static io.hydrion.config.DirectiveTypes.unsignedBytes;

import io.hydrion.config.Kind.Notation;
import io.hydrion.config.value.Cidr;
import io.hydrion.config.value.LogFormat;
import io.hydrion.config.value.LogLevel;
import io.hydrion.config.value.MaxmemoryPolicy;
import io.hydrion.config.value.OutputBufferLimits;
import io.hydrion.config.value.ProtectedAction;
import io.hydrion.config.value.SavePoint;
import io.hydrion.config.value.StoreOptions;
import io.hydrion.config.value.Transport;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The directives of the core, Redis's and Hydrion's own, each with its type: name, bounds and
 * default are Redis's. Sizes are in bytes; {@link DirectiveManual} has the meanings.
 */
public final class Directives {
  /*
   * Three markers denote directives without effect: stored() is only kept and shown, accepted()
   * belongs to an unimplemented feature, and refused() to an unimplemented security feature.
   * Directives that only some Redis builds have are included too, so that every file that Redis
   * accepts is understood here.
   */
  private static final long MIB = 1 << 20;
  private static final long INT_MAX = Integer.MAX_VALUE;
  private static final long UINT_MAX = (1L << 32) - 1;
  private static final long LONG_MAX = Long.MAX_VALUE;
  private static final long ULONG_MAX = -1;

  /** Obsolete directives that Redis still accepts, with one argument, and ignores. */
  static final Set<String> IGNORED =
      Set.of(
          "io-threads-do-reads",
          "list-max-ziplist-entries",
          "list-max-ziplist-value",
          "lua-replicate-commands");

  // ---- statements of a file, which CONFIG GET and CONFIG SET do not know

  public static final Directive<String> INCLUDE = statement("include");
  public static final Directive<String> RENAME_COMMAND = statement("rename-command");
  public static final Directive<String> USER = statement("user");
  public static final Directive<String> STORE = statement("store");
  public static final Directive<String> LOADMODULE = statement("loadmodule").accepted();
  public static final Directive<String> SENTINEL = statement("sentinel").accepted();

  // ---- network

  public static final Directive<Integer> PORT = integer("port", 0, 65535, 6379).perNode();
  public static final Directive<List<String>> BIND =
      row("bind", new ListKinds.Addresses(), "* -::*", ListKinds.Addresses::addresses).perNode();
  public static final Directive<String> UNIXSOCKET =
      textOrNone("unixsocket").immutable().writtenFile();
  public static final Directive<Integer> UNIXSOCKETPERM =
      octal("unixsocketperm", 0777, 0).immutable();
  public static final Directive<Integer> TCP_BACKLOG =
      integer("tcp-backlog", 0, INT_MAX, 511).immutable();
  public static final Directive<Integer> TCP_KEEPALIVE = integer("tcp-keepalive", 0, INT_MAX, 300);
  public static final Directive<Integer> TIMEOUT = integer("timeout", 0, INT_MAX, 0);
  public static final Directive<Integer> AUTH_TIMEOUT =
      integer("auth-timeout", 0, INT_MAX, 30).hiddenName();

  /** Off by default in our image, whose entrypoint sets the property, as in Redis's image. */
  public static final Directive<Boolean> PROTECTED_MODE =
      bool("protected-mode", Boolean.getBoolean("hydrion.container") ? "no" : "yes");

  public static final Directive<List<Cidr>> IP_ALLOW = ranges("ip-allow");
  public static final Directive<List<Cidr>> IP_DENY = ranges("ip-deny");
  public static final Directive<List<Cidr>> IP_EXEMPT = ranges("ip-exempt");
  public static final Directive<String> BIND_SOURCE_ADDR = textOrNone("bind-source-addr").refused();
  public static final Directive<Long> SOCKET_MARK_ID =
      unsigned("socket-mark-id", 0, UINT_MAX, 0).immutable().refused();
  public static final Directive<Long> MAX_NEW_CONNECTIONS_PER_CYCLE =
      unsigned("max-new-connections-per-cycle", 1, 1000, 10).accepted();
  public static final Directive<Long> MAX_NEW_TLS_CONNECTIONS_PER_CYCLE =
      unsigned("max-new-tls-connections-per-cycle", 1, 1000, 1).accepted();
  public static final Directive<Integer> IO_THREADS = integer("io-threads", 0, 128, 0).immutable();
  public static final Directive<Boolean> WARM_UP = bool("warm-up", "yes").immutable().hiddenName();
  public static final Directive<Transport> TRANSPORT =
      choice("transport", Transport.class, "auto", "auto", "epoll", "nio").immutable().hiddenName();
  public static final Directive<Integer> SHARDS =
      integer("shards", 0, 65536, 0).hiddenName().perNode();
  public static final Directive<Integer> SHARDS_MAX =
      integer("shards-max", 0, 64, 0).immutable().hiddenName();

  // ---- http

  public static final Directive<Integer> HTTP_PORT =
      integer("http-port", 0, 65535, 9080).immutable().hiddenName();
  public static final Directive<List<String>> HTTP_BIND =
      row("http-bind", new ListKinds.Addresses(), "127.0.0.1 -::1", ListKinds.Addresses::addresses)
          .hiddenName()
          .perNode();
  public static final Directive<String> HTTP_ALLOWED_HOSTS =
      text("http-allowed-hosts", "").hiddenName();
  public static final Directive<String> HTTP_TLS =
      choice("http-tls", "auto", "auto", "yes", "no").hiddenName().perNode();
  public static final Directive<String> HTTP_CORS_ORIGIN =
      text("http-cors-origin", "").hiddenName();
  public static final Directive<Integer> HTTP_HEARTBEAT_INTERVAL =
      integer("http-heartbeat-interval", 1, INT_MAX, 15_000).hiddenName();
  public static final Directive<Integer> HTTP_MAX_BODY_SIZE =
      row(
              "http-max-body-size",
              new Kind.Numeric(Notation.MEMORY, false, 1024, INT_MAX / 8),
              "64mb",
              DirectiveTypes::toInt)
          .hiddenName();
  public static final Directive<Integer> HTTP_TIMEOUT =
      integer("http-timeout", 0, INT_MAX / 1000, 75).hiddenName();

  // ---- tls

  public static final Directive<Integer> TLS_PORT = integer("tls-port", 0, 65535, 0).perNode();
  public static final Directive<Integer> TLS_SESSION_CACHE_SIZE =
      integer("tls-session-cache-size", 0, INT_MAX, 20480);
  public static final Directive<Integer> TLS_SESSION_CACHE_TIMEOUT =
      integer("tls-session-cache-timeout", 0, INT_MAX, 300);
  public static final Directive<Integer> TLS_HANDSHAKE_TIMEOUT =
      integer("tls-handshake-timeout", 1, INT_MAX, 10).hiddenName();
  public static final Directive<Integer> TLS_AUTO_RELOAD_INTERVAL =
      integer("tls-auto-reload-interval", 0, INT_MAX, 5).hiddenName();
  public static final Directive<Boolean> TLS_CLUSTER = bool("tls-cluster", "no").perNode();
  public static final Directive<Boolean> CLUSTER_BUS_PORT_PROTECTED_MODE =
      bool("cluster-bus-port-protected-mode", "no").immutable().hiddenName();
  public static final Directive<Boolean> TLS_REPLICATION = bool("tls-replication", "no").perNode();
  public static final Directive<String> TLS_AUTH_CLIENTS =
      choice("tls-auth-clients", "yes", "no", "yes", "optional");
  public static final Directive<String> TLS_AUTH_CLIENTS_USER =
      choice("tls-auth-clients-user", "off", "off", "cn=CN", "uri=URI").hiddenName();
  public static final Directive<Boolean> TLS_PREFER_SERVER_CIPHERS =
      bool("tls-prefer-server-ciphers", "no");
  public static final Directive<Boolean> TLS_SESSION_CACHING = bool("tls-session-caching", "yes");
  public static final Directive<String> TLS_CERT_FILE =
      textOrNone("tls-cert-file").reappliedAlways().perNode();
  public static final Directive<String> TLS_KEY_FILE =
      textOrNone("tls-key-file").reappliedAlways().perNode();
  public static final Directive<String> TLS_KEY_FILE_PASS =
      textOrNone("tls-key-file-pass").sensitiveValue();
  public static final Directive<String> TLS_CLIENT_CERT_FILE =
      textOrNone("tls-client-cert-file").reappliedAlways().perNode();
  public static final Directive<String> TLS_CLIENT_KEY_FILE =
      textOrNone("tls-client-key-file").reappliedAlways().perNode();
  public static final Directive<String> TLS_CLIENT_KEY_FILE_PASS =
      textOrNone("tls-client-key-file-pass").sensitiveValue();
  public static final Directive<String> TLS_DH_PARAMS_FILE =
      textOrNone("tls-dh-params-file").stored();
  public static final Directive<String> TLS_CA_CERT_FILE =
      textOrNone("tls-ca-cert-file").reappliedAlways().perNode();
  public static final Directive<String> TLS_CA_CERT_DIR =
      textOrNone("tls-ca-cert-dir").reappliedAlways().perNode();
  public static final Directive<String> TLS_PROTOCOLS = textOrNone("tls-protocols");
  public static final Directive<String> TLS_CIPHERS = textOrNone("tls-ciphers");
  public static final Directive<String> TLS_CIPHERSUITES = textOrNone("tls-ciphersuites");

  // ---- process

  public static final Directive<Boolean> DAEMONIZE = bool("daemonize", "no").immutable().accepted();
  public static final Directive<String> SUPERVISED =
      choice("supervised", "no", "upstart", "systemd", "auto", "no").immutable();
  public static final Directive<String> PIDFILE = textOrNone("pidfile").immutable().writtenFile();
  public static final Directive<LogLevel> LOGLEVEL =
      choice(
              "loglevel",
              LogLevel.class,
              "notice",
              "debug",
              "verbose",
              "notice",
              "warning",
              "nothing")
          .alsoAccepts("info=notice", "warn=warning", "error");
  public static final Directive<String> LOGFILE = text("logfile", "").immutable().writtenFile();
  public static final Directive<LogFormat> LOGFILE_FORMAT =
      choice("logfile-format", LogFormat.class, "plain", "plain", "ecs").immutable().hiddenName();
  public static final Directive<Long> LOGFILE_MAX_SIZE =
      bytes("logfile-max-size", 0, LONG_MAX, 100 * MIB).immutable().hiddenName();
  public static final Directive<Integer> LOGFILE_MAX_AGE =
      integer("logfile-max-age", 0, INT_MAX, 0).immutable().hiddenName();
  public static final Directive<Integer> LOGFILE_MAX_FILES =
      integer("logfile-max-files", 1, 1000, 10).immutable().hiddenName();
  public static final Directive<String> AUDIT_LOGFILE =
      text("audit-logfile", "").immutable().hiddenName().writtenFile();
  public static final Directive<Boolean> SYSLOG_ENABLED =
      bool("syslog-enabled", "no").immutable().accepted();
  public static final Directive<String> SYSLOG_IDENT =
      text("syslog-ident", "redis").immutable().stored();
  public static final Directive<String> SYSLOG_FACILITY =
      choice(
              "syslog-facility",
              "local0",
              "user",
              "local0",
              "local1",
              "local2",
              "local3",
              "local4",
              "local5",
              "local6",
              "local7")
          .immutable()
          .stored();
  public static final Directive<Boolean> CRASH_LOG_ENABLED =
      bool("crash-log-enabled", "yes").stored();
  public static final Directive<Boolean> CRASH_MEMCHECK_ENABLED =
      bool("crash-memcheck-enabled", "yes").stored();
  public static final Directive<Boolean> USE_EXIT_ON_PANIC =
      bool("use-exit-on-panic", "no").hiddenName().stored();
  public static final Directive<Integer> WATCHDOG_PERIOD =
      integer("watchdog-period", 0, INT_MAX, 0).hiddenName().accepted();
  public static final Directive<Boolean> HIDE_USER_DATA_FROM_LOG =
      bool("hide-user-data-from-log", "no");
  public static final Directive<Boolean> ALWAYS_SHOW_LOGO =
      bool("always-show-logo", "no").immutable();
  public static final Directive<Boolean> SET_PROC_TITLE =
      bool("set-proc-title", "yes").immutable().stored();
  public static final Directive<String> PROC_TITLE_TEMPLATE =
      text("proc-title-template", "{title} {listen-addr} {server-mode}", Checks::titleTemplate)
          .stored();
  public static final Directive<String> LOCALE_COLLATE =
      text("locale-collate", "", Checks::locale).accepted();
  public static final Directive<Integer> DATABASES =
      integer("databases", 1, INT_MAX, 16).immutable().uniform();
  public static final Directive<Path> DIR =
      row("dir", new ListKinds.WorkingDirectory(), "", value -> Path.of((String) value))
          .guarded()
          .notWhileLoading();
  public static final Directive<Set<ShutdownOption>> SHUTDOWN_ON_SIGINT =
      row(
          "shutdown-on-sigint",
          new Kind.ShutdownOptions(),
          "default",
          Kind.ShutdownOptions::options);
  public static final Directive<Set<ShutdownOption>> SHUTDOWN_ON_SIGTERM =
      row(
          "shutdown-on-sigterm",
          new Kind.ShutdownOptions(),
          "default",
          Kind.ShutdownOptions::options);
  public static final Directive<Integer> SHUTDOWN_TIMEOUT =
      integer("shutdown-timeout", 0, INT_MAX, 10);
  public static final Directive<String> OOM_SCORE_ADJ =
      choice("oom-score-adj", "no", "no", "yes", "relative=yes", "absolute").accepted();
  public static final Directive<Object> OOM_SCORE_ADJ_VALUES =
      row("oom-score-adj-values", new ListKinds.OomScores(), "0 200 800", value -> value).stored();
  public static final Directive<Boolean> DISABLE_THP =
      bool("disable-thp", "yes").immutable().stored();
  public static final Directive<String> SERVER_CPULIST =
      textOrNone("server-cpulist").alias("server_cpulist").immutable().accepted();
  public static final Directive<String> BIO_CPULIST =
      textOrNone("bio-cpulist").alias("bio_cpulist").immutable().accepted();
  public static final Directive<String> AOF_REWRITE_CPULIST =
      textOrNone("aof-rewrite-cpulist").alias("aof_rewrite_cpulist").immutable().accepted();
  public static final Directive<String> BGSAVE_CPULIST =
      textOrNone("bgsave-cpulist").alias("bgsave_cpulist").immutable().accepted();
  public static final Directive<String> IGNORE_WARNINGS = text("ignore-warnings", "").stored();
  public static final Directive<Boolean> JEMALLOC_BG_THREAD =
      bool("jemalloc-bg-thread", "yes").stored();
  public static final Directive<String> REQ_RES_LOGFILE =
      textOrNone("req-res-logfile").immutable().hiddenName().stored();

  // ---- access

  public static final Directive<String> REQUIREPASS =
      textOrNone("requirepass").sensitiveValue().alwaysShared();
  public static final Directive<String> ACLFILE = text("aclfile", "").immutable().writtenFile();
  public static final Directive<String> ACL_PUBSUB_DEFAULT =
      choice("acl-pubsub-default", "resetchannels", "allchannels", "resetchannels");
  public static final Directive<Long> ACLLOG_MAX_LEN = number("acllog-max-len", 0, LONG_MAX, 128);
  public static final Directive<Integer> LOGIN_BACKOFF_AFTER =
      integer("login-backoff-after", 1, INT_MAX, 10).hiddenName();
  public static final Directive<Integer> LOGIN_BACKOFF_MAX =
      integer("login-backoff-max", 0, 5000, 1000).hiddenName();
  public static final Directive<ProtectedAction> ENABLE_PROTECTED_CONFIGS =
      choice("enable-protected-configs", ProtectedAction.class, "no", "no", "yes", "local")
          .immutable();
  public static final Directive<ProtectedAction> ENABLE_DEBUG_COMMAND =
      choice("enable-debug-command", ProtectedAction.class, "no", "no", "yes", "local").immutable();
  public static final Directive<ProtectedAction> ENABLE_MODULE_COMMAND =
      choice("enable-module-command", ProtectedAction.class, "no", "no", "yes", "local")
          .immutable()
          .stored();

  // ---- clients

  public static final Directive<Integer> MAXCLIENTS =
      row(
          "maxclients",
          new Kind.Numeric(Notation.DECIMAL, true, 1, UINT_MAX),
          "10000",
          DirectiveTypes::toInt);
  public static final Directive<Integer> MAXCLIENTS_PER_IP =
      integer("maxclients-per-ip", 0, INT_MAX, 0).hiddenName();
  public static final Directive<Integer> MAXCOMMANDS_PER_IP =
      integer("maxcommands-per-ip", 0, 999_999_999, 0).hiddenName();
  public static final Directive<Integer> MAXCOMMANDS_PER_USER =
      integer("maxcommands-per-user", 0, 999_999_999, 0).hiddenName();
  public static final Directive<Map<String, Integer>> MAXCOMMANDS_USERS =
      row("maxcommands-users", new LimitKinds.UserRates(), "", LimitKinds.UserRates::rates)
          .hiddenName();
  public static final Directive<Long> MAXMEMORY_CLIENTS =
      memoryOrPercent("maxmemory-clients", -100, LONG_MAX, 0);
  public static final Directive<Long> CLIENT_DEFAULT_RESP =
      unsigned("client-default-resp", 2, 3, 2).immutable().hiddenName().accepted();
  public static final Directive<Long> CLIENT_QUERY_BUFFER_LIMIT =
      unsignedBytes("client-query-buffer-limit", MIB, LONG_MAX, 1024 * MIB);
  public static final Directive<OutputBufferLimits> CLIENT_OUTPUT_BUFFER_LIMIT =
      row(
          "client-output-buffer-limit",
          new ListKinds.OutputBuffers(),
          "",
          OutputBufferLimits.class::cast);
  public static final Directive<Long> PROTO_MAX_BULK_LEN =
      bytes("proto-max-bulk-len", MIB, LONG_MAX, 512 * MIB);
  public static final Directive<Long> TRACKING_TABLE_MAX_KEYS =
      unsigned("tracking-table-max-keys", 0, LONG_MAX, 1000000);
  public static final Directive<Long> BUSY_REPLY_THRESHOLD =
      number("busy-reply-threshold", 0, LONG_MAX, 5000).alias("lua-time-limit");
  public static final Directive<Integer> ATOMIC_QUERY_TIMEOUT =
      integer("atomic-query-timeout", 1, Integer.MAX_VALUE, 2000).hiddenName();
  public static final Directive<Boolean> LUA_ENABLE_DEPRECATED_API =
      bool("lua-enable-deprecated-api", "no")
          .alias("lua-enable-insecure-api")
          .immutable()
          .hiddenName();

  // ---- memory

  public static final Directive<Long> MAXMEMORY =
      row("maxmemory", new Kind.MemoryLimit(), "0", Kind.MemoryLimit::bytes);
  public static final Directive<Long> WORK_MEMORY = unsignedBytes("work-memory", 0, LONG_MAX, 0);
  public static final Directive<MaxmemoryPolicy> MAXMEMORY_POLICY =
      choice(
              "maxmemory-policy",
              MaxmemoryPolicy.class,
              "noeviction",
              "volatile-lru",
              "volatile-lfu",
              "volatile-random",
              "volatile-ttl",
              "allkeys-lru",
              "allkeys-lfu",
              "allkeys-random",
              "noeviction")
          .alsoAccepts("allkeys-adaptive", "volatile-lrm", "allkeys-lrm");
  public static final Directive<String> STORAGE_ENGINE =
      text("storage-engine", "rocksdb").immutable().hiddenName();
  public static final Directive<String> TIER_DIRNAME =
      text("tier-dirname", "tier").immutable().hiddenName();
  public static final Directive<Long> TIER_MEMORY =
      bytes("tier-memory", 4 * MIB, LONG_MAX, 48 * MIB).immutable().hiddenName();
  public static final Directive<Boolean> TIER_SKIP_DAMAGED =
      bool("tier-skip-damaged", "no").hiddenName().perNode();
  public static final Directive<StoreOptions.Engine> TIER_EVERY_VALUE =
      choice("tier-every-value", StoreOptions.Engine.class, "memory", "memory", "hybrid", "disk")
          .immutable()
          .hiddenName();
  public static final Directive<Integer> MAXMEMORY_SAMPLES = integer("maxmemory-samples", 1, 64, 5);
  public static final Directive<Integer> MAXMEMORY_EVICTION_TENACITY =
      integer("maxmemory-eviction-tenacity", 0, 100, 10);
  public static final Directive<Integer> LFU_LOG_FACTOR = integer("lfu-log-factor", 0, INT_MAX, 10);
  public static final Directive<Integer> LFU_DECAY_TIME = integer("lfu-decay-time", 0, INT_MAX, 1);
  public static final Directive<Boolean> LAZYFREE_LAZY_EVICTION =
      bool("lazyfree-lazy-eviction", "no");
  public static final Directive<Boolean> LAZYFREE_LAZY_EXPIRE = bool("lazyfree-lazy-expire", "no");
  public static final Directive<Boolean> LAZYFREE_LAZY_SERVER_DEL =
      bool("lazyfree-lazy-server-del", "no");
  public static final Directive<Boolean> LAZYFREE_LAZY_USER_DEL =
      bool("lazyfree-lazy-user-del", "no");
  public static final Directive<Boolean> LAZYFREE_LAZY_USER_FLUSH =
      bool("lazyfree-lazy-user-flush", "no");
  public static final Directive<Integer> HZ =
      row(
          "hz",
          new Kind.Numeric(Notation.DECIMAL, false, 0, INT_MAX, 1, 500),
          "10",
          DirectiveTypes::toInt);
  public static final Directive<Boolean> DYNAMIC_HZ = bool("dynamic-hz", "yes").stored();
  public static final Directive<Integer> ACTIVE_EXPIRE_EFFORT =
      integer("active-expire-effort", 1, 10, 1);
  public static final Directive<Boolean> IMPORT_MODE = bool("import-mode", "no").perNode();
  public static final Directive<Boolean> ACTIVEREHASHING = bool("activerehashing", "yes").stored();
  public static final Directive<Boolean> ACTIVEDEFRAG = bool("activedefrag", "no").stored();
  public static final Directive<Integer> ACTIVE_DEFRAG_CYCLE_MIN =
      integer("active-defrag-cycle-min", 1, 99, 1).stored();
  public static final Directive<Integer> ACTIVE_DEFRAG_CYCLE_MAX =
      integer("active-defrag-cycle-max", 1, 99, 25).stored();
  public static final Directive<Integer> ACTIVE_DEFRAG_THRESHOLD_LOWER =
      integer("active-defrag-threshold-lower", 0, 1000, 10).stored();
  public static final Directive<Integer> ACTIVE_DEFRAG_THRESHOLD_UPPER =
      integer("active-defrag-threshold-upper", 0, 1000, 100).stored();
  public static final Directive<Long> ACTIVE_DEFRAG_MAX_SCAN_FIELDS =
      number("active-defrag-max-scan-fields", 1, LONG_MAX, 1000).stored();
  public static final Directive<Long> ACTIVE_DEFRAG_IGNORE_BYTES =
      unsignedBytes("active-defrag-ignore-bytes", 1, LONG_MAX, 100 * MIB).stored();

  // ---- encodings

  public static final Directive<Long> HASH_MAX_LISTPACK_ENTRIES =
      unsigned("hash-max-listpack-entries", 0, LONG_MAX, 512).alias("hash-max-ziplist-entries");
  public static final Directive<Long> HASH_MAX_LISTPACK_VALUE =
      unsignedBytes("hash-max-listpack-value", 0, LONG_MAX, 64).alias("hash-max-ziplist-value");
  public static final Directive<Integer> LIST_MAX_LISTPACK_SIZE =
      integer("list-max-listpack-size", Integer.MIN_VALUE, INT_MAX, -2)
          .alias("list-max-ziplist-size");
  public static final Directive<Integer> LIST_COMPRESS_DEPTH =
      integer("list-compress-depth", 0, INT_MAX, 0).stored();
  public static final Directive<Long> SET_MAX_INTSET_ENTRIES =
      unsigned("set-max-intset-entries", 0, LONG_MAX, 512);
  public static final Directive<Long> SET_MAX_LISTPACK_ENTRIES =
      unsigned("set-max-listpack-entries", 0, LONG_MAX, 128);
  public static final Directive<Long> SET_MAX_LISTPACK_VALUE =
      unsigned("set-max-listpack-value", 0, LONG_MAX, 64);
  public static final Directive<Long> ZSET_MAX_LISTPACK_ENTRIES =
      unsigned("zset-max-listpack-entries", 0, LONG_MAX, 128).alias("zset-max-ziplist-entries");
  public static final Directive<Long> ZSET_MAX_LISTPACK_VALUE =
      unsignedBytes("zset-max-listpack-value", 0, LONG_MAX, 64).alias("zset-max-ziplist-value");
  public static final Directive<Long> HLL_SPARSE_MAX_BYTES =
      unsignedBytes("hll-sparse-max-bytes", 0, LONG_MAX, 3000);
  public static final Directive<Long> STREAM_NODE_MAX_ENTRIES =
      number("stream-node-max-entries", 0, LONG_MAX, 100);
  public static final Directive<Long> STREAM_NODE_MAX_BYTES =
      unsignedBytes("stream-node-max-bytes", 0, LONG_MAX, 4096);
  public static final Directive<Integer> STREAM_IDMP_DURATION =
      integer("stream-idmp-duration", 1, 86_400, 100);
  public static final Directive<Integer> STREAM_IDMP_MAXSIZE =
      integer("stream-idmp-maxsize", 1, 10_000, 100);
  // sanitize-dump-payload has no effect, because Hydrion always validates payloads.
  public static final Directive<String> SANITIZE_DUMP_PAYLOAD =
      choice("sanitize-dump-payload", "no", "no", "yes", "clients").stored();

  // ---- monitoring

  public static final Directive<Long> SLOWLOG_MAX_LEN =
      number("slowlog-max-len", 0, LONG_MAX, 128).alias("commandlog-slow-execution-max-len");
  public static final Directive<Long> SLOWLOG_LOG_SLOWER_THAN =
      number("slowlog-log-slower-than", -1, LONG_MAX, 10000)
          .alias("commandlog-execution-slower-than");
  public static final Directive<Long> COMMANDLOG_LARGE_REQUEST_MAX_LEN =
      number("commandlog-large-request-max-len", 0, LONG_MAX, 128);
  public static final Directive<Long> COMMANDLOG_REQUEST_LARGER_THAN =
      number("commandlog-request-larger-than", -1, LONG_MAX, 1 << 20);
  public static final Directive<Long> COMMANDLOG_LARGE_REPLY_MAX_LEN =
      number("commandlog-large-reply-max-len", 0, LONG_MAX, 128);
  public static final Directive<Long> COMMANDLOG_REPLY_LARGER_THAN =
      number("commandlog-reply-larger-than", -1, LONG_MAX, 1 << 20);
  public static final Directive<Boolean> LATENCY_TRACKING = bool("latency-tracking", "yes");
  public static final Directive<Long> LATENCY_MONITOR_THRESHOLD =
      number("latency-monitor-threshold", 0, LONG_MAX, 0);
  public static final Directive<Integer> LATENCY_PAUSE_THRESHOLD =
      integer("latency-pause-threshold", 0, 3_600_000, 100).immutable().hiddenName();
  public static final Directive<List<Double>> LATENCY_TRACKING_INFO_PERCENTILES =
      row(
          "latency-tracking-info-percentiles",
          new ListKinds.Percentiles(),
          "50 99 99.9",
          ListKinds.Percentiles::percentiles);
  public static final Directive<Integer> NOTIFY_KEYSPACE_EVENTS =
      row("notify-keyspace-events", new ListKinds.Events(), "", Integer.class::cast);

  // ---- persistence

  public static final Directive<List<SavePoint>> SAVE =
      row("save", new ListKinds.Save(), "3600 1 300 100 60 10000", ListKinds.Save::savePoints);

  /** It decides which files a start loads, so a node must not adopt a change that it has missed. */
  public static final Directive<Boolean> APPENDONLY =
      bool("appendonly", "no").notWhileLoading().sharedUntilRestart();

  public static final Directive<String> DBFILENAME =
      text("dbfilename", "dump.rdb", Checks::dbfilename).guarded().writtenFile();
  public static final Directive<String> APPENDFILENAME =
      text("appendfilename", "appendonly.aof", Checks::appendfilename).immutable().writtenFile();
  public static final Directive<String> APPENDDIRNAME =
      text("appenddirname", "appendonlydir", Checks::appenddirname).immutable().writtenFile();
  public static final Directive<String> APPENDFSYNC =
      choice("appendfsync", "everysec", "everysec", "always", "no");
  public static final Directive<String> LOG_FORMAT =
      text("log-format", "aof").immutable().hiddenName();
  public static final Directive<Boolean> AOF_CHECKSUMS =
      bool("aof-checksums", "yes").immutable().hiddenName();
  public static final Directive<String> WAL_DIRNAME =
      text("wal-dirname", "waldir", Checks::appenddirname).immutable().hiddenName().writtenFile();
  public static final Directive<Integer> WAL_CHECKPOINTS =
      integer("wal-checkpoints", 1, INT_MAX, 1);
  public static final Directive<Boolean> WAL_LOAD_DAMAGED =
      bool("wal-load-damaged", "no").immutable().hiddenName();
  public static final Directive<String> ENCRYPTION_KEY_FILE =
      text("encryption-key-file", "").immutable().hiddenName();
  public static final Directive<Boolean> ENCRYPTION_MIGRATE =
      bool("encryption-migrate", "no").immutable().hiddenName();
  public static final Directive<Boolean> SECURE_DELETE = bool("secure-delete", "no").hiddenName();
  public static final Directive<Boolean> RDBCHECKSUM = bool("rdbchecksum", "yes").immutable();
  public static final Directive<Boolean> RDB_SKIP_UNKNOWN_TYPES =
      bool("rdb-skip-unknown-types", "no").hiddenName().perNode();
  public static final Directive<Boolean> RDBCOMPRESSION = bool("rdbcompression", "yes");
  public static final Directive<Boolean> RDB_DEL_SYNC_FILES =
      bool("rdb-del-sync-files", "no").stored();
  public static final Directive<Boolean> RDB_SAVE_INCREMENTAL_FSYNC =
      bool("rdb-save-incremental-fsync", "yes");
  public static final Directive<Integer> RDB_KEY_SAVE_DELAY =
      integer("rdb-key-save-delay", Integer.MIN_VALUE, INT_MAX, 0).hiddenName().perNode();
  public static final Directive<Boolean> STOP_WRITES_ON_BGSAVE_ERROR =
      bool("stop-writes-on-bgsave-error", "yes");
  public static final Directive<Boolean> AOF_REWRITE_INCREMENTAL_FSYNC =
      bool("aof-rewrite-incremental-fsync", "yes");
  public static final Directive<Boolean> AOF_LOAD_TRUNCATED = bool("aof-load-truncated", "yes");
  public static final Directive<Boolean> AOF_LOAD_FAILING =
      bool("aof-load-failing", "no").immutable().hiddenName();
  public static final Directive<Boolean> AOF_USE_RDB_PREAMBLE = bool("aof-use-rdb-preamble", "yes");
  public static final Directive<Boolean> AOF_TIMESTAMP_ENABLED =
      bool("aof-timestamp-enabled", "no");
  public static final Directive<Boolean> AOF_DISABLE_AUTO_GC =
      bool("aof-disable-auto-gc", "no").hiddenName().perNode();
  public static final Directive<Integer> AUTO_AOF_REWRITE_PERCENTAGE =
      integer("auto-aof-rewrite-percentage", 0, INT_MAX, 100);
  public static final Directive<Long> AUTO_AOF_REWRITE_MIN_SIZE =
      bytes("auto-aof-rewrite-min-size", 0, LONG_MAX, 64 * MIB);
  public static final Directive<String> REPLICAOF =
      row("replicaof", new ListKinds.Primary(), "no one", String.class::cast)
          .alias("slaveof")
          .immutable();
  public static final Directive<Integer> KEY_LOAD_DELAY =
      integer("key-load-delay", Integer.MIN_VALUE, INT_MAX, 0).hiddenName().perNode();
  public static final Directive<Integer> LOADING_PROCESS_EVENTS_INTERVAL_BYTES =
      integer("loading-process-events-interval-bytes", 1024, INT_MAX, MIB / 2).hiddenName();
  public static final Directive<Boolean> NO_APPENDFSYNC_ON_REWRITE =
      bool("no-appendfsync-on-rewrite", "no");

  // ---- replication

  public static final Directive<String> MASTERUSER =
      textOrNone("masteruser").alias("primaryuser").sensitiveValue();
  public static final Directive<String> MASTERAUTH =
      textOrNone("masterauth").alias("primaryauth").sensitiveValue();
  public static final Directive<Boolean> REPL_DISABLE_TCP_NODELAY =
      bool("repl-disable-tcp-nodelay", "no").stored();
  public static final Directive<Boolean> REPL_DISKLESS_SYNC = bool("repl-diskless-sync", "yes");
  public static final Directive<Boolean> REPL_RDB_CHANNEL =
      bool("repl-rdb-channel", "yes").hiddenName().stored();
  public static final Directive<Boolean> REPLICA_LAZY_FLUSH =
      bool("replica-lazy-flush", "no").alias("slave-lazy-flush").stored();
  public static final Directive<Boolean> REPLICA_SERVE_STALE_DATA =
      bool("replica-serve-stale-data", "yes").alias("slave-serve-stale-data");
  public static final Directive<Boolean> REPLICA_READ_ONLY =
      bool("replica-read-only", "yes").alias("slave-read-only");
  public static final Directive<Boolean> REPLICA_IGNORE_MAXMEMORY =
      bool("replica-ignore-maxmemory", "yes").alias("slave-ignore-maxmemory").stored();
  public static final Directive<Boolean> REPLICA_ANNOUNCED =
      bool("replica-announced", "yes").perNode();
  public static final Directive<Boolean> REPLICA_IGNORE_DISK_WRITE_ERRORS =
      bool("replica-ignore-disk-write-errors", "no").stored();
  public static final Directive<String> REPLICA_ANNOUNCE_IP =
      textOrNone("replica-announce-ip").alias("slave-announce-ip").perNode();
  public static final Directive<String> REPL_DISKLESS_LOAD =
      choice("repl-diskless-load", "disabled", "disabled", "on-empty-db", "swapdb")
          .alsoAccepts("flushdb", "flush-before-load")
          .notWhileLoading()
          .stored();
  public static final Directive<Integer> REPLICA_PRIORITY =
      integer("replica-priority", 0, INT_MAX, 100).alias("slave-priority").perNode();
  public static final Directive<Integer> REPL_DISKLESS_SYNC_DELAY =
      integer("repl-diskless-sync-delay", 0, INT_MAX, 5).stored();
  public static final Directive<Integer> REPLICA_ANNOUNCE_PORT =
      integer("replica-announce-port", 0, 65535, 0).alias("slave-announce-port").perNode();
  public static final Directive<Integer> REPL_TIMEOUT = integer("repl-timeout", 1, INT_MAX, 60);
  public static final Directive<Integer> REPL_PING_REPLICA_PERIOD =
      integer("repl-ping-replica-period", 1, INT_MAX, 10).alias("repl-ping-slave-period");
  public static final Directive<Integer> REPL_DISKLESS_SYNC_MAX_REPLICAS =
      integer("repl-diskless-sync-max-replicas", 0, INT_MAX, 0).stored();
  public static final Directive<Long> REPL_BACKLOG_SIZE =
      row(
          "repl-backlog-size",
          new Kind.Numeric(Notation.MEMORY, false, 1, LONG_MAX, 16 << 10, LONG_MAX),
          "1048576",
          Long.class::cast);
  public static final Directive<Long> REPLICA_FULL_SYNC_BUFFER_LIMIT =
      bytes("replica-full-sync-buffer-limit", 0, LONG_MAX, 0).stored();
  public static final Directive<Long> REPL_BACKLOG_TTL =
      number("repl-backlog-ttl", 0, LONG_MAX, 3600);
  public static final Directive<Long> REPL_LOG_RETENTION =
      bytes("repl-log-retention", 0, LONG_MAX, 1024 * MIB).hiddenName();
  public static final Directive<Integer> MIN_REPLICAS_TO_WRITE =
      integer("min-replicas-to-write", 0, INT_MAX, 0).alias("min-slaves-to-write");
  public static final Directive<Integer> MIN_REPLICAS_MAX_LAG =
      integer("min-replicas-max-lag", 0, INT_MAX, 10).alias("min-slaves-max-lag");
  public static final Directive<Integer> MIN_REPLICAS_SYNC =
      integer("min-replicas-sync", 0, INT_MAX, 0).hiddenName().alwaysShared();
  public static final Directive<Integer> MIN_REPLICAS_SYNC_TIMEOUT =
      integer("min-replicas-sync-timeout", 1, INT_MAX, 10_000).hiddenName();
  public static final Directive<String> PROPAGATION_ERROR_BEHAVIOR =
      choice("propagation-error-behavior", "ignore", "ignore", "panic", "panic-on-replicas")
          .stored();

  // ---- cluster

  public static final Directive<Boolean> CLUSTER_REQUIRE_FULL_COVERAGE =
      bool("cluster-require-full-coverage", "yes").alwaysShared();
  public static final Directive<Boolean> CLUSTER_REPLICA_NO_FAILOVER =
      bool("cluster-replica-no-failover", "no").alias("cluster-slave-no-failover").perNode();
  public static final Directive<Boolean> CLUSTER_ENABLED =
      bool("cluster-enabled", "no").immutable();
  public static final Directive<Integer> CLUSTER_SHARDS =
      integer("cluster-shards", 0, 1, 0).immutable().hiddenName();
  public static final Directive<Boolean> CLUSTER_WITNESS =
      bool("cluster-witness", "no").immutable().hiddenName();
  public static final Directive<Integer> SENTINEL_PORT =
      integer("sentinel-port", 0, 65535, 0).immutable().hiddenName();
  public static final Directive<String> SENTINEL_PRIMARY_NAME =
      text("sentinel-primary-name", "mymaster", Checks::primaryName)
          .immutable()
          .hiddenName()
          .uniform();
  public static final Directive<Boolean> SENTINEL_AUTH =
      bool("sentinel-auth", "yes").immutable().hiddenName().uniform();
  public static final Directive<Integer> CLUSTER_DATABASES =
      integer("cluster-databases", 1, INT_MAX, 1).immutable().hiddenName();
  public static final Directive<Integer> CLUSTER_PROXY_PORT =
      integer("cluster-proxy-port", 0, 65535, 0).immutable().hiddenName();
  public static final Directive<Boolean> CLUSTER_SPLIT_COMMANDS =
      bool("cluster-split-commands", "no").hiddenName().alwaysShared();
  public static final Directive<Boolean> CLUSTER_REBALANCE =
      bool("cluster-rebalance", "yes").hiddenName().alwaysShared();
  public static final Directive<String> CLUSTER_LEAVE_ON_STOP =
      choice("cluster-leave-on-stop", "no", "no", "yes", "auto").hiddenName().perNode();
  public static final Directive<Boolean> CLUSTER_ALLOW_READS_WHEN_DOWN =
      bool("cluster-allow-reads-when-down", "no");
  public static final Directive<Boolean> CLUSTER_ALLOW_PUBSUBSHARD_WHEN_DOWN =
      bool("cluster-allow-pubsubshard-when-down", "yes");
  public static final Directive<Boolean> CLUSTER_ALLOW_REPLICA_MIGRATION =
      bool("cluster-allow-replica-migration", "yes");
  public static final Directive<String> CLUSTER_ANNOUNCE_IP =
      textOrNone("cluster-announce-ip").perNode();
  public static final Directive<String> CLUSTER_CONFIG_FILE =
      text("cluster-config-file", "nodes.conf").immutable().stored();
  public static final Directive<String> CLUSTER_ANNOUNCE_HOSTNAME =
      textOrNone("cluster-announce-hostname", Checks::hostname).perNode();
  public static final Directive<String> CLUSTER_ANNOUNCE_HUMAN_NODENAME =
      textOrNone("cluster-announce-human-nodename", Checks::nodename).stored();
  public static final Directive<String> CLUSTER_PREFERRED_ENDPOINT_TYPE =
      choice("cluster-preferred-endpoint-type", "ip", "ip", "hostname", "unknown-endpoint");
  public static final Directive<Integer> CLUSTER_REPLICA_VALIDITY_FACTOR =
      integer("cluster-replica-validity-factor", 0, INT_MAX, 10)
          .alias("cluster-slave-validity-factor");
  public static final Directive<Boolean> CLUSTER_UNCLEAN_FAILOVER =
      bool("cluster-unclean-failover", "no").hiddenName();
  public static final Directive<Boolean> CLUSTER_AUTO_RECOVERY =
      bool("cluster-auto-recovery", "yes").hiddenName().alwaysShared();

  /** Not shared, because 0 is how an operator discards the data of one node. */
  public static final Directive<Integer> CLUSTER_QUARANTINE_SECONDS =
      integer("cluster-quarantine-seconds", 0, INT_MAX, 604_800).hiddenName().uniform();

  public static final Directive<Long> CLUSTER_QUARANTINE_SIZE =
      bytes("cluster-quarantine-size", 0, LONG_MAX, 1024 * MIB).hiddenName();
  public static final Directive<Integer> CLUSTER_MIGRATION_BARRIER =
      integer("cluster-migration-barrier", 0, INT_MAX, 1).stored();
  public static final Directive<Integer> CLUSTER_PORT =
      integer("cluster-port", 0, 65535, 0).immutable();
  public static final Directive<Integer> CLUSTER_COMPATIBILITY_SAMPLE_RATIO =
      integer("cluster-compatibility-sample-ratio", 0, 100, 0).stored();
  public static final Directive<Integer> CLUSTER_ANNOUNCE_BUS_PORT =
      integer("cluster-announce-bus-port", 0, 65535, 0).perNode();
  public static final Directive<Integer> CLUSTER_ANNOUNCE_PORT =
      integer("cluster-announce-port", 0, 65535, 0).perNode();
  public static final Directive<Integer> CLUSTER_ANNOUNCE_TLS_PORT =
      integer("cluster-announce-tls-port", 0, 65535, 0).perNode();
  public static final Directive<Long> CLUSTER_NODE_TIMEOUT =
      number("cluster-node-timeout", 0, LONG_MAX, 3000).alwaysShared();
  public static final Directive<String> CLUSTER_FILE =
      text("cluster-file", "").immutable().hiddenName();
  public static final Directive<String> CLUSTER_FILE_NODE =
      text("cluster-file-node", "").immutable().hiddenName();
  public static final Directive<String> CLUSTER_SEEDS =
      text("cluster-seeds", "").hiddenName().perNode();
  public static final Directive<String> CLUSTER_NAME =
      text("cluster-name", "", Checks::clusterName).immutable().hiddenName();
  public static final Directive<String> CLUSTER_SECRET =
      text("cluster-secret", "").sensitiveValue().hiddenName();
  public static final Directive<String> CLUSTER_SECRET_ALTERNATE =
      text("cluster-secret-alternate", "").sensitiveValue().hiddenName();
  public static final Directive<Integer> CLUSTER_BOOTSTRAP_EXPECT =
      integer("cluster-bootstrap-expect", 0, 1000, 0).hiddenName().perNode();
  public static final Directive<Integer> CLUSTER_REPLICAS =
      integer("cluster-replicas", 0, 100, 1).hiddenName().alwaysShared();
  public static final Directive<String> CLUSTER_ACKS =
      choice("cluster-acks", "async", "async", "in-sync").hiddenName().alwaysShared();
  public static final Directive<String> CLUSTER_ZONE =
      text("cluster-zone", "", Checks::zone).alias("availability-zone").hiddenName().perNode();
  public static final Directive<Integer> CLUSTER_WEIGHT =
      integer("cluster-weight", 0, 1000, 1).immutable().hiddenName();
  public static final Directive<Long> CLUSTER_PING_INTERVAL =
      number("cluster-ping-interval", 0, LONG_MAX, 0).hiddenName().stored();
  public static final Directive<Long> CLUSTER_LINK_SENDBUF_LIMIT =
      unsignedBytes("cluster-link-sendbuf-limit", 0, ULONG_MAX, 0).stored();

  private Directives() {}
}
