package io.hydrion.command.info;

import static io.hydrion.config.Directives.BIND;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.HZ;
import static io.hydrion.config.Directives.LATENCY_TRACKING;
import static io.hydrion.config.Directives.LATENCY_TRACKING_INFO_PERCENTILES;
import static io.hydrion.config.Directives.MAXCLIENTS;
import static io.hydrion.config.Directives.MAXMEMORY;
import static io.hydrion.config.Directives.MAXMEMORY_POLICY;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.TRANSPORT;
import static io.hydrion.config.Directives.UNIXSOCKET;

import io.hydrion.acl.AclLog;
import io.hydrion.acl.Denial;
import io.hydrion.command.replication.ReplicationReport;
import io.hydrion.commandspec.CommandSpec;
import io.hydrion.config.Settings;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.eviction.Reclaimer;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.metrics.InstantaneousMetrics;
import io.hydrion.metrics.InstantaneousMetrics.Metric;
import io.hydrion.metrics.LatencyHistogram;
import io.hydrion.metrics.StatsCollector;
import io.hydrion.metrics.StatsSnapshot;
import io.hydrion.persistence.lifecycle.AofRewriter;
import io.hydrion.persistence.lifecycle.AppendLogService;
import io.hydrion.persistence.lifecycle.DatasetLoader;
import io.hydrion.persistence.lifecycle.RdbSaver;
import io.hydrion.persistence.lifecycle.SnapshotService;
import io.hydrion.persistence.log.AppendLog;
import io.hydrion.replication.Replicas;
import io.hydrion.script.Functions;
import io.hydrion.script.Scripts;
import io.hydrion.session.BlockedClient;
import io.hydrion.session.DatabaseKey;
import io.hydrion.session.PubSub;
import io.hydrion.session.Session;
import io.hydrion.store.Defragmenter;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.ValueType;
import io.hydrion.util.Version;
import io.hydrion.util.io.ProcessStats;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryUsage;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.StringJoiner;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/** Writes the sections of INFO. */
final class InfoSections {
  /** The sections in their order. */
  enum Section {
    SERVER,
    CLIENTS,
    MEMORY,
    PERSISTENCE,
    THREADS,
    STATS,
    REPLICATION,
    CPU,
    MODULES,
    COMMANDSTATS,
    ERRORSTATS,
    LATENCYSTATS,
    CLUSTER,
    KEYSPACE,
    KEYSIZES,
    DEBUG
  }

  /** The sections that INFO everything shows. */
  static final Set<Section> ALL = EnumSet.complementOf(EnumSet.of(Section.DEBUG));

  /** The sections that INFO shows by default. */
  static final Set<Section> DEFAULT =
      EnumSet.complementOf(EnumSet.of(Section.COMMANDSTATS, Section.LATENCYSTATS, Section.DEBUG));

  /** How many keys of each shard are sampled to estimate the average time to live. */
  private static final int TTL_SAMPLES = 4;

  private final Request q;
  private final InfoSources sources;
  private final ServerContext environment;
  private final Settings settings;
  private final StatsSnapshot totals;
  private final StringBuilder text = new StringBuilder(8192);

  InfoSections(InfoSources sources, Request request) {
    this.sources = sources;
    environment = sources.environment();
    this.q = request;
    settings = environment.settings();
    totals = environment.observation().counters().totals();
  }

  /** The section with the given lower-case name, if any. */
  static Optional<Section> named(String name) {
    return Arrays.stream(Section.values())
        .filter(section -> section.name().toLowerCase(Locale.ROOT).equals(name))
        .findFirst();
  }

  String text(Set<Section> wanted) {
    for (Section section : Section.values()) {
      if (wanted.contains(section)) {
        if (!text.isEmpty()) {
          text.append("\r\n");
        }
        text.append("# ").append(title(section)).append("\r\n");
        write(section);
      }
    }
    return text.toString();
  }

