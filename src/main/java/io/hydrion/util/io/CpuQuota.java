package io.hydrion.util.io;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;

/** The CPU limit of this process's cgroups. The JVM only reports it rounded up to whole cores. */
public final class CpuQuota {
  private static final double NONE = Double.POSITIVE_INFINITY;
  private static final Path MEMBERSHIPS = Path.of("/proc/self/cgroup");
  private static final Path MOUNT = Path.of("/sys/fs/cgroup");

  private CpuQuota() {}

  /** Returns the lowest quota in cores, such as 0.5; infinity if there is none. */
  public static double cores() {
    return cores(MEMBERSHIPS, MOUNT);
  }

  static double cores(Path memberships, Path mount) {
    return strictest(memberships, mount).map(CpuQuota::coresOf).orElse(NONE);
  }

  /** Returns a counter of the time for which that quota has stopped threads; 0 without one. */
  public static LongSupplier throttledNanos() {
    return throttledNanos(MEMBERSHIPS, MOUNT);
  }

  static LongSupplier throttledNanos(Path memberships, Path mount) {
    Optional<Path> group = strictest(memberships, mount);
    if (group.isEmpty()) {
      return () -> 0;
    }
    Path stat = group.get().resolve("cpu.stat");
    return Files.exists(stat.resolveSibling("cpu.max"))
        ? () -> 1000 * ProcessStats.field(stat, "throttled_usec")
        : () -> ProcessStats.field(stat, "throttled_time");
  }

  /** Finds the cgroup with the lowest quota. */
  private static Optional<Path> strictest(Path memberships, Path mount) {
    List<Path> groups = new ArrayList<>();
    for (String line : read(memberships).lines().toList()) {
      String[] fields = line.split(":", 3); // ID, controllers (none in version 2), group
      if (fields.length == 3 && fields[1].matches("|(.*,)?cpu(,.*)?")) {
        Path root = fields[1].isEmpty() ? mount : mount.resolve("cpu");
        Path group = Path.of(root + fields[2]);
        for (; group != null && group.startsWith(root); group = group.getParent()) {
          groups.add(group);
        }
      }
    }
    return groups.stream()
        .filter(group -> coresOf(group) < NONE)
        .min(Comparator.comparingDouble(CpuQuota::coresOf));
  }

  private static double coresOf(Path group) {
    String limit = read(group.resolve("cpu.max"));
    if (limit.isEmpty()) {
      limit =
          read(group.resolve("cpu.cfs_quota_us")) + " " + read(group.resolve("cpu.cfs_period_us"));
    }
    String[] micros = limit.split(" ", 2);
    return limit.matches("\\d+ \\d+")
        ? Double.parseDouble(micros[0]) / Double.parseDouble(micros[1])
        : NONE;
  }

  private static String read(Path file) {
    try {
      return Files.readString(file).strip();
    } catch (IOException e) {
      return "";
    }
  }
}
