package io.hydrion.module.table.tool;

import static io.hydrion.tool.ShellSession.bytes;

import io.hydrion.memory.Budget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.ConstraintWords;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.format.ArrowWriter;
import io.hydrion.module.table.format.LoadOptions;
import io.hydrion.module.table.format.TableFile;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.plan.Field;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.tool.ShellSession;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.text.Printable;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Parses a file on the client as TABLE.LOAD would, and uploads its rows in Arrow batches (decision
 * 145). A new or replacement table is built under a staging key, which expires if the upload is
 * interrupted.
 */
public final class TableUpload {
  private static final int PIECE_BYTES = 4 << 20;
  private static final Duration STAGING = Duration.ofMinutes(10);

  /**
   * The staging key's TTL under the volatile-ttl policy. It is long because that policy first
   * evicts the keys that expire soonest.
   */
  private static final Duration STAGING_VOLATILE_TTL = Duration.ofDays(30);

  /** How an upload treats an existing table. */
  public enum Mode {
    /** Creates a new table, and fails if the table already exists. */
    CREATE,
    APPEND,
    REPLACE
  }

  private final ShellSession session;
  private final String key;
  private final ProgressFile source;
  private long rows;
  private @Nullable String note;

  /** The server's reply to INFO memory, or empty if the user may not run INFO. */
  private String memory = "";

  public TableUpload(ShellSession session, String key, FileChannel file, PrintStream progress)
      throws IOException {
    this.session = session;
    this.key = bytes(key);
    source = new ProgressFile(file, progress);
  }

  /** Returns the number of rows that the server has acknowledged. */
  public long rows() {
    return rows;
  }

  /** Returns a notice for the user about the loaded rows, or null if there is none. */
  public @Nullable String note() {
    return note;
  }

  /** Loads the file, and returns the columns of the table. */
  public Schema run(LoadOptions options, Mode mode) throws IOException {
    try {
      Map<String, Object> old = call("EXISTS", key).equals(0L) ? null : info(key);
      if (old != null && mode == Mode.CREATE) {
        throw new IOException("the table exists: use --append or --replace");
      }
      if (old == null) {
        refuseView();
      }
      TableFile file = TableFile.open(source, options, Budget.NONE, () -> {});
      source.begin("checking");
      Schema schema = old == null ? options.schemaFor(file) : schema(old);
      options.checkTypes(schema);
      memory = text(session.execute(List.of("INFO", "memory")));
      boolean appends = old != null && mode == Mode.APPEND;
      if (!memory("maxmemory_policy").matches("|noeviction")) {
        checkSize(file, schema);
      } else if (appends) {
        file.read(schema, Rows::check);
      }
      if (appends) {
        append(file, schema);
      } else {
        create(file, schema, old);
      }
      note = file.note("--null");
      return schema;
    } catch (UncheckedIOException e) {
      throw e.getCause();
    } finally {
      source.end();
    }
  }

  /** Fails if the key is the name of a view, which would hide the table. RENAME does not check. */
  private void refuseView() throws IOException {
    if (session.execute(List.of("TABLE.INFO", key)) instanceof ReplyError error
        && !error.message().equals(Errors.NO_SUCH_KEY)) {
      throw failure(Printable.line(error.message()));
    }
  }

  private String memory(String field) {
    Matcher line = Pattern.compile("\n" + field + ":(.*)").matcher(memory);
    return line.find() ? line.group(1) : "";
  }

  /**
   * Checks up front that the table fits into maxmemory. Otherwise, a cache would evict its keys for
   * batch after batch, only to reject the upload in the end.
   */
  private void checkSize(TableFile file, Schema schema) throws IOException {
    source.begin("measuring");
    AtomicLong bytes = new AtomicLong();
    file.read(schema, batch -> bytes.addAndGet(TableLog.insertion(batch).length));
    String limit = memory("maxmemory_effective");
    if (limit.matches("\\d{1,18}") && bytes.get() > Long.parseLong(limit)) {
      throw new IOException(
          "the table would take about %s bytes, and the server holds %s".formatted(bytes, limit));
    }
  }

  private void append(TableFile file, Schema schema) throws IOException {
    source.begin("loading");
    try {
      file.read(schema, batch -> send(batch, key));
    } catch (UncheckedIOException e) {
      String reason = Objects.requireNonNull(e.getCause()).getMessage();
      String doubt = session.isConnected() ? "" : ", and perhaps those of the last command";
      throw new IOException(reason + "\nthe first " + rows + " rows were appended" + doubt, e);
    }
  }

  private void create(TableFile file, Schema schema, @Nullable Map<String, Object> old) {
    String staging = stagingKey();
    call(creation(staging, schema));
    try {
      keepAlive(staging);
      source.begin("loading");
      file.read(
          schema,
          batch -> {
            send(batch, staging);
            keepAlive(staging);
          });
      // Verify the row count, because a failover may have lost the latest writes.
      if (!Long.valueOf(rows).equals(info(staging).get("rows"))) {
        throw failure("the server has lost rows of the unfinished table");
      }
      call("PERSIST", staging);
      if (old != null) {
        replace(staging, old);
      } else if (call("RENAMENX", staging, key).equals(0L)) {
        throw failure("the key has been created meanwhile");
      }
    } catch (UncheckedIOException | TableException | NoMemoryException e) {
      try {
        call("UNLINK", staging);
      } catch (UncheckedIOException unreachable) { // the staging key will expire by itself
        e.addSuppressed(unreachable);
      }
      throw e;
    }
  }