  private static String title(Section section) {
    String name = section.name();
    return section == Section.CPU
        ? name
        : name.charAt(0) + name.substring(1).toLowerCase(Locale.ROOT);
  }

  private void write(Section section) {
    switch (section) {
      case SERVER -> server();
      case CLIENTS -> clients();
      case MEMORY -> memory();
      case PERSISTENCE -> persistence();
      case THREADS -> threads();
      case STATS -> stats();
      case REPLICATION ->
          new ReplicationReport(environment, sources.replication(), sources.persistence().loading())
              .info(this::line);
      case CPU -> cpu();
      case MODULES -> {}
      case COMMANDSTATS -> commandStats();
      case ERRORSTATS ->
          environment
              .observation()
              .errors()
              .byCode()
              .forEach((c, n) -> line("errorstat_" + c, "count=" + n));
      case LATENCYSTATS -> latencyStats();
      case CLUSTER -> line("cluster_enabled", settings.get(CLUSTER_ENABLED) ? 1 : 0);
      case KEYSPACE -> keyspace();
      case KEYSIZES -> keySizes();
      case DEBUG -> debug();
    }
  }

  private void line(String name, Object value) {
    text.append(name).append(':').append(value).append("\r\n");
  }

  private void zero(String... names) {
    for (String name : names) {
      line(name, 0);
    }
  }

  private void bytes(String name, long bytes) {
    line(name, bytes);
    line(name + "_human", MemoryStats.human(bytes));
  }

  private static String decimals(String format, double value) {
    return String.format(Locale.ROOT, format, value);
  }

  private void server() {
    long uptime = sources.metrics().uptimeMillis(environment.clock().nanos()) / 1000;
    long micros = environment.clock().micros();
    line("redis_version", Version.REDIS);
    line("redis_git_sha1", "00000000");
    line("redis_git_dirty", 0);
    line("redis_build_id", Integer.toHexString(Version.text().hashCode()));
    line("redis_mode", settings.get(CLUSTER_ENABLED) ? "cluster" : "standalone");
    line("hydrion_version", Version.text());
    line("os", ProcessStats.systemName());
    line("arch_bits", 64);
    line("monotonic_clock", "System.nanoTime");
    line("multiplexing_api", transport());
    line("atomicvar_api", "java-varhandle");
    line("java_version", System.getProperty("java.runtime.version"));
    line("java_vm", System.getProperty("java.vm.name"));
    line("process_id", ProcessHandle.current().pid());
    line("process_supervised", "no");
    line("run_id", sources.runId());
    line("tcp_port", settings.get(PORT));
    line("server_time_usec", micros);
    line("uptime_in_seconds", uptime);
    line("uptime_in_days", uptime / 86400);
    line("hz", settings.get(HZ));
    line("configured_hz", settings.get(HZ));
    line("lru_clock", micros / 1_000_000 & 0xffffff);
    line("executable", ProcessHandle.current().info().command().orElse("java"));
    Path file = settings.snapshot().file();
    line("config_file", file == null ? "" : file);
    line("io_threads", settings.ioThreads());
    line("io_threads_active", settings.ioThreads() > 1 ? 1 : 0);
    long shutdownMillis = sources.replication().replicas().shutdownMillisLeft();
    if (shutdownMillis >= 0) {
      line("shutdown_in_milliseconds", shutdownMillis);
    }
    listeners();
    line("shards", environment.keyspace().shardCount());
  }

  private void listeners() {
    int number = 0;
    if (settings.get(PORT) != 0) {
      String addresses = ",bind=" + String.join(",bind=", settings.get(BIND));
      line("listener" + number++, "name=tcp" + addresses + ",port=" + settings.get(PORT));
    }
    String path = settings.getOrNull(UNIXSOCKET);
    if (path != null && !path.isEmpty()) {
      line("listener" + number, "name=unix,bind=" + path);
    }
  }

