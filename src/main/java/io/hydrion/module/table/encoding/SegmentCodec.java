package io.hydrion.module.table.encoding;

import static io.hydrion.module.table.data.TableException.checkFormat;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.SeededHash;
import it.unimi.dsi.fastutil.ints.Int2IntMap;
import it.unimi.dsi.fastutil.ints.Int2IntOpenCustomHashMap;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.ints.IntHash;
import java.io.IOException;
import java.util.Arrays;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Writes encoded segments unchanged, and validates all their arrays on reading, so any segment that
 * is read successfully is safe to use. Bounds are recomputed.
 */
public final class SegmentCodec {
  private static final int PLAIN = 1;
  private static final int NARROW_8 = 2;
  private static final int NARROW_16 = 3;
  private static final int NARROW_32 = 4;
  private static final int PACKED = 5;
  private static final int RUNS = 6;
  private static final int INDEXED = 7;

  /** The encoding tag for doubles and strings that are stored directly, without integer codes. */
  private static final int NONE = 0;

  /** The flags in the first word of a segment. */
  private static final int HAS_NULLS = 1;

  /** A NUMERIC segment without this flag is of table format 1, and holds doubles. */
  private static final int EXACT = 2;

  private SegmentCodec() {}

  /** Writes a segment, encoding it first if necessary. */
  public static void write(Segment segment, ByteWriter out) throws IOException {
    write(segment, false, out);
  }

  /**
   * Writes a segment, encoding it first if necessary. {@code needsDictionary} forces dictionary
   * encoding of strings, as in {@link Segment#encoded}.
   */
  public static void write(Segment segment, boolean needsDictionary, ByteWriter out)
      throws IOException {
    switch (segment) {
      case OpenSegment open when open.values().type().storage() == Type.Storage.BYTES ->
          writeStrings(open.values(), needsDictionary, out);
      case OpenSegment open -> write(Segment.encode(open.values()), out);
      case LongSegment longs -> {
        write(longs.nulls(), false, out);
        write(longs.values(), out);
      }
      case DoubleSegment doubles -> {
        write(doubles.nulls(), false, out);
        if (doubles.bits().size() > 0) {
          write(doubles.bits(), out);
        } else {
          out.write(NONE);
          out.write(doubles.doubles());
          out.write(doubles.floats());
        }
      }
      case StringSegment strings -> {
        write(strings.nulls(), strings.type().isNumeric(), out);
        if (strings.codes().size() > 0) {
          write(strings.codes(), out);
        } else {
          out.write(NONE);
        }
        StringPool pool = strings.pool();
        out.write(pool.size());
        out.write(pool.offsets(), pool.size() + 1);
        out.write(pool.bytes(), 0, pool.offsets()[pool.size()]);
      }
    }
  }

  /** Writes strings as a {@link StringSegment} would hold them, but without copying any. */
  private static void writeStrings(Vector values, boolean needsDictionary, ByteWriter out)
      throws IOException {
    int n = values.size();
    StringPool pool = values.pool();
    Int2IntMap codeOf = new Int2IntOpenCustomHashMap(byContent(pool));
    IntArrayList entries = new IntArrayList();
    long[] codes = new long[n];
    for (int row = 0, code = 0; row < n; row++) {
      if (!values.isNull(row)) {
        code = codeOf.computeIfAbsent(values.entry(row), (int entry) -> entries.size());
        if (code == entries.size()) {
          entries.add(values.entry(row));
        }
      }
      codes[row] = code;
    }
    write(NullBits.of(values), values.type().isNumeric(), out);
    if (n > 0 && (needsDictionary || entries.size() <= StringSegment.dictionaryMax(n))) {
      write(Longs.encode(codes, n), out);
    } else {
      out.write(NONE);
      entries.clear();
      for (int row = 0; row < n; row++) {
        entries.add(values.isNull(row) ? -1 : values.entry(row));
      }
    }
    int[] offsets = new int[entries.size() + 1];
    for (int i = 0; i < entries.size(); i++) {
      int entry = entries.getInt(i);
      offsets[i + 1] = Math.addExact(offsets[i], entry < 0 ? 0 : pool.length(entry));
    }
    out.write(entries.size());
    out.write(offsets, offsets.length);
    for (int i = 0; i < entries.size(); i++) {
      if (offsets[i + 1] > offsets[i]) {
        out.write(pool.bytes(), pool.start(entries.getInt(i)), offsets[i + 1] - offsets[i]);
      }
    }
  }

