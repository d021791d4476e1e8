package io.hydrion.command.info;

import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.store.Keyspace;
import io.hydrion.util.io.ProcessStats;
import java.util.Locale;

/**
 * Memory use at one moment, in bytes.
 *
 * @param used all parts of the budget
 * @param peak the most that {@code used} has been
 * @param clients clients and their buffers
 * @param tables the tables that lead to the records
 * @param others all parts but the keys
 * @param active {@code used} with the free space in slabs
 * @param resident the same with the empty slabs
 * @param rss what the process has taken from the system
 */
record MemoryStats(
    long used,
    long peak,
    long clients,
    long tables,
    long others,
    long active,
    long resident,
    long rss,
    long keys) {
  /** What an empty server takes, which is no fragmentation. */
  private static final long EMPTY_PROCESS = 128L << 20;

  static MemoryStats of(InfoSources sources) {
    Keyspace keyspace = sources.context().keyspace();
    long keys = 0;
    for (int db = 0; db < keyspace.databases(); db++) {
      keys += keyspace.size(db);
    }
    MemoryBudget budget = sources.context().budget();
    budget.refresh();
    long used = budget.used();
    long others = Math.max(0, used - budget.bytes(Part.KEYS));
    long objects = keyspace.slabs().objectBytes() - budget.bytes(Part.INDEXES); // among the others
    return new MemoryStats(
        used,
        Math.max(used, sources.metrics().peakMemory()),
        sources.context().clientMemory().total(),
        keyspace.indexBytes(),
        others,
        others + objects + keyspace.slabs().activeBytes(),
        others + objects + keyspace.slabs().residentBytes(),
        ProcessStats.residentBytes(),
        keys);
  }

  /** Everything except data: tables and buffers. */
  long overhead() {
    return tables + others;
  }

  long dataset() {
    return Math.max(0, used - overhead());
  }

  double datasetPercent() {
    return percent(dataset(), used);
  }

  double peakPercent() {
    return percent(used, peak);
  }

  double fragmentation() {
    return ratio(active, used);
  }

  double residentRatio() {
    return ratio(resident, active);
  }

  double rssRatio() {
    return ratio(rss, resident);
  }

  double totalRatio() {
    return ratio(rss, used + EMPTY_PROCESS);
  }

  private static double ratio(long a, long b) {
    return b <= 0 ? 0 : (double) a / b;
  }

  private static double percent(long a, long b) {
    return ratio(a, b) * 100;
  }

  /** A human-readable number of bytes: two decimals and a letter. */
  static String human(long bytes) {
    if (bytes < 1024) {
      return bytes + "B";
    }
    double value = bytes;
    int unit = -1;
    while (value >= 1024 && unit < 4) {
      value /= 1024;
      unit++;
    }
    return String.format(Locale.ROOT, "%.2f%c", value, "KMGTP".charAt(unit));
  }

  /** A power of two such as 512 or 4K; 0 for a negative exponent. */
  static String powerOfTwo(int exponent) {
    if (exponent < 10) {
      return exponent < 0 ? "0" : Integer.toString(1 << exponent);
    }
    return (1 << exponent % 10) + "KMGTPE".substring(exponent / 10 - 1, exponent / 10);
  }
}