  private String transport() {
    String wanted = settings.text(TRANSPORT);
    boolean linux = System.getProperty("os.name").equals("Linux");
    return !wanted.equals("auto") ? wanted : linux ? "epoll" : "nio";
  }

  private static boolean awaitsShutdown(Session session) {
    CommandSpec last = session.lastCommand();
    return session.backgroundThread() != null && last != null && last.name().equals("shutdown");
  }

  private void clients() {
    long input = 0;
    long output = 0;
    int blocked = sources.pause().postponedCount();
    int clients = 0;
    int watching = 0;
    for (Session session : environment.sessions().all()) {
      input = Math.max(input, session.queryCapacity);
      output = Math.max(output, session.outputBytesMax);
      clients += session.peer() == Session.Peer.REPLICA ? 0 : 1;
      blocked += session.isBlocked() || awaitsShutdown(session) ? 1 : 0;
      watching += session.watchedKeys() > 0 ? 1 : 0;
    }
    line("connected_clients", clients);
    zero("cluster_connections");
    line("maxclients", settings.get(MAXCLIENTS));
    line("client_recent_max_input_buffer", input);
    line("client_recent_max_output_buffer", output);
    line("blocked_clients", blocked);
    zero("tracking_clients");
    line("pubsub_clients", environment.pubSub().clients());
    line("watching_clients", watching);
    line("clients_in_timeout_table", environment.waiters().timed().size());
    line("total_watched_keys", environment.watches().distinctKeys());
    line("total_blocking_keys", awaitedKeys(false));
    line("total_blocking_keys_on_nokey", awaitedKeys(true));
  }

  /**
   * How many distinct keys clients are blocked on.
   *
   * @param goneToo whether to count only keys whose deletion also ends the wait (XREADGROUP)
   */
  private int awaitedKeys(boolean goneToo) {
    Set<DatabaseKey> keys = new HashSet<>();
    for (Session session : environment.sessions().all()) {
      BlockedClient waiter = session.waiter();
      if (waiter != null && (!goneToo || waiter.command.command().name().equals("xreadgroup"))) {
        keys.addAll(waiter.keys);
      }
    }
    return keys.size();
  }

  private void memory() {
    MemoryStats m = MemoryStats.of(sources);
    bytes("used_memory", m.used());
    bytes("used_memory_rss", m.rss());
    bytes("used_memory_peak", m.peak());
    line("used_memory_peak_perc", decimals("%.2f%%", m.peakPercent()));
    line("used_memory_overhead", m.overhead());
    zero("used_memory_startup");
    line("used_memory_dataset", m.dataset());
    line("used_memory_dataset_perc", decimals("%.2f%%", m.datasetPercent()));
    line("allocator_allocated", m.used());
    line("allocator_active", m.active());
    line("allocator_resident", m.resident());
    zero("allocator_muzzy");
    bytes("total_system_memory", ProcessStats.machineBytes());
    scripts();
    bytes("maxmemory", settings.get(MAXMEMORY));
    line("maxmemory_policy", settings.text(MAXMEMORY_POLICY));
    line("allocator_frag_ratio", decimals("%.2f", m.fragmentation()));
    line("allocator_frag_bytes", m.active() - m.used());
    line("allocator_rss_ratio", decimals("%.2f", m.residentRatio()));
    line("allocator_rss_bytes", m.resident() - m.active());
    line("rss_overhead_ratio", decimals("%.2f", m.rssRatio()));
    line("rss_overhead_bytes", m.rss() - m.resident());
    line("mem_fragmentation_ratio", decimals("%.2f", m.totalRatio()));
    line("mem_fragmentation_bytes", m.rss() - m.used());
    long changes = sources.replication().history().memory();
    MemoryBudget budget = environment.budget();
    line("mem_not_counted_for_evict", Math.max(0, budget.used() - budget.charged()));
    line("mem_replication_backlog", changes);
    line("mem_total_replication_buffers", changes);
    zero("mem_replica_full_sync_buffer", "mem_clients_slaves");
    line("mem_clients_normal", m.clients());
    zero("mem_cluster_links");
    line("mem_aof_buffer", budget.bytes(Part.LOG));
    line("mem_allocator", "hydrion-arena");
    zero("mem_overhead_db_hashtable_rehashing");
    line("active_defrag_running", sources.reclaimer().isDefragmenting() ? 1 : 0);
    zero("lazyfree_pending_objects");
    line("lazyfreed_objects", totals.lazyFreed() + environment.observation().errors().dropped());
    line("maxmemory_effective", budget.limit());
    Runtime heap = Runtime.getRuntime();
    line("heap_used", heap.totalMemory() - heap.freeMemory());
    line("heap_committed", heap.totalMemory());
    line("heap_max", heap.maxMemory());
    MemoryUsage other = ManagementFactory.getMemoryMXBean().getNonHeapMemoryUsage();
    line("non_heap_used", other.getUsed());
    line("non_heap_committed", other.getCommitted());
  }

