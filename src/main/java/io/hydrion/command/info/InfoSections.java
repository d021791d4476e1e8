package io.hydrion.command.info;

import static io.hydrion.config.Directives.BIND;
import static io.hydrion.config.Directives.CLUSTER_ZONE;
import static io.hydrion.config.Directives.HZ;
import static io.hydrion.config.Directives.LATENCY_TRACKING;
import static io.hydrion.config.Directives.LATENCY_TRACKING_INFO_PERCENTILES;
import static io.hydrion.config.Directives.MAXCLIENTS;
import static io.hydrion.config.Directives.MAXMEMORY;
import static io.hydrion.config.Directives.MAXMEMORY_POLICY;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.SUPERVISED;
import static io.hydrion.config.Directives.TLS_PORT;
import static io.hydrion.config.Directives.TRANSPORT;
import static io.hydrion.config.Directives.UNIXSOCKET;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.Node;
import io.hydrion.command.replication.ReplicationReport;
import io.hydrion.config.Settings;
import io.hydrion.durability.AofRewriter;
import io.hydrion.durability.AppendLogService;
import io.hydrion.durability.DatasetLoader;
import io.hydrion.durability.RdbSaver;
import io.hydrion.durability.SnapshotService;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.eviction.Reclaimer;
import io.hydrion.execution.metrics.InfoSection;
import io.hydrion.execution.metrics.InfoSection.Shown;
import io.hydrion.execution.metrics.InstantaneousMetrics;
import io.hydrion.execution.metrics.InstantaneousMetrics.Counter;
import io.hydrion.execution.metrics.JvmMetric;
import io.hydrion.execution.metrics.LatencyHistogram;
import io.hydrion.execution.metrics.Metric;
import io.hydrion.execution.metrics.MetricSink;
import io.hydrion.execution.metrics.StatsCollector;
import io.hydrion.execution.metrics.StatsSnapshot;
import io.hydrion.execution.pubsub.PubSub;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Sessions;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.persistence.log.AppendLog;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.ModuleInfo;
import io.hydrion.replication.Replicas;
import io.hydrion.script.Functions;
import io.hydrion.script.Scripts;
import io.hydrion.security.acl.AclLog;
import io.hydrion.security.acl.Denial;
import io.hydrion.security.audit.AuditLog;
import io.hydrion.security.tls.Tls;
import io.hydrion.server.resp.Transports;
import io.hydrion.store.Defragmenter;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.ValueType;
import io.hydrion.util.Bytes;
import io.hydrion.util.Version;
import io.hydrion.util.io.ProcessStats;
import io.hydrion.util.io.Systemd;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryUsage;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.StringJoiner;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Collects the state of the server for INFO and for Prometheus. */
public final class InfoSections {
  /*
   * Each value is reported once, for both outputs. Prometheus's client library could not produce
   * Redis's order and number formats for INFO.
   */

  /** How many keys of each shard are sampled to estimate the average time to live. */
  private static final int TTL_SAMPLES = 4;

  private final MetricSink out;
  private final InfoSources sources;
  private final ServerContext context;
  private final Settings settings;
  private final StatsSnapshot totals;
  private final IntPredicate isVisible;

  /**
   * @param isVisible which databases to show
   */
  InfoSections(InfoSources sources, IntPredicate isVisible, MetricSink out) {
    this.isVisible = isVisible;
    this.sources = sources;
    context = sources.context();
    this.out = out;
    settings = context.settings();
    totals = context.telemetry().counters().totals();
  }

  /**
   * Reports all metrics that {@code INFO everything} shows, and those that only Prometheus gets.
   */
  public static void reportAll(InfoSources sources, IntPredicate isVisible, MetricSink out) {
    InfoSections sections = new InfoSections(sources, isVisible, out);
    sections.report(List.of("all"));
    sections.clusterHealth();
    sources.context().telemetry().pauses().report(out);
    sources.context().telemetry().users().report(out);
    JvmMetric.report(out);
  }

  /** Reports the sections that these arguments of INFO, in lower case, ask for. */
  void report(Collection<String> words) {
    Stream.concat(sections().stream(), sources.moduleSections().stream())
        .filter(section -> words.stream().anyMatch(section::isSelectedBy))
        .collect(Collectors.groupingBy(InfoSection::title, LinkedHashMap::new, Collectors.toList()))
        .forEach(
            (title, parts) -> {
              out.section(title);
              parts.forEach(part -> part.report().accept(out));
            });
  }

  private List<InfoSection> sections() {
    return List.of(
        section("Server", this::server),
        new InfoSection("TLS", Shown.WITH_ALL, sink -> tls()),
        section("Clients", this::clients),
        section("Memory", this::memory),
        section("Persistence", this::persistence),
        section("Threads", this::threads),
        section("Stats", this::stats),
        section("Replication", this::replication),
        section("CPU", this::cpu),
        section("Modules", () -> context.commands().modules().forEach(this::module)),
        new InfoSection("Commandstats", Shown.WITH_ALL, sink -> commandStats()),
        section(
            "Errorstats", () -> context.telemetry().errors().byCode().forEach(this::errorStats)),
        new InfoSection("Latencystats", Shown.WITH_ALL, sink -> latencyStats()),
        section(
            "Cluster",
            () -> {
              out.put(Metric.CLUSTER_ENABLED, settings.isSharded() ? 1 : 0);
              if (settings.isReplicationGroup()) {
                out.field("replication_group", "yes");
              }
            }),
        section("Keyspace", this::keyspace),
        section("Keysizes", this::keySizes),
        new InfoSection("Debug", Shown.ON_REQUEST, sink -> debug()));
  }

