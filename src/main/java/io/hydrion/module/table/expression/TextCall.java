package io.hydrion.module.table.expression;

import io.hydrion.memory.Heap;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;

/** Functions from strings to strings. */
final class TextCall extends Evaluator {
  /** The maximum length in bytes of a string function's result. */
  private static final int LENGTH_MAX = 64 << 20;

  /**
   * The approximate chunk length in which long strings are case-converted or encoded, to avoid
   * large temporary copies.
   */
  static final int PIECE_LENGTH = 8192;

  /**
   * The maximum size of the character set given to TRIM, which bounds the time spent per trimmed
   * character.
   */
  private static final int TRIMMED_MAX = 128;

  private final Function function;
  private final List<Evaluator> arguments;

  TextCall(Function function, List<Evaluator> arguments) {
    super(Type.TEXT);
    this.function = function;
    this.arguments = arguments;
  }

  @Override
  public Vector evaluate(Batch batch) {
    Vector[] values = evaluateAll(arguments, batch);
    ColumnBuilder to = new ColumnBuilder(Type.TEXT, batch.scratch().texts());
    to.reserve(batch.size());
    for (int row = 0; row < batch.size(); row++) {
      for (Vector value : values) {
        spend(value, row, batch.scratch());
      }
      if (function == Function.CONCAT) {
        concat(values, row, to);
      } else if (isAnyNull(values, row)) {
        to.appendNull();
      } else {
        StringPool pool = values[0].pool();
        int entry = values[0].entry(row);
        compute(pool.bytes(), pool.start(entry), pool.length(entry), values, row, to);
      }
    }
    return to.view();
  }

  private void compute(byte[] a, int off, int len, Vector[] values, int row, ColumnBuilder to) {
    switch (function) {
      case SUBSTRING -> substring(a, off, len, values[1].longs()[row], values[2].longs()[row], to);
      case LEFT, RIGHT -> {
        int all = Utf8.length(a, off, len);
        long n = values[1].longs()[row];
        int kept = Math.clamp(n < 0 ? all + n : n, 0, all);
        substring(a, off, len, function == Function.LEFT ? 1 : all - kept + 1, kept, to);
      }
      case TRIM, LTRIM, RTRIM -> trim(a, off, off + len, text(values[1], row), to);
      case SPLIT_PART ->
          splitPart(a, off, off + len, text(values[1], row), values[2].longs()[row], to);
      case LIKE_ESCAPE -> likeEscape(a, off, off + len, text(values[1], row), to);
      case REPLACE -> replace(a, off, len, text(values[1], row), text(values[2], row), to);
      default -> changeCase(a, off, off + len, to);
    }
  }

  private void trim(byte[] a, int start, int end, byte[] characters, ColumnBuilder to) {
    if (characters.length > TRIMMED_MAX) {
      throw TableException.value("%s takes up to %d bytes of characters", function, TRIMMED_MAX);
    }
    while (function != Function.RTRIM && start < end) {
      int next = Utf8.skip(a, start, end, 1);
      if (!contains(characters, a, start, next)) {
        break;
      }
      start = next;
    }
    while (function != Function.LTRIM && start < end) {
      int last = end - 1;
      while (last > start && (a[last] & 0xC0) == 0x80) {
        last--;
      }
      if (!contains(characters, a, last, end)) {
        break;
      }
      end = last;
    }
    to.append(a, start, end - start);
  }

  private static boolean contains(byte[] characters, byte[] a, int start, int end) {
    for (int at = 0; at + end - start <= characters.length; at++) {
      if (characters[at] == a[start]
          && Arrays.equals(characters, at, at + end - start, a, start, end)) {
        return true;
      }
    }
    return false;
  }

  /**
   * Converts a string's case in chunks that end at character boundaries, to avoid large temporary
   * copies.
   */
  private void changeCase(byte[] a, int off, int end, ColumnBuilder to) {
    to.appendValue(Bytes.EMPTY);
    for (int at = off, next; at < end; at = next) {
      next = at + Math.min(end - at, PIECE_LENGTH);
      for (int i = 0; i < 3 && next < end && (a[next] & 0xc0) == 0x80; i++) {
        next++;
      }
      byte[] changed = changeCase(a, at, next - at);
      to.extendLast(changed, 0, changed.length);
    }
  }

