package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.util.Bytes;
import java.util.List;

/** Encodes module data by hand, for tests of formats that only Redis writes. */
public final class ModuleItems {
  private ModuleItems() {}

  /** Writes strings, doubles and integers as RDB module data. Nested lists are flattened. */
  public static void write(RdbOutput out, Object... items) {
    for (Object item : items) {
      if (item instanceof List<?> list) {
        write(out, list.toArray());
      } else if (item instanceof String text) {
        out.length(5);
        out.string(Bytes.of(text), 0, text.length());
      } else if (item instanceof Double real) {
        out.length(4);
        out.binaryDouble(real);
      } else {
        out.length(2);
        out.length(((Number) item).longValue());
      }
    }
  }
}
