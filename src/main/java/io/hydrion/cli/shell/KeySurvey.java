package io.hydrion.cli.shell;

import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.tool.RespConnection;
import io.hydrion.tool.Tool;
import io.hydrion.tool.ValueLength;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import io.hydrion.util.text.QuotedWords;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** {@code --scan} and {@code --bigkeys}, which visit a database's keys with SCAN. */
public final class KeySurvey {
  private static final ValueLength BY_MEMORY = new ValueLength("MEMORY USAGE", "bytes");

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
    ask("READONLY");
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
                        measureOf(type).unit())));
    byType.forEach(
        (type, sizes) ->
            printer.line(
                String.format(
                    Locale.ROOT,
                    "%d %ss with %d %s (%05.2f%% of keys, avg size %.2f)",
                    sizes.keys,
                    type,
                    sizes.total,
                    measureOf(type).unit(),
                    100.0 * sizes.keys / all,
                    (double) sizes.total / sizes.keys)));
  }

  private static ValueLength measureOf(String type) {
    return ValueLength.BY_TYPE.getOrDefault(type, BY_MEMORY);
  }

  private void measure(List<?> keys, Map<String, Sizes> byType) throws IOException {
    connection.sendAll(keys.stream().map(key -> new Object[] {"TYPE", key}).toList());
    List<String> types = new ArrayList<>();
    List<Object[]> commands = new ArrayList<>();
    for (Object key : keys) {
      types.add(require(connection.receive()).toString());
      String[] command = measureOf(types.getLast()).command().split(" ");
      commands.add(Stream.concat(Stream.of(command), Stream.of(key)).toArray());
    }
    connection.sendAll(commands);
    for (int i = 0; i < keys.size(); i++) {
      Object reply = connection.receive();
      // A key may have been deleted or replaced meanwhile.
      boolean isGone =
          types.get(i).equals("none")
              || (reply instanceof ReplyError e && e.message().startsWith("WRONGTYPE"));
      if (!isGone && require(reply) instanceof Long size) {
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
      if (!(require(ask("SCAN", cursor, "MATCH", pattern, "COUNT", count)) instanceof List<?> page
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
      Tool.sleep(interval);
    }
    throw new IOException("the output cannot be written");
  }

  private Object ask(Object... words) throws IOException {
    connection.send(words);
    connection.flush();
    return connection.receive();
  }

  private static Object require(Object reply) throws IOException {
    if (reply instanceof ReplyError error) {
      throw new IOException(Printable.line(error.message()));
    }
    return reply;
  }
}
