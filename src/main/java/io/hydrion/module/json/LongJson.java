package io.hydrion.module.json;

import io.hydrion.memory.Budget;
import io.hydrion.util.Bytes;

/** An object, array or string whose content is longer than {@link Rope#LEAF_MAX}. */
record LongJson(JsonKind kind, Rope content) implements Json {
  private static final int OVERHEAD = 24;
  private static final byte[] BRACES = Bytes.of("{}");
  private static final byte[] BRACKETS = Bytes.of("[]");
  private static final byte[] QUOTES = Bytes.of("\"\"");

  /** Returns the opening and closing delimiters of a JSON object, array or string. */
  static byte[] delimiters(JsonKind kind) {
    return kind == JsonKind.OBJECT ? BRACES : kind == JsonKind.ARRAY ? BRACKETS : QUOTES;
  }

  @Override
  public int length() {
    return content.length + (kind.isContainer() ? 1 : 2);
  }

  @Override
  public long bytes() {
    return OVERHEAD + content.bytes;
  }

  @Override
  public int size(Budget budget) {
    return content.size;
  }

  @Override
  public void writeTo(Sink out) {
    out.write(delimiters(kind), 0, 1);
    content.writeTo(out, kind.isContainer() ? 1 : 0);
    out.write(delimiters(kind), 1, 1);
  }
}
