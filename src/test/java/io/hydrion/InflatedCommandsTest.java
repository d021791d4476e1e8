package io.hydrion;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.testing.CommandSamples;
import io.hydrion.testing.CommandSamples.Call;
import io.hydrion.testing.Nightly;
import io.hydrion.util.Bytes;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/**
 * Walks the command table, and makes each argument of each command very large, one at a time, on a
 * small heap with large keys and many definitions. The server has to stay alive and release all
 * memory, and four times the input may cost it at most eight times the CPU. {@code
 * -Dhydrion.commands} selects commands by a regular expression.
 */
@Nightly
class InflatedCommandsTest extends HostilePeersFixture {
  /**
   * The approximate size in bytes of an oversized command. Its cost is compared with that of a
   * command a quarter of this size.
   */
  private static final int BYTES = 400_000;

  private static final int KEY_SIZE = 400;
  private static final int MORE_INDEXES = 3;

  /**
   * The measurement noise. Commands that finish faster than this are not measured, and CPU times
   * may differ by this much.
   */
  private static final long NOISE_MILLIS = 100;

  private static final String SIGMA = Bytes.string(Bytes.utf8("Σ"));
  private static final String DOTTED_I = Bytes.string(Bytes.utf8("İ"));
  private static final String LOGIN = "AUTH secret\r\n";

  private final Map<String, List<List<String>>> setup = CommandSamples.setup("", "7", KEY_SIZE);
  private final Map<String, Long> nanosByThread = new HashMap<>();

  /** The commands that restore the test keys for the command group under test. */
  private byte[] reset = Bytes.EMPTY;

  @TestFactory
  Stream<DynamicTest> oversizedCommands_takeLinearTime() throws IOException {
    start(128);
    client.select(1);
    fill((int) (info("maxmemory_effective") / 2 / MB));
    List<CommandSpec> commands;
    try (Hydrion embedded = Hydrion.start()) {
      commands = CommandSamples.commands(TestServers.engine(embedded).context().commands());
    }
    return commands.stream()
        .filter(command -> command.fullName().matches(System.getProperty("hydrion.commands", ".*")))
        .map(command -> DynamicTest.dynamicTest(command.fullName(), () -> inflate(command)));
  }

  private void inflate(CommandSpec command) {
    prepareReset(command);
    List<String> tooCostly = new ArrayList<>();
    for (Call call :
        CommandSamples.calls(
            command,
            each -> !run(command, each.words(), InflatedCommandsTest::wallMillis).isError)) {
      inflations(command, call)
          .forEach((name, bySize) -> check(command, call + ": " + name, bySize, tooCostly));
    }
    assertThat(tooCostly).isEmpty();
    send(Bytes.of("FLUSHDB\r\nSCRIPT FLUSH\r\nFUNCTION FLUSH\r\n"));
    await().untilAsserted(() -> assertThat(heldByWork()).isEmpty());
  }

  private void prepareReset(CommandSpec command) {
    List<List<String>> commands = new ArrayList<>(List.of(List.of("FLUSHDB")));
    boolean hasDocuments = command.group().equals("search") || command.name().equals("hset");
    if (hasDocuments || command.group().equals("scripting")) {
      commands.addAll(CommandSamples.definitions(MORE_INDEXES));
    }
    if (hasDocuments && !command.group().equals("search")) {
      commands.addAll(setup.get("search"));
    }
    if (command.name().equals("table.load") || command.name().equals("table.scan")) {
      Stream.of("search", "json", "timeseries").map(setup::get).forEach(commands::addAll);
    }
    commands.addAll(setup.getOrDefault(command.group(), setup.get("list")));
    reset = encode(commands);
    send(reset);
  }

  /** Returns the categories of work-memory in which commands still hold memory. */
  private List<String> heldByWork() {
    Map<String, Object> stats = client.memoryStats();
    return Stream.of("commands", "queries", "waiting", "retained", "appends")
        .filter(part -> !Long.valueOf(0).equals(stats.get("budget." + part)))
        .map(part -> part + " " + stats.get("budget." + part))
        .toList();
  }

  // ---- building oversized commands

  /**
   * Returns named functions, each of which enlarges a short command to about a given number of
   * bytes in a different way.
   */
  private static Map<String, IntFunction<List<String>>> inflations(CommandSpec command, Call call) {
    Map<String, IntFunction<List<String>>> all = new LinkedHashMap<>();
    List<String> words = call.words();
    for (int i = command.parent() == null ? 1 : 2; i < words.size(); i++) {
      int at = i;
      String word = words.get(i);
      String name = "argument " + i + " ";
      all.put(
          name + "long", n -> with(words, at, extend(word, word.matches("\\d+") ? "0" : "a", n)));
      all.put(name + "sigmas", n -> with(words, at, extend(word, SIGMA, n)));
      all.put(name + "dotted", n -> with(words, at, extend(word, DOTTED_I, n)));
      all.put(name + "sharp s", n -> with(words, at, extend(word, "ß", n)));
      if (word.matches("\\d+") && !command.has(CommandFlags.BLOCKING)) {
        all.put(name + "large", n -> with(words, at, "2000000000"));
      } else if (!word.matches("[A-Z_]+")) {
        // Expressions have a limit of 64 KB.
        for (String between : List.of("", " ", "|", "+")) {
          all.put(
              name + "joined by '" + between + "'",
              n -> with(words, at, join(word, between, n / 7)));
        }
      }
      for (int width = 1; width <= 3 && i + width <= words.size(); width++) {
        int end = i + width;
        String range = "arguments " + i + " to " + (end - 1);
        all.put(range + " repeated", n -> repeat(call, at, end, n, false));
        all.put(range + " numbered", n -> repeat(call, at, end, n, true));
      }
    }
    return all;
  }

