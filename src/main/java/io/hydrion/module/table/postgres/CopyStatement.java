package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresException.CANCELLED;
import static io.hydrion.module.table.postgres.PostgresException.LIMIT_EXCEEDED;
import static io.hydrion.module.table.postgres.PostgresException.NOT_SUPPORTED;
import static io.hydrion.module.table.postgres.PostgresException.PROTOCOL_VIOLATION;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.topology.ClusterVersions;
import io.hydrion.memory.Heap;
import io.hydrion.module.table.sql.text.SqlLexer;
import io.hydrion.module.table.sql.text.TableName;
import io.hydrion.protocol.RespWriter;
import io.hydrion.server.BlockingConnection;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Runs COPY TO STDOUT, which streams a query's rows, and COPY FROM STDIN, which collects all rows
 * for one TABLE.LOAD and so adds all or none.
 */
final class CopyStatement {
  /** These leave TABLE.LOAD nothing to infer. */
  private static final List<String> LOAD_OPTIONS =
      List.of("XX", "FORMAT", "CSV", "HEADER", "DELIMITER", ",", "NULL", "");

  private static final Pattern LINE = Pattern.compile("^line (\\d+)");

  /** In the binary format, this takes the place of a row's number of fields at the end. */
  private static final short END_OF_ROWS = -1;

  private final PostgresSession session;
  private final MessageChannel channel;
  private final String text;
  private final SqlLexer in;
  private final BlockingConnection.Scope memory;
  private ByteBuffer out = ByteBuffer.allocate(0);

  /**
   * @param in has read the word COPY of the text
   */
  CopyStatement(PostgresSession session, String text, SqlLexer in) {
    this.session = session;
    this.text = text;
    this.in = in;
    channel = session.channel;
    memory = session.client.newScope();
  }

  /** Returns the number of rows. */
  long run() {
    try (memory) {
      if (in.isAt("(")) {
        return copyOut(new PreparedSql(parenthesized()));
      }
      int start = in.peek(0).start();
      TableName table = TableName.read(in);
      String from = " FROM " + text.substring(start, in.peek(0).start());
      PreparedSql query =
          new PreparedSql("SELECT " + (in.isAt("(") ? parenthesized() : "*") + from);
      if (table.schema() != null || !in.accept("from", "stdin")) {
        return copyOut(query);
      }
      CopyFormat format = CopyFormat.parse(in);
      session.transaction.checkWritable();
      return (Long) requireNonNull(copyIn(table.name(), session.executor.describe(query), format));
    }
  }

  private String parenthesized() {
    int start = in.next().end();
    for (int depth = 0; depth > 0 || !in.isAt(")"); in.next()) {
      if (in.isAtEnd()) {
        throw SessionStatement.unexpected(in);
      }
      depth += in.isAt("(") ? 1 : in.isAt(")") ? -1 : 0;
    }
    return text.substring(start, in.next().start());
  }

  private void reserve(long totalBytes) {
    memory.add(totalBytes - memory.bytes());
  }

  /** Writes a CopyInResponse or CopyOutResponse, which says whether the columns are binary. */
  private void respond(char type, List<ResultColumn> columns, CopyFormat format) {
    int code = format.isBinary() ? 1 : 0;
    channel.begin(type).int8(code).int16(columns.size());
    columns.forEach(column -> channel.int16(code));
    channel.end();
  }

  private long copyOut(PreparedSql query) {
    if (!query.isQuery() || !in.accept("to", "stdout")) {
      throw new PostgresException(
          NOT_SUPPORTED,
          "COPY fills a table FROM STDIN, or sends a table or query TO STDOUT; for a file, use"
              + " psql's \\copy");
    }
    query.checkParameterCount(0);
    CopyFormat format = CopyFormat.parse(in);
    if (!format.encoding().equals(StandardCharsets.UTF_8)) {
      throw new PostgresException(NOT_SUPPORTED, "COPY TO writes only the encoding UTF8");
    }
    try (RowStream rows = session.executor.query(query, List.of(), format.isBinary() ? "b" : "t")) {
      respond('H', rows.columns, format);
      if (format.hasHeader()) {
        send(
            RowStream.encode(
                List.of(rows.columns.stream().map(column -> Bytes.utf8(column.name())).toList())),
            format);
      }
      long count =
          format.isBinary()
              ? sendBinary(rows)
              : rows.read(Long.MAX_VALUE, page -> send(page, format));
      channel.begin('c').end();
      return count;
    }
  }

