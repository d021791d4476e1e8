package io.hydrion.config;

import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Read access to the values of all directives: those a server starts with ({@link Config}), or the
 * current ones ({@link Settings}). Frequently used ones have their own methods.
 */
public interface ConfigView {

  /** The value of a directive, in the class that its kind uses. */
  Object value(Directive directive);

  /** The value of a numeric directive; memory in bytes, a percentage as a negative number. */
  default long number(String name) {
    Object value = value(Directive.of(name));
    return value instanceof Kind.MemoryShare share ? share.bytes() : (Long) value;
  }

  /** The value of a yes/no directive. */
  default boolean flag(String name) {
    return (Boolean) value(Directive.of(name));
  }

  /** The value of any directive as CONFIG GET shows it. */
  default String text(String name) {
    Directive directive = Directive.of(name);
    return directive.kind().format(value(directive));
  }

  /** The value of a directive as CONFIG GET shows it; null when that is empty. */
  default @Nullable String textOrNull(String name) {
    String text = text(name);
    return text.isEmpty() ? null : text;
  }

  /** The data directory, to which relative paths refer; absolute. */
  default Path dir() {
    return Path.of(text("dir"));
  }

  /** A path of the configuration, made absolute. */
  default Path resolve(String path) {
    return dir().resolve(path).normalize();
  }

  /** The TCP port; 0 for none. */
  default int port() {
    return (int) Math.min(number("port"), Integer.MAX_VALUE);
  }

  /** The addresses to listen on; one with a leading dash may be missing. */
  default List<String> bind() {
    return ListKinds.Addresses.addresses(value(Directive.of("bind")));
  }

  /** The path of the Unix socket, or null for none. */
  default @Nullable String unixsocket() {
    return textOrNull("unixsocket");
  }

  /** The Unix socket's permission bits; 0 leaves them as they are made. */
  default int unixsocketperm() {
    return (int) Math.min(number("unixsocketperm"), Integer.MAX_VALUE);
  }

  /** The port for HTTP; 0 for none. */
  default int httpPort() {
    return (int) Math.min(number("http-port"), Integer.MAX_VALUE);
  }

  /** The origins whose pages may use the HTTP port, separated by blanks; a star for all. */
  default String httpCorsOrigin() {
    return text("http-cors-origin");
  }

  /** The maximum size of an HTTP request's body, and of the replies to it, in bytes. */
  default int httpMaxBodySize() {
    return (int) Math.min(number("http-max-body-size"), Integer.MAX_VALUE);
  }

  /** The milliseconds between two heartbeats in a stream of server-sent events. */
  default long httpHeartbeatInterval() {
    return number("http-heartbeat-interval");
  }

  /** How many seconds an HTTP client may take to send its next request; 0 for any time. */
  default int httpTimeout() {
    return (int) Math.min(number("http-timeout"), Integer.MAX_VALUE);
  }

  /** How many connections the kernel may queue. */
  default int tcpBacklog() {
    return (int) Math.min(number("tcp-backlog"), Integer.MAX_VALUE);
  }

  /** Seconds between probes of an idle peer; 0 for none. */
  default int tcpKeepalive() {
    return (int) Math.min(number("tcp-keepalive"), Integer.MAX_VALUE);
  }

  /** Seconds after which an idle client is closed; 0 for never. */
  default int timeout() {
    return (int) Math.min(number("timeout"), Integer.MAX_VALUE);
  }

  /** Whether only local clients are served while no password is set. */
  default boolean clusterEnabled() {
    return flag("cluster-enabled");
  }

  default boolean protectedMode() {
    return flag("protected-mode");
  }

  /** How many threads run commands; by default one for each core. */
  default int ioThreads() {
    int threads = (int) number("io-threads");
    return threads > 0 ? threads : Runtime.getRuntime().availableProcessors();
  }

  /** The socket transport. */
  default Transport transport() {
    return Transport.valueOf(ConfigView.constant(text("transport")));
  }

  /** The number of shards of the keyspace; 0 leaves it to the server. */
  default int shards() {
    return (int) Math.min(number("shards"), Integer.MAX_VALUE);
  }

  /** How many databases there are. */
  default int databases() {
    return (int) Math.min(number("databases"), Integer.MAX_VALUE);
  }

  /** The minimum level of log messages. */
  default LogLevel loglevel() {
    return LogLevel.valueOf(ConfigView.constant(text("loglevel")));
  }

