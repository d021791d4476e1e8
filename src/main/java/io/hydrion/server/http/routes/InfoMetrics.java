package io.hydrion.server.http.routes;

import java.util.Arrays;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Turns the text of INFO into metrics, with the names and labels that redis_exporter gives them, so
 * that its dashboards and alerts work.
 */
final class InfoMetrics {
  /** Fields of INFO, each followed by {@code =name} where the metric has a different name. */
  private static final String GAUGES =
      """
      uptime_in_seconds process_id io_threads_active hz configured_hz

      connected_clients blocked_clients maxclients=max_clients tracking_clients pubsub_clients
      watching_clients clients_in_timeout_table total_watched_keys total_blocking_keys
      total_blocking_keys_on_nokey
      client_recent_max_output_buffer=client_recent_max_output_buffer_bytes
      client_recent_max_input_buffer=client_recent_max_input_buffer_bytes

      used_memory=memory_used_bytes used_memory_rss=memory_used_rss_bytes
      used_memory_peak=memory_used_peak_bytes used_memory_lua=memory_used_lua_bytes
      used_memory_overhead=memory_used_overhead_bytes
      used_memory_startup=memory_used_startup_bytes used_memory_dataset=memory_used_dataset_bytes
      used_memory_vm_eval=memory_used_vm_eval_bytes
      used_memory_scripts_eval=memory_used_scripts_eval_bytes
      used_memory_vm_functions=memory_used_vm_functions_bytes
      used_memory_scripts=memory_used_scripts_bytes
      used_memory_functions=memory_used_functions_bytes used_memory_vm_total=memory_used_vm_total
      number_of_cached_scripts number_of_functions number_of_libraries maxmemory=memory_max_bytes
      allocator_active=allocator_active_bytes allocator_allocated=allocator_allocated_bytes
      allocator_resident=allocator_resident_bytes allocator_frag_ratio allocator_frag_bytes
      allocator_rss_ratio allocator_rss_bytes mem_fragmentation_ratio mem_fragmentation_bytes
      mem_clients_slaves mem_clients_normal mem_cluster_links=mem_cluster_links_bytes
      mem_aof_buffer=mem_aof_buffer_bytes mem_replication_backlog=mem_replication_backlog_bytes
      mem_not_counted_for_evict=mem_not_counted_for_eviction_bytes
      mem_total_replication_buffers=mem_total_replication_buffers_bytes lazyfree_pending_objects
      lazyfreed_objects active_defrag_running

      loading=loading_dump_file async_loading rdb_changes_since_last_save rdb_bgsave_in_progress
      rdb_last_save_time=rdb_last_save_timestamp_seconds rdb_last_bgsave_status
      rdb_last_bgsave_time_sec=rdb_last_bgsave_duration_sec
      rdb_current_bgsave_time_sec=rdb_current_bgsave_duration_sec rdb_saves=rdb_saves_total
      rdb_last_cow_size=rdb_last_cow_size_bytes
      rdb_last_load_keys_expired=rdb_last_load_expired_keys
      rdb_last_load_keys_loaded=rdb_last_load_loaded_keys aof_enabled aof_rewrite_in_progress
      aof_rewrite_scheduled aof_last_rewrite_time_sec=aof_last_rewrite_duration_sec
      aof_current_rewrite_time_sec=aof_current_rewrite_duration_sec
      aof_last_cow_size=aof_last_cow_size_bytes aof_current_size=aof_current_size_bytes
      aof_base_size=aof_base_size_bytes aof_pending_rewrite aof_buffer_length aof_pending_bio_fsync
      aof_delayed_fsync aof_last_bgrewrite_status aof_last_write_status module_fork_in_progress
      module_fork_last_cow_size

      current_eviction_exceeded_time=current_eviction_exceeded_time_ms
      expired_stale_perc=expired_stale_percentage pubsub_channels pubsub_patterns
      pubsubshard_channels tracking_total_keys tracking_total_items tracking_total_prefixes
      migrate_cached_sockets=migrate_cached_sockets_total active_defrag_hits=defrag_hits
      active_defrag_misses=defrag_misses active_defrag_key_hits=defrag_key_hits
      active_defrag_key_misses=defrag_key_misses slave_expires_tracked_keys

      connected_slaves repl_backlog_size=replication_backlog_bytes
      repl_backlog_active=repl_backlog_is_active repl_backlog_first_byte_offset
      repl_backlog_histlen=repl_backlog_history_bytes master_repl_offset second_repl_offset
      slave_priority slave_repl_offset sync_full=replica_resyncs_full
      sync_partial_ok=replica_partial_resync_accepted sync_partial_err=replica_partial_resync_denied
      cluster_enabled
      """;

