package io.hydrion.module.table.format;

import com.fasterxml.jackson.core.JsonGenerator;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Vector;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.function.IntToLongFunction;

/** Writes the rows of Arrow's lists, maps and structs as JSON, from the columns nested in them. */
final class ArrowNested {
  private ArrowNested() {}

  /** A nested column with all its values in a batch. */
  record Child(ArrowColumn column, Vector values) {
    /** Returns a position, after checking that the column has it. */
    int index(long row) {
      return (int) Objects.checkIndex(row, values.size());
    }

    void write(long row, JsonGenerator json) throws IOException {
      JsonText.write(values, index(row), column.isJson(), json);
    }
  }

  /** Gives each row's range of elements. */
  record Bounds(IntToLongFunction start, IntToLongFunction end) {}

  static JsonText.Row list(Bounds bounds, Child elements) {
    return (row, json) -> {
      json.writeStartArray();
      for (long i = start(bounds, row); i < bounds.end.applyAsLong(row); i++) {
        elements.write(i, json);
      }
      json.writeEndArray();
      return true;
    };
  }

  /** {@code entries} are the keys and the values. */
  static JsonText.Row map(Bounds bounds, List<Child> entries) {
    Child keys = entries.getFirst();
    return (row, json) -> {
      json.writeStartObject();
      for (long i = start(bounds, row); i < bounds.end.applyAsLong(row); i++) {
        json.writeFieldName(JsonText.text(keys.values, keys.index(i)));
        entries.getLast().write(i, json);
      }
      json.writeEndObject();
      return true;
    };
  }

  private static long start(Bounds bounds, int row) {
    long start = bounds.start.applyAsLong(row);
    TableException.checkFormat(start <= bounds.end.applyAsLong(row), "an Arrow list is damaged");
    return start;
  }

  static JsonText.Row struct(List<Child> members) {
    return (row, json) -> {
      json.writeStartObject();
      for (Child member : members) {
        json.writeFieldName(member.column.name());
        member.write(row, json);
      }
      json.writeEndObject();
      return true;
    };
  }
}
