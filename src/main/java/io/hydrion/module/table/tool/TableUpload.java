package io.hydrion.module.table.tool;

import static io.hydrion.tool.ShellSession.bytes;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.ConstraintWords;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.format.ArrowWriter;
import io.hydrion.module.table.format.ByteSource;
import io.hydrion.module.table.format.LoadOptions;
import io.hydrion.module.table.format.TableFile;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.plan.Field;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespClient.Streamed;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.tool.ShellSession;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.text.Printable;
import io.hydrion.util.time.Clock;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Sends a file to the server. If it is too large for one TABLE.LOAD, its columns are inferred here,
 * and its pieces are collected under a staging key, which expires if the upload is interrupted.
 *
 * <p>Each piece is a valid file, so the server keeps no state of an upload.
 */
public final class TableUpload {
  /** The size of a batch of decoded rows. */
  private static final int BATCH_BYTES = 4 << 20;

  /** The most bytes of the file that are sent at once. */
  private static final int EXCERPT_BYTES_MAX = 64 << 20;

  /** An excerpt takes at most this fraction of the server's memory, since its rows take more. */
  private static final int EXCERPTS_IN_MEMORY = 64;

  /** A file that is sent whole takes at most this fraction of the server's memory. */
  private static final int FILES_IN_MEMORY = 32;

  /** The default of proto-max-bulk-len, and the lowest limit that a server can have. */
  private static final int BULK_BYTES_MAX = 512 << 20;

  private static final int BULK_BYTES_MIN = 1 << 20;

  /** What a command may take besides its file. */
  private static final int OPTION_BYTES = 64 << 10;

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
  private final LocalFiles files;
  private long rows;
  private List<String> notes = List.of();

  /** The server's reply to INFO memory, or empty if the user may not run INFO. */
  private String memory = "";

  /** The longest file that the server takes. It closes the connection at a longer one. */
  private long bulkBytesMax = EXCERPT_BYTES_MAX;

  public TableUpload(ShellSession session, String key, LocalFiles files) {
    this.session = session;
    this.key = bytes(key);
    this.files = files;
  }

  /** Returns the number of rows that the server has acknowledged. */
  public long rows() {
    return rows;
  }

  /** See {@link TableFile#notes}. */
  public List<String> notes() {
    return notes;
  }

  /** Loads the file, and returns the columns of the table. */
  public Schema run(ByteSource source, LoadOptions options, Mode mode) throws IOException {
    try {
      Map<String, Object> old = call("EXISTS", key).equals(0L) ? null : info(key);
      if (old != null && mode == Mode.CREATE) {
        throw new IOException("the table exists: use --append or --replace");
      }
      if (old == null) {
        refuseView();
      }
      memory = text(session.execute(List.of("INFO", "memory")));
      if (source.length() > BULK_BYTES_MIN - OPTION_BYTES) {
        readBulkLimit();
      }
      return source.length() <= Math.min(bulkBytesMax, memoryLimit() / FILES_IN_MEMORY)
              && tryLoadWhole(source, options, old == null ? Mode.CREATE : mode)
          ? schema(info(key))
          : loadInPieces(source, options, old, mode);
    } catch (UncheckedIOException e) {
      throw e.getCause();
    } finally {
      files.end();
    }
  }

  private void readBulkLimit() throws IOException {
    List<?> pairs =
        list(
            session.execute(
                List.of("CONFIG", "GET", "proto-max-bulk-len", "client-query-buffer-limit")));
    if (pairs.size() == 4) {
      long limit = Math.min(Long.parseLong(text(pairs.get(1))), Long.parseLong(text(pairs.get(3))));
      bulkBytesMax = Math.min(BULK_BYTES_MAX, limit - OPTION_BYTES);
    }
  }

  /** Leaves all work to the server, whose JVM is warm. Returns false if it has refused the file. */
  private boolean tryLoadWhole(ByteSource source, LoadOptions options, Mode mode) {
    List<String> words = new ArrayList<>(options.arguments());
    words.addAll(mode == Mode.CREATE ? List.of("NX") : List.of("XX", mode.name()));
    files.begin("loading");
    Object reply = tryLoad(key, new TableFile.Excerpt(List.of(source), words));
    if (reply instanceof List<?> withNotes) {
      notes = List.of(text(withNotes.getLast()).split("\\.\n"));
    }
    rows = reply == null ? 0 : rowsOf(reply);
    return reply != null;
  }