  private void defragmentation() {
    Reclaimer reclaimer = sources.reclaimer();
    Defragmenter.Counts counts = reclaimer.defragCounts();
    line("active_defrag_hits", counts.hits());
    line("active_defrag_misses", counts.misses());
    line("active_defrag_key_hits", counts.keyHits());
    line("active_defrag_key_misses", counts.keyMisses());
    line("total_active_defrag_time", reclaimer.totalDefragMillis());
    line("current_active_defrag_time", reclaimer.currentDefragMillis());
  }

  private void scripts() {
    Scripts scripts = sources.scripts();
    Functions functions = scripts.functions();
    line("used_memory_lua", scripts.dataBytes());
    line("used_memory_vm_eval", scripts.dataBytes());
    line("used_memory_lua_human", MemoryStats.human(scripts.dataBytes()));
    line("used_memory_scripts_eval", scripts.codeBytes());
    line("number_of_cached_scripts", scripts.count());
    line("number_of_functions", functions.count());
    line("number_of_libraries", functions.libraries().size());
    line("used_memory_vm_functions", functions.dataBytes());
    bytes("used_memory_vm_total", scripts.dataBytes() + functions.dataBytes());
    line("used_memory_functions", functions.codeBytes());
    bytes("used_memory_scripts", scripts.codeBytes() + functions.codeBytes());
  }

  private void persistence() {
    RdbSaver saving = sources.persistence().saving();
    RdbSaver.Stats saves = saving.figures();
    DatasetLoader loading = sources.persistence().loading();
    SnapshotService snapshots = sources.persistence().snapshots();
    line("loading", loading.isRunning() ? 1 : 0);
    line("async_loading", sources.persistence().loading().isCopying() ? 1 : 0);
    line("current_cow_peak", snapshots.bytesBeforeChanges());
    line("current_cow_size", snapshots.bytesBeforeChanges());
    line("current_cow_size_age", 0);
    long keys = snapshots.keysToTake();
    line(
        "current_fork_perc",
        decimals("%.2f", keys == 0 ? 0 : Math.min(100, 100.0 * snapshots.keysTaken() / keys)));
    line("current_save_keys_processed", snapshots.keysTaken());
    line("current_save_keys_total", keys);
    line("rdb_changes_since_last_save", saving.changes());
    line("rdb_bgsave_in_progress", saving.isRunning() || snapshots.isCopying() ? 1 : 0);
    line("rdb_last_save_time", saves.lastSaveSeconds());
    line("rdb_last_bgsave_status", saves.lastWorked() ? "ok" : "err");
    line("rdb_last_bgsave_time_sec", saves.lastTookSeconds());
    line("rdb_current_bgsave_time_sec", secondsSince(saves.beganSeconds()));
    line("rdb_saves", saves.saves());
    line("rdb_last_cow_size", saves.bytesBeforeChanges());
    line("rdb_last_load_keys_expired", loading.keysExpired());
    line("rdb_last_load_keys_loaded", loading.keysLoaded());
    log();
    zero("module_fork_in_progress", "module_fork_last_cow_size");
    if (sources.persistence().durability().isWanted()) {
      logSizes(sources.persistence().durability().log());
    }
    if (loading.isRunning()) {
      line("loading_start_time", loading.beganSeconds());
      line("loading_total_bytes", loading.totalBytes());
      line("loading_rdb_used_mem", loading.writerMemory());
      line("loading_loaded_bytes", loading.loadedBytes());
      double share = 100.0 * loading.loadedBytes() / Math.max(1, loading.totalBytes());
      line("loading_loaded_perc", decimals("%.2f", share));
      line("loading_eta_seconds", loading.secondsLeft());
    }
  }

