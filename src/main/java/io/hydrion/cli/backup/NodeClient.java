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
 * Wraps a {@link RespConnection} so that exceptions include the server's address and indicate
 * whether to retry. Strings hold one character per byte. Not thread-safe, except that any thread
 * may close it.
 */
final class NodeClient implements Closeable {

  /** The errors of a server that is starting, failing over or moving slots. */
  private static final Pattern TRANSIENT_ERROR =
      Pattern.compile("(LOADING|BUSY|TRYAGAIN|CLUSTERDOWN|MASTERDOWN|NOMASTERLINK|MOVED|ASK) .*");

  final RespConnection connection;
  final String address;
  private final boolean isEncrypted;

  /** The database that will be selected once all commands sent so far have run. */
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

  /** Buffers a command; see {@link RespConnection#send}. */
  void send(Object... words) throws IOException {
    try {
      connection.send(words);
    } catch (IOException e) {
      throw lost(e);
    }
  }

  void sendAll(List<Object[]> pipeline) throws IOException {
    try {
      connection.sendAll(pipeline);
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
      line = SnapshotTransfer.line(connection);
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

  /** Runs a command and returns its reply. An error reply is thrown as an exception. */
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

  /** Runs a command such as INFO, and parses the {@code name:value} lines of its reply. */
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

  /** Returns a numeric field from the result of {@link #fields}, or 0 if it is missing. */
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

  /** Returns the source code of the server's function libraries. */
  List<byte[]> functions() throws IOException {
    return FunctionDump.codes(bytes(call("FUNCTION", "DUMP")));
  }

  static boolean isTransient(ReplyError error) {
    return TRANSIENT_ERROR.matcher(error.message()).matches();
  }

  IOException refusal(String what, ReplyError error) {
    String message = Printable.line(address + " refuses " + what + ": " + error.message());
    return isTransient(error) ? new IOException(message) : new TransferException(message);
  }

  /** Wraps a connection failure in an exception whose message includes the server's address. */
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