  private static IntHash.Strategy byContent(StringPool pool) {
    long seed = SeededHash.of(ThreadLocalRandom.current().nextLong());
    return new IntHash.Strategy() {
      @Override
      public int hashCode(int entry) {
        return (int) pool.hash(entry, seed);
      }

      @Override
      public boolean equals(int entry, int other) {
        return entry == other || pool.equal(entry, pool, other);
      }
    };
  }

  private static void write(long[] nulls, boolean isNumeric, ByteWriter out) throws IOException {
    out.write((nulls.length == 0 ? 0 : HAS_NULLS) | (isNumeric ? EXACT : 0));
    out.write(nulls);
  }

  /** Writes encoded integers without their count. */
  public static void write(Longs values, ByteWriter out) throws IOException {
    switch (values) {
      case Longs.Plain plain -> {
        out.write(PLAIN);
        out.write(plain.values());
      }
      case Longs.Narrow8 narrow -> {
        out.write(NARROW_8);
        out.write(narrow.base());
        out.write(narrow.distances(), 0, narrow.distances().length);
      }
      case Longs.Narrow16 narrow -> {
        out.write(NARROW_16);
        out.write(narrow.base());
        out.write(narrow.distances());
      }
      case Longs.Narrow32 narrow -> {
        out.write(NARROW_32);
        out.write(narrow.base());
        out.write(narrow.distances(), narrow.distances().length);
      }
      case Packed packed -> {
        out.write(PACKED);
        out.write(packed.base());
        out.write(packed.bits());
        out.write(packed.words());
      }
      case Longs.Runs runs -> {
        out.write(RUNS);
        out.write(runs.ends().length);
        out.write(runs.ends(), runs.ends().length);
        out.write(runs.values());
      }
      case Longs.Indexed indexed -> {
        out.write(INDEXED);
        out.write(indexed.table().length);
        out.write(indexed.table());
        out.write(indexed.codes(), 0, indexed.codes().length);
      }
    }
  }

  /**
   * Reads a segment of {@code size} rows.
   *
   * @throws TableException if the bytes are not a valid segment
   */
  public static Segment read(Type type, int size, ByteReader in) throws IOException {
    int flags = in.readInt(0, HAS_NULLS | (type.isNumeric() ? EXACT : 0));
    long[] nulls = (flags & HAS_NULLS) == 0 ? NullBits.NONE : in.longs((size + 63) / 64);
    if (!type.isNumeric()) {
      return read(type, size, nulls, in);
    }
    return (flags & EXACT) == 0
        ? toNumerics(read(Type.F64, size, nulls, in), type)
        : checkNumerics(read(type, size, nulls, in), type);
  }

  private static Segment toNumerics(Segment doubles, Type type) {
    checkFormat(type.equals(Type.NUMERIC), "a decimal is stored as a double");
    ColumnBuilder numbers = new ColumnBuilder(type, Budget.NONE);
    for (int row = 0; row < doubles.size(); row++) {
      numbers.appendValue(
          doubles.get(row) instanceof Double value
              ? Numerics.encode(Numerics.ofDouble(value))
              : null);
    }
    return Segment.encode(numbers.view());
  }

  private static Segment checkNumerics(Segment numbers, Type type) {
    for (int row = 0; row < numbers.size(); row++) {
      checkFormat(
          !(numbers.get(row) instanceof byte[] value) || Numerics.isValid(value, type),
          "a decimal is invalid");
    }
    return numbers;
  }