  private static InfoSection section(String title, Runnable report) {
    return new InfoSection(title, Shown.BY_DEFAULT, sink -> report.run());
  }

  private void replication() {
    new ReplicationReport(context, sources.replication(), sources.persistence().loading())
        .info(out);
  }

  /**
   * Reports the cluster health metrics, for Prometheus only. INFO's cluster section stays the same
   * as in Redis.
   */
  private void clusterHealth() {
    Cluster cluster = sources.cluster().get();
    if (cluster != null) {
      ClusterHealth health = cluster.quorum().health();
      out.put(Metric.CLUSTER_IS_LEADER, health.leader().equals(cluster.id()) ? 1 : 0);
      out.put(Metric.CLUSTER_VOTERS, health.voters().size());
      out.put(
          Metric.CLUSTER_REPLICAS_IN_SYNC,
          cluster.view().topology().nodes().stream().filter(Node::isInSync).count());
      out.put(Metric.CLUSTER_QUORUM_TOLERANCE, health.quorumTolerance());
      out.put(Metric.CLUSTER_SHARD_TOLERANCE, health.leastShardTolerance());
      out.put(Metric.CLUSTER_QUARANTINE_FILES, sources.persistence().quarantine().count());
      out.put(Metric.CLUSTER_PROBLEMS, health.problems().size());
    }
  }

  private void bytes(Metric metric, long bytes) {
    out.put(metric, bytes);
    out.field(metric.field() + "_human", MemoryStats.human(bytes));
  }

  private static String decimals(String format, double value) {
    return String.format(Locale.ROOT, format, value);
  }

  private void server() {
    long uptime = sources.metrics().uptimeMillis(context.clock().nanos()) / 1000;
    long micros = context.clock().micros();
    out.field("redis_version", Version.REDIS);
    out.field("redis_git_sha1", "00000000");
    out.field("redis_git_dirty", 0);
    String build = Integer.toHexString(Version.text().hashCode());
    String mode = settings.isSharded() ? "cluster" : "standalone";
    out.field("redis_build_id", build);
    out.field("redis_mode", mode);
    instanceInfo(build, mode);
    out.field("hydrion_version", Version.text());
    out.field("hydrion_commit", Version.commit());
    out.field("os", ProcessStats.systemName());
    out.field("arch_bits", 64);
    out.field("monotonic_clock", "System.nanoTime");
    transport();
    out.field("atomicvar_api", "java-varhandle");
    out.field("java_version", System.getProperty("java.runtime.version"));
    out.field("java_vm", System.getProperty("java.vm.name"));
    out.put(Metric.PROCESS_ID, ProcessHandle.current().pid());
    out.field(
        "process_supervised", Systemd.find(settings.get(SUPERVISED)) == null ? "no" : "systemd");
    out.field("run_id", sources.runId());
    out.field("tcp_port", settings.get(settings.get(PORT) == 0 ? TLS_PORT : PORT));
    out.field("server_time_usec", micros);
    out.put(Metric.UPTIME_IN_SECONDS, uptime);
    out.field("uptime_in_days", uptime / 86400);
    out.put(Metric.HZ, settings.get(HZ));
    out.put(Metric.CONFIGURED_HZ, settings.get(HZ));
    out.field("lru_clock", micros / 1_000_000 & 0xffffff);
    out.field("executable", ProcessHandle.current().info().command().orElse("java"));
    Path file = settings.file();
    out.field("config_file", file == null ? "" : file);
    out.field("io_threads", settings.ioThreads());
    out.put(Metric.IO_THREADS_ACTIVE, settings.ioThreads() > 1 ? 1 : 0);
    long shutdownMillis = sources.replication().replicas().shutdownMillisLeft();
    if (shutdownMillis >= 0) {
      out.field("shutdown_in_milliseconds", shutdownMillis);
    }
    out.field("availability_zone", settings.get(CLUSTER_ZONE));
    listeners();
    out.field("shards", context.keyspace().stripeCount());
    out.field("shards_max", context.keyspace().shardCount());
  }

  private void instanceInfo(String build, String mode) {
    out.sample(
        Metric.INSTANCE_INFO,
        1,
        "role",
        sources.replication().roleName(),
        "redis_version",
        Version.REDIS,
        "redis_build_id",
        build,
        "redis_mode",
        mode,
        "os",
        ProcessStats.systemName(),
        "maxmemory_policy",
        settings.text(MAXMEMORY_POLICY),
        "tcp_port",
        settings.text(PORT),
        "run_id",
        sources.runId(),
        "process_id",
        Long.toString(ProcessHandle.current().pid()),
        "master_replid",
        sources.replication().history().ids().id());
  }