  private void log() {
    AppendLogService durability = sources.persistence().durability();
    AofRewriter rewriting = sources.persistence().durability().rewriting();
    AofRewriter.Stats rewrites = rewriting.figures();
    line("aof_enabled", durability.isWanted() ? 1 : 0);
    line("aof_rewrite_in_progress", rewriting.isRunning() ? 1 : 0);
    line("aof_rewrite_scheduled", rewriting.isScheduled() ? 1 : 0);
    line("aof_last_rewrite_time_sec", rewrites.lastTookSeconds());
    line("aof_current_rewrite_time_sec", secondsSince(rewrites.beganSeconds()));
    line("aof_last_bgrewrite_status", rewrites.lastWorked() ? "ok" : "err");
    line("aof_rewrites", rewrites.rewrites());
    line("aof_rewrites_consecutive_failures", rewrites.failures());
    line("aof_last_write_status", durability.failure() == null ? "ok" : "err");
    line("aof_last_cow_size", rewrites.bytesBeforeChanges());
  }

  /** The sizes of the log, which are 0 until it has been started. */
  private void logSizes(@Nullable AppendLog log) {
    line("aof_current_size", log == null ? 0 : log.directory().size());
    line("aof_base_size", log == null ? 0 : log.directory().baseSize());
    line(
        "aof_pending_rewrite",
        sources.persistence().durability().rewriting().isScheduled() ? 1 : 0);
    line("aof_buffer_length", log == null ? 0 : log.appendedPosition() - log.writtenPosition());
    line("aof_pending_bio_fsync", log != null && log.isSyncing() ? 1 : 0);
    line("aof_delayed_fsync", log == null ? 0 : log.delayedSyncs());
  }

  private long secondsSince(long seconds) {
    return seconds < 0 ? -1 : environment.clock().millis() / 1000 - seconds;
  }

