package io.hydrion.execution.metrics;

import static io.hydrion.execution.metrics.MetricFamily.Type.COUNTER;
import static io.hydrion.execution.metrics.MetricFamily.Type.GAUGE;
import static io.hydrion.execution.metrics.MetricFamily.Type.HISTOGRAM;
import static io.hydrion.execution.metrics.MetricFamily.Type.SUMMARY;

import io.hydrion.util.Bytes;

/**
 * The metrics of the core. A constant's lower-case name is its INFO field. For Prometheus it has
 * the name that redis_exporter gives it, so that the same dashboards and alerts work.
 */
public enum Metric implements MetricFamily {
  UPTIME_IN_SECONDS(GAUGE, "Seconds since the start"),
  PROCESS_ID(GAUGE, "The ID of the process"),
  IO_THREADS_ACTIVE(GAUGE, "1 with several I/O threads"),
  HZ(GAUGE, "Runs of periodic tasks per second"),
  CONFIGURED_HZ(GAUGE, "The directive hz"),
  TLS_SERVER_CERT_EXPIRES_IN_SECONDS(GAUGE, "Time until tls-cert-file expires, if it is loaded"),
  TLS_CLIENT_CERT_EXPIRES_IN_SECONDS(
      GAUGE, "Time until tls-client-cert-file expires, if it is loaded"),
  TLS_CA_CERT_EXPIRES_IN_SECONDS(
      GAUGE, "Time until the first CA certificate expires, if any is loaded"),
  CONNECTED_CLIENTS(GAUGE, "Connections, without replicas"),
  BLOCKED_CLIENTS(GAUGE, "Clients in a blocking command"),
  CLIENTS_WAITING_FOR_MEMORY(GAUGE, "Clients whose large requests or replies wait for memory"),
  MAXCLIENTS(GAUGE, "max_clients", "The limit of connections"),
  TRACKING_CLIENTS(GAUGE, "Clients with client-side caching"),
  PUBSUB_CLIENTS(GAUGE, "Clients with subscriptions"),
  WATCHING_CLIENTS(GAUGE, "Clients that watch keys"),
  CLIENTS_IN_TIMEOUT_TABLE(GAUGE, "Blocked clients with a timeout"),
  TOTAL_WATCHED_KEYS(GAUGE, "Watched keys"),
  TOTAL_BLOCKING_KEYS(GAUGE, "Keys that clients block on"),
  TOTAL_BLOCKING_KEYS_ON_NOKEY(GAUGE, "Keys whose deletion would unblock a client"),
  CLIENT_RECENT_MAX_OUTPUT_BUFFER(
      GAUGE, "client_recent_max_output_buffer_bytes", "Largest output buffer"),
  CLIENT_RECENT_MAX_INPUT_BUFFER(
      GAUGE, "client_recent_max_input_buffer_bytes", "Largest query buffer"),
  USED_MEMORY(GAUGE, "memory_used_bytes", "Bytes in use, for data and for work"),
  TOTAL_SYSTEM_MEMORY(GAUGE, "total_system_memory_bytes", "Memory of the machine"),
  USED_MEMORY_RSS(GAUGE, "memory_used_rss_bytes", "Resident set size"),
  USED_MEMORY_PEAK(GAUGE, "memory_used_peak_bytes", "Peak of used memory"),
  USED_MEMORY_LUA(GAUGE, "memory_used_lua_bytes", "Data of scripts"),
  USED_MEMORY_OVERHEAD(GAUGE, "memory_used_overhead_bytes", "Used memory besides the data"),
  USED_MEMORY_STARTUP(GAUGE, "memory_used_startup_bytes", Metric.UNUSED),
  USED_MEMORY_DATASET(GAUGE, "memory_used_dataset_bytes", "Keys and values"),
  USED_MEMORY_VM_EVAL(GAUGE, "memory_used_vm_eval_bytes", "Data of scripts"),
  USED_MEMORY_SCRIPTS_EVAL(GAUGE, "memory_used_scripts_eval_bytes", "Code of scripts"),
  USED_MEMORY_VM_FUNCTIONS(GAUGE, "memory_used_vm_functions_bytes", "Data of functions"),
  USED_MEMORY_SCRIPTS(GAUGE, "memory_used_scripts_bytes", "Code of scripts and functions"),
  USED_MEMORY_FUNCTIONS(GAUGE, "memory_used_functions_bytes", "Code of functions"),
  USED_MEMORY_VM_TOTAL(GAUGE, "memory_used_vm_total", "Bytes of Lua data"),
  NUMBER_OF_CACHED_SCRIPTS(GAUGE, "Cached scripts"),
  NUMBER_OF_FUNCTIONS(GAUGE, "Functions"),
  NUMBER_OF_LIBRARIES(GAUGE, "Libraries of functions"),
  MAXMEMORY(GAUGE, "memory_max_bytes", "The directive maxmemory"),
  MAXMEMORY_EFFECTIVE(
      GAUGE,
      "memory_max_effective_bytes",
      "The limit for data that is in force, also without maxmemory"),
  WORK_MEMORY_LIMIT(GAUGE, "memory_work_limit_bytes", "The work-memory in force"),
  ALLOCATOR_ACTIVE(GAUGE, "allocator_active_bytes", "Used memory with the gaps between values"),
  ALLOCATOR_ALLOCATED(GAUGE, "allocator_allocated_bytes", "Used memory"),
  ALLOCATOR_RESIDENT(
      GAUGE,
      "allocator_resident_bytes",
      "Active memory with the free pages that are not yet returned"),
  ALLOCATOR_FRAG_RATIO(GAUGE, "Ratio of active to allocated bytes"),
  ALLOCATOR_FRAG_BYTES(GAUGE, "Active minus allocated bytes"),
  ALLOCATOR_RSS_RATIO(GAUGE, "Ratio of resident to active bytes"),
  ALLOCATOR_RSS_BYTES(GAUGE, "Resident minus active bytes"),
  MEM_FRAGMENTATION_RATIO(GAUGE, "RSS divided by the sum of used memory and 128 MiB for the JVM"),
  MEM_FRAGMENTATION_BYTES(GAUGE, "RSS minus used memory"),
  MEM_CLIENTS_SLAVES(GAUGE, Metric.UNUSED),
  MEM_CLIENTS_NORMAL(GAUGE, "Bytes of client buffers"),
  MEM_CLUSTER_LINKS(GAUGE, "mem_cluster_links_bytes", Metric.UNUSED),
  MEM_AOF_BUFFER(GAUGE, "mem_aof_buffer_bytes", "Buffers of the AOF"),
  MEM_REPLICATION_BACKLOG(GAUGE, "mem_replication_backlog_bytes", "The replication backlog"),
  MEM_NOT_COUNTED_FOR_EVICT(
      GAUGE,
      "mem_not_counted_for_eviction_bytes",
      "Used memory that does not count towards maxmemory"),
  MEM_TOTAL_REPLICATION_BUFFERS(
      GAUGE, "mem_total_replication_buffers_bytes", "Changes that are kept for replicas"),
  LAZYFREE_PENDING_OBJECTS(GAUGE, Metric.UNUSED),
  LAZYFREED_OBJECTS(GAUGE, "Values that Redis would free lazily"),
  ACTIVE_DEFRAG_RUNNING(GAUGE, "1 while defragmenting"),
  LOADING(GAUGE, "loading_dump_file", "1 while files are loaded"),
  ASYNC_LOADING(GAUGE, "1 during a full sync that serves reads"),
  RDB_CHANGES_SINCE_LAST_SAVE(GAUGE, "Unsaved changes"),
  RDB_BGSAVE_IN_PROGRESS(GAUGE, "1 while an RDB snapshot is written"),
  RDB_LAST_SAVE_TIME(GAUGE, "rdb_last_save_timestamp_seconds", "Time of the last save"),
  RDB_LAST_BGSAVE_STATUS(GAUGE, "1 if the last RDB save succeeded"),
  RDB_LAST_BGSAVE_TIME_SEC(
      GAUGE, "rdb_last_bgsave_duration_sec", "Duration of the last RDB snapshot"),
  RDB_CURRENT_BGSAVE_TIME_SEC(
      GAUGE, "rdb_current_bgsave_duration_sec", "Duration of the running RDB snapshot"),
  RDB_SAVES(COUNTER, "rdb_saves_total", "Saves since the start"),
  RDB_LAST_COW_SIZE(
      GAUGE, "rdb_last_cow_size_bytes", "Old values that were kept for the last snapshot"),
  RDB_LAST_LOAD_KEYS_EXPIRED(
      GAUGE, "rdb_last_load_expired_keys", "Expired keys that the last load skipped"),
  RDB_LAST_LOAD_KEYS_LOADED(GAUGE, "rdb_last_load_loaded_keys", "Keys of the last load"),
  AOF_ENABLED(GAUGE, "1 if the AOF is enabled"),
  AOF_REWRITE_IN_PROGRESS(GAUGE, "1 while the AOF is rewritten"),
  AOF_REWRITE_SCHEDULED(GAUGE, "1 while an AOF rewrite is scheduled"),
  AOF_LAST_REWRITE_TIME_SEC(
      GAUGE, "aof_last_rewrite_duration_sec", "Duration of the last AOF rewrite"),
  AOF_CURRENT_REWRITE_TIME_SEC(
      GAUGE, "aof_current_rewrite_duration_sec", "Duration of the running AOF rewrite"),
  AOF_LAST_COW_SIZE(
      GAUGE, "aof_last_cow_size_bytes", "Old values that were kept for the last AOF rewrite"),
  AOF_CURRENT_SIZE(GAUGE, "aof_current_size_bytes", "Size of the AOF"),
  AOF_BASE_SIZE(GAUGE, "aof_base_size_bytes", "Size of the AOF after the last rewrite"),
  AOF_PENDING_REWRITE(GAUGE, "1 while an AOF rewrite is scheduled"),
  AOF_BUFFER_LENGTH(GAUGE, "Bytes not yet written to the AOF"),
  AOF_PENDING_BIO_FSYNC(GAUGE, "1 during an fsync"),
  AOF_DELAYED_FSYNC(GAUGE, "Fsyncs that were late"),
  AOF_LAST_BGREWRITE_STATUS(GAUGE, "1 if the last AOF rewrite succeeded"),
  AOF_LAST_WRITE_STATUS(GAUGE, "1 if the AOF can be written"),
  AUDIT_LAST_WRITE_STATUS(GAUGE, "1 if the audit log can be written"),
  MODULE_FORK_IN_PROGRESS(GAUGE, Metric.UNUSED),
  MODULE_FORK_LAST_COW_SIZE(GAUGE, Metric.UNUSED),
  CURRENT_EVICTION_EXCEEDED_TIME(
      GAUGE, "current_eviction_exceeded_time_ms", "For how long memory has been above maxmemory"),
  EXPIRED_STALE_PERC(GAUGE, "expired_stale_percentage", Metric.UNUSED),
  PUBSUB_CHANNELS(GAUGE, "Channels with subscribers"),
  PUBSUB_PATTERNS(GAUGE, "Patterns with subscribers"),
  PUBSUBSHARD_CHANNELS(GAUGE, "Shard channels with subscribers"),
  TRACKING_TOTAL_KEYS(GAUGE, "Keys that clients may have cached"),
  TRACKING_TOTAL_ITEMS(GAUGE, "Pairs of a client and a key that it may have cached"),
  TRACKING_TOTAL_PREFIXES(GAUGE, "Prefixes whose changes are broadcast"),
  TRACKING_EVICTED_KEYS(COUNTER, "Keys invalidated because the tracking table was full"),
  TRACKING_OVERFLOWS(COUNTER, "Caches of clients invalidated for lack of memory to name the keys"),
  MIGRATE_CACHED_SOCKETS(GAUGE, "migrate_cached_sockets_total", Metric.UNUSED),
  ACTIVE_DEFRAG_HITS(GAUGE, "defrag_hits", "Blocks that defragmentation has moved"),
  ACTIVE_DEFRAG_MISSES(GAUGE, "defrag_misses", "Blocks that defragmentation has skipped"),
  ACTIVE_DEFRAG_KEY_HITS(GAUGE, "defrag_key_hits", "Keys that defragmentation has moved"),
  ACTIVE_DEFRAG_KEY_MISSES(GAUGE, "defrag_key_misses", "Keys that defragmentation has skipped"),
  SLAVE_EXPIRES_TRACKED_KEYS(GAUGE, Metric.UNUSED),
  CONNECTED_SLAVES(GAUGE, "Connected replicas"),
  REPL_BACKLOG_SIZE(GAUGE, "replication_backlog_bytes", "Limit of the backlog"),
  REPL_BACKLOG_ACTIVE(GAUGE, "repl_backlog_is_active", "1 with a backlog"),
  REPL_BACKLOG_FIRST_BYTE_OFFSET(GAUGE, "Oldest offset in the backlog"),
  REPL_BACKLOG_HISTLEN(GAUGE, "repl_backlog_history_bytes", "Content of the backlog"),
  REPL_BACKLOG_DISK_BYTES(GAUGE, "The part of the backlog that is on disk"),
  MASTER_REPL_OFFSET(GAUGE, "The replication offset"),
  SECOND_REPL_OFFSET(GAUGE, "End of the previous replication ID"),
  SLAVE_PRIORITY(GAUGE, "The directive replica-priority"),
  SLAVE_REPL_OFFSET(GAUGE, "The offset of this replica"),
  SYNC_FULL(GAUGE, "replica_resyncs_full", "Full syncs served"),
  SYNC_PARTIAL_OK(GAUGE, "replica_partial_resync_accepted", "Partial syncs served"),
  SYNC_PARTIAL_ERR(GAUGE, "replica_partial_resync_denied", "Partial syncs refused"),
  CLUSTER_ENABLED(GAUGE, "1 in cluster mode"),
  CLUSTER_IS_LEADER(GAUGE, "1 if this node leads the voters"),
  CLUSTER_VOTERS(GAUGE, "Nodes that vote on the topology; 0 without a leader"),
  CLUSTER_REPLICAS_IN_SYNC(GAUGE, "Replicas of all shards that are in sync"),
  CLUSTER_QUORUM_TOLERANCE(GAUGE, "How many more voters may fail; negative without a majority"),
  CLUSTER_SHARD_TOLERANCE(GAUGE, "How many more nodes of the weakest shard may fail"),
  CLUSTER_QUARANTINE_FILES(
      GAUGE, "Files with data that this node has dropped, and others may lack"),
  CLUSTER_PROBLEMS(GAUGE, "Problems that wait for an operator; CLUSTER INFO names them"),
  TOTAL_CONNECTIONS_RECEIVED(COUNTER, "connections_received_total", "Accepted connections"),
  TOTAL_COMMANDS_PROCESSED(COUNTER, "commands_processed_total", "Commands run"),
  REJECTED_CONNECTIONS(COUNTER, "rejected_connections_total", "Refused connections"),
  REJECTED_CONNECTIONS_IP_FILTER(
      COUNTER,
      "rejected_connections_ip_filter_total",
      "Connections refused or closed by ip-allow and ip-deny"),
  REJECTED_CONNECTIONS_PER_IP(
      COUNTER, "rejected_connections_per_ip_total", "Connections refused by maxclients-per-ip"),
  RATE_LIMITED_COMMANDS(
      COUNTER, "rate_limited_commands_total", "Commands and requests over a rate limit"),
  DELAYED_LOGINS(COUNTER, "delayed_logins_total", "Logins delayed after failed attempts"),
  AUDIT_RECORDS_WRITTEN(COUNTER, "audit_records_written_total", "Lines of the audit log"),
  AUDIT_RECORDS_SUPPRESSED(
      COUNTER, "audit_records_suppressed_total", "Logins and denials that were only counted"),
  AUDIT_RECORDS_LOST(
      COUNTER, "audit_records_lost_total", "Audit records that found the queue full"),
  TOTAL_NET_INPUT_BYTES(COUNTER, "net_input_bytes_total", "Bytes read from clients"),
  TOTAL_NET_OUTPUT_BYTES(COUNTER, "net_output_bytes_total", "Bytes written to clients"),
  TOTAL_NET_REPL_INPUT_BYTES(COUNTER, "net_repl_input_bytes_total", "Bytes read from the primary"),
  TOTAL_NET_REPL_OUTPUT_BYTES(COUNTER, "net_repl_output_bytes_total", "Bytes written to replicas"),
  EXPIRED_SUBKEYS(COUNTER, "expired_subkeys_total", "Expired hash fields"),
  EXPIRED_KEYS(COUNTER, "expired_keys_total", "Expired keys"),
  EXPIRED_TIME_CAP_REACHED_COUNT(
      COUNTER, "expired_time_cap_reached_total", "Expiry cycles cut short"),
  EXPIRE_CYCLE_CPU_MILLISECONDS(
      COUNTER, "expire_cycle_cpu_time_ms_total", "Time spent on removing expired keys"),
  BLESSED_KEYS(GAUGE, "Keys that BLESS protects from eviction"),
  EVICTED_KEYS(COUNTER, "evicted_keys_total", "Evicted keys"),
  EVICTED_CLIENTS(COUNTER, "evicted_clients_total", "Clients evicted for using too much memory"),
  EVICTED_UNAUTHENTICATED_CLIENTS(
      COUNTER, "evicted_unauthenticated_clients_total", "Clients closed before their login"),
  EVICTED_SCRIPTS(COUNTER, "evicted_scripts_total", "Scripts dropped from the cache"),
  TOTAL_EVICTION_EXCEEDED_TIME(
      COUNTER, "eviction_exceeded_time_ms_total", "Time spent above maxmemory"),
  KEYSPACE_HITS(COUNTER, "keyspace_hits_total", "Lookups that found a key"),
  KEYSPACE_MISSES(COUNTER, "keyspace_misses_total", "Lookups that found no key"),
  USED_CPU_SYS(COUNTER, "cpu_sys_seconds_total", "CPU time in the kernel"),
  USED_CPU_USER(COUNTER, "cpu_user_seconds_total", "CPU time in user mode"),
  USED_CPU_SYS_CHILDREN(COUNTER, "cpu_sys_children_seconds_total", Metric.UNUSED),
  USED_CPU_USER_CHILDREN(COUNTER, "cpu_user_children_seconds_total", Metric.UNUSED),
  USED_CPU_SYS_MAIN_THREAD(
      COUNTER, "cpu_sys_main_thread_seconds_total", "CPU time of the I/O threads in the kernel"),
  USED_CPU_USER_MAIN_THREAD(
      COUNTER, "cpu_user_main_thread_seconds_total", "CPU time of the I/O threads in user mode"),
  UNEXPECTED_ERROR_REPLIES(COUNTER, "Commands of the primary that have failed here"),
  TOTAL_ERROR_REPLIES(COUNTER, "Error replies"),
  DUMP_PAYLOAD_SANITIZATIONS(COUNTER, Metric.UNUSED),
  TOTAL_READS_PROCESSED(COUNTER, "Reads from sockets"),
  TOTAL_WRITES_PROCESSED(COUNTER, "Writes to sockets"),
  IO_THREADED_READS_PROCESSED(COUNTER, "Reads from sockets"),
  IO_THREADED_WRITES_PROCESSED(COUNTER, "Writes to sockets"),
  CLIENT_QUERY_BUFFER_LIMIT_DISCONNECTIONS(
      COUNTER,
      "client_query_buffer_limit_disconnections_total",
      "Clients closed for exceeding the query buffer limit"),
  CLIENT_OUTPUT_BUFFER_LIMIT_DISCONNECTIONS(
      COUNTER,
      "client_output_buffer_limit_disconnections_total",
      "Clients closed for exceeding the output buffer limit"),
  REPLY_BUFFER_SHRINKS(COUNTER, "reply_buffer_shrinks_total", Metric.UNUSED),
  REPLY_BUFFER_EXPANDS(COUNTER, "reply_buffer_expands_total", Metric.UNUSED),