  /** Converts case one character at a time, without context-sensitive rules, as PostgreSQL does. */
  private byte[] changeCase(byte[] a, int off, int len) {
    byte[] ascii = new byte[len];
    int first = function == Function.LOWER ? 'A' : 'a';
    int done = 0;
    for (int c; done < len && (c = a[off + done]) >= 0; done++) {
      ascii[done] = (byte) (c >= first && c <= first + 'z' - 'a' ? c ^ ('a' - 'A') : c);
    }
    if (done == len) {
      return ascii;
    }
    String text = new String(a, off, len, StandardCharsets.UTF_8);
    StringBuilder changed = new StringBuilder(text.length());
    text.codePoints()
        .map(c -> function == Function.LOWER ? Character.toLowerCase(c) : Character.toUpperCase(c))
        .forEach(changed::appendCodePoint);
    return Bytes.utf8(changed.toString());
  }

  private static byte[] text(Vector values, int row) {
    return values.pool().get(values.entry(row));
  }

  private static void substring(
      byte[] a, int off, int len, long first, long count, ColumnBuilder to) {
    if (count < 0) {
      throw TableException.value("SUBSTRING can't take %d characters", count);
    }
    // As in the SQL standard, SUBSTRING positions before the first character count towards the
    // length.
    long before = Math.max(first, 1) - 1;
    long length = first < 1 ? Math.max(0, count + Math.max(first, -Integer.MAX_VALUE) - 1) : count;
    int start = Utf8.skip(a, off, off + len, before);
    to.append(a, start, Utf8.skip(a, start, off + len, length) - start);
  }

  /** Implements SPLIT_PART. A part that does not exist gives an empty string. */
  private static void splitPart(
      byte[] a, int off, int end, byte[] separator, long n, ColumnBuilder to) {
    if (n == 0) {
      throw SqlState.INVALID_PARAMETER_VALUE.error("the parts of SPLIT_PART count from 1");
    }
    long wanted = n < 0 ? n + 2 : n;
    for (int at = partEnd(a, off, end, separator);
        n < 0 && at < end;
        at = partEnd(a, at + separator.length, end, separator)) {
      wanted++;
    }
    int start = off;
    for (long part = 1; part < wanted && start < end; part++) {
      start = Math.min(end, partEnd(a, start, end, separator) + separator.length);
    }
    to.append(a, start, wanted < 1 ? 0 : partEnd(a, start, end, separator) - start);
  }

  private static int partEnd(byte[] a, int start, int end, byte[] separator) {
    int at = separator.length == 0 ? end : TextSearch.indexOf(a, start, end, separator);
    return at < 0 ? end : at;
  }

  private static void likeEscape(byte[] a, int off, int end, byte[] escape, ColumnBuilder to) {
    if (Utf8.length(escape, 0, escape.length) > 1) {
      throw TableException.invalid("ESCAPE takes one character");
    }
    byte[] backslash = {'\\'};
    to.appendValue(Bytes.EMPTY);
    for (int at = off; at < end; ) {
      boolean isEscaped =
          escape.length > 0
              && at + escape.length < end
              && Bytes.equal(a, at, escape, 0, escape.length);
      at += isEscaped ? escape.length : 0;
      to.extendLast(backslash, 0, isEscaped || a[at] == '\\' ? 1 : 0);
      to.extendLast(a, at++, 1);
    }
  }

  private static void concat(Vector[] values, int row, ColumnBuilder to) {
    long length = 0;
    for (Vector value : values) {
      length += length(value, row);
    }
    check(length);
    byte[] all = Heap.newBytes((int) length);
    int at = 0;
    for (Vector value : values) {
      if (!value.isNull(row)) {
        int entry = value.entry(row);
        int part = value.pool().length(entry);
        System.arraycopy(value.pool().bytes(), value.pool().start(entry), all, at, part);
        at += part;
      }
    }
    to.append(all, 0, all.length);
  }

  private static void replace(
      byte[] a, int off, int len, byte[] wanted, byte[] by, ColumnBuilder to) {
    int hits = 0;
    int end = off + len;
    for (int at = off; wanted.length > 0; at += wanted.length) {
      at = TextSearch.indexOf(a, at, end, wanted);
      if (at < 0) {
        break;
      }
      hits++;
    }
    check(len + (long) hits * (by.length - wanted.length));
    to.append(a, off, 0);
    int from = off;
    for (int i = 0; i < hits; i++) {
      int at = TextSearch.indexOf(a, from, end, wanted);
      to.extendLast(a, from, at - from);
      to.extendLast(by, 0, by.length);
      from = at + wanted.length;
    }
    to.extendLast(a, from, end - from);
  }

  static void check(long length) {
    if (length > LENGTH_MAX) {
      throw TableException.value(
          "a text of %d bytes is too long: %d are allowed", length, LENGTH_MAX);
    }
  }
}