  private static Segment read(Type type, int size, long[] nulls, ByteReader in) throws IOException {
    int encoding = in.readInt(NONE, INDEXED);
    return switch (type.storage()) {
      case LONG -> LongSegment.of(type, readLongs(encoding, size, in), nulls);
      case DOUBLE -> {
        if (encoding != NONE) {
          Longs bits = readLongs(encoding, size, in);
          yield DoubleSegment.of(type, bits, new double[0], new float[0], nulls, size);
        }
        boolean single = type.kind() == Type.Kind.F32;
        double[] doubles = in.doubles(single ? 0 : size);
        float[] floats = in.floats(single ? size : 0);
        yield DoubleSegment.of(type, DoubleSegment.NO_BITS, doubles, floats, nulls, size);
      }
      case BYTES -> {
        Longs codes = encoding == NONE ? StringSegment.NO_CODES : readLongs(encoding, size, in);
        StringPool pool = readPool(type, in);
        checkCodes(codes, Math.max(1, pool.size()));
        yield StringSegment.of(type, pool, codes, nulls, size);
      }
    };
  }

  private static void checkCodes(Longs codes, int strings) {
    long[] batch = new long[Longs.batchLength(codes.size())];
    for (int from = 0; from < codes.size(); from += Scratch.ROWS) {
      int n = Math.min(Scratch.ROWS, codes.size() - from);
      codes.read(from, n, batch);
      for (int i = 0; i < n; i++) {
        checkFormat(batch[i] >= 0 && batch[i] < strings, "a code has no string");
      }
    }
  }

  /** Reads and validates {@code size} encoded integers. */
  public static Longs readLongs(int size, ByteReader in) throws IOException {
    return readLongs(in.readInt(), size, in);
  }

  private static Longs readLongs(int encoding, int size, ByteReader in) throws IOException {
    return switch (encoding) {
      case PLAIN -> new Longs.Plain(in.longs(size));
      case NARROW_8 -> new Longs.Narrow8(in.readLong(), in.bytes(size));
      case NARROW_16 -> new Longs.Narrow16(in.readLong(), in.chars(size));
      case NARROW_32 -> new Longs.Narrow32(in.readLong(), in.ints(size));
      case PACKED -> {
        long base = in.readLong();
        int bits = in.readInt(1, Long.SIZE);
        checkFormat(bits % Packed.BITS_STEP == 0, "numbers are packed in an odd number of bits");
        yield new Packed(size, base, bits, in.longs(Packed.words(size, bits)));
      }
      case RUNS -> {
        int runs = in.readInt(1, size);
        int[] ends = in.ints(runs);
        int last = 0;
        for (int end : ends) {
          checkFormat(end > last, "runs overlap");
          last = end;
        }
        checkFormat(last == size, "runs have another length than their column");
        yield new Longs.Runs(ends, in.longs(runs));
      }
      case INDEXED -> {
        long[] table = in.longs(in.readInt(1, Longs.TABLE_MAX));
        byte[] codes = in.bytes(size);
        for (byte code : codes) {
          checkFormat((code & 0xff) < table.length, "a code has no value");
        }
        yield new Longs.Indexed(table, codes);
      }
      default -> throw TableException.format("unknown encoding %d of numbers", encoding);
    };
  }

  private static StringPool readPool(Type type, ByteReader in) throws IOException {
    int size = in.readInt(0, Integer.MAX_VALUE - 16);
    int[] offsets = in.ints(size + 1);
    checkFormat(offsets[0] == 0, "strings don't begin at 0");
    for (int i = 0; i < size; i++) {
      checkFormat(offsets[i] <= offsets[i + 1], "strings overlap");
    }
    byte[] bytes = in.bytes(offsets[size]);
    for (int i = 0; i < size && type.kind() == Type.Kind.TEXT; i++) {
      checkFormat(
          Utf8.isValid(bytes, offsets[i], offsets[i + 1] - offsets[i]), "a text is not UTF-8");
    }
    return new StringPool(bytes, size == 0 ? Arrays.copyOf(offsets, 2) : offsets, size);
  }
}
