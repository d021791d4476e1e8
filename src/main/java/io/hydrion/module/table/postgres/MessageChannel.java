package io.hydrion.module.table.postgres;

import static io.hydrion.config.Directives.CLIENT_QUERY_BUFFER_LIMIT;
import static io.hydrion.config.Directives.PROTO_MAX_BULK_LEN;

import io.hydrion.config.Settings;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.UniqueKey;
import io.hydrion.module.table.data.PostgresType;
import io.hydrion.server.BlockingConnection;
import io.hydrion.util.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads a client's messages, and writes the server's. Those are buffered until {@link #flush}. */
final class MessageChannel {
  /** Output of this size is sent without waiting for a flush. */
  private static final int BUFFER_BYTES = 16 * 1024;

  /** Enough to close a portal and its statement, and to sync. */
  private static final int AHEAD_MAX = 3;

  private final BlockingConnection client;
  private final Settings settings;
  private ByteBuf buffer = Unpooled.buffer();
  private boolean hasEnded;

  /** The messages that {@link #isSyncNext} has read ahead. */
  private final List<FrontendMessage> ahead = new ArrayList<>();

  /** The offset of the current message's length field. */
  private int start;

  MessageChannel(BlockingConnection client, Settings settings) {
    this.client = client;
    this.settings = settings;
  }

  /** Returns the largest size of a message or a COPY, in bytes. */
  long bytesMax() {
    return Math.min(
        1 << 30,
        Math.min(settings.get(PROTO_MAX_BULK_LEN), settings.get(CLIENT_QUERY_BUFFER_LIMIT)));
  }

  /**
   * Whether a Sync is next, apart from the Close messages that some drivers send after each
   * Execute. It waits for the messages, and leaves them to be read.
   */
  boolean isSyncNext() {
    while (ahead.size() < AHEAD_MAX && (ahead.isEmpty() || ahead.getLast().type() == 'C')) {
      FrontendMessage message = receive();
      if (message == null) {
        return false;
      }
      ahead.add(message);
    }
    return ahead.getLast().type() == 'S';
  }

  /** Waits for the next message. Returns null if the connection must end. */
  @Nullable FrontendMessage read() {
    return ahead.isEmpty() ? receive() : ahead.removeFirst();
  }

  private @Nullable FrontendMessage receive() {
    if (hasEnded) {
      return null;
    }
    try {
      FrontendMessage message = FrontendMessage.readNext(client, bytesMax());
      hasEnded = message.type() == 'X';
      return hasEnded ? null : message;
    } catch (PostgresException | NoMemoryException e) {
      fatal(PostgresException.of(e));
      return null;
    }
  }

  /** Begins a message. Its fields follow, and then {@link #end}. */
  MessageChannel begin(char type) {
    start = buffer.writeByte(type).writerIndex();
    return int32(0);
  }

  MessageChannel int8(int value) {
    buffer.writeByte(value);
    return this;
  }

  MessageChannel int16(int value) {
    buffer.writeShort(value);
    return this;
  }

  MessageChannel int32(int value) {
    buffer.writeInt(value);
    return this;
  }

  MessageChannel string(String text) {
    buffer.writeBytes(Bytes.utf8(text.replace('\0', ' ')));
    return int8(0);
  }

  void end() {
    buffer.setInt(start, buffer.writerIndex() - start);
    if (buffer.writerIndex() >= BUFFER_BYTES) {
      flush();
    }
  }

  /** Writes whole messages that are encoded already. */
  void write(ByteBuffer messages) {
    if (buffer.writerIndex() + messages.remaining() < BUFFER_BYTES) {
      buffer.writeBytes(messages);
    } else {
      flush();
      client.write(
          messages.array(), messages.arrayOffset() + messages.position(), messages.remaining());
    }
  }

  void flush() {
    if (buffer.isReadable() && !hasEnded) {
      client.send(buffer.array(), 0, buffer.writerIndex());
      buffer = Unpooled.buffer();
    }
  }

  /** Writes a RowDescription, or NoData if there are no columns. */
  void describe(List<ResultColumn> columns, String formats) {
    if (columns.isEmpty()) {
      begin('n').end();
      return;
    }
    begin('T').int16(columns.size());
    for (int i = 0; i < columns.size(); i++) {
      ResultColumn column = columns.get(i);
      PostgresType type = PostgresType.find(column.oid());
      string(column.name()).int32(0).int16(0); // the column's table and position are not given
      int32(column.oid()).int16(type == null ? -1 : type.length()).int32(column.modifier());
      int16(FrontendMessage.isBinary(formats, i, columns.size()) ? 1 : 0);
    }
    end();
  }

  void error(PostgresException error) {
    report('E', "ERROR", error.state(), error.getMessage());

    if (error.getMessage().equals(PreparedSql.CHANGED_RESULT)) {
      int8('R').string("RevalidateCachedQuery"); // by this name, drivers know to prepare again
    }
    String constraint = UniqueKey.nameIn(error.getMessage());
    if (constraint != null) {
      int8('n').string(constraint);
    }
    int8(0).end();
    flush();
  }

  /** Sends the error that ends the connection. */
  void fatal(PostgresException error) {
    report('E', "FATAL", error.state(), error.getMessage()).int8(0).end();
    flush();
    hasEnded = true;
  }

  private MessageChannel report(char type, String severity, String state, String text) {
    begin(type).int8('S').string(severity).int8('V').string(severity);
    return int8('C').string(state).int8('M').string(text);
  }
}