  private void listeners() {
    int number = 0;
    String addresses = ",bind=" + String.join(",bind=", settings.get(BIND));
    if (settings.get(PORT) != 0) {
      out.field("listener" + number++, "name=tcp" + addresses + ",port=" + settings.get(PORT));
    }
    String path = settings.getOrNull(UNIXSOCKET);
    if (path != null && !path.isEmpty()) {
      out.field("listener" + number++, "name=unix,bind=" + path);
    }
    if (settings.get(TLS_PORT) != 0) {
      out.field("listener" + number, "name=tls" + addresses + ",port=" + settings.get(TLS_PORT));
    }
  }

  private void tls() {
    Tls.Certificates loaded = sources.tls().certificates();
    certificate(
        "tls_server_cert_serial", Metric.TLS_SERVER_CERT_EXPIRES_IN_SECONDS, loaded.server());
    certificate(
        "tls_client_cert_serial", Metric.TLS_CLIENT_CERT_EXPIRES_IN_SECONDS, loaded.client());
    certificate("tls_ca_cert_serial", Metric.TLS_CA_CERT_EXPIRES_IN_SECONDS, loaded.authority());
  }

  private void certificate(
      String serialField, Metric expiry, @Nullable X509Certificate certificate) {
    if (certificate == null) {
      out.field(serialField, "none");
      // INFO only: a Prometheus sample of 0 would trigger expiry alerts.
      out.field(expiry.field(), 0);
      return;
    }
    String serial = Bytes.upper(certificate.getSerialNumber().toString(16));
    out.field(serialField, serial.length() % 2 == 0 ? serial : "0" + serial);
    long millis = certificate.getNotAfter().toInstant().toEpochMilli() - context.clock().millis();
    out.put(expiry, Math.max(0, millis / 1000));
  }

  private void transport() {
    out.field("multiplexing_api", Bytes.lower(Transports.of(settings.get(TRANSPORT)).name()));
    String reason = Transports.fallbackReason(settings.get(TRANSPORT));
    if (reason != null) {
      out.field("multiplexing_fallback_reason", reason);
    }
  }

  /** Counts the clients whose SHUTDOWN waits for replicas. Only then are all clients visited. */
  private long clientsInShutdown() {
    return sources.replication().replicas().shutdownMillisLeft() < 0
        ? 0
        : context.sessions().all().stream().filter(InfoSections::awaitsShutdown).count();
  }

  private static boolean awaitsShutdown(Session session) {
    CommandSpec last = session.activity().lastCommand();
    return session.waiting().isServedInBackground()
        && last != null
        && last.name().equals("shutdown");
  }

  private void clients() {
    Sessions sessions = context.sessions();
    long replicas =
        sources.replication().replicas().connected().stream()
            .filter(replica -> sessions.find(replica.session().id()) != null)
            .count();
    long blocked =
        clientsInShutdown() + sources.pause().postponedCount() + context.waiters().size();
    out.put(Metric.CONNECTED_CLIENTS, sessions.size() - replicas);
    out.field("cluster_connections", 0);
    out.put(Metric.MAXCLIENTS, settings.get(MAXCLIENTS));
    out.put(Metric.CLIENT_RECENT_MAX_INPUT_BUFFER, sessions.inputBytesMax());
    out.put(Metric.CLIENT_RECENT_MAX_OUTPUT_BUFFER, sessions.outputBytesMax());
    out.put(Metric.BLOCKED_CLIENTS, blocked);
    out.put(Metric.TRACKING_CLIENTS, context.tracking().clients());
    out.put(Metric.PUBSUB_CLIENTS, context.pubSub().clients());
    out.put(Metric.WATCHING_CLIENTS, context.watches().clients());
    out.put(Metric.CLIENTS_IN_TIMEOUT_TABLE, context.waiters().timed().size());
    out.put(Metric.CLIENTS_WAITING_FOR_MEMORY, context.budget().work().waiting());
    out.put(Metric.TOTAL_WATCHED_KEYS, context.watches().distinctKeys());
    out.put(Metric.TOTAL_BLOCKING_KEYS, context.waiters().keys());
    out.put(Metric.TOTAL_BLOCKING_KEYS_ON_NOKEY, context.waiters().keysOfGroups());
  }

