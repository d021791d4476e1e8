package io.hydrion.table.format;

import static io.hydrion.util.TableHeader.FRAME;
import static io.hydrion.util.TableHeader.MAGIC;

import io.hydrion.table.RowGroup;
import io.hydrion.table.Rows;
import io.hydrion.table.Schema;
import io.hydrion.table.TableVersion;
import io.hydrion.table.cpu.Query;
import io.hydrion.table.data.ColumnBuilder;
import io.hydrion.table.data.MemoryTracker;
import io.hydrion.table.data.Scratch;
import io.hydrion.table.data.TableException;
import io.hydrion.table.data.Type;
import io.hydrion.table.data.Vector;
import io.hydrion.table.encoding.ByteReader;
import io.hydrion.table.encoding.ByteWriter;
import io.hydrion.table.encoding.Segment;
import io.hydrion.table.encoding.SegmentCodec;
import io.hydrion.util.Bytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * A table serialized as an append-only log: one part that defines its columns, then one part for
 * each change. All numbers are little-endian.
 *
 * <p>Each part ends with a seal: a digest of the part and of the seal before it. So if two logs
 * have the same seal, they are equal up to that point, and a reader that has read one needs only
 * the rest of the other.
 */
public final class TableLog {
  /*
   * part       := length of the body, body, seal
   * body       := definition | rows
   * definition := "HYL" and the version of the format, schema, number of indexes, column ids,
   *               whether it is pinned
   * rows       := ROWS, deleted rows, number of groups, (number of rows, a segment a column)...
   * seal       := place of the last definition, digest
   *
   * Deleted rows are ranges: two segments with the distance of each from the one before, and its
   * length.
   */
  private static final int ROWS = 1;

  /** The length of a seal in bytes. */
  public static final int SEAL = FRAME - 4;

  private static final int DIGEST = SEAL - 4;
  private static final int BUFFER = 1024;

  private TableLog() {}

  /**
   * The columns of a table, and their storage options.
   *
   * @param indexed the ids of those that have an index
   * @param isPinned as {@link TableVersion#isPinned}
   */
  public record Definition(Schema schema, Set<Integer> indexed, boolean isPinned) {
    public Definition(Schema schema) {
      this(schema, Set.of(), false);
    }

    public Definition with(Schema other) {
      return new Definition(other, indexed, isPinned);
    }

    public Definition withIndexes(Set<Integer> others) {
      return new Definition(schema, others, isPinned);
    }

    public Definition pinned(boolean pinned) {
      return new Definition(schema, indexed, pinned);
    }
  }

  // ---- writing

  /** Writes the body of a part. */
  private interface Body {
    void write(ByteWriter out) throws IOException;
  }

  /** Builds a part, leaving room for its seal. */
  private static byte[] part(Body body) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    ByteWriter out = new ByteWriter(bytes, BUFFER);
    try {
      out.write(0);
      body.write(out);
      out.flush();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    bytes.writeBytes(new byte[SEAL]);
    return framed(bytes.toByteArray());
  }

  /** Fills in the length and the digest of a part's body. */
  private static byte[] framed(byte[] part) {
    int end = part.length - SEAL;
    Bytes.putInt(part, 0, end - 4);
    System.arraycopy(digest(part, 4, end - 4), 0, part, end + 4, DIGEST);
    return part;
  }

