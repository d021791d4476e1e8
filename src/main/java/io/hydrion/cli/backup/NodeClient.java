package io.hydrion.cli.backup;

import io.hydrion.persistence.rdb.FunctionDump;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.protocol.RespClient;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.replication.SnapshotTransfer;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Network;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.text.Printable;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A connection to one server. Replies have the types of {@link RespReader}; strings that are sent
 * or returned have a character for each byte. Belongs to one thread, but any may close it.
 */
final class NodeClient implements Closeable {
  private static final int DEPTH_MAX = 8;
  private static final int FIRST_READ = 64 * 1024;

  /** The errors of a server that is starting, failing over or moving slots. */
  private static final Pattern PASSING =
      Pattern.compile("(LOADING|BUSY|TRYAGAIN|CLUSTERDOWN|MASTERDOWN|NOMASTERLINK|MOVED|ASK) .*");

  final RespClient wire;
  private final String address;
  private final boolean isEncrypted;

  /** The selected database, once all that was sent has run. */
  int database;

  NodeClient(Network.Link link, String address) {
    wire = new RespClient(link);
    this.address = address;
    isEncrypted = link.isEncrypted();
  }

  boolean isEncrypted() {
    return isEncrypted;
  }

  /** Buffers a command of byte arrays, payloads, and whatever has a text. */
  void send(Object... words) throws IOException {
    try {
      wire.command(words.length);
      for (Object word : words) {
        switch (word) {
          case byte[] bytes -> wire.word(bytes);
          case RdbOutput payload -> wire.word(payload.array(), payload.size());
          default -> wire.word(word.toString());
        }
      }
    } catch (IOException e) {
      throw lost(e);
    }
  }

  void flush() throws IOException {
    try {
      wire.flush();
    } catch (IOException e) {
      throw lost(e);
    }
  }

  /** Waits for the next reply. */
  @Nullable Object reply() throws IOException {
    try {
      return read(0);
    } catch (IOException e) {
      throw lost(e);
    } catch (NumberFormatException e) {
      throw new TransferException(address + " does not speak RESP", e);
    }
  }

  private @Nullable Object read(int depth) throws IOException {
    String line = SnapshotTransfer.line(wire);
    String rest = line.substring(1);
    return switch (depth > DEPTH_MAX ? '?' : line.charAt(0)) {
      case '+' -> rest;
      case '-' -> new ReplyError(rest);
      case ':' -> Long.valueOf(rest);
      case '$' -> rest.equals("-1") ? null : bulk(Integer.parseInt(rest));
      case '*' -> {
        List<@Nullable Object> items = new ArrayList<>();
        for (int left = Integer.parseInt(rest); left > 0; left--) {
          items.add(read(depth + 1));
        }
        yield items;
      }
      default -> throw new IOException("the reply is not RESP");
    };
  }

  private byte[] bulk(int length) throws IOException {
    byte[] bytes = new byte[Math.clamp(length, 0, FIRST_READ)];
    for (int at = 0; at < length; ) {
      if (at == bytes.length) {
        bytes = Arrays.copyOf(bytes, (int) Math.min(length, 2L * at));
      }
      int n = wire.read(bytes, at, bytes.length - at);
      if (n < 0) {
        throw new EOFException();
      }
      at += n;
    }
    if (!wire.line().isEmpty()) {
      throw new IOException("the reply is not RESP");
    }
    return bytes;
  }

  /** Runs a command; its reply may be an error. */
  @Nullable Object attempt(Object... words) throws IOException {
    send(words);
    flush();
    return reply();
  }

  /** Runs a command, and throws its error. */
  @Nullable Object call(Object... words) throws IOException {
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
    wire.close();
  }
}