  private Schema loadInPieces(
      ByteSource source, LoadOptions options, @Nullable Map<String, Object> old, Mode mode) {
    int threads = Runtime.getRuntime().availableProcessors();
    Query query =
        new Query(task -> Thread.ofVirtual().start(task), threads, Budget.NONE, Clock.system());
    files.end();
    TableFile file = TableFile.open(source, options, query, files);
    files.begin("checking");
    Schema schema = old == null ? options.schemaFor(file) : schema(old);
    options.checkTypes(schema);
    List<TableFile.Split> splits = file.splits(schema);
    stage(
        schema,
        staging -> upload(file, splits, schema, staging),
        staging -> commit(staging, old, mode));
    notes = file.notes();
    return schema;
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

  private long memoryLimit() {
    String limit = memory("maxmemory_effective");
    return limit.matches("\\d{1,18}") ? Long.parseLong(limit) : Long.MAX_VALUE;
  }

  /**
   * Whether the table may not fit into maxmemory, judging by the pieces so far, or because the next
   * one is large. A cache would evict its keys for piece after piece, only to refuse the last.
   */
  private boolean mayNotFit(String staging, long sentBytes, long nextBytes, long allBytes) {
    return nextBytes > memoryLimit() / FILES_IN_MEMORY
        || (sentBytes > 0
            && info(staging).get("bytes") instanceof Long stored
            && (double) stored / sentBytes * allBytes > memoryLimit());
  }

  /** Decodes the whole file, and fails unless its rows fit into maxmemory. */
  private void checkSize(TableFile file, Schema schema) {
    files.begin("measuring");
    long bytes =
        file.map(schema, batch -> TableLog.insertion(batch).length).stream()
            .mapToLong(n -> n)
            .sum();
    long limit = memoryLimit();
    if (bytes > limit) {
      throw failure(
          "the table would take about %s bytes, and the server holds %s".formatted(bytes, limit));
    }
    files.begin("loading");
  }

  /** Fills a staging table and commits it, or else deletes it. */
  private void stage(Schema schema, Consumer<String> fill, Consumer<String> commit) {
    String staging = stagingKey();
    call(creation(staging, schema));
    try {
      keepAlive(staging);
      files.begin("loading");
      fill.accept(staging);
      // Verify the row count, because a failover may have lost the latest writes.
      if (!Long.valueOf(rows).equals(info(staging).get("rows"))) {
        throw failure("the server has lost rows of the unfinished table");
      }
      commit.accept(staging);
    } catch (UncheckedIOException | TableException | NoMemoryException e) {
      try {
        call("UNLINK", staging);
      } catch (UncheckedIOException unreachable) { // the staging key will expire by itself
        e.addSuppressed(unreachable);
      }
      throw e;
    }
  }

  private void commit(String staging, @Nullable Map<String, Object> old, Mode mode) {
    if (old != null && mode == Mode.APPEND) {
      call("TABLE.MERGE", key, staging);
      return;
    }
    call("PERSIST", staging);
    if (old != null) {
      replace(staging, old);
    } else if (call("RENAMENX", staging, key).equals(0L)) {
      throw failure("the key has been created meanwhile");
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

  // ---- rows

  /**
   * Passes on the file's own bytes where it can, for the server to decode. Otherwise the rows are
   * decoded here, which takes less of the server's memory, and gives an error its line in the file.
   */
  private void upload(TableFile file, List<TableFile.Split> splits, Schema schema, String staging) {
    long bytesMax =
        Math.min(Math.min(EXCERPT_BYTES_MAX, bulkBytesMax), memoryLimit() / EXCERPTS_IN_MEMORY);
    long allBytes = splits.stream().mapToLong(TableFile.Split::bytes).sum();
    long sentBytes = 0;
    boolean isSafe = memory("maxmemory_policy").matches("|noeviction");
    Rows buffer = new Rows(schema);
    for (int from = 0, to; from < splits.size(); from = to) {
      long bytes = splits.get(from).bytes();
      for (to = from + 1; to < splits.size() && bytes + splits.get(to).bytes() <= bytesMax; to++) {
        bytes += splits.get(to).bytes();
      }
      if (!isSafe && mayNotFit(staging, sentBytes, bytes, allBytes)) {
        checkSize(file, schema);
        isSafe = true;
      }
      sentBytes += bytes;
      TableFile.Excerpt excerpt = bytes > bytesMax ? null : file.excerpt(from, to);
      Object reply =
          excerpt == null || excerpt.length() > bulkBytesMax
              ? null
              : tryLoad(staging, excerpt, "XX");
      if (reply != null) {
        countRows(reply, staging);
      } else {
        for (TableFile.Split split : splits.subList(from, to)) {
          split.read(buffer, batch -> send(batch, staging));
        }
      }
    }
  }

  /** Returns the reply, or null if the server has refused the file, and so has added no row. */
  private @Nullable Object tryLoad(String table, TableFile.Excerpt file, String... options) {
    List<String> words = new ArrayList<>(List.of("TABLE.LOAD", table));
    words.addAll(List.of(options));
    file.options().forEach(word -> words.add(bytes(word)));
    Object reply = execute(words, new Streamed(file.length(), file::stream));
    // The command is not tried in another way if the table has changed meanwhile, or if somebody
    // has stopped it.
    return reply instanceof ReplyError error
            && error.message().matches("(?s)(ERR|OOM) .*")
            && !error.message().equals(Errors.NO_SUCH_KEY)
            && !error.message().endsWith("try again")
            && !error.message().equals(BudgetException.cancelled().getMessage())
        ? null
        : reply;
  }

  private static long rowsOf(Object reply) {
    return (Long) (checked(reply) instanceof List<?> withNotes ? withNotes.getFirst() : reply);
  }

  private void countRows(Object reply, String staging) {
    // The server's notes are about one piece, and those about the whole file are known here.
    rows += rowsOf(reply);
    keepAlive(staging);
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
      if (length >= Math.min(BATCH_BYTES, bulkBytesMax / 2) || row == batch.size() - 1) {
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
    byte[] file = stream.toByteArray();
    Streamed data = new Streamed(file.length, () -> new ByteArrayInputStream(file));
    countRows(execute(List.of("TABLE.LOAD", to, "XX", "FORMAT", "ARROW"), data), to);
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
    return checked(execute(List.of(words), null));
  }

  private Object execute(List<String> words, @Nullable Streamed data) {
    try {
      return session.execute(words, data);
    } catch (IOException e) {
      throw failure(session.address() + ": " + e.getMessage());
    }
  }

  private static Object checked(Object reply) {
    if (reply instanceof ReplyError error) {
      throw failure(
          error.message().equals(Errors.NO_SUCH_KEY) || error.message().startsWith("ERR relation ")
              ? "the table has been deleted or evicted, or has expired"
              : Printable.line(error.message()));
    }
    return reply;
  }

  private static UncheckedIOException failure(String message) {
    return new UncheckedIOException(new IOException(message));
  }
}
