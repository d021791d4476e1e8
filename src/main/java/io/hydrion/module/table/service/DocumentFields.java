package io.hydrion.module.table.service;

import io.hydrion.memory.Budget;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonCursor;
import io.hydrion.module.json.JsonKind;
import io.hydrion.module.json.JsonStrings;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.format.FieldRows;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.util.List;
import java.util.TreeSet;
import java.util.function.BiConsumer;

/**
 * Flattens the members of a JSON object into row fields. Nested members get dotted names such as
 * {@code a.b}.
 */
final class DocumentFields {
  private static final byte[] DOT = {'.'};

  /** The maximum length of a column name in UTF-8 bytes. */
  private static final int NAME_BYTES_MAX = 4 * Schema.NAME_MAX;

  /** The sorted names of the requested fields, as strings with one char per byte. */
  private final TreeSet<String> wanted = new TreeSet<>();

  /**
   * Creates an extractor for JSON fields.
   *
   * @param fields the fields to extract; if empty, all members that are not themselves objects with
   *     fields
   */
  DocumentFields(List<byte[]> fields) {
    fields.stream()
        .filter(field -> field.length <= NAME_BYTES_MAX)
        .map(Bytes::string)
        .forEach(wanted::add);
  }

  /**
   * Passes each non-null field of a JSON object to the consumer, and returns the number of members
   * visited.
   */
  int forEach(Json object, BiConsumer<byte[], Json> to) {
    int[] count = {0};
    return forEach(
        object,
        Bytes.EMPTY,
        (name, value) -> {
          if (++count[0] >= Schema.COLUMNS_MAX && wanted.isEmpty()) {
            throw FieldRows.tooManyFields();
          }
          to.accept(name, value);
        });
  }

  private int forEach(Json object, byte[] prefix, BiConsumer<byte[], Json> to) {
    int visited = 0;
    for (JsonCursor member = new JsonCursor(object, Budget.NONE); member.next(); visited++) {
      ByteArrayOutputStream path = new ByteArrayOutputStream();
      path.writeBytes(prefix);
      JsonStrings.writeContent(member.name(), path::write);
      byte[] name = path.toByteArray();
      Json value = member.value();
      boolean opens =
          value.kind() == JsonKind.OBJECT
              && name.length < NAME_BYTES_MAX
              && (!wanted.isEmpty() || hasFields(value));
      if (value.kind() != JsonKind.NULL
          && (wanted.isEmpty() ? !opens : wanted.contains(Bytes.string(name)))) {
        to.accept(name, value);
      }
      if (opens && isAnyWantedBelow(name)) {
        visited += forEach(value, Bytes.concat(name, DOT), to);
      }
    }
    return visited;
  }

  private static boolean hasFields(Json object) {
    for (JsonCursor member = new JsonCursor(object, Budget.NONE); member.next(); ) {
      if (member.value().kind() != JsonKind.NULL) {
        return true;
      }
    }
    return false;
  }

  private boolean isAnyWantedBelow(byte[] name) {
    String prefix = Bytes.string(name) + '.';
    String next = wanted.ceiling(prefix);
    return wanted.isEmpty() || (next != null && next.startsWith(prefix));
  }
}