  // The following metrics are exported only to Prometheus, not in INFO.
  UP(GAUGE, "1 while the server answers"),
  START_TIME_SECONDS(GAUGE, "When the server started"),
  INSTANCE_INFO(GAUGE, "1, with the server's role, version, mode and policy as labels"),
  SLAVE_INFO(GAUGE, "1 on a replica, with master_host, master_port and read_only as labels"),
  MASTER_LINK_UP(GAUGE, "1 while the primary is connected"),
  MASTER_LAST_IO_SECONDS_AGO(GAUGE, "Seconds since the primary has sent something"),
  MASTER_SYNC_IN_PROGRESS(GAUGE, "1 during a full sync"),
  CONNECTED_SLAVE_OFFSET_BYTES(
      GAUGE, "The offset that a replica has acknowledged, by slave_ip and slave_port"),
  CONNECTED_SLAVE_LAG_SECONDS(
      GAUGE, "Seconds since a replica has acknowledged, by slave_ip and slave_port"),
  DB_KEYS(GAUGE, "Keys, by db"),
  DB_KEYS_EXPIRING(GAUGE, "Keys with an expiry, by db"),
  DB_AVG_TTL_SECONDS(GAUGE, "Average time to live of a sample of keys, by db"),
  STORES(GAUGE, "Named stores, including those without series"),
  STORE_ESTIMATED_HIT_RATIO(
      GAUGE, "Estimated hit rate if the memory limit were multiplied by scale"),
  STORE_INFO(GAUGE, "1, with the settings of a store as labels"),
  COMMANDS_TOTAL(COUNTER, "Calls, by cmd"),
  COMMANDS_DURATION_SECONDS_TOTAL(COUNTER, "Time spent in commands, by cmd"),
  COMMANDS_REJECTED_CALLS_TOTAL(COUNTER, "Calls refused before they ran, by cmd"),
  COMMANDS_FAILED_CALLS_TOTAL(COUNTER, "Calls that replied an error, by cmd"),
  ERRORS_TOTAL(COUNTER, "Error replies, by err: their code"),
  COMMANDS_LATENCIES_USEC(HISTOGRAM, "Latency of commands, by cmd and le"),
  LATENCY_PERCENTILES_USEC(SUMMARY, "Latency of commands, by cmd and quantile"),
  SLOWLOG_LENGTH(GAUGE, "Entries in the slow log"),
  SLOWLOG_LAST_ID(GAUGE, "The ID of the newest entry of the slow log"),
  LAST_SLOW_EXECUTION_DURATION_SECONDS(GAUGE, "Duration of the newest entry of the slow log"),
  LATENCY_SPIKE_LAST(GAUGE, "Time of the last latency spike, by event_name"),
  LATENCY_SPIKE_DURATION_SECONDS(GAUGE, "Duration of the last latency spike, by event_name"),
  PAUSES_TOTAL(COUNTER, "Pauses of at least latency-pause-threshold, by event_name"),
  PAUSE_SECONDS_TOTAL(COUNTER, "Duration of those pauses, by event_name"),
  USER_COMMANDS_TOTAL(COUNTER, "Commands, by user"),
  USER_CPU_SECONDS_TOTAL(COUNTER, "Time spent in commands, by user"),
  USER_NET_INPUT_BYTES_TOTAL(COUNTER, "Bytes read from clients, by user"),
  USER_NET_OUTPUT_BYTES_TOTAL(COUNTER, "Bytes written to clients, by user"),
  USER_ERRORS_TOTAL(COUNTER, "Error replies, by user"),
  CONFIG_MAXCLIENTS(GAUGE, "The directive maxclients"),
  CONFIG_MAXMEMORY(GAUGE, "The directive maxmemory");

  private static final String UNUSED = "Always 0; for dashboards made for Redis";

  private final Type type;
  private final String field = Bytes.lower(name());
  private final String exportedName;
  private final String help;

  Metric(Type type, String help) {
    this(type, "", help);
  }

  Metric(Type type, String exportedAs, String help) {
    this.type = type;
    this.help = help;
    exportedName = exportedAs.isEmpty() ? field : exportedAs;
  }

  @Override
  public String field() {
    return field;
  }

  @Override
  public String exportedName() {
    return exportedName;
  }

  @Override
  public Type type() {
    return type;
  }

  @Override
  public String help() {
    return help;
  }
}
