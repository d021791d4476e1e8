package io.hydrion.module.json;

import io.hydrion.memory.Budget;
import io.hydrion.util.Bytes;

/** The layout of a value's text: what JSON.GET calls INDENT, NEWLINE and SPACE. */
public final class JsonFormat {
  public static final JsonFormat COMPACT = new JsonFormat(Bytes.EMPTY, Bytes.EMPTY, Bytes.EMPTY);

  private final byte[] indent;
  private final byte[] newline;
  private final byte[] space;

  public JsonFormat(byte[] indent, byte[] newline, byte[] space) {
    this.indent = indent;
    this.newline = newline;
    this.space = space;
  }

  private boolean isCompact() {
    return indent.length == 0 && newline.length == 0 && space.length == 0;
  }

  /**
   * Returns the number of bytes that {@link #write} would produce, and charges them to the budget.
   *
   * @throws JsonException if the output would be too long
   */
  public int measure(Json value, Budget budget) {
    budget.spend(value.length());
    if (isCompact()) {
      return value.length();
    }
    long[] length = {0};
    write(
        value,
        (a, off, len) -> {
          budget.spend(len);
          length[0] += len;
          Json.checkLength(length[0]);
        });
    return (int) length[0];
  }

  public void write(Json value, Json.Sink out) {
    value.writeTo(isCompact() ? out : new Printer(out));
  }

  static int depthOf(Json value) {
    Printer printer = COMPACT.new Printer((a, off, len) -> {});
    value.writeTo(printer);
    return printer.deepest;
  }

  /** Pretty-prints compact JSON text by inserting indentation, newlines and spaces. */
  private final class Printer implements Json.Sink {
    private final Json.Sink out;
    private boolean isInString;
    private boolean isEscaped;
    private byte previous;
    private int depth;
    private int deepest;

    Printer(Json.Sink out) {
      this.out = out;
    }

    @Override
    public void write(byte[] a, int off, int len) {
      int written = off;
      for (int at = off; at < off + len; at++) {
        byte c = a[at];
        if (isInString) {
          isInString = isEscaped || c != '"';
          isEscaped = !isEscaped && c == '\\';
          continue;
        }
        boolean hasOpened = previous == '[' || previous == '{';
        boolean closes = c == ']' || c == '}';
        depth += hasOpened ? 1 : 0;
        deepest = Math.max(deepest, depth);
        depth -= closes ? 1 : 0;
        if (previous == ':' || previous == ',' || hasOpened != closes) {
          out.write(a, written, at - written);
          written = at;
          writeGap();
        }
        isInString = c == '"';
        previous = c;
      }
      out.write(a, written, off + len - written);
    }

    private void writeGap() {
      if (previous == ':') {
        out.write(space, 0, space.length);
        return;
      }
      out.write(newline, 0, newline.length);
      for (int i = 0; i < depth && indent.length > 0; i++) {
        out.write(indent, 0, indent.length);
      }
    }
  }
}