  private void replace(String staging, Map<String, Object> old) {
    for (Object column : list(old.get("indexes"))) {
      call("TABLE.INDEX", staging, bytes(text(column)));
    }
    if (text(old.get("device")).equals("GPU")) {
      call("TABLE.PIN", staging, "GPU");
    }
    if (call("PEXPIRETIME", key) instanceof Long time && time > 0) {
      call("PEXPIREAT", staging, time.toString());
    }
    call("RENAME", staging, key);
  }

  /**
   * Generates a staging key name. It starts with the table's key so that ACL patterns match, and
   * hashes to the same slot so that RENAME works.
   */
  private String stagingKey() {
    int slot = slot(key);
    return new Random()
        .longs()
        .mapToObj(number -> key + ":loading:" + Long.toHexString(number))
        .filter(candidate -> slot(candidate) == slot)
        .findFirst()
        .orElseThrow();
  }

  private static int slot(String key) {
    return Slots.of(Bytes.of(key), 0, key.length());
  }

  private void keepAlive(String staging) {
    boolean isByTtl = memory("maxmemory_policy").equals("volatile-ttl");
    call("EXPIRE", staging, Long.toString((isByTtl ? STAGING_VOLATILE_TTL : STAGING).toSeconds()));
  }

  private static String[] creation(String key, Schema schema) {
    List<String> words = new ArrayList<>();
    words.addAll(List.of("TABLE.CREATE", key, "SCHEMA", Integer.toString(schema.columns().size())));
    for (Column column : schema.columns()) {
      words.add(bytes(column.name()));
      words.add(
          column.maxLength() > 0
              ? "VARCHAR(" + column.maxLength() + ")"
              : column.type().toString());
      words.addAll(column.hasDictionary() ? List.of("DICT") : List.of());
      words.addAll(column.nullable() ? List.of("NULL") : List.of());
    }
    ConstraintWords.of(schema).forEach(word -> words.add(Bytes.string(word)));
    return words.toArray(String[]::new);
  }

  private void send(Rows batch, String to) {
    List<Field> fields = new ArrayList<>();
    List<Vector> columns = new ArrayList<>();
    for (Column column : batch.schema().columns()) {
      columns.add(keepingScales(batch.column(fields.size()).view()));
      fields.add(new Field(column.name(), columns.getLast().type()));
    }
    Result all = new Result(fields, List.of(new Result.Page(batch.size(), columns)));
    int start = 0;
    long length = 0;
    for (int row = 0; row < batch.size(); row++) {
      for (Vector column : columns) {
        boolean isString = column.type().storage() == Type.Storage.BYTES;
        length += Long.BYTES + (isString ? column.pool().length(row) : 0);
      }
      if (length >= PIECE_BYTES || row == batch.size() - 1) {
        send(all.slice(start, row + 1 - start), to);
        start = row + 1;
        length = 0;
      }
    }
  }

  /**
   * Turns a NUMERIC into texts, because Arrow's decimals have one scale for all values, and no NaN.
   */
  private static Vector keepingScales(Vector values) {
    if (!values.type().isNumeric()) {
      return values;
    }
    ColumnBuilder texts = new ColumnBuilder(Type.TEXT, Budget.NONE);
    for (int row = 0; row < values.size(); row++) {
      texts.appendValue(values.isNull(row) ? null : ValueText.format(values, row));
    }
    return texts.view();
  }

  private void send(Result piece, String to) {
    ByteArrayOutputStream stream = new ByteArrayOutputStream();
    try {
      ArrowWriter.write(piece, stream);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    call("TABLE.LOAD", to, "XX", "FORMAT", "ARROW", stream.toString(StandardCharsets.ISO_8859_1));
    rows += piece.rows();
  }

  // ---- replies

  private Map<String, Object> info(String table) {
    List<?> pairs = list(call("TABLE.INFO", table));
    Map<String, Object> info = new HashMap<>();
    for (int i = 0; i + 1 < pairs.size(); i += 2) {
      info.put(text(pairs.get(i)), pairs.get(i + 1));
    }
    return info;
  }

  private static Schema schema(Map<String, Object> info) {
    List<String> coded = list(info.get("dictionaries")).stream().map(TableUpload::text).toList();
    List<?> pairs = list(info.get("lengths"));
    Map<String, Integer> lengths = new HashMap<>();
    for (int i = 0; i + 1 < pairs.size(); i += 2) {
      lengths.put(text(pairs.get(i)), Math.toIntExact((Long) pairs.get(i + 1)));
    }
    Schema.Builder schema = Schema.builder();
    for (Object column : list(info.get("columns"))) {
      List<String> words = list(column).stream().map(TableUpload::text).toList();
      String name = words.get(0);
      schema.add(
          name,
          Type.parse(words.get(1)),
          words.get(2).equals("NULL"),
          coded.contains(name),
          lengths.getOrDefault(name, 0));
    }
    ConstraintWords.read(
        list(info.get("constraints")).stream().map(byte[].class::cast).iterator(), schema);
    return schema.build();
  }

  private static List<?> list(@Nullable Object reply) {
    return reply instanceof List<?> list ? list : List.of();
  }

  private static String text(@Nullable Object reply) {
    return reply instanceof byte[] bulk ? new String(bulk, StandardCharsets.UTF_8) : "";
  }

  private Object call(String... words) {
    Object reply;
    try {
      reply = session.execute(List.of(words));
    } catch (IOException e) {
      throw failure(session.address() + ": " + e.getMessage());
    }
    if (reply instanceof ReplyError error) {
      throw failure(
          error.message().equals(Errors.NO_SUCH_KEY)
              ? "the table has been deleted or evicted, or has expired"
              : Printable.line(error.message()));
    }
    return reply;
  }

  private static UncheckedIOException failure(String message) {
    return new UncheckedIOException(new IOException(message));
  }
}
