package io.hydrion.module.search.aggregate;

import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import io.hydrion.util.text.DecimalText;
import io.hydrion.util.text.DoubleText;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The value of a property in a row. Hash codes are seeded; arrays and lists must not change. */
public sealed interface Datum {
  /** The absence of a value. */
  enum None implements Datum {
    /** The document has no such field. Replies leave it out; an expression that reads it fails. */
    MISSING,
    /** A JSON null, the key of a group without a value, or the result of a function. */
    NULL
  }

  /** A number. All NaNs are equal, and so are both zeros. */
  record Real(double value) implements Datum {
    public Real {
      value += 0.0; // turns -0 into 0
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Real that && Double.compare(value, that.value) == 0;
    }

    @Override
    public int hashCode() {
      return (int) SeededHash.of(Double.doubleToLongBits(value));
    }
  }

  /** Any bytes. */
  final class Text implements Datum {
    private final byte[] bytes;
    private final boolean isShared;
    private int hash;
    private @Nullable Datum lowerCase;

    public Text(byte[] bytes) {
      this(bytes, false);
    }

    private Text(byte[] bytes, boolean isShared) {
      this.bytes = bytes;
      this.isShared = isShared;
    }

    /** A text for many rows of one query. It keeps its lower case, so it may double in size. */
    public static Text shared(byte[] bytes) {
      return new Text(bytes, true);
    }

    public byte[] bytes() {
      return bytes;
    }

    Datum lowerCase(AggregateContext context) {
      Datum lower = lowerCase;
      if (lower == null) {
        lower = FormulaFunctions.changeCase(this, false, context);
        lowerCase = isShared ? lower : null;
      }
      return lower;
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Text that && Arrays.equals(bytes, that.bytes);
    }

    @Override
    public int hashCode() {
      if (hash == 0) {
        hash = (int) SeededHash.of(bytes);
      }
      return hash;
    }

    @Override
    public String toString() {
      return Bytes.string(bytes);
    }
  }

  /** A list. GROUPBY puts its row into a group for each item. */
  record Items(List<Datum> items) implements Datum {
    @Override
    public boolean equals(Object other) {
      return other instanceof Items that && items.equals(that.items);
    }

    @Override
    public int hashCode() {
      long hash = 0;
      for (Datum item : items) {
        hash = SeededHash.of(hash + item.hashCode());
      }
      return (int) hash;
    }
  }

  /**
   * What a JSON path has found, in dialect 3. Only a source makes these, and never within a list.
   *
   * @param first what steps compute with: the first match
   * @param json what replies show: all matches as a JSON array
   */
  record Matches(Datum first, byte[] json) implements Datum {
    /** As in Redis, the first match decides which group a row belongs to. */
    @Override
    public boolean equals(Object other) {
      return other instanceof Matches that && first.equals(that.first);
    }

    @Override
    public int hashCode() {
      return first.hashCode();
    }
  }

  static Datum of(double number) {
    return new Real(number);
  }

  static Datum of(boolean truth) {
    return new Real(truth ? 1 : 0);
  }

  /** A text with one byte per character. */
  static Datum of(String text) {
    return new Text(Bytes.of(text));
  }

  /** What steps compute with. */
  default Datum operand() {
    return this instanceof Matches matches ? matches.first : this;
  }

  /** Whether it is a number, or a text that spells one. */
  default boolean isNumeric() {
    return this instanceof Real || !Double.isNaN(toNumber());
  }

  /** The value for an expression that needs a number, where an empty text counts as 0. */
  default Datum zeroIfEmpty() {
    return this instanceof Text text && text.bytes.length == 0 ? of(0) : this;
  }

  /** NaN unless it {@link #isNumeric}. */
  default double toNumber() {
    if (this instanceof Text text) {
      return DoubleText.parse(text.bytes, 0, text.bytes.length);
    }
    return this instanceof Real real ? real.value : Double.NaN;
  }

  /** Whether it is something other than 0 and not empty. */
  default boolean isTrue() {
    return switch (this) {
      case None none -> false;
      case Real real -> real.value != 0;
      case Text text -> text.bytes.length > 0;
      case Items list -> !list.items.isEmpty();
      case Matches matches -> matches.first.isTrue();
    };
  }

  /** Its text: integers have all their digits, other numbers twelve. Lists and None are empty. */
  default byte[] toBytes() {
    return switch (this) {
      case Real real -> format(real.value);
      case Text text -> text.bytes;
      case Matches matches -> matches.json;
      case None none -> Bytes.EMPTY;
      case Items list -> Bytes.EMPTY;
    };
  }

  private static byte[] format(double number) {
    if (!Double.isFinite(number)) {
      return Bytes.of(Double.isNaN(number) ? "nan" : number > 0 ? "inf" : "-inf");
    } else if (number == (long) number && number < 0x1p63) {
      return Bytes.of(Long.toString((long) number));
    }
    byte[] text = new byte[DoubleText.LENGTH_MAX];
    text[0] = '-';
    int end = DecimalText.general(text, number < 0 ? 1 : 0, Math.abs(number), 12, false);
    return Arrays.copyOf(text, end);
  }

  /** About the heap that it takes, with the reference to it. */
  default long heapBytes() {
    if (this instanceof Real) {
      return 32;
    } else if (this instanceof Text text) {
      return 48L + text.bytes.length;
    } else if (this instanceof Items list) {
      return 48 + heapBytes(list.items);
    }
    return this instanceof Matches matches
        ? 48 + matches.first.heapBytes() + matches.json.length
        : 8;
  }

  /** The heap that a row takes. */
  static long heapBytes(Datum[] row) {
    long sum = 16;
    for (Datum value : row) {
      sum += value.heapBytes();
    }
    return sum;
  }

  /** The heap that a list takes. */
  static long heapBytes(List<Datum> values) {
    long sum = 16;
    for (Datum value : values) {
      sum += value.heapBytes();
    }
    return sum;
  }

  /** Writes a bulk string, an array or a null. Numbers are strings in RESP3 too. */
  default void writeTo(RespWriter out) {
    if (this instanceof Items list) {
      out.array(list.items.size());
      list.items.forEach(item -> item.writeTo(out));
    } else if (this instanceof None) {
      out.nil();
    } else {
      out.bulk(toBytes());
    }
  }

  /** A total order of operands: None, numbers, texts by their bytes, lists by their first item. */
  static int compare(Datum a, Datum b) {
    if (a instanceof Real x && b instanceof Real y) {
      return Double.compare(x.value, y.value);
    } else if (a instanceof Text x && b instanceof Text y) {
      return Arrays.compareUnsigned(x.bytes, y.bytes);
    } else if (a instanceof Items x && b instanceof Items y) {
      return x.isTrue() && y.isTrue()
          ? compare(x.items.getFirst(), y.items.getFirst())
          : Boolean.compare(x.isTrue(), y.isTrue());
    }
    return Integer.compare(rank(a), rank(b));
  }

  private static int rank(Datum value) {
    return value instanceof None ? 0 : value instanceof Real ? 1 : value instanceof Text ? 2 : 3;
  }
}