  /**
   * Sends rows in the binary format, where they differ from DataRow messages only in their type. As
   * in PostgreSQL, the header shares a message with what follows it; ADBC relies on that.
   */
  private long sendBinary(RowStream rows) {
    long count = rows.read(1, row -> sendAfterHeader(row.position(1 + Integer.BYTES)));
    if (count == 0) {
      sendAfterHeader(ByteBuffer.allocate(Short.BYTES).putShort(0, END_OF_ROWS));
      return 0;
    }
    count +=
        rows.read(
            Long.MAX_VALUE,
            page -> {
              for (int at = 0; at < page.limit(); at += 1 + page.getInt(at + 1)) {
                page.put(at, (byte) 'd');
              }
              channel.write(page);
            });
    channel.begin('d').int16(END_OF_ROWS).end();
    return count;
  }

  private void sendAfterHeader(ByteBuffer content) {
    // The flags and the length of the extension stay zero.
    channel.write(
        ByteBuffer.allocate(1 + Integer.BYTES + CopyFormat.HEADER_BYTES)
            .put((byte) 'd')
            .putInt(Integer.BYTES + CopyFormat.HEADER_BYTES + content.remaining())
            .put(Bytes.of(CopyFormat.SIGNATURE))
            .rewind());
    channel.write(content);
  }

  private void send(ByteBuffer rows, CopyFormat format) {
    long bytes = format.encodedBytesMax(rows.remaining());
    if (bytes > 1 << 30) {
      throw new PostgresException(LIMIT_EXCEEDED, "a row is too large for COPY");
    }
    if (bytes > out.capacity()) {
      reserve(2 * bytes);
      out = ByteBuffer.wrap(Heap.newBytes((int) bytes));
    }
    format.encode(rows, out.clear());
    channel.write(out.flip());
  }

  private @Nullable Object copyIn(String key, List<ResultColumn> columns, CopyFormat format) {
    // The rows are loaded as CSV, whose header loses the spaces around its names.
    if (columns.stream().anyMatch(column -> !column.name().equals(column.name().strip()))) {
      throw new PostgresException(
          NOT_SUPPORTED, "COPY can't fill a column whose name begins or ends with a space");
    }
    respond('G', columns, format);
    channel.flush();
    CopyDecoder decoder =
        format.isBinary()
            ? new BinaryCopyDecoder(columns)
            : new TextCopyDecoder(format, columns, session.settings.times());
    receive(decoder);
    return session.transaction.change(List.of(key), false, () -> load(key, decoder, format));
  }

  private @Nullable Object load(String key, CopyDecoder decoder, CopyFormat format) {
    List<Object> options = new ArrayList<>(LOAD_OPTIONS);
    if (session.executor.clusterVersion() >= ClusterVersions.SECOND) {
      options.add("STRICT");
    }
    options.addAll(session.transaction.options());
    RespWriter command = new RespWriter();
    command.array(options.size() + 3L);
    command.bulk("TABLE.LOAD");
    command.bulk(Bytes.utf8(key));
    options.forEach(word -> command.bulk(word.toString()));
    decoder.finish(command);
    reserve(command.bytes().length);
    try {
      return session.executor.call(command, true);
    } catch (PostgresException e) {
      // The line's number counts the header that the decoder has added.
      throw format.hasHeader()
          ? e
          : new PostgresException(
              e.state(),
              LINE.matcher(e.getMessage())
                  .replaceFirst(line -> "line " + (Long.parseLong(line.group(1)) - 1)));
    }
  }

  /** Reads messages up to CopyDone. */
  private void receive(CopyDecoder decoder) {
    while (receiveNext(decoder)) {
      session.executor.checkCancelled();
      if (decoder.length() > channel.bytesMax()) {
        throw new PostgresException(
            LIMIT_EXCEEDED,
            "one COPY takes at most "
                + channel.bytesMax()
                + " bytes: split the file, or use hydrion table load");
      } else if (decoder.memory() > memory.bytes()) {
        reserve(decoder.memory() + memory.bytes() / 8);
      }
    }
  }

  private boolean receiveNext(CopyDecoder decoder) {
    try (FrontendMessage message = channel.read()) {
      if (message == null) {
        throw new PostgresException(PROTOCOL_VIOLATION, "the connection has ended during COPY");
      }
      switch (message.type()) {
        case 'd' -> decoder.add(message.content());
        case 'c', 'H', 'S' -> {} // a client may send Flush or Sync before it knows of the COPY
        case 'f' ->
            throw new PostgresException(CANCELLED, "COPY from stdin failed: " + message.string());
        default -> throw message.invalid();
      }
      return message.type() != 'c';
    }
  }
}