  private void stats() {
    InstantaneousMetrics now = sources.metrics();
    line("total_connections_received", environment.sessions().received());
    line("total_commands_processed", totals.commands());
    line("instantaneous_ops_per_sec", Math.round(now.perSecond(Metric.COMMANDS)));
    line("total_net_input_bytes", totals.netInputBytes());
    line("total_net_output_bytes", totals.netOutputBytes());
    line("total_net_repl_input_bytes", sources.replication().receivedBytes());
    line("total_net_repl_output_bytes", sources.replication().replicas().sentBytes());
    line("instantaneous_input_kbps", decimals("%.2f", now.perSecond(Metric.INPUT_BYTES) / 1024));
    line("instantaneous_output_kbps", decimals("%.2f", now.perSecond(Metric.OUTPUT_BYTES) / 1024));
    line("instantaneous_input_repl_kbps", "0.00");
    line("instantaneous_output_repl_kbps", "0.00");
    line("rejected_connections", environment.sessions().rejected());
    Replicas replicas = sources.replication().replicas();
    line("sync_full", replicas.copied());
    line("sync_partial_ok", replicas.resumed());
    line("sync_partial_err", replicas.refused());
    line("expired_subkeys", totals.expiredFields());
    line("expired_keys", totals.expiredKeys());
    line("expired_stale_perc", "0.00");
    line("expired_time_cap_reached_count", sources.expiry().timeCapReached());
    line("expire_cycle_cpu_milliseconds", sources.expiry().nanos() / 1_000_000);
    line("evicted_keys", sources.eviction().evictedKeys());
    line("evicted_clients", environment.clientMemory().evictedClients());
    line("evicted_scripts", sources.scripts().evicted());
    line("total_eviction_exceeded_time", now.exceededMs());
    line("current_eviction_exceeded_time", now.exceededNowMs());
    line("keyspace_hits", totals.keyspaceHits());
    line("keyspace_misses", totals.keyspaceMisses());
    line("pubsub_channels", environment.pubSub().size(PubSub.Kind.CHANNEL));
    line("pubsub_patterns", environment.pubSub().size(PubSub.Kind.PATTERN));
    line("pubsubshard_channels", environment.pubSub().size(PubSub.Kind.SHARD_CHANNEL));
    zero("latest_fork_usec");
    line("total_forks", sources.persistence().snapshots().begunInBackground());
    zero("migrate_cached_sockets");
    zero("slave_expires_tracked_keys");
    defragmentation();
    zero("tracking_total_keys", "tracking_total_items");
    zero("tracking_total_prefixes", "unexpected_error_replies");
    line("total_error_replies", environment.observation().errors().total());
    zero("dump_payload_sanitizations");
    line("total_reads_processed", totals.reads());
    line("total_writes_processed", totals.writes());
    line("io_threaded_reads_processed", totals.reads());
    line("io_threaded_writes_processed", totals.writes());
    line("client_query_buffer_limit_disconnections", environment.sessions().closedForInput());
    line("client_output_buffer_limit_disconnections", environment.sessions().closedForOutput());
    zero("reply_buffer_shrinks", "reply_buffer_expands");
    double cycles = now.perSecond(Metric.CYCLES);
    double nanos = now.perSecond(Metric.CYCLE_NANOS);
    line("eventloop_cycles", totals.cycles());
    line("eventloop_duration_sum", totals.cycleNanos() / 1000);
    line("eventloop_duration_cmd_sum", totals.commandNanos() / 1000);
    line("instantaneous_eventloop_cycles_per_sec", Math.round(cycles));
    line("instantaneous_eventloop_duration_usec", Math.round(nanos / Math.max(1, cycles) / 1000));
    AclLog refused = environment.users().log();
    line("acl_access_denied_auth", refused.count(Denial.Reason.AUTH));
    line("acl_access_denied_cmd", refused.count(Denial.Reason.COMMAND));
    line("acl_access_denied_key", refused.count(Denial.Reason.KEY));
    line("acl_access_denied_channel", refused.count(Denial.Reason.CHANNEL));
  }

  /** Figures for finding faults, which only INFO debug shows. */
  private void debug() {
    AppendLog log = sources.persistence().durability().log();
    line("eventloop_duration_aof_sum", log == null ? 0 : log.writingNanos() / 1000);
    line("eventloop_duration_cron_sum", sources.expiry().nanos() / 1000);
    line("eventloop_duration_max", totals.cycleNanosMax() / 1000);
    line("eventloop_cmd_per_cycle_max", totals.cycleCommandsMax());
  }

  private void threads() {
    Map<Integer, Integer> clients = new HashMap<>();
    for (Session session : environment.sessions().all()) {
      clients.merge(session.outlet().ioThread(), 1, Integer::sum);
    }
    for (StatsCollector.IoThread t : environment.observation().counters().ioThreads()) {
      String reads = ",reads=" + t.reads() + ",writes=" + t.writes();
      line("io_thread_" + t.number(), "clients=" + clients.getOrDefault(t.number(), 0) + reads);
    }
  }