  private void memory() {
    MemoryStats memory = MemoryStats.of(sources);
    bytes(Metric.USED_MEMORY, memory.used());
    bytes(Metric.USED_MEMORY_RSS, memory.rss());
    bytes(Metric.USED_MEMORY_PEAK, memory.peak());
    out.field("used_memory_peak_perc", decimals("%.2f%%", memory.peakPercent()));
    out.put(Metric.USED_MEMORY_OVERHEAD, memory.overhead());
    out.put(Metric.USED_MEMORY_STARTUP, 0);
    out.put(Metric.USED_MEMORY_DATASET, memory.dataset());
    out.field("used_memory_dataset_perc", decimals("%.2f%%", memory.datasetPercent()));
    out.put(Metric.ALLOCATOR_ALLOCATED, memory.used());
    out.put(Metric.ALLOCATOR_ACTIVE, memory.active());
    out.put(Metric.ALLOCATOR_RESIDENT, memory.resident());
    out.field("allocator_muzzy", 0);
    bytes(Metric.TOTAL_SYSTEM_MEMORY, ProcessStats.machineBytes());
    scripts();
    bytes(Metric.MAXMEMORY, settings.get(MAXMEMORY));
    out.field("maxmemory_policy", settings.text(MAXMEMORY_POLICY));
    out.put(Metric.ALLOCATOR_FRAG_RATIO, decimals("%.2f", memory.fragmentation()));
    out.put(Metric.ALLOCATOR_FRAG_BYTES, memory.active() - memory.used());
    out.put(Metric.ALLOCATOR_RSS_RATIO, decimals("%.2f", memory.residentRatio()));
    out.put(Metric.ALLOCATOR_RSS_BYTES, memory.resident() - memory.active());
    out.field("rss_overhead_ratio", decimals("%.2f", memory.rssRatio()));
    out.field("rss_overhead_bytes", memory.rss() - memory.resident());
    out.put(Metric.MEM_FRAGMENTATION_RATIO, decimals("%.2f", memory.totalRatio()));
    out.put(Metric.MEM_FRAGMENTATION_BYTES, memory.rss() - memory.used());
    long changes = sources.replication().history().memory();
    MemoryBudget budget = context.budget();
    out.put(Metric.MEM_NOT_COUNTED_FOR_EVICT, Math.max(0, budget.used() - budget.data()));
    out.put(Metric.MEM_REPLICATION_BACKLOG, changes);
    out.put(Metric.MEM_TOTAL_REPLICATION_BUFFERS, changes);
    out.field("mem_replica_full_sync_buffer", 0);
    out.put(Metric.MEM_CLIENTS_SLAVES, 0);
    out.put(Metric.MEM_CLIENTS_NORMAL, memory.clients());
    out.put(Metric.MEM_CLUSTER_LINKS, 0);
    out.put(Metric.MEM_AOF_BUFFER, budget.bytes(Part.LOG));
    out.field("mem_allocator", "hydrion-arena");
    out.field("mem_overhead_db_hashtable_rehashing", 0);
    out.put(Metric.ACTIVE_DEFRAG_RUNNING, sources.reclaimer().isDefragmenting() ? 1 : 0);
    out.put(Metric.LAZYFREE_PENDING_OBJECTS, 0);
    out.put(Metric.LAZYFREED_OBJECTS, totals.lazyFreed() + context.telemetry().errors().dropped());
    out.put(Metric.MAXMEMORY_EFFECTIVE, budget.limit());
    out.put(Metric.WORK_MEMORY_LIMIT, budget.work().limit());
    Runtime heap = Runtime.getRuntime();
    out.field("heap_used", heap.totalMemory() - heap.freeMemory());
    out.field("heap_committed", heap.totalMemory());
    out.field("heap_max", heap.maxMemory());
    MemoryUsage other = ManagementFactory.getMemoryMXBean().getNonHeapMemoryUsage();
    out.field("non_heap_used", other.getUsed());
    out.field("non_heap_committed", other.getCommitted());
  }

  private void defragmentation() {
    Reclaimer reclaimer = sources.reclaimer();
    Defragmenter.Counts counts = reclaimer.defragCounts();
    out.put(Metric.ACTIVE_DEFRAG_HITS, counts.hits());
    out.put(Metric.ACTIVE_DEFRAG_MISSES, counts.misses());
    out.put(Metric.ACTIVE_DEFRAG_KEY_HITS, counts.keyHits());
    out.put(Metric.ACTIVE_DEFRAG_KEY_MISSES, counts.keyMisses());
    out.field("total_active_defrag_time", reclaimer.totalDefragMillis());
    out.field("current_active_defrag_time", reclaimer.currentDefragMillis());
  }

  private void scripts() {
    Scripts scripts = sources.scripts();
    Functions functions = scripts.functions();
    out.put(Metric.USED_MEMORY_LUA, scripts.dataBytes());
    out.put(Metric.USED_MEMORY_VM_EVAL, scripts.dataBytes());
    out.field("used_memory_lua_human", MemoryStats.human(scripts.dataBytes()));
    out.put(Metric.USED_MEMORY_SCRIPTS_EVAL, scripts.codeBytes());
    out.put(Metric.NUMBER_OF_CACHED_SCRIPTS, scripts.count());
    out.put(Metric.NUMBER_OF_FUNCTIONS, functions.count());
    out.put(Metric.NUMBER_OF_LIBRARIES, functions.libraries().size());
    out.put(Metric.USED_MEMORY_VM_FUNCTIONS, functions.dataBytes());
    bytes(Metric.USED_MEMORY_VM_TOTAL, scripts.dataBytes() + functions.dataBytes());
    out.put(Metric.USED_MEMORY_FUNCTIONS, functions.codeBytes());
    bytes(Metric.USED_MEMORY_SCRIPTS, scripts.codeBytes() + functions.codeBytes());
  }