  /** The path of the log; empty for standard output. */
  default String logfile() {
    return text("logfile");
  }

  /** The path of the file for the process id, or null for none. */
  default @Nullable String pidfile() {
    return textOrNull("pidfile");
  }

  /** Whether to show the logo even when the log is not a terminal. */
  default boolean alwaysShowLogo() {
    return flag("always-show-logo");
  }

  /** How many seconds a shutdown waits for replicas. */
  default int shutdownTimeout() {
    return (int) Math.min(number("shutdown-timeout"), Integer.MAX_VALUE);
  }

  /** The shutdown options for SIGTERM. */
  default Set<ShutdownOption> shutdownOnSigterm() {
    return Kind.ShutdownOptions.options(value(Directive.of("shutdown-on-sigterm")));
  }

  /** The shutdown options for SIGINT. */
  default Set<ShutdownOption> shutdownOnSigint() {
    return Kind.ShutdownOptions.options(value(Directive.of("shutdown-on-sigint")));
  }

  /** The default user's password, or null for none. */
  default @Nullable String requirepass() {
    return textOrNull("requirepass");
  }

  /** Who may change protected directives. */
  default ProtectedAction enableProtectedConfigs() {
    return ProtectedAction.valueOf(ConfigView.constant(text("enable-protected-configs")));
  }

  /** Who may use DEBUG. */
  default ProtectedAction enableDebugCommand() {
    return ProtectedAction.valueOf(ConfigView.constant(text("enable-debug-command")));
  }

  /** Who may use MODULE. */
  default ProtectedAction enableModuleCommand() {
    return ProtectedAction.valueOf(ConfigView.constant(text("enable-module-command")));
  }

  /** The maximum number of connected clients, clamped to an int. */
  default int maxclients() {
    return (int) Math.min(number("maxclients"), Integer.MAX_VALUE);
  }

  /**
   * How many bytes all clients together may use; 0 for no limit, a negative number for a percentage
   * of maxmemory.
   */
  default long maxmemoryClients() {
    return number("maxmemory-clients");
  }

  /** The maximum length of an argument in bytes. */
  default long protoMaxBulkLen() {
    return number("proto-max-bulk-len");
  }

  /** The maximum amount of unprocessed input of a client in bytes. */
  default long clientQueryBufferLimit() {
    return number("client-query-buffer-limit");
  }

  /** The limits on the unread output of a client. */
  default OutputBufferLimits clientOutputBufferLimits() {
    return (OutputBufferLimits) value(Directive.of("client-output-buffer-limit"));
  }

  /** How many keys client-side caching remembers; 0 for no limit. */
  default long trackingTableMaxKeys() {
    return number("tracking-table-max-keys");
  }

  /** The file of the users; empty: they are part of the configuration. */
  default String aclfile() {
    return text("aclfile");
  }

  /** The channels of a new user: {@code allchannels} or {@code resetchannels}. */
  default String aclPubsubDefault() {
    return text("acl-pubsub-default");
  }

  /** How many entries ACL LOG keeps. */
  default long acllogMaxLen() {
    return number("acllog-max-len");
  }

  /** After how many milliseconds a running script makes other clients get BUSY; 0 for never. */
  default long busyReplyThreshold() {
    return number("busy-reply-threshold");
  }

  /** The memory limit for data in bytes, unsigned; 0 for no limit. */
  default long maxmemory() {
    return number("maxmemory");
  }

  /** What to evict when memory use exceeds maxmemory. */
  default MaxmemoryPolicy maxmemoryPolicy() {
    return MaxmemoryPolicy.valueOf(ConfigView.constant(text("maxmemory-policy")));
  }

  /** How many keys to sample for an eviction. */
  default int maxmemorySamples() {
    return (int) Math.min(number("maxmemory-samples"), Integer.MAX_VALUE);
  }

  /** How much time evictions may take, from 0 to 100. */
  default int maxmemoryEvictionTenacity() {
    return (int) Math.min(number("maxmemory-eviction-tenacity"), Integer.MAX_VALUE);
  }

  /** How slowly LFU counters grow. */
  default int lfuLogFactor() {
    return (int) Math.min(number("lfu-log-factor"), Integer.MAX_VALUE);
  }

  /** After how many minutes LFU counters are decremented. */
  default int lfuDecayTime() {
    return (int) Math.min(number("lfu-decay-time"), Integer.MAX_VALUE);
  }

