package io.hydrion.cli.backup;

import io.hydrion.persistence.rdb.FunctionDump;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.replication.SnapshotTransfer;
import io.hydrion.tool.RespConnection;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Network;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.text.Printable;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.net.ProtocolException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A {@link RespConnection} whose errors name its server, and say whether to try again. Strings that
 * are sent or returned have a character for each byte. Belongs to one thread, but any may close it.
 */
final class NodeClient implements Closeable {

  /** The errors of a server that is starting, failing over or moving slots. */
  private static final Pattern PASSING =
      Pattern.compile("(LOADING|BUSY|TRYAGAIN|CLUSTERDOWN|MASTERDOWN|NOMASTERLINK|MOVED|ASK) .*");

  final RespConnection connection;
  final String address;
  private final boolean isEncrypted;

  /** The selected database, once all that was sent has run. */
  int database;

  NodeClient(Network.Link link, String address, int timeoutMillis, BooleanSupplier isReplaced)
      throws IOException {
    connection = new RespConnection(link, timeoutMillis, isReplaced);
    this.address = address;
    isEncrypted = link.isEncrypted();
  }

  boolean isEncrypted() {
    return isEncrypted;
  }

  /** Buffers a command of byte arrays, payloads, and whatever has a text. */
  void send(Object... words) throws IOException {
    try {
      connection.send(words);
    } catch (IOException e) {
      throw lost(e);
    }
  }

  void flush() throws IOException {
    try {
      connection.flush();
    } catch (IOException e) {
      throw lost(e);
    }
  }

  /** Waits for the next reply. */
  Object reply() throws IOException {
    try {
      return connection.receive();
    } catch (ProtocolException e) {
      throw new TransferException(address + " does not speak RESP: " + e.getMessage(), e);
    } catch (IOException e) {
      throw lost(e);
    }
  }

  /** Waits for the reply to PSYNC, and reads nothing after it. */
  String syncReply() throws IOException {
    String line;
    try {
      line = SnapshotTransfer.line(connection.wire());
    } catch (IOException e) {
      throw lost(e);
    }
    if (!line.startsWith("+")) {
      throw refusal("PSYNC", new ReplyError(line.substring(1)));
    }
    return line.substring(1);
  }

  /** Runs a command; its reply may be an error. */
  Object attempt(Object... words) throws IOException {
    send(words);
    flush();
    return reply();
  }

  /** Runs a command, and throws its error. */
  Object call(Object... words) throws IOException {
    Object reply = attempt(words);
    if (reply instanceof ReplyError error) {
      throw refusal(text(words[0]), error);
    }
    return reply;
  }

  void select(int number) throws IOException {
    if (database != number) {
      call("SELECT", number);
      database = number;
    }
  }

  /** Runs a command whose reply has lines {@code name:value}. */
  Map<String, String> fields(Object... words) throws IOException {
    return text(call(words))
        .lines()
        .map(line -> line.split(":", 2))
        .filter(pair -> pair.length == 2)
        .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1], (first, second) -> first));
  }

  /** Whether the server says that it is a Sentinel. */
  boolean isSentinel() throws IOException {
    return text(attempt("INFO", "server")).contains("_mode:sentinel\r\n");
  }

  long infoNumber(String section, String name) throws IOException {
    return number(fields("INFO", section), name);
  }

  /** One of {@link #fields}; 0 if it is missing. */
  static long number(Map<String, String> fields, String name) {
    return Long.parseLong(fields.getOrDefault(name, "0"));
  }

  /** The number of keys in each database that has any. */
  Map<Integer, Long> keyCounts() throws IOException {
    Map<Integer, Long> counts = new TreeMap<>();
    fields("INFO", "keyspace")
        .forEach(
            (name, value) ->
                counts.put(
                    Integer.valueOf(name.substring("db".length())),
                    Long.valueOf(value.split("[=,]", -1)[1])));
    return counts;
  }

  /** The code of its function libraries. */
  List<byte[]> functions() throws IOException {
    return FunctionDump.codes(bytes(call("FUNCTION", "DUMP")));
  }

  static boolean isPassing(ReplyError error) {
    return PASSING.matcher(error.message()).matches();
  }

  IOException refusal(String what, ReplyError error) {
    String message = Printable.line(address + " refuses " + what + ": " + error.message());
    return isPassing(error) ? new IOException(message) : new TransferException(message);
  }

  /** The failure of this connection, with its address. */
  IOException lost(IOException cause) {
    String why = cause instanceof EOFException ? "the connection was closed" : OsErrors.text(cause);
    return new IOException(address + ": " + Printable.line(why), cause);
  }

  static String text(@Nullable Object reply) {
    return reply instanceof byte[] bytes ? Bytes.string(bytes) : String.valueOf(reply);
  }

  static byte[] bytes(@Nullable Object reply) {
    return reply instanceof byte[] bytes ? bytes : Bytes.EMPTY;
  }

  static List<?> list(@Nullable Object reply) {
    return reply instanceof List<?> items ? items : List.of();
  }

  @Override
  public void close() {
    connection.close();
  }
}