  private static byte[] digest(byte[] a, int off, int len) {
    try {
      MessageDigest sha = MessageDigest.getInstance("SHA-256");
      sha.update(a, off, len);
      return Arrays.copyOf(sha.digest(), DIGEST);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e); // every JVM has it
    }
  }

  /** Computes the seal of a part from the previous seal. */
  private static byte[] seal(byte[] before, byte[] body, int definition) {
    byte[] all = Arrays.copyOf(before, SEAL + DIGEST + 4);
    System.arraycopy(body, 0, all, SEAL, DIGEST);
    Bytes.putInt(all, SEAL + DIGEST, definition);
    byte[] seal = new byte[SEAL];
    Bytes.putInt(seal, 0, definition);
    System.arraycopy(digest(all, 0, all.length), 0, seal, 4, DIGEST);
    return seal;
  }

  /** A table without rows. */
  public static byte[] create(Definition definition) {
    byte[] part = definition(definition);
    follow(part, Bytes.EMPTY, 0, 0);
    return part;
  }

  /** The part that redefines the columns, to be completed by {@link #follow}. */
  public static byte[] definition(Definition definition) {
    return part(
        out -> {
          out.write(MAGIC);
          TableCodec.write(definition.schema, out);
          out.write(definition.indexed.size());
          for (int id : definition.indexed) {
            out.write(id);
          }
          out.write(definition.isPinned ? 1 : 0);
        });
  }

  /**
   * The part that inserts rows, to be completed by {@link #follow}.
   *
   * @throws TableException for rows that don't fit their schema
   */
  public static byte[] insertion(Rows rows) {
    return change(new long[0], rows);
  }

  /**
   * The part that deletes rows and inserts others in one step, to be completed by {@link #follow}.
   *
   * @param deleted the row numbers, in ascending order
   * @throws TableException for rows that don't fit their schema
   */
  public static byte[] change(long[] deleted, Rows rows) {
    rows.check();
    return part(
        out -> {
          out.write(ROWS);
          writeRanges(deleted, out);
          out.write((rows.size() + RowGroup.ROWS - 1) / RowGroup.ROWS);
          for (int from = 0; from < rows.size(); from += RowGroup.ROWS) {
            writeGroup(rows, from, out);
          }
        });
  }

  private static void writeGroup(Rows rows, int from, ByteWriter out) throws IOException {
    int size = Math.min(RowGroup.ROWS, rows.size() - from);
    out.write(size);
    for (int i = 0; i < rows.schema().columns().size(); i++) {
      Vector values = rows.column(i).view();
      if (size < rows.size()) {
        ColumnBuilder some = new ColumnBuilder(values.type(), MemoryTracker.unlimited());
        some.append(values, from, size);
        values = some.view();
      }
      SegmentCodec.write(
          Segment.encode(values, rows.schema().columns().get(i).hasDictionary()), out);
    }
  }

  /** Builds a part that inserts rows, one row group at a time, and keeps only the encoded form. */
  public static final class Insertion {
    private static final int LENGTH_MAX = Integer.MAX_VALUE - 64;

    private final Query query;
    private final List<byte[]> groups = new ArrayList<>();
    private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    private final ByteWriter out = new ByteWriter(bytes);
    private long length = FRAME + 3 * Integer.BYTES;
    private long rows;

    /** The query limits time and memory. */
    public Insertion(Query query) {
      this.query = query;
    }

    /**
     * Adds 1 to {@link RowGroup#ROWS} rows.
     *
     * @throws TableException for rows that don't fit their schema, or if a limit is exceeded
     */
    public void add(Rows group) {
      query.check();
      group.check();
      bytes.reset();
      try {
        writeGroup(group, 0, out);
        out.flush();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      length += bytes.size();
      if (length > LENGTH_MAX) {
        throw TableException.invalid("the rows are too large for a table");
      }
      query.memory().take(2L * bytes.size()); // finish() copies them
      groups.add(bytes.toByteArray());
      rows += group.size();
    }

    public long rows() {
      return rows;
    }

    /** The part, to be completed by {@link TableLog#follow}. */
    public byte[] finish() {
      byte[] part = new byte[(int) length];
      ByteBuffer body = ByteBuffer.wrap(part).order(ByteOrder.LITTLE_ENDIAN).position(4);
      int deletedRanges = 0;
      body.putInt(ROWS).putInt(deletedRanges).putInt(groups.size());
      groups.forEach(body::put);
      return framed(part);
    }
  }

  private static void writeRanges(long[] rows, ByteWriter out) throws IOException {
    long[] gaps = new long[rows.length];
    long[] lengths = new long[rows.length];
    int ranges = 0;
    long end = 0;
    for (long row : rows) {
      if (ranges == 0 || row != end) {
        gaps[ranges++] = row - end;
      }
      lengths[ranges - 1]++;
      end = row + 1;
    }
    out.write(ranges);
    if (ranges > 0) {
      SegmentCodec.write(Segment.encode(Vector.ofLongs(Type.I64, ranges, gaps, null)), out);
      SegmentCodec.write(Segment.encode(Vector.ofLongs(Type.I64, ranges, lengths, null)), out);
    }
  }

  /** Completes a part so that it can be appended to a table. */
  public static void follow(byte[] part, byte[] table, int off, int len) {
    int at = part.length - SEAL;
    byte[] body = Arrays.copyOfRange(part, at + 4, part.length);
    byte[] before = len == 0 ? new byte[SEAL] : sealBefore(table, off + len);
    int definition = Bytes.getInt(part, 4) == MAGIC ? len : Bytes.getInt(before, 0);
    System.arraycopy(seal(before, body, definition), 0, part, at, SEAL);
  }

  /**
   * Rewrites a table as compactly as possible, dropping deleted rows and merging the rest into
   * large groups.
   *
   * @param check called periodically; may throw to abort
   */
  public static byte[] compact(TableVersion table, MemoryTracker memory, Runnable check) {
    Schema schema = table.schema();
    ByteArrayOutputStream log = new ByteArrayOutputStream();
    byte[] last = create(new Definition(schema, table.indexed(), table.isPinned()));
    log.writeBytes(last);
    Rows rows = new Rows(schema);
    Scratch scratch = new Scratch();
    for (RowGroup group : table.snapshot().groups()) {
      for (int from = 0; from < group.size(); from += Scratch.ROWS) {
        check.run();
        if (rows.size() + Scratch.ROWS > RowGroup.ROWS) {
          last = append(log, last, rows, memory);
          rows = new Rows(schema);
        }
        Scratch.Mark mark = scratch.mark();
        int n = Math.min(Scratch.ROWS, group.size() - from);
        int[] places = scratch.ints();
        int live = group.live(from, n, places);
        for (int i = 0; live > 0 && i < schema.columns().size(); i++) {
          Vector values = group.read(schema.columns().get(i), from, n, scratch);
          rows.column(i).append(live == n ? values : values.gather(places, live, false, scratch));
        }
        scratch.release(mark);
      }
    }
    if (rows.size() > 0) {
      append(log, last, rows, memory);
    }
    return log.toByteArray();
  }

  private static byte[] append(
      ByteArrayOutputStream log, byte[] last, Rows rows, MemoryTracker memory) {
    byte[] part = insertion(rows);
    memory.take(2L * part.length); // doubled for the final copy of the array
    follow(part, last, 0, last.length);
    log.writeBytes(part);
    return part;
  }

  // ---- reading

  /** The seal that ends at an offset. */
  public static byte[] sealBefore(byte[] a, int end) {
    return Arrays.copyOfRange(a, end - SEAL, end);
  }

  /** Whether bytes are one part that was sealed to follow the given seal. */
  public static boolean follows(byte[] seal, byte[] a, int off, int len) {
    if (len < FRAME + 4 || Bytes.getInt(a, off) != len - FRAME) {
      return false;
    }
    int at = off + len - SEAL;
    byte[] expected = seal(seal, digest(a, off + 4, len - FRAME), Bytes.getInt(a, at));
    return Bytes.equal(a, at, expected, 0, SEAL);
  }

  /** The length of the part at an offset; fails if it extends past the end of the data. */
  private static int partLength(byte[] a, int at, int end) {
    long body = end - at < FRAME ? -1 : Bytes.getInt(a, at);
    if (body < 4 || body > end - at - FRAME) {
      throw TableException.format("the table is damaged: a part is incomplete");
    }
    return (int) body + FRAME;
  }

  /** The columns of a table as they are now. */
  public static Definition definition(byte[] a, int off, int len) {
    int place = Bytes.getInt(a, off + len - SEAL);
    if (place < 0 || place > len - FRAME || Bytes.getInt(a, off + place + 4) != MAGIC) {
      throw TableException.format("the table is damaged: its columns are lost");
    }
    int length = partLength(a, off + place, off + len);
    try {
      return readDefinition(body(a, off + place, length));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The body of a part, excluding its first number. */
  private static ByteReader body(byte[] a, int at, int length) {
    return new ByteReader(new ByteArrayInputStream(a, at + 8, length - FRAME - 4));
  }

  private static Definition readDefinition(ByteReader in) throws IOException {
    Schema schema = TableCodec.readSchema(in);
    Set<Integer> indexed = new HashSet<>();
    for (int i = in.readInt(0, schema.columns().size()); i > 0; i--) {
      int id = in.readInt();
      if (schema.columns().stream().noneMatch(column -> column.id() == id)) {
        throw TableException.format("the table is damaged: an index has no column");
      }
      indexed.add(id);
    }
    return new Definition(schema, indexed, in.readInt(0, 1) == 1);
  }

  /** Whether all parts from an offset onwards only insert rows. */
  public static boolean onlyInserts(byte[] a, int from, int end) {
    for (int at = from; at < end; at += partLength(a, at, end)) {
      int length = partLength(a, at, end);
      if (Bytes.getInt(a, at + 4) != ROWS || length < FRAME + 8 || Bytes.getInt(a, at + 8) != 0) {
        return false;
      }
    }
    return true;
  }

  /** Reseals all parts from an offset onwards, so that they can be appended to another table. */
  public static byte[] moved(byte[] a, int from, int end, byte[] table) {
    byte[] parts = Arrays.copyOfRange(a, from, end);
    byte[] last = sealBefore(table, table.length);
    int definition = Bytes.getInt(last, 0);
    for (int at = 0; at < parts.length; ) {
      int length = partLength(parts, at, parts.length);
      last = seal(last, digest(parts, at + 4, length - FRAME), definition);
      at += length;
      System.arraycopy(last, 0, parts, at - SEAL, SEAL);
    }
    return parts;
  }

  /** Reads a whole table. */
  public static TableVersion read(byte[] a, Runnable check) {
    int first = partLength(a, 0, a.length);
    Definition definition = definition(a, 0, first);
    TableVersion empty = TableVersion.empty(definition.schema);
    return read(a, 0, new byte[SEAL], empty, check);
  }

  /**
   * Reads more parts of a table.
   *
   * @param seal the seal that precedes them
   * @param before the table version at that seal
   * @param check called periodically; may throw to abort
   */
  public static TableVersion read(
      byte[] a, int from, byte[] seal, TableVersion before, Runnable check) {
    TableVersion.Successor table = before.next();
    byte[] last = seal;
    try {
      for (int at = from; at < a.length; ) {
        check.run();
        int length = partLength(a, at, a.length);
        int end = at + length;
        if (!follows(last, a, at, length)) {
          throw TableException.format("the table is damaged: a checksum is wrong");
        }
        last = sealBefore(a, end);
        ByteReader in = body(a, at, length);
        switch (Bytes.getInt(a, at + 4)) {
          case MAGIC -> {
            Definition definition = readDefinition(in);
            table.define(definition.schema, definition.indexed);
            table.pin(definition.isPinned);
          }
          case ROWS -> {
            readRanges(in, table);
            for (int i = in.readInt(0, Integer.MAX_VALUE); i > 0; i--) {
              check.run();
              readGroup(in, table);
            }
          }
          default -> throw TableException.format("the table is damaged: a part is unknown");
        }
        at = end;
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return table.finish();
  }

  private static void readRanges(ByteReader in, TableVersion.Successor table) throws IOException {
    int ranges = in.readInt(0, (int) Math.min(Integer.MAX_VALUE, table.rows()));
    if (ranges == 0) {
      return;
    }
    Segment gaps = SegmentCodec.read(Type.I64, ranges, in);
    Segment lengths = SegmentCodec.read(Type.I64, ranges, in);
    Scratch scratch = new Scratch();
    long[] rows = new long[Scratch.ROWS];
    int n = 0;
    long at = 0;
    for (int from = 0; from < ranges; from += Scratch.ROWS) {
      Scratch.Mark mark = scratch.mark();
      int size = Math.min(Scratch.ROWS, ranges - from);
      long[] gap = gaps.read(from, size, scratch).longs();
      long[] length = lengths.read(from, size, scratch).longs();
      for (int i = 0; i < size; i++) {
        at += gap[i];
        if (gap[i] < 0 || at < 0 || length[i] < 1 || length[i] > table.rows() - at) {
          throw TableException.format("the table is damaged: rows to delete are not there");
        }
        for (long end = at + length[i]; at < end; at++) {
          if (n == rows.length) {
            table.delete(rows, n);
            n = 0;
          }
          rows[n++] = at;
        }
      }
      scratch.release(mark);
    }
    table.delete(rows, n);
  }

  private static void readGroup(ByteReader in, TableVersion.Successor table) throws IOException {
    int size = in.readInt(1, RowGroup.ROWS);
    List<Segment> segments = new ArrayList<>();
    for (var column : table.schema().columns()) {
      segments.add(SegmentCodec.read(column.type(), size, in));
    }
    table.insert(size, segments);
  }
}