  /** Whether evicted values are freed in the background. */
  default boolean lazyfreeLazyEviction() {
    return flag("lazyfree-lazy-eviction");
  }

  /** Whether expired values are freed in the background. */
  default boolean lazyfreeLazyExpire() {
    return flag("lazyfree-lazy-expire");
  }

  /** Whether values that a command overwrites are freed in the background. */
  default boolean lazyfreeLazyServerDel() {
    return flag("lazyfree-lazy-server-del");
  }

  /** Whether DEL behaves as UNLINK. */
  default boolean lazyfreeLazyUserDel() {
    return flag("lazyfree-lazy-user-del");
  }

  /** Whether FLUSHALL and FLUSHDB without a mode are ASYNC. */
  default boolean lazyfreeLazyUserFlush() {
    return flag("lazyfree-lazy-user-flush");
  }

  /** The effort of active expiry, from 1 to 10. */
  default int activeExpireEffort() {
    return (int) Math.min(number("active-expire-effort"), Integer.MAX_VALUE);
  }

  /** How many times per second background tasks run, from 1 to 500. */
  default int hz() {
    return (int) Math.min(number("hz"), Integer.MAX_VALUE);
  }

  /** Whether they run more often when there are many clients. */
  default boolean dynamicHz() {
    return flag("dynamic-hz");
  }

  /** The maximum number of fields in a packed hash. */
  default long hashMaxListpackEntries() {
    return number("hash-max-listpack-entries");
  }

  /** The maximum length of a field or value in a packed hash, in bytes. */
  default long hashMaxListpackValue() {
    return number("hash-max-listpack-value");
  }

  /** The maximum number of elements in a list node, or -1 to -5 for 4 to 64 KiB. */
  default int listMaxListpackSize() {
    return (int) Math.min(number("list-max-listpack-size"), Integer.MAX_VALUE);
  }

  /** How many nodes at each end of a list are not compressed; 0 for all. */
  default int listCompressDepth() {
    return (int) Math.min(number("list-compress-depth"), Integer.MAX_VALUE);
  }

  /** The maximum number of members in a packed set of integers. */
  default long setMaxIntsetEntries() {
    return number("set-max-intset-entries");
  }

  /** The maximum number of members in a packed set. */
  default long setMaxListpackEntries() {
    return number("set-max-listpack-entries");
  }

  /** The maximum length of a member in a packed set, in bytes. */
  default long setMaxListpackValue() {
    return number("set-max-listpack-value");
  }

  /** The maximum number of members in a packed sorted set. */
  default long zsetMaxListpackEntries() {
    return number("zset-max-listpack-entries");
  }

  /** The maximum length of a member in a packed sorted set, in bytes. */
  default long zsetMaxListpackValue() {
    return number("zset-max-listpack-value");
  }

  /** Whether strings in RDB files and payloads are compressed. */
  default boolean rdbcompression() {
    return flag("rdbcompression");
  }

  /** The maximum length of a sparse HyperLogLog in bytes. */
  default long hllSparseMaxBytes() {
    return number("hll-sparse-max-bytes");
  }

  /** The maximum size of a stream node in bytes; 0 for no limit. */
  default long streamNodeMaxBytes() {
    return number("stream-node-max-bytes");
  }

  /** The maximum number of entries in a stream node; 0 for no limit. */
  default long streamNodeMaxEntries() {
    return number("stream-node-max-entries");
  }

  /** From how many milliseconds on the latency monitor records an event; 0 for never. */
  default long latencyMonitorThreshold() {
    return number("latency-monitor-threshold");
  }

  /** Whether latency histograms are kept by command. */
  default boolean latencyTracking() {
    return flag("latency-tracking");
  }

  /** The percentiles that INFO latencystats shows. */
  default List<Double> latencyTrackingInfoPercentiles() {
    return ListKinds.Percentiles.percentiles(
        value(Directive.of("latency-tracking-info-percentiles")));
  }

  /** The classes of keyspace notifications: bits of {@link KeyspaceEvents}. */
  default int notifyKeyspaceEvents() {
    return (Integer) value(Directive.of("notify-keyspace-events"));
  }

  /** When to write a snapshot in the background. */
  default List<SavePoint> save() {
    return ListKinds.Save.savePoints(value(Directive.of("save")));
  }

  /** Whether the append log is on. */
  default boolean appendonly() {
    return flag("appendonly");
  }

  private static String constant(String text) {
    return text.toUpperCase(Locale.ROOT).replace('-', '_');
  }
}