  private static final String COUNTERS =
      """
      total_connections_received=connections_received_total
      total_commands_processed=commands_processed_total
      rejected_connections=rejected_connections_total total_net_input_bytes=net_input_bytes_total
      total_net_output_bytes=net_output_bytes_total
      total_net_repl_input_bytes=net_repl_input_bytes_total
      total_net_repl_output_bytes=net_repl_output_bytes_total expired_subkeys=expired_subkeys_total
      expired_keys=expired_keys_total expired_time_cap_reached_count=expired_time_cap_reached_total
      expire_cycle_cpu_milliseconds=expire_cycle_cpu_time_ms_total evicted_keys=evicted_keys_total
      evicted_clients=evicted_clients_total evicted_scripts=evicted_scripts_total
      total_eviction_exceeded_time=eviction_exceeded_time_ms_total
      keyspace_hits=keyspace_hits_total keyspace_misses=keyspace_misses_total
      used_cpu_sys=cpu_sys_seconds_total used_cpu_user=cpu_user_seconds_total
      used_cpu_sys_children=cpu_sys_children_seconds_total
      used_cpu_user_children=cpu_user_children_seconds_total
      used_cpu_sys_main_thread=cpu_sys_main_thread_seconds_total
      used_cpu_user_main_thread=cpu_user_main_thread_seconds_total unexpected_error_replies
      total_error_replies dump_payload_sanitizations total_reads_processed total_writes_processed
      io_threaded_reads_processed io_threaded_writes_processed
      client_query_buffer_limit_disconnections=client_query_buffer_limit_disconnections_total
      client_output_buffer_limit_disconnections=client_output_buffer_limit_disconnections_total
      reply_buffer_shrinks=reply_buffer_shrinks_total reply_buffer_expands=reply_buffer_expands_total
      """;

  private static final Map<String, String> GAUGE_NAMES = names(GAUGES);
  private static final Map<String, String> COUNTER_NAMES = names(COUNTERS);

  private static final String[] INSTANCE_LABELS = {
    "role",
    "redis_version",
    "redis_build_id",
    "redis_mode",
    "os",
    "maxmemory_policy",
    "tcp_port",
    "run_id",
    "process_id",
    "master_replid"
  };

  private static final Pattern REPLICA = Pattern.compile("slave\\d+");
  private static final Pattern DATABASE = Pattern.compile("db\\d+");
  private static final Pattern NUMBER = Pattern.compile("-?\\d+(\\.\\d+)?");

  private final PrometheusText out;
  private final Map<String, String> fields = new HashMap<>();

  /** The calls and microseconds of each command, for the summaries of latencies. */
  private final Map<String, Map<String, String>> commands = new TreeMap<>();

  private InfoMetrics(PrometheusText out) {
    this.out = out;
  }

  private static Map<String, String> names(String table) {
    Map<String, String> names = new HashMap<>();
    for (String entry : table.trim().split("\\s+")) {
      String[] pair = entry.split("=", 2);
      names.put(pair[0], pair[pair.length - 1]);
    }
    return names;
  }

  /** Adds the metrics of all sections. */
  static void add(String info, PrometheusText out) {
    InfoMetrics metrics = new InfoMetrics(out);
    info.lines()
        .filter(line -> !line.startsWith("#") && line.indexOf(':') > 0)
        .forEach(
            line -> {
              int colon = line.indexOf(':');
              metrics.fields.put(line.substring(0, colon), line.substring(colon + 1));
            });
    // Latencies refer to the calls, which must be known by then.
    new TreeMap<>(metrics.fields).forEach(metrics::add);
    metrics.addInstance();
  }

  private void add(String field, String value) {
    String gauge = GAUGE_NAMES.get(field);
    String counter = COUNTER_NAMES.get(field);
    if (gauge != null) {
      addNumber(value, number -> out.gauge(gauge, number));
    } else if (counter != null) {
      addNumber(value, number -> out.counter(counter, number));
    } else if (field.startsWith("cmdstat_")) {
      addCommand(field.substring("cmdstat_".length()), parts(value));
    } else if (field.startsWith("latency_percentiles_usec_")) {
      addLatencies(field.substring("latency_percentiles_usec_".length()), parts(value));
    } else if (field.startsWith("errorstat_")) {
      String code = field.substring("errorstat_".length());
      out.counter("errors_total", part(parts(value), "count"), "err", code);
    } else if (DATABASE.matcher(field).matches()) {
      addDatabase(field, parts(value));
    } else if (REPLICA.matcher(field).matches()) {
      addReplica(parts(value));
    }
  }

