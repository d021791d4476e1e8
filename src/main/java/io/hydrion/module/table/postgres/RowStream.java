package io.hydrion.module.table.postgres;

import io.hydrion.memory.BufferPool;
import io.hydrion.server.BlockingConnection;
import io.hydrion.util.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The unread rows of a result, as DataRow messages. Only one page of them is held at a time. */
final class RowStream implements AutoCloseable {
  /** Supplies the pages after the first. */
  interface Pages {
    /** Returns the next page, or null at the end. */
    @Nullable ByteBuffer next();

    /** Fails if the client may no longer see the rows. */
    default void checkAccess() {}

    /** Gives up the remaining pages. */
    default void close() {}
  }

  /** The memory of a column's description besides its name. */
  private static final int COLUMN_BYTES = 80;

  final List<ResultColumn> columns;

  /** The formats of the columns; see {@link FrontendMessage#formats}. */
  final String formats;

  private final BlockingConnection client;
  private final Pages pages;
  private ByteBuffer page = ByteBuffer.allocate(0);

  RowStream(
      BlockingConnection client,
      List<ResultColumn> columns,
      String formats,
      ByteBuffer first,
      Pages pages) {
    this.client = client;
    this.columns = columns;
    this.formats = formats;
    this.pages = pages;
    client.count(columnBytes());
    hold(first);
  }

  /** Returns a stream of rows whose values are encoded already, and are null for NULL. */
  static RowStream of(
      BlockingConnection client,
      List<ResultColumn> columns,
      String formats,
      List<List<byte @Nullable []>> rows) {
    FrontendMessage.isBinary(formats, 0, columns.size()); // checks the number of formats
    return new RowStream(client, columns, formats, encode(rows), () -> null);
  }

  static ByteBuffer encode(List<List<byte @Nullable []>> rows) {
    ByteBuf out = Unpooled.buffer();
    for (List<byte @Nullable []> row : rows) {
      int start = out.writeByte('D').writerIndex();
      out.writeInt(0).writeShort(row.size());
      for (byte[] value : row) {
        out.writeInt(value == null ? -1 : value.length)
            .writeBytes(value == null ? Bytes.EMPTY : value);
      }
      out.setInt(start, out.writerIndex() - start);
    }
    return out.nioBuffer();
  }

  /**
   * Passes on up to {@code rowsMax} rows, many at a time, and returns their number. A buffer is
   * valid only during the call.
   */
  long read(long rowsMax, Consumer<ByteBuffer> to) {
    long rows = 0;
    while (rows < rowsMax && (page.hasRemaining() || nextPage())) {
      pages.checkAccess();
      int start = page.position();
      int end = start;
      for (; rows < rowsMax && end < page.limit(); rows++) {
        end += 1 + page.getInt(end + 1);
      }
      to.accept(page.position(end).slice(start, end - start));
    }
    return rows;
  }

  private boolean nextPage() {
    ByteBuffer next = pages.next();
    hold(next == null ? ByteBuffer.allocate(0) : next);
    return next != null;
  }

  private long columnBytes() {
    return columns.stream().mapToLong(column -> COLUMN_BYTES + 2L * column.name().length()).sum();
  }

  private void hold(ByteBuffer next) {
    client.count(next.array().length - page.array().length);
    BufferPool.release(page.array());
    page = next;
  }

  @Override
  public void close() {
    hold(ByteBuffer.allocate(0));
    client.release(columnBytes());
    pages.close();
  }
}
