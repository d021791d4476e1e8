package io.hydrion.cli.shell;

import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.tool.RespConnection;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import io.hydrion.util.text.QuotedWords;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/** {@code --scan} and {@code --bigkeys}, which visit a database's keys with SCAN. */
public final class KeySurvey {
  /** How the size of a type is measured: the command before the key, and the unit of its reply. */
  private record Measure(String command, String unit) {}

  private static final Map<String, Measure> MEASURES =
      Map.of(
          "string", new Measure("STRLEN", "bytes"),
          "list", new Measure("LLEN", "items"),
          "set", new Measure("SCARD", "members"),
          "zset", new Measure("ZCARD", "members"),
          "hash", new Measure("HLEN", "fields"),
          "stream", new Measure("XLEN", "entries"));
  private static final Measure BY_MEMORY = new Measure("MEMORY USAGE", "bytes");

  /** The keys of one type. */
  private static final class Sizes {
    long keys;
    long total;
    long largest = -1;
    byte[] largestKey = Bytes.EMPTY;
  }

  private interface PageVisitor {
    void visit(List<?> keys) throws IOException;
  }

  private final RespConnection connection;
  private final ReplyPrinter printer;
  private final String pattern;
  private final int count;
  private final Duration interval;

  /**
   * @param pattern has one character per byte
   * @param interval the pause after each page
   */
  public KeySurvey(
      RespConnection connection,
      ReplyPrinter printer,
      String pattern,
      int count,
      Duration interval) {
    this.connection = connection;
    this.printer = printer;
    this.pattern = pattern;
    this.count = count;
    this.interval = interval;
  }

  /** Prints each key. */
  public void printKeys() throws IOException {
    scan(keys -> keys.forEach(key -> printer.print(List.of("SCAN"), key)));
  }

  /** Prints the biggest key of each type, and the totals. */
  public void printBiggest() throws IOException {
    // This lets a cluster's replica answer. A server outside a cluster replies an error.
    pipeline(List.of(List.of("READONLY")));
    Map<String, Sizes> byType = new TreeMap<>();
    scan(keys -> measure(keys, byType));
    long all = byType.values().stream().mapToLong(sizes -> sizes.keys).sum();
    printer.line("Sampled " + all + " keys in the keyspace!");
    byType.forEach(
        (type, sizes) ->
            printer.line(
                "Biggest %6s found %s has %s %s"
                    .formatted(
                        type,
                        QuotedWords.quote(Bytes.string(sizes.largestKey)),
                        sizes.largest,
                        measureOf(type).unit)));
    byType.forEach(
        (type, sizes) ->
            printer.line(
                String.format(
                    Locale.ROOT,
                    "%d %ss with %d %s (%05.2f%% of keys, avg size %.2f)",
                    sizes.keys,
                    type,
                    sizes.total,
                    measureOf(type).unit,
                    100.0 * sizes.keys / all,
                    (double) sizes.total / sizes.keys)));
  }

  private static Measure measureOf(String type) {
    return MEASURES.getOrDefault(type, BY_MEMORY);
  }

  private void measure(List<?> keys, Map<String, Sizes> byType) throws IOException {
    List<String> types = new ArrayList<>();
    for (Object type : pipeline(keys.stream().map(key -> List.of("TYPE", key)).toList())) {
      types.add(require(type).toString());
    }
    List<List<Object>> commands = new ArrayList<>();
    for (int i = 0; i < keys.size(); i++) {
      List<Object> command = new ArrayList<>(List.of(measureOf(types.get(i)).command.split(" ")));
      command.add(keys.get(i));
      commands.add(command);
    }
    List<Object> replies = pipeline(commands);
    for (int i = 0; i < keys.size(); i++) {
      // A key may have been deleted or replaced meanwhile.
      boolean isGone =
          types.get(i).equals("none")
              || (replies.get(i) instanceof ReplyError e && e.message().startsWith("WRONGTYPE"));
      if (!isGone && require(replies.get(i)) instanceof Long size) {
        Sizes sizes = byType.computeIfAbsent(types.get(i), type -> new Sizes());
        sizes.keys++;
        sizes.total += size;
        if (size > sizes.largest && keys.get(i) instanceof byte[] key) {
          sizes.largest = size;
          sizes.largestKey = key;
        }
      }
    }
  }

  private void scan(PageVisitor visitor) throws IOException {
    for (String cursor = "0"; printer.isRead(); ) {
      List<Object> command = List.of("SCAN", cursor, "MATCH", pattern, "COUNT", count);
      if (!(require(pipeline(List.of(command)).getFirst()) instanceof List<?> page
          && page.size() == 2
          && page.get(0) instanceof byte[] next
          && page.get(1) instanceof List<?> keys)) {
        throw new IOException("the reply to SCAN is not a cursor and keys");
      }
      visitor.visit(keys);
      cursor = Bytes.string(next);
      if (cursor.equals("0")) {
        return;
      }
      sleep(interval);
    }
    throw new IOException("the output cannot be written");
  }

  private List<Object> pipeline(List<? extends List<?>> commands) throws IOException {
    for (List<?> command : commands) {
      connection.send(command.toArray());
    }
    connection.flush();
    List<Object> replies = new ArrayList<>();
    while (replies.size() < commands.size()) {
      replies.add(connection.receive());
    }
    return replies;
  }

  private static Object require(Object reply) throws IOException {
    if (reply instanceof ReplyError error) {
      throw new IOException(Printable.line(error.message()));
    }
    return reply;
  }

  static void sleep(Duration time) throws InterruptedIOException {
    try {
      Thread.sleep(time);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    }
  }
}
