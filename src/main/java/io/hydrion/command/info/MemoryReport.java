package io.hydrion.command.info;

import static io.hydrion.config.Directives.MAXMEMORY;
import static io.hydrion.config.Directives.MAXMEMORY_POLICY;
import static io.hydrion.execution.metrics.HealthWarning.critical;
import static io.hydrion.execution.metrics.HealthWarning.warning;

import io.hydrion.config.value.MaxmemoryPolicy;
import io.hydrion.execution.metrics.HealthWarning;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.memory.HeapTrimmer;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.protocol.RespWriter;
import io.hydrion.script.Scripts;
import io.hydrion.store.Keyspace;
import io.hydrion.util.Bytes;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryUsage;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.IntPredicate;

/** The replies of MEMORY STATS, DOCTOR and MALLOC-STATS. */
public final class MemoryReport {
  /** Below this amount of memory, the ratios that MEMORY DOCTOR checks are meaningless. */
  private static final long SMALL_BYTES = 5 << 20;

  private static final long BIG_BUFFER_BYTES = 200 * 1024;

  private static final long NOTABLE_BYTES = 32 << 20;

  /** The JVM overhead that MEMORY DOCTOR tolerates without a warning. */
  private static final long PROCESS_BYTES = 384 << 20;

  private static final long RECENT_MILLIS = 300_000;

  private MemoryReport() {}

  static void stats(InfoSources sources, IntPredicate isVisible, RespWriter out) {
    MemoryStats memory = MemoryStats.of(sources);
    Keyspace keyspace = sources.context().keyspace();
    MemoryBudget budget = sources.context().budget();
    List<Integer> databases = new ArrayList<>();
    for (int db = 0; db < keyspace.databases(); db++) {
      if (keyspace.size(db) > 0 && isVisible.test(db)) {
        databases.add(db);
      }
    }
    out.map(34L + Part.values().length + databases.size());
    number(out, "peak.allocated", memory.peak());
    number(out, "total.allocated", memory.used());
    number(out, "startup.allocated", 0);
    number(out, "replication.backlog", budget.bytes(Part.BACKLOG));
    number(out, "replica.fullsync.buffer", 0);
    number(out, "clients.slaves", budget.bytes(Part.REPLICAS));
    number(out, "clients.normal", memory.clients());
    number(out, "cluster.links", 0);
    number(out, "aof.buffer", budget.bytes(Part.LOG));
    Scripts scripts = sources.scripts();
    number(out, "lua.caches", scripts.codeBytes());
    number(out, "functions.caches", scripts.functions().codeBytes());
    number(out, "script.VMs", scripts.dataBytes() + scripts.functions().dataBytes());
    for (int db : databases) {
      out.bulk("db." + db);
      out.map(2);
      number(out, "overhead.hashtable.main", keyspace.indexBytes(db));
      // The memory for expiry times is included in overhead.hashtable.main.
      number(out, "overhead.hashtable.expires", 0);
    }
    number(out, "overhead.db.hashtable.lut", keyspace.indexBytes());
    // Our hash tables grow page by page, without a second table.
    number(out, "overhead.db.hashtable.rehashing", 0);
    number(out, "overhead.total", memory.overhead());
    number(out, "db.dict.rehashing.count", 0);
    number(out, "keys.count", memory.keys());
    number(out, "keys.bytes-per-key", memory.keys() == 0 ? 0 : memory.used() / memory.keys());
    number(out, "dataset.bytes", memory.dataset());
    real(out, "dataset.percentage", memory.datasetPercent());
    real(out, "peak.percentage", memory.peakPercent());
    number(out, "allocator.allocated", memory.used());
    number(out, "allocator.active", memory.active());
    number(out, "allocator.resident", memory.resident());
    number(out, "allocator.muzzy", 0);
    real(out, "allocator-fragmentation.ratio", memory.fragmentation());
    number(out, "allocator-fragmentation.bytes", memory.active() - memory.used());
    real(out, "allocator-rss.ratio", memory.residentRatio());
    number(out, "allocator-rss.bytes", memory.resident() - memory.active());
    real(out, "rss-overhead.ratio", memory.rssRatio());
    number(out, "rss-overhead.bytes", memory.rss() - memory.resident());
    real(out, "fragmentation", memory.totalRatio());
    number(out, "fragmentation.bytes", memory.rss() - memory.used());
    number(out, "budget.limit", budget.limit());
    for (Part part : Part.values()) {
      number(out, label(part), budget.bytes(part));
    }
  }

  private static String label(Part part) {
    return "budget." + Bytes.lower(part.name());
  }

  private static void number(RespWriter out, String name, long value) {
    out.bulk(name);
    out.integer(value);
  }

  private static void real(RespWriter out, String name, double value) {
    out.bulk(name);
    out.real(value == Math.rint(value) ? Long.toString((long) value) : Double.toString(value));
  }

  static String doctor(InfoSources sources) {
    MemoryStats memory = MemoryStats.of(sources);
    if (memory.used() < SMALL_BYTES) {
      return "There is too little data to judge: less than "
          + MemoryStats.human(SMALL_BYTES)
          + " is in use.\n";
    }
    List<String> findings =
        warnings(sources, memory).stream()
            .map(each -> each.problem() + " " + each.remedy())
            .toList();
    if (findings.isEmpty()) {
      return "Nothing unusual about this server's memory.\n";
    }
    return "This may deserve attention:\n\n * " + String.join("\n * ", findings) + "\n";
  }

