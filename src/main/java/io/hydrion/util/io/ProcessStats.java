package io.hydrion.util.io;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** The operating system's statistics of this process, from {@code /proc} if available. */
public final class ProcessStats {
  private static final Path SELF = Path.of("/proc/self");

  /** The number of ticks per second for CPU times in {@code /proc}; the same on every Linux. */
  private static final double TICKS_PER_SECOND = 100;

  /**
   * The field indexes of the CPU times in a {@code /proc} stat line, counted after the process
   * name.
   */
  private static final int USER_TIME = 11;

  private static final int SYSTEM_TIME = 12;

  private ProcessStats() {}

  /** CPU time in seconds. */
  public record CpuTime(double user, double system) {
    CpuTime plus(CpuTime other) {
      return new CpuTime(user + other.user, system + other.system);
    }
  }

  /** The resident memory in bytes; without {@code /proc}, the committed heap. */
  public static long residentBytes() {
    long kilobytes = field(SELF.resolve("status"), "VmRSS:");
    return kilobytes > 0 ? kilobytes * 1024 : Runtime.getRuntime().totalMemory();
  }

  /** The machine's memory in bytes. */
  public static long machineBytes() {
    long kilobytes = field(Path.of("/proc/meminfo"), "MemTotal:");
    return kilobytes > 0 ? kilobytes * 1024 : availableBytes();
  }

  /** How many files and sockets the process may have open; the maximum if that is not known. */
  public static long openFilesMax() {
    long limit = field(SELF.resolve("limits"), "Max open files");
    return limit > 0 ? limit : Long.MAX_VALUE;
  }

  /** The memory of the container, or else of the machine, in bytes. */
  public static long availableBytes() {
    return ManagementFactory.getOperatingSystemMXBean()
            instanceof com.sun.management.OperatingSystemMXBean machine
        ? machine.getTotalMemorySize()
        : Runtime.getRuntime().maxMemory();
  }

  /** The CPU time of the process so far; without {@code /proc} all of it counts as user time. */
  public static CpuTime cpuTime() {
    CpuTime time = cpuTime(SELF.resolve("stat"));
    if (time != null) {
      return time;
    }
    Duration total = ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO);
    return new CpuTime(total.toNanos() / 1e9, 0);
  }

  /** The CPU time of the threads whose names start with a prefix; 0 without {@code /proc}. */
  public static CpuTime cpuTimeOfThreads(String namePrefix) {
    CpuTime sum = new CpuTime(0, 0);
    try (DirectoryStream<Path> tasks = Files.newDirectoryStream(SELF.resolve("task"))) {
      for (Path task : tasks) {
        CpuTime time = named(task, namePrefix) ? cpuTime(task.resolve("stat")) : null;
        sum = time == null ? sum : sum.plus(time);
      }
    } catch (IOException e) {
      return sum;
    }
    return sum;
  }

  /** How long the calling thread has waited for a CPU so far; 0 without {@code /proc}. */
  public static long runQueueNanos() {
    try {
      return Long.parseLong(Files.readString(Path.of("/proc/thread-self/schedstat")).split(" ")[1]);
    } catch (IOException e) {
      return 0;
    }
  }

  private static boolean named(Path task, String prefix) {
    try {
      return Files.readString(task.resolve("comm")).startsWith(prefix);
    } catch (IOException e) {
      return false; // the thread has exited, so its /proc entry is gone
    }
  }

  private static @org.jspecify.annotations.Nullable CpuTime cpuTime(Path stat) {
    try {
      String line = Files.readString(stat);
      String[] fields = line.substring(line.lastIndexOf(')') + 2).split(" ");
      return new CpuTime(
          Long.parseLong(fields[USER_TIME]) / TICKS_PER_SECOND,
          Long.parseLong(fields[SYSTEM_TIME]) / TICKS_PER_SECOND);
    } catch (IOException | RuntimeException e) {
      return null;
    }
  }

  /**
   * Reads the number that follows a field name in a {@code /proc} file. Returns -1 if there is
   * none.
   */
  static long field(Path file, String name) {
    try {
      for (String line : Files.readAllLines(file)) {
        if (line.startsWith(name)) {
          return Long.parseLong(line.substring(name.length()).trim().split(" ")[0]);
        }
      }
    } catch (IOException | RuntimeException e) {
      return -1;
    }
    return -1;
  }

  /** System, release and machine, as in {@code uname}. */
  public static String systemName() {
    String machine = System.getProperty("os.arch");
    return System.getProperty("os.name")
        + " "
        + System.getProperty("os.version")
        + " "
        + (machine.equals("amd64") ? "x86_64" : machine);
  }
}
