package io.hydrion.util.io;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A Redis, Valkey or KeyDB server that runs on this machine. These lock none of their files, so
 * only the list of processes tells that a file is in use.
 *
 * @param words its command line, which Redis usually replaces with its name and its address
 */
public record RedisProcess(long pid, List<String> words) {
  private static final Path PROC = Path.of("/proc");
  private static final Set<String> PROGRAMS =
      Set.of("redis-server", "valkey-server", "keydb-server");

  /** Lists the Redis servers visible to this process, excluding Sentinels, which keep no data. */
  public static List<RedisProcess> all() {
    String[] entries = PROC.toFile().list();
    List<RedisProcess> found = new ArrayList<>();
    if (entries == null || entries.length == 0) {
      ProcessHandle.allProcesses().forEach(process -> addFromHandle(process, found));
    } else {
      for (String entry : entries) {
        if (Character.isDigit(entry.charAt(0))) {
          addFromProc(entry, found);
        }
      }
    }
    found.removeIf(each -> each.isSentinel() || each.isAncestor());
    return found;
  }

  private static void addFromHandle(ProcessHandle process, List<RedisProcess> to) {
    ProcessHandle.Info info = process.info();
    if (isProgram(info.command().orElse(""))) {
      to.add(new RedisProcess(process.pid(), split(info.commandLine().orElse(""))));
    }
  }

  private static void addFromProc(String pid, List<RedisProcess> to) {
    try {
      String name = read(pid, "comm").strip();
      // Redis may have been started through the dynamic loader (ld.so).
      if (isProgram(name) || name.startsWith("ld-")) {
        String line = read(pid, "cmdline"); // a process that has exited has an empty cmdline
        if (isProgram(name)
            ? !line.isEmpty()
            : split(line).stream().anyMatch(RedisProcess::isProgram)) {
          to.add(new RedisProcess(Long.parseLong(pid), split(line)));
        }
      }
    } catch (IOException e) {
      // The process has exited, or is hidden from this user.
    }
  }

  private static String read(String pid, String file) throws IOException {
    return new String(Files.readAllBytes(PROC.resolve(pid).resolve(file)), StandardCharsets.UTF_8);
  }

  private static List<String> split(String commandLine) {
    return List.of(commandLine.split("[\\x00 ]+"));
  }

  private static boolean isProgram(String path) {
    return PROGRAMS.contains(path.substring(path.lastIndexOf('/') + 1));
  }

  private boolean isSentinel() {
    return words.contains("--sentinel") || words.contains("[sentinel]");
  }

  /**
   * Whether this process is one of Hydrion's own ancestors, such as a start script named
   * redis-server.
   */
  private boolean isAncestor() {
    return Stream.iterate(
            ProcessHandle.current().parent(),
            Optional::isPresent,
            each -> each.flatMap(ProcessHandle::parent))
        .anyMatch(each -> each.orElseThrow().pid() == pid);
  }

  /**
   * A link to the Redis process's working directory, which is its {@code dir}, or null if the
   * operating system hides it.
   */
  public @Nullable Path directory() {
    Path link = PROC.resolve(Long.toString(pid)).resolve("cwd");
    return Files.isDirectory(link) ? link : null;
  }
}
