package io.hydrion.command.info;

import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.store.Keyspace;
import io.hydrion.util.io.ProcessStats;
import java.util.Locale;

/**
 * A snapshot of memory use, in bytes.
 *
 * @param used the total over all parts of the memory budget
 * @param peak the highest value of {@code used} so far
 * @param clients the memory of clients and their buffers
 * @param tables the hash tables that index the keys
 * @param others everything except the keys
 * @param active {@code used} plus the free space in partly used slabs
 * @param resident {@code active} plus the empty slabs
 * @param rss the resident set size of the process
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
  /** The RSS of an empty server, which is not counted as fragmentation. */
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
    // Subtract index memory, which is already part of the non-key memory, so that it is not counted
    // twice.
    long objects = keyspace.slabs().objectBytes() - budget.bytes(Part.INDEXES);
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

  /** The memory used for everything except data: hash tables and buffers. */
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

  /** Formats a byte count with two decimals and a unit letter, such as {@code 1.50M}. */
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

  /** Formats 2 to the given power, such as 512 or 4K. Returns "0" for a negative exponent. */
  static String powerOfTwo(int exponent) {
    if (exponent < 10) {
      return exponent < 0 ? "0" : Integer.toString(1 << exponent);
    }
    return (1 << exponent % 10) + "KMGTPE".substring(exponent / 10 - 1, exponent / 10);
  }
}
