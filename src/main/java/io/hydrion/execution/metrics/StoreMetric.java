package io.hydrion.execution.metrics;

import static io.hydrion.execution.metrics.MetricFamily.Type.COUNTER;
import static io.hydrion.execution.metrics.MetricFamily.Type.GAUGE;

import io.hydrion.util.Bytes;

/** The numeric fields of STORE.INFO. A constant's lower-case name is the field name. */
enum StoreMetric implements MetricFamily {
  NUMBER(GAUGE, "The database of a store"),
  MAXMEMORY(GAUGE, "A store's limit for memory in bytes; 0: none"),
  TTL(GAUGE, "A store's default TTL in seconds; 0: none"),
  MAXDISK(GAUGE, "A store's limit for the disk in bytes; 0: none"),
  KEYS(GAUGE, "Keys of a store"),
  EXPIRES(GAUGE, "Keys of a store that have an expiry"),
  USED_MEMORY(GAUGE, "Bytes that count towards a store's MAXMEMORY"),
  HITS(COUNTER, "Lookups in a store that found a key"),
  MISSES(COUNTER, "Lookups in a store that found no key"),
  EVICTED_KEYS(COUNTER, "Keys evicted from a store"),
  REJECTED_WRITES(COUNTER, "Writes refused because a store was full"),
  KEYS_ON_DISK(GAUGE, "Keys of a store whose values are on disk"),
  USED_DISK(GAUGE, "Bytes that count towards a store's MAXDISK"),
  FILTER_KEYS(GAUGE, "Keys in a store's cuckoo filter: those that are only on disk"),
  FILTER_CAPACITY(GAUGE, "Capacity of a store's cuckoo filter, in keys"),
  FILTER_BYTES(GAUGE, "Memory of a store's cuckoo filter"),
  FILTER_FALSE_POSITIVES_PER_MILLION(GAUGE, "Disk reads per million misses in a store"),
  TIER_FAILING(GAUGE, "1 if the disk tier cannot be read or written"),
  TIER_FILE_BYTES(GAUGE, "Size of the files of the disk tier"),
  TIER_MEMORY(GAUGE, "Bytes in the buffers of the disk tier"),
  TIER_READS(COUNTER, "Reads from the disk tier"),
  TIER_WRITES(COUNTER, "Writes to the disk tier"),
  TIER_ERRORS(COUNTER, "Failed reads and writes of the disk tier");

  private final Type type;
  private final String help;

  StoreMetric(Type type, String help) {
    this.type = type;
    this.help = help;
  }

  /** Whether this metric is shared by all stores, and so has no store label. */
  boolean isShared() {
    return name().startsWith("TIER_");
  }

  @Override
  public String field() {
    return Bytes.lower(name());
  }

  @Override
  public String exportedName() {
    return (isShared() ? "" : "store_") + field() + (type == COUNTER ? "_total" : "");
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