  private void persistence() {
    RdbSaver rdbSaver = sources.persistence().rdbSaver();
    RdbSaver.Stats saves = rdbSaver.stats();
    DatasetLoader loading = sources.persistence().loading();
    SnapshotService snapshots = sources.persistence().snapshots();
    out.put(Metric.LOADING, loading.isRunning() ? 1 : 0);
    out.put(Metric.ASYNC_LOADING, sources.persistence().loading().isCopying() ? 1 : 0);
    out.field("current_cow_peak", snapshots.bytesBeforeChanges());
    out.field("current_cow_size", snapshots.bytesBeforeChanges());
    out.field("current_cow_size_age", 0);
    long keys = snapshots.keysToTake();
    out.field(
        "current_fork_perc",
        decimals("%.2f", keys == 0 ? 0 : Math.min(100, 100.0 * snapshots.keysTaken() / keys)));
    out.field("current_save_keys_processed", snapshots.keysTaken());
    out.field("current_save_keys_total", keys);
    out.put(Metric.RDB_CHANGES_SINCE_LAST_SAVE, rdbSaver.changes());
    out.put(Metric.RDB_BGSAVE_IN_PROGRESS, rdbSaver.isRunning() || snapshots.isCopying() ? 1 : 0);
    out.put(Metric.RDB_LAST_SAVE_TIME, saves.lastSaveSeconds());
    out.status(Metric.RDB_LAST_BGSAVE_STATUS, saves.lastWorked());
    out.put(Metric.RDB_LAST_BGSAVE_TIME_SEC, saves.lastTookSeconds());
    out.put(Metric.RDB_CURRENT_BGSAVE_TIME_SEC, secondsSince(saves.beganSeconds()));
    out.put(Metric.RDB_SAVES, saves.saves());
    out.put(Metric.RDB_LAST_COW_SIZE, saves.bytesBeforeChanges());
    out.put(Metric.RDB_LAST_LOAD_KEYS_EXPIRED, loading.keysExpired());
    out.put(Metric.RDB_LAST_LOAD_KEYS_LOADED, loading.keysLoaded());
    log();
    out.put(Metric.MODULE_FORK_IN_PROGRESS, 0);
    out.put(Metric.MODULE_FORK_LAST_COW_SIZE, 0);
    if (sources.persistence().durability().isWanted()) {
      logSizes(sources.persistence().durability().log());
    }
    if (loading.isRunning()) {
      out.field("loading_start_time", loading.beganSeconds());
      out.field("loading_total_bytes", loading.totalBytes());
      out.field("loading_rdb_used_mem", loading.writerMemory());
      out.field("loading_loaded_bytes", loading.loadedBytes());
      double share = 100.0 * loading.loadedBytes() / Math.max(1, loading.totalBytes());
      out.field("loading_loaded_perc", decimals("%.2f", share));
      out.field("loading_eta_seconds", loading.secondsLeft());
    }
  }

  private void log() {
    AppendLogService durability = sources.persistence().durability();
    AofRewriter aofRewriter = sources.persistence().durability().aofRewriter();
    AofRewriter.Stats rewrites = aofRewriter.stats();
    out.put(Metric.AOF_ENABLED, durability.isWanted() ? 1 : 0);
    out.put(Metric.AOF_REWRITE_IN_PROGRESS, aofRewriter.isRunning() ? 1 : 0);
    out.put(Metric.AOF_REWRITE_SCHEDULED, aofRewriter.isScheduled() ? 1 : 0);
    out.put(Metric.AOF_LAST_REWRITE_TIME_SEC, rewrites.lastTookSeconds());
    out.put(Metric.AOF_CURRENT_REWRITE_TIME_SEC, secondsSince(rewrites.beganSeconds()));
    out.status(Metric.AOF_LAST_BGREWRITE_STATUS, rewrites.lastWorked());
    out.field("aof_rewrites", rewrites.rewrites());
    out.field("aof_rewrites_consecutive_failures", rewrites.failures());
    out.status(Metric.AOF_LAST_WRITE_STATUS, durability.failure() == null);
    out.put(Metric.AOF_LAST_COW_SIZE, rewrites.bytesBeforeChanges());
  }

  /** Reports the append log's sizes, which are 0 until it has been started. */
  private void logSizes(@Nullable AppendLog log) {
    out.put(Metric.AOF_CURRENT_SIZE, log == null ? 0 : log.directory().size());
    out.put(Metric.AOF_BASE_SIZE, log == null ? 0 : log.directory().baseSize());
    out.put(
        Metric.AOF_PENDING_REWRITE,
        sources.persistence().durability().aofRewriter().isScheduled() ? 1 : 0);
    out.put(
        Metric.AOF_BUFFER_LENGTH, log == null ? 0 : log.appendedPosition() - log.writtenPosition());
    out.put(Metric.AOF_PENDING_BIO_FSYNC, log != null && log.isSyncing() ? 1 : 0);
    out.put(Metric.AOF_DELAYED_FSYNC, log == null ? 0 : log.delayedSyncs());
  }