  /** The findings of MEMORY DOCTOR. */
  static List<HealthWarning> warnings(InfoSources sources, MemoryStats memory) {
    List<HealthWarning> findings = new ArrayList<>();
    if (memory.fragmentation() > 1.25 && memory.active() - memory.used() > NOTABLE_BYTES) {
      findings.add(
          warning(
              "memory-fragmented",
              String.format(
                  Locale.ROOT,
                  "Keys and values take %.2f times their size.",
                  memory.fragmentation()),
              sources.reclaimer().isDefragmenting()
                  ? "Defragmentation is under way."
                  : "A snapshot may hold old values, or a script may hold up defragmentation."));
    }
    // Skip the RSS check in an embedded server, where the process belongs to the host application.
    if (HeapTrimmer.isRunning() && memory.rss() > 2 * memory.resident() + PROCESS_BYTES) {
      findings.add(
          warning(
              "process-large",
              "The process takes %s, far more than the %s in use."
                  .formatted(MemoryStats.human(memory.rss()), MemoryStats.human(memory.used())),
              "Free memory is returned to the OS within seconds, or with MEMORY PURGE."));
    }
    if (memory.clients() > SMALL_BYTES
        && memory.clients() / Math.max(1, sources.context().sessions().size()) > BIG_BUFFER_BYTES) {
      findings.add(
          warning(
              "client-buffers",
              "Clients' buffers take "
                  + MemoryStats.human(memory.clients())
                  + ", more than 200 KB each: some client does not read its replies, or sends very"
                  + " large commands.",
              "CLIENT LIST shows which."));
    }
    addRecentTrouble(sources, findings);
    long limit = sources.context().budget().limit();
    long maxmemory = sources.context().settings().get(MAXMEMORY);
    boolean ignoresLimit =
        maxmemory == limit && (sources.context().flags().restrictions() & ServerFlags.REPLICA) != 0;
    boolean admitsWrites = ignoresLimit || sources.eviction().admitsWrites(0);
    if (Long.compareUnsigned(maxmemory, limit) > 0) {
      findings.add(
          warning(
              "maxmemory-too-high",
              "maxmemory is more than this machine or heap can hold. The limit in force is "
                  + MemoryStats.human(limit)
                  + ".",
              "Lower it, or add memory."));
    } else if ((maxmemory == 0
            || sources.context().settings().get(MAXMEMORY_POLICY) == MaxmemoryPolicy.NOEVICTION)
        && memory.used() > limit / 5 * 4
        && admitsWrites) {
      findings.add(
          warning(
              "memory-near-limit",
              "Writes will be refused at "
                  + MemoryStats.human(limit)
                  + ", and over four fifths of that are in use.",
              "Set maxmemory and an eviction policy, or add memory."));
    }
    for (Part part : Part.values()) {
      long bytes = sources.context().budget().bytes(part);
      if (part != Part.KEYS && bytes > Math.max(SMALL_BYTES, limit / 4)) {
        findings.add(
            warning(
                "memory-part-large",
                "%s in MEMORY STATS is %s, more than a quarter of the limit."
                    .formatted(label(part), MemoryStats.human(bytes)),
                "Reduce that part, or raise maxmemory."));
      }
    }
    if (!admitsWrites) {
      findings.add(
          critical(
              "memory-full",
              "Memory is at its limit and nothing may be evicted, so writes are refused.",
              "Delete keys, raise maxmemory, or set a maxmemory-policy that evicts."));
    }
    return findings;
  }

  private static void addRecentTrouble(InfoSources sources, List<HealthWarning> findings) {
    long since = sources.context().clock().monotonicMillis() - RECENT_MILLIS;
    if (sources.context().clientMemory().evictedAtMillis() > since) {
      findings.add(
          warning(
              "clients-evicted",
              "Clients have been evicted for using too much memory in the last five minutes.",
              "The log names them."));
    }
  }

  static String allocator(InfoSources sources) {
    MemoryStats memory = MemoryStats.of(sources);
    StringBuilder text = new StringBuilder();
    Keyspace keyspace = sources.context().keyspace();
    text.append("arenas: in use ").append(keyspace.memory() - memory.tables());
    text.append(", tables ").append(memory.tables());
    text.append(", chunks ").append(keyspace.slabs().spanBytes());
    text.append(", slabs ").append(keyspace.slabs().residentBytes()).append('\n');
    for (int i = 0; i < keyspace.shardCount(); i++) {
      text.append("shard ").append(i).append(": ");
      text.append(keyspace.shard(i).memory()).append('\n');
    }
    heap(text);
    return text.toString();
  }

  /** The JVM's memory pools, one per line. */
  public static void heap(StringBuilder text) {
    for (MemoryPoolMXBean pool : ManagementFactory.getMemoryPoolMXBeans()) {
      MemoryUsage usage = pool.getUsage();
      text.append(pool.getName()).append(": used ").append(usage.getUsed());
      text.append(", committed ").append(usage.getCommitted());
      text.append(", max ").append(usage.getMax()).append('\n');
    }
    ManagementFactory.getGarbageCollectorMXBeans()
        .forEach(
            collector -> {
              text.append(collector.getName()).append(": ");
              text.append(collector.getCollectionCount()).append(" collections, ");
              text.append(collector.getCollectionTime()).append(" ms\n");
            });
  }
}