  private static List<String> with(List<String> words, int at, String word) {
    List<String> changed = new ArrayList<>(words);
    changed.set(at, word);
    return changed;
  }

  /** Pads an argument with filler, which goes before any closing quotes or brackets. */
  private static String extend(String word, String filler, int bytes) {
    int end = word.length();
    while (end > 0 && "\"'}])".indexOf(word.charAt(end - 1)) >= 0) {
      end--;
    }
    return word.substring(0, end) + filler.repeat(bytes / filler.length()) + word.substring(end);
  }

  private static String join(String word, String between, int bytes) {
    int times = bytes / Math.max(1, word.length() + between.length());
    return String.join(between, Collections.nCopies(times, word));
  }

  /** Repeats a range of arguments, and raises the count that precedes it. */
  private static List<String> repeat(Call call, int from, int to, int bytes, boolean isNumbered) {
    List<String> words = new ArrayList<>(call.words().subList(0, to));
    List<String> range = call.words().subList(from, to);
    // Use an even number of repetitions. Otherwise an option that takes a value could cause a
    // syntax error at only one of the two compared sizes.
    int times = bytes / range.stream().mapToInt(word -> 16 + word.length()).sum() / 2 * 2;
    List<String> numbered =
        range.stream().filter(word -> isNumbered && !word.matches("[A-Z_]+")).toList();
    for (int i = 0; i < times; i++) {
      for (String word : range) {
        words.add(numbered.contains(word) ? word + i : word);
      }
    }
    words.addAll(call.words().subList(to, call.words().size()));
    call.counts().stream()
        .filter(count -> count < from)
        .max(Integer::compare)
        .ifPresent(
            count -> {
              boolean countsPairs = call.words().get(count - 1).equals("FIELDS") && to - from == 2;
              int added = countsPairs ? times : times * range.size();
              words.set(count, "" + (Integer.parseInt(words.get(count)) + added));
            });
    return words;
  }

  // ---- running and timing commands

  private record Outcome(boolean isError, long millis) {}

  private void check(
      CommandSpec command, String name, IntFunction<List<String>> bySize, List<String> tooCostly) {
    try {
      List<String> large = bySize.apply(BYTES);
      Outcome first = run(command, large, InflatedCommandsTest::wallMillis);
      if (first.millis < NOISE_MILLIS || large.equals(bySize.apply(BYTES / 4))) {
        return;
      }
      // Take the minimum of several runs, to exclude the time before JIT compilation.
      long bound = 8 * leastCpuMillis(command, bySize.apply(BYTES / 4), 1, 0) + NOISE_MILLIS;
      long cpuMillis = first.millis <= bound ? 0 : leastCpuMillis(command, large, 3, bound);
      if (cpuMillis > bound) {
        tooCostly.add(name + " takes " + cpuMillis + " ms; the bound is " + bound);
      }
    } catch (UncheckedIOException e) {
      throw new AssertionError(name + (process.isAlive() ? " hangs" : " ends the process"), e);
    }
  }

  private long leastCpuMillis(CommandSpec command, List<String> words, int runs, long enough) {
    long least = Long.MAX_VALUE;
    for (int i = 0; i < runs && least > enough; i++) {
      least = Math.min(least, run(command, words, this::cpuMillis).millis);
    }
    return least;
  }

  /** The CPU time of the server's own threads, without the JVM's compilers and collectors. */
  private long cpuMillis() {
    for (File task : requireNonNull(new File("/proc/" + process.pid() + "/task").listFiles())) {
      try {
        if (Files.readString(task.toPath().resolve("comm")).matches("(?s)(hydrion-|ForkJoin).*")) {
          String times = Files.readString(task.toPath().resolve("schedstat"));
          nanosByThread.put(task.getName(), Long.parseLong(times.substring(0, times.indexOf(' '))));
        }
      } catch (IOException threadHasEnded) {
        // The thread has ended, so keep its last known CPU time.
      }
    }
    return nanosByThread.values().stream().mapToLong(nanos -> nanos).sum() / 1_000_000;
  }

  private static long wallMillis() {
    return System.nanoTime() / 1_000_000;
  }

  private Outcome run(CommandSpec command, List<String> words, LongSupplier timer) {
    byte[] request = encode(List.of(words));
    long began = timer.getAsLong();
    String reply = send(request);
    Outcome outcome = new Outcome(reply.startsWith("-"), timer.getAsLong() - began);
    assertThat(reply).as("%.200s", words).doesNotContain("internal error");
    if (!outcome.isError && !command.has(CommandFlags.READONLY)) {
      send(reset);
    }
    return outcome;
  }

  private static byte[] encode(List<List<String>> commands) {
    RespWriter out = new RespWriter();
    for (List<String> words : commands) {
      out.array(words.size());
      words.forEach(out::bulk);
    }
    return out.toBytes();
  }

  /** Sends commands on a connection of their own, and returns the beginning of their replies. */
  private String send(byte[] commands) {
    try (Socket socket = new Socket("127.0.0.1", port)) {
      socket.setSoTimeout(TIMEOUT_MILLIS);
      socket.setTcpNoDelay(true);
      try {
        socket.getOutputStream().write(Bytes.of(LOGIN));
        socket.getOutputStream().write(commands);
        socket.getOutputStream().write(Bytes.of("QUIT\r\n"));
        InputStream in = socket.getInputStream();
        String beginning = Bytes.string(in.readNBytes(100));
        in.transferTo(OutputStream.nullOutputStream());
        return beginning.replaceFirst("^\\+OK\r\n", "");
      } catch (SocketException closedByTheServer) {
        assertThat(client.ping()).isEqualTo("PONG");
        return "";
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