  private long secondsSince(long seconds) {
    return seconds < 0 ? -1 : context.clock().millis() / 1000 - seconds;
  }

  private void stats() {
    InstantaneousMetrics now = sources.metrics();
    out.put(Metric.TOTAL_CONNECTIONS_RECEIVED, context.sessions().received());
    out.put(Metric.TOTAL_COMMANDS_PROCESSED, totals.commands());
    out.field("instantaneous_ops_per_sec", Math.round(now.perSecond(Counter.COMMANDS)));
    out.put(Metric.TOTAL_NET_INPUT_BYTES, totals.netInputBytes());
    out.put(Metric.TOTAL_NET_OUTPUT_BYTES, totals.netOutputBytes());
    out.put(Metric.TOTAL_NET_REPL_INPUT_BYTES, sources.replication().receivedBytes());
    out.put(Metric.TOTAL_NET_REPL_OUTPUT_BYTES, sources.replication().replicas().sentBytes());
    out.field(
        "instantaneous_input_kbps", decimals("%.2f", now.perSecond(Counter.INPUT_BYTES) / 1024));
    out.field(
        "instantaneous_output_kbps", decimals("%.2f", now.perSecond(Counter.OUTPUT_BYTES) / 1024));
    out.field("instantaneous_input_repl_kbps", "0.00");
    out.field("instantaneous_output_repl_kbps", "0.00");
    out.put(Metric.REJECTED_CONNECTIONS, context.sessions().rejected());
    Replicas replicas = sources.replication().replicas();
    out.put(Metric.SYNC_FULL, replicas.copied());
    out.put(Metric.SYNC_PARTIAL_OK, replicas.resumed());
    out.put(Metric.SYNC_PARTIAL_ERR, replicas.refused());
    out.put(Metric.EXPIRED_SUBKEYS, totals.expiredFields());
    out.put(Metric.EXPIRED_KEYS, totals.expiredKeys());
    out.put(Metric.EXPIRED_STALE_PERC, "0.00");
    out.put(Metric.EXPIRED_TIME_CAP_REACHED_COUNT, sources.expiry().timeCapReached());
    out.put(Metric.EXPIRE_CYCLE_CPU_MILLISECONDS, sources.expiry().nanos() / 1_000_000);
    out.put(Metric.EVICTED_KEYS, sources.eviction().evictedKeys());
    out.put(Metric.BLESSED_KEYS, context.keyspace().sum(keys -> keys.blessed(false)));
    out.put(Metric.EVICTED_CLIENTS, context.clientMemory().evictedClients());
    out.put(Metric.EVICTED_UNAUTHENTICATED_CLIENTS, context.clientMemory().logins().closedCount());
    out.put(Metric.EVICTED_SCRIPTS, sources.scripts().evicted());
    out.put(Metric.TOTAL_EVICTION_EXCEEDED_TIME, now.exceededMillis());
    out.put(Metric.CURRENT_EVICTION_EXCEEDED_TIME, now.exceededNowMillis());
    out.put(Metric.KEYSPACE_HITS, totals.keyspaceHits());
    out.put(Metric.KEYSPACE_MISSES, totals.keyspaceMisses());
    out.put(Metric.PUBSUB_CHANNELS, context.pubSub().size(PubSub.Kind.CHANNEL));
    out.put(Metric.PUBSUB_PATTERNS, context.pubSub().size(PubSub.Kind.PATTERN));
    out.put(Metric.PUBSUBSHARD_CHANNELS, context.pubSub().size(PubSub.Kind.SHARD_CHANNEL));
    out.field("latest_fork_usec", 0);
    out.field("total_forks", sources.persistence().snapshots().begunInBackground());
    out.put(Metric.MIGRATE_CACHED_SOCKETS, 0);
    out.put(Metric.SLAVE_EXPIRES_TRACKED_KEYS, 0);
    defragmentation();
    out.put(Metric.TRACKING_TOTAL_KEYS, context.tracking().keys());
    out.put(Metric.TRACKING_TOTAL_ITEMS, context.tracking().items());
    out.put(Metric.TRACKING_TOTAL_PREFIXES, context.tracking().prefixes());
    out.put(Metric.TRACKING_EVICTED_KEYS, context.tracking().evictedKeys());
    out.put(Metric.TRACKING_OVERFLOWS, context.tracking().overflows());
    out.put(Metric.UNEXPECTED_ERROR_REPLIES, context.telemetry().errors().unexpected());
    out.put(Metric.TOTAL_ERROR_REPLIES, context.telemetry().errors().total());
    out.put(Metric.DUMP_PAYLOAD_SANITIZATIONS, 0);
    out.put(Metric.TOTAL_READS_PROCESSED, totals.reads());
    out.put(Metric.TOTAL_WRITES_PROCESSED, totals.writes());
    out.put(Metric.IO_THREADED_READS_PROCESSED, totals.reads());
    out.put(Metric.IO_THREADED_WRITES_PROCESSED, totals.writes());
    out.put(Metric.CLIENT_QUERY_BUFFER_LIMIT_DISCONNECTIONS, context.sessions().closedForInput());
    out.put(Metric.CLIENT_OUTPUT_BUFFER_LIMIT_DISCONNECTIONS, context.sessions().closedForOutput());
    out.put(Metric.REPLY_BUFFER_SHRINKS, 0);
    out.put(Metric.REPLY_BUFFER_EXPANDS, 0);
    double cycles = now.perSecond(Counter.CYCLES);
    double nanos = now.perSecond(Counter.CYCLE_NANOS);
    out.field("eventloop_cycles", totals.cycles());
    out.field("eventloop_duration_sum", totals.cycleNanos() / 1000);
    out.field("eventloop_duration_cmd_sum", totals.commandNanos() / 1000);
    out.field("instantaneous_eventloop_cycles_per_sec", Math.round(cycles));
    out.field(
        "instantaneous_eventloop_duration_usec", Math.round(nanos / Math.max(1, cycles) / 1000));
    AclLog refused = context.users().log();
    out.field("acl_access_denied_auth", refused.count(Denial.Reason.AUTH));
    out.field("acl_access_denied_cmd", refused.count(Denial.Reason.COMMAND));
    out.field("acl_access_denied_key", refused.count(Denial.Reason.KEY));
    out.field("acl_access_denied_channel", refused.count(Denial.Reason.CHANNEL));
    out.field("acl_access_denied_db", refused.count(Denial.Reason.DATABASE));
    limitsAndAudit();
  }