  private void cpu() {
    ProcessStats.CpuTime all = ProcessStats.cpuTime();
    ProcessStats.CpuTime io = ProcessStats.cpuTimeOfThreads("hydrion-io");
    line("used_cpu_sys", decimals("%.6f", all.system()));
    line("used_cpu_user", decimals("%.6f", all.user()));
    line("used_cpu_sys_children", "0.000000");
    line("used_cpu_user_children", "0.000000");
    line("used_cpu_sys_main_thread", decimals("%.6f", io.system()));
    line("used_cpu_user_main_thread", decimals("%.6f", io.user()));
  }

  private void commandStats() {
    for (CommandSpec command : environment.commands().all()) {
      long calls = totals.calls(command);
      long rejected = totals.rejected(command);
      if (calls > 0 || rejected > 0) {
        long micros = totals.nanos(command) / 1000;
        line(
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
    for (CommandSpec command : environment.commands().all()) {
      LatencyHistogram counts = totals.latencies(command);
      if (counts != null) {
        line("latency_percentiles_usec_" + command.fullName(), percentiles(counts));
      }
    }
  }

  private String percentiles(LatencyHistogram counts) {
    StringBuilder all = new StringBuilder();
    for (double percent : settings.get(LATENCY_TRACKING_INFO_PERCENTILES)) {
      String name = decimals("%.6f", percent).replaceAll("\\.?0+$", "");
      all.append(all.isEmpty() ? "p" : ",p").append(name).append('=');
      all.append(decimals("%.3f", counts.percentileNs(percent) / 1000.0));
    }
    return all.toString();
  }

  private void keyspace() {
    Keyspace keyspace = environment.keyspace();
    for (int db = 0; db < keyspace.databases(); db++) {
      long keys = keyspace.size(db);
      if (keys > 0) {
        long expires = keyspace.expiring(db);
        long ttl = expires == 0 ? 0 : averageTtl(keyspace, db);
        String ofKeys = "keys=" + keys + ",expires=" + expires + ",avg_ttl=" + ttl;
        line("db" + db, ofKeys + ",subexpiry=" + keyspace.fieldExpiring(db));
      }
    }
  }

  /** How many values there are of each size, by type. */
  private void keySizes() {
    for (int db = 0; db < environment.keyspace().databases(); db++) {
      String prefix = "db" + db + "_distrib_";
      keySizes(prefix + "strings_sizes", db, ValueType.STRING);
      keySizes(prefix + "lists_items", db, ValueType.LIST);
      keySizes(prefix + "sets_items", db, ValueType.SET);
      keySizes(prefix + "zsets_items", db, ValueType.SORTED_SET);
      keySizes(prefix + "hashes_items", db, ValueType.HASH);
    }
  }

  private void keySizes(String name, int db, ValueType type) {
    long[] sizes = environment.keyspace().sizes(db, type);
    StringJoiner all = new StringJoiner(",");
    for (int i = 0; i < sizes.length; i++) {
      if (sizes[i] > 0) {
        all.add(MemoryStats.powerOfTwo(i - 1) + "=" + sizes[i]);
      }
    }
    if (all.length() > 0) {
      line(name, all);
    }
  }

  /** Estimates the average remaining time to live of keys with an expiry, in ms, from a sample. */
  private long averageTtl(Keyspace keyspace, int db) {
    Entry entry = new Entry();
    long sum = 0;
    long samples = 0;
    for (int i = 0; i < keyspace.shardCount(); i++) {
      Shard shard = keyspace.shard(i);
      // Does not wait for a lock, since INFO may hold others (in EXEC).
      if (!shard.tryLock()) {
        continue;
      }
      try {
        @Nullable Partition partition = shard.partition(db);
        for (int s = 0; partition != null && s < TTL_SAMPLES; s++) {
          if (!partition.random(entry, ThreadLocalRandom.current(), true)) {
            break;
          }
          sum += Math.max(0, entry.expireAt() - q.now());
          samples++;
        }
      } finally {
        shard.unlock();
      }
    }
    return samples == 0 ? 0 : sum / samples;
  }
}