  /** Statuses count as 1 for good and 0 for bad. */
  private static void addNumber(String value, java.util.function.Consumer<String> add) {
    switch (value) {
      case "ok" -> add.accept("1");
      case "err" -> add.accept("0");
      default -> {
        Matcher number = NUMBER.matcher(value);
        if (number.matches()) {
          add.accept(value);
        }
      }
    }
  }

  /** The parts of a value such as {@code calls=1,usec=2}. */
  private static Map<String, String> parts(String value) {
    Map<String, String> parts = new TreeMap<>();
    Arrays.stream(value.split(","))
        .map(part -> part.split("=", 2))
        .filter(pair -> pair.length == 2)
        .forEach(pair -> parts.put(pair[0], pair[1]));
    return parts;
  }

  private static String part(Map<String, String> parts, String name) {
    return parts.getOrDefault(name, "0");
  }

  private static String scaled(String value, double unit) {
    return String.format(Locale.ROOT, "%.6f", Double.parseDouble(value) / unit);
  }

  private void addCommand(String command, Map<String, String> parts) {
    commands.put(command, parts);
    String seconds = scaled(part(parts, "usec"), 1e6);
    out.counter("commands_total", part(parts, "calls"), "cmd", command);
    out.counter("commands_duration_seconds_total", seconds, "cmd", command);
    out.counter("commands_rejected_calls_total", part(parts, "rejected_calls"), "cmd", command);
    out.counter("commands_failed_calls_total", part(parts, "failed_calls"), "cmd", command);
  }

  /** A summary of a command's latencies; percentiles are called {@code p99.9}. */
  private void addLatencies(String command, Map<String, String> percentiles) {
    String name = "latency_percentiles_usec";
    percentiles.forEach(
        (percentile, value) -> {
          String quantile = percentile.substring(1);
          out.sample(name, "summary", "", value, "cmd", command, "quantile", quantile);
        });
    Map<String, String> totals = commands.getOrDefault(command, Map.of());
    out.sample(name, "summary", "_sum", part(totals, "usec"), "cmd", command);
    out.sample(name, "summary", "_count", part(totals, "calls"), "cmd", command);
  }

  private void addDatabase(String database, Map<String, String> parts) {
    out.gauge("db_keys", part(parts, "keys"), "db", database);
    out.gauge("db_keys_expiring", part(parts, "expires"), "db", database);
    out.gauge("db_avg_ttl_seconds", scaled(part(parts, "avg_ttl"), 1000), "db", database);
  }

  private void addReplica(Map<String, String> parts) {
    String[] labels = {
      "slave_ip", part(parts, "ip"),
      "slave_port", part(parts, "port"),
      "slave_state", part(parts, "state")
    };
    out.gauge("connected_slave_offset_bytes", part(parts, "offset"), labels);
    out.gauge("connected_slave_lag_seconds", part(parts, "lag"), labels);
  }

  /**
   * Adds labels that describe the server and, for a replica, the state of its link to the primary.
   */
  private void addInstance() {
    out.gauge("instance_info", "1", labels(INSTANCE_LABELS));
    String host = fields.get("master_host");
    if (host != null) {
      String[] primary = {"master_host", host, "master_port", field("master_port")};
      boolean isUp = "up".equals(fields.get("master_link_status"));
      out.gauge("master_link_up", isUp ? "1" : "0", primary);
      addOfPrimary("master_last_io_seconds_ago", primary);
      addOfPrimary("master_sync_in_progress", primary);
      out.gauge("slave_info", "1", labels("master_host", "master_port", "slave_read_only"));
    }
  }

  private void addOfPrimary(String field, String[] primary) {
    @Nullable String value = fields.get(field);
    if (value != null) {
      out.gauge(field, value, primary);
    }
  }

  private String field(String name) {
    return fields.getOrDefault(name, "");
  }

  private String[] labels(String... names) {
    String[] labels = new String[names.length * 2];
    for (int i = 0; i < names.length; i++) {
      labels[2 * i] = names[i].equals("slave_read_only") ? "read_only" : names[i];
      labels[2 * i + 1] = field(names[i]);
    }
    return labels;
  }
}