  private void limitsAndAudit() {
    out.put(Metric.REJECTED_CONNECTIONS_IP_FILTER, context.sessions().denied());
    out.put(Metric.REJECTED_CONNECTIONS_PER_IP, context.sessions().overLimitPerIp());
    out.put(Metric.RATE_LIMITED_COMMANDS, context.rateLimiter().refused());
    out.put(Metric.DELAYED_LOGINS, context.logins().delayed());
    AuditLog.Status audit = context.audit().status();
    out.put(Metric.AUDIT_RECORDS_WRITTEN, audit.written());
    out.put(Metric.AUDIT_RECORDS_SUPPRESSED, audit.suppressed());
    out.put(Metric.AUDIT_RECORDS_LOST, audit.lost());
    out.status(Metric.AUDIT_LAST_WRITE_STATUS, audit.isWritable());
  }

  /** Reports the troubleshooting metrics that only {@code INFO debug} shows. */
  private void debug() {
    AppendLog log = sources.persistence().durability().log();
    out.field("eventloop_duration_aof_sum", log == null ? 0 : log.writingNanos() / 1000);
    out.field("eventloop_duration_cron_sum", sources.cronNanos().getAsLong() / 1000);
    out.field("eventloop_duration_max", totals.cycleNanosMax() / 1000);
    out.field("eventloop_cmd_per_cycle_max", totals.cycleCommandsMax());
  }

  private void threads() {
    for (StatsCollector.IoThread t : context.telemetry().counters().ioThreads()) {
      String reads = ",reads=" + t.reads() + ",writes=" + t.writes();
      out.field(
          "io_thread_" + t.number(), "clients=" + context.sessions().onThread(t.number()) + reads);
    }
  }

  private void cpu() {
    ProcessStats.CpuTime all = ProcessStats.cpuTime();
    ProcessStats.CpuTime io = ProcessStats.cpuTimeOfThreads("hydrion-io");
    out.put(Metric.USED_CPU_SYS, decimals("%.6f", all.system()));
    out.put(Metric.USED_CPU_USER, decimals("%.6f", all.user()));
    out.put(Metric.USED_CPU_SYS_CHILDREN, "0.000000");
    out.put(Metric.USED_CPU_USER_CHILDREN, "0.000000");
    out.put(Metric.USED_CPU_SYS_MAIN_THREAD, decimals("%.6f", io.system()));
    out.put(Metric.USED_CPU_USER_MAIN_THREAD, decimals("%.6f", io.user()));
  }

  private void module(ModuleInfo module) {
    String rest = ",api=1,filters=0,usedby=[],using=[],options=[]";
    out.field("module", "name=" + module.name() + ",ver=" + module.version() + rest);
  }

  private void errorStats(String code, Number count) {
    out.field("errorstat_" + code.replace(':', '_').replace('#', '_'), "count=" + count);
    out.sample(Metric.ERRORS_TOTAL, count, "err", code);
  }

  private void commandStats() {
    for (CommandSpec command : context.commands().all()) {
      long calls = totals.calls(command);
      long rejected = totals.rejected(command);
      if (calls > 0 || rejected > 0) {
        long micros = totals.nanos(command) / 1000;
        String[] labels = {"cmd", command.fullName()};
        out.sample(Metric.COMMANDS_TOTAL, calls, labels);
        out.sample(Metric.COMMANDS_DURATION_SECONDS_TOTAL, decimals("%.6f", micros / 1e6), labels);
        out.sample(Metric.COMMANDS_REJECTED_CALLS_TOTAL, rejected, labels);
        out.sample(Metric.COMMANDS_FAILED_CALLS_TOTAL, totals.failed(command), labels);
        out.field(
            "cmdstat_" + command.fullName(),
            "calls="
                + calls
                + ",usec="
                + micros
                + ",usec_per_call="
                + decimals("%.2f", calls == 0 ? 0 : (double) micros / calls)
                + ",rejected_calls="
                + rejected
                + ",failed_calls="
                + totals.failed(command));
      }
    }
  }

