package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresException.NOT_UTF8;
import static io.hydrion.module.table.postgres.PostgresException.PROTOCOL_VIOLATION;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.memory.Heap;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.sql.text.SqlStatements;
import io.hydrion.server.BlockingConnection;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A message from a client, whose fields are read in order. Each method throws {@link
 * PostgresException} if the message does not have such a field.
 */
final class FrontendMessage implements AutoCloseable {
  /** The type of the first message, which has none on the wire. */
  static final char STARTUP = 0;

  /** The memory for each byte of a message: it is decoded to a string, split, and encoded again. */
  private static final int COPIES = 6;

  private static final int FIRST_BYTES = 1024;

  /** The memory of a statement's string besides its characters. */
  private static final int STATEMENT_BYTES = 64;

  private final BlockingConnection.Scope memory;
  private final char type;
  private final ByteBuffer body;

  private FrontendMessage(BlockingConnection client, char type, long lengthMax) {
    memory = client.newScope();
    this.type = type;
    long length = read(client, Integer.BYTES).getInt() - (long) Integer.BYTES;
    if (length < 0 || length > lengthMax) {
      throw new PostgresException(
          PROTOCOL_VIOLATION, "invalid message length: the limit is " + lengthMax + " bytes");
    }
    // The array grows as the bytes arrive, since the length is only the client's claim.
    byte[] bytes = Bytes.EMPTY;
    while (bytes.length < length) {
      int filled = bytes.length;
      int grown = (int) Math.min(length, Math.max(FIRST_BYTES, 2L * filled));
      memory.add((long) COPIES * (grown - filled));
      bytes = Heap.copy(bytes, 0, grown);
      client.read(bytes, filled);
    }
    body = ByteBuffer.wrap(bytes);
  }

  static FrontendMessage readStartup(BlockingConnection client, long lengthMax) {
    return new FrontendMessage(client, STARTUP, lengthMax);
  }

  /** Waits for the next message. If this throws, the start of the following one is unknown. */
  static FrontendMessage readNext(BlockingConnection client, long lengthMax) {
    return new FrontendMessage(client, (char) (read(client, 1).get() & 0xff), lengthMax);
  }

  private static ByteBuffer read(BlockingConnection client, int length) {
    byte[] bytes = new byte[length];
    client.read(bytes, 0);
    return ByteBuffer.wrap(bytes);
  }

  char type() {
    return type;
  }

  /** Returns the whole content, without copying it. */
  byte[] content() {
    return body.array();
  }

  char letter() {
    return (char) require(1).get();
  }

  /** Reads an unsigned number of 16 bits. */
  int int16() {
    return require(Short.BYTES).getChar();
  }

  int int32() {
    return require(Integer.BYTES).getInt();
  }

  /** Reads a length and so many bytes. Returns null for NULL. */
  byte @Nullable [] value() {
    int length = int32();
    return length == -1 ? null : bytes(length);
  }

  /** Reads the bytes up to a zero. */
  byte[] terminated() {
    byte[] bytes =
        bytes(Bytes.indexOf(body.array(), body.position(), body.limit(), '\0') - body.position());
    letter();
    return bytes;
  }

  String string() {
    return utf8(terminated());
  }

  /** Reads a string, and splits it into statements. An empty one stands for none. */
  List<String> statements() {
    List<String> statements = SqlStatements.split(string());
    memory.add((long) STATEMENT_BYTES * statements.size());
    return statements.isEmpty() ? List.of("") : statements;
  }

  static String utf8(byte[] bytes) {
    if (!Utf8.isValid(bytes, 0, bytes.length)) {
      throw new PostgresException(NOT_UTF8, "invalid byte sequence for encoding \"UTF8\"");
    }
    return new String(bytes, UTF_8);
  }

  /**
   * Reads a list of format codes, as one letter or more: {@code t} for text, {@code b} for binary.
   */
  String formats() {
    StringBuilder formats = new StringBuilder();
    for (int n = int16(); n > 0; n--) {
      formats.append(
          switch (int16()) {
            case 0 -> 't';
            case 1 -> 'b';
            default -> throw invalid();
          });
    }
    return formats.isEmpty() ? "t" : formats.toString();
  }

  /** Whether a list of {@link #formats} makes one of {@code count} values binary. */
  static boolean isBinary(String formats, int index, int count) {
    if (formats.length() != 1 && formats.length() != count) {
      throw new PostgresException(
          PROTOCOL_VIOLATION,
          "there are " + formats.length() + " formats for " + count + " values");
    }
    return formats.charAt(index % formats.length()) == 'b';
  }

  /** Fails unless all fields have been read. */
  void end() {
    if (body.hasRemaining()) {
      throw invalid();
    }
  }

  private byte[] bytes(int length) {
    int start = require(length).position();
    body.position(start + length);
    return Heap.copy(body.array(), start, length);
  }

  private ByteBuffer require(int bytes) {
    if (bytes < 0 || bytes > body.remaining()) {
      throw invalid();
    }
    return body;
  }

  PostgresException invalid() {
    return new PostgresException(
        PROTOCOL_VIOLATION, "invalid or unexpected message of type " + (int) type);
  }

  /** Stops counting the message as the client's memory. */
  @Override
  public void close() {
    memory.close();
  }
}