  private void latencyStats() {
    if (!settings.get(LATENCY_TRACKING)) {
      return;
    }
    for (CommandSpec command : context.commands().all()) {
      LatencyHistogram counts = totals.latencies(command);
      if (counts != null) {
        out.field(
            "latency_percentiles_usec_" + command.fullName(),
            percentiles(command.fullName(), counts));
        out.totals(
            Metric.LATENCY_PERCENTILES_USEC,
            totals.nanos(command) / 1000,
            totals.calls(command),
            "cmd",
            command.fullName());
        histogram(command, counts);
      }
    }
  }

  private void histogram(CommandSpec command, LatencyHistogram counts) {
    Metric metric = Metric.COMMANDS_LATENCIES_USEC;
    String name = command.fullName();
    counts.atFixedBounds(
        (micros, calls) -> out.bucket(metric, calls, "cmd", name, "le", Long.toString(micros)));
    out.bucket(metric, counts.total(), "cmd", name, "le", "+Inf");
    out.totals(metric, totals.nanos(command) / 1000, counts.total(), "cmd", name);
  }

  private String percentiles(String command, LatencyHistogram counts) {
    StringBuilder all = new StringBuilder();
    for (double percent : settings.get(LATENCY_TRACKING_INFO_PERCENTILES)) {
      String name = decimals("%.6f", percent).replaceAll("\\.?0+$", "");
      all.append(all.isEmpty() ? "p" : ",p").append(name).append('=');
      String micros = decimals("%.3f", counts.percentileNanos(percent) / 1000.0);
      all.append(micros);
      out.sample(Metric.LATENCY_PERCENTILES_USEC, micros, "cmd", command, "quantile", name);
    }
    return all.toString();
  }

  private void keyspace() {
    Keyspace keyspace = context.keyspace();
    for (int db = 0; db < keyspace.databases(); db++) {
      long keys = keyspace.size(db);
      if (keys > 0 && isVisible.test(db)) {
        long expires = keyspace.expiring(db);
        long ttl = expires == 0 ? 0 : averageTtl(keyspace, db);
        String ofKeys = "keys=" + keys + ",expires=" + expires + ",avg_ttl=" + ttl;
        out.field("db" + db, ofKeys + ",subexpiry=" + keyspace.fieldExpiring(db));
        out.sample(Metric.DB_KEYS, keys, "db", "db" + db);
        out.sample(Metric.DB_KEYS_EXPIRING, expires, "db", "db" + db);
        out.sample(Metric.DB_AVG_TTL_SECONDS, decimals("%.6f", ttl / 1e3), "db", "db" + db);
      }
    }
  }

  /** Reports the distribution of value sizes for each type. */
  private void keySizes() {
    for (int db = 0; db < context.keyspace().databases(); db++) {
      if (!isVisible.test(db)) {
        continue;
      }
      String prefix = "db" + db + "_distrib_";
      keySizes(prefix + "strings_sizes", db, ValueType.STRING);
      keySizes(prefix + "lists_items", db, ValueType.LIST);
      keySizes(prefix + "sets_items", db, ValueType.SET);
      keySizes(prefix + "zsets_items", db, ValueType.SORTED_SET);
      keySizes(prefix + "hashes_items", db, ValueType.HASH);
    }
  }

  private void keySizes(String name, int db, ValueType type) {
    long[] sizes = context.keyspace().sizes(db, type);
    StringJoiner all = new StringJoiner(",");
    for (int i = 0; i < sizes.length; i++) {
      if (sizes[i] > 0) {
        all.add(MemoryStats.powerOfTwo(i - 1) + "=" + sizes[i]);
      }
    }
    if (all.length() > 0) {
      out.field(name, all);
    }
  }

  /** Estimates the average remaining time to live of keys with an expiry, in ms, from a sample. */
  private long averageTtl(Keyspace keyspace, int db) {
    Entry entry = new Entry();
    long sum = 0;
    long samples = 0;
    for (int i = 0; i < keyspace.shardCount(); i++) {
      Shard shard = keyspace.shard(i);
      // Skip locked shards. Waiting could deadlock, because INFO inside EXEC may already hold other
      // shard locks.
      if (!shard.tryLock()) {
        continue;
      }
      try {
        @Nullable Partition partition = shard.partition(db);
        for (int s = 0; partition != null && s < TTL_SAMPLES; s++) {
          if (!partition.scanner().random(entry, ThreadLocalRandom.current(), true)) {
            break;
          }
          sum += Math.max(0, entry.expireAt() - context.clock().millis());
          samples++;
        }
      } finally {
        shard.unlock();
      }
    }
    return samples == 0 ? 0 : sum / samples;
  }
}
