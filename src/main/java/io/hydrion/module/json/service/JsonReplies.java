package io.hydrion.module.json.service;

import io.hydrion.memory.Budget;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonCursor;
import io.hydrion.module.json.JsonFormat;
import io.hydrion.module.json.JsonKind;
import io.hydrion.module.json.JsonNumbers;
import io.hydrion.module.json.JsonStrings;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** Streams JSON values into RESP replies. The caller has already charged the work to the budget. */
final class JsonReplies {
  private JsonReplies() {}

  /** Writes a value as compact JSON text in a bulk string. */
  static void text(RespWriter out, Json value) {
    text(out, value, JsonFormat.COMPACT, value.length());
  }

  /**
   * Writes a value as formatted JSON text in a bulk string. {@code length} is the length of the
   * formatted text.
   */
  static void text(RespWriter out, Json value, JsonFormat format, int length) {
    out.beginBulk(length);
    format.write(value, out::raw);
    out.endBulk();
  }

  /** Writes a list of values as the text of a JSON array, with null for each missing value. */
  static void textOfAll(RespWriter out, List<@Nullable Json> results) {
    IntFunction<Json> values = i -> Objects.requireNonNullElse(results.get(i), Json.ofNull());
    long length = Math.max(2, results.size() + 1);
    for (int i = 0; i < results.size(); i++) {
      length += values.apply(i).length();
    }
    byte[] marks = Bytes.of("[,]");
    out.beginBulk(length);
    out.raw(marks, 0, 1);
    for (int i = 0; i < results.size(); i++) {
      out.raw(marks, 1, i == 0 ? 0 : 1);
      values.apply(i).writeTo(out::raw);
    }
    out.raw(marks, 2, 1);
    out.endBulk();
  }

  /** Writes a JSON value using native RESP types. */
  static void plain(RespWriter out, Json value) {
    write(out, value, false, Budget.NONE);
  }

  /**
   * Writes a JSON value using native RESP types, with the opening bracket as the first element of
   * each array or object, as JSON.RESP requires.
   */
  static void marked(RespWriter out, Json value) {
    write(out, value, true, Budget.NONE);
  }

  /** Writes a JSON array as a RESP array, or a JSON object as a RESP map. */
  static void members(RespWriter out, Json container, BiConsumer<RespWriter, Json> writer) {
    Budget budget = Budget.NONE;
    boolean hasNames = container.kind() == JsonKind.OBJECT;
    if (hasNames) {
      out.map(container.size(budget));
    } else {
      out.array(container.size(budget));
    }
    for (JsonCursor member = new JsonCursor(container, budget); member.next(); ) {
      if (hasNames) {
        plain(out, member.name());
      }
      writer.accept(out, member.value());
    }
  }

  private static void write(RespWriter out, Json value, boolean marks, Budget budget) {
    switch (value.kind()) {
      case NULL -> out.nil();
      case BOOLEAN -> out.simple(value.toString());
      case INTEGER, NUMBER -> {
        if (JsonNumbers.isLong(value)) {
          out.integer(JsonNumbers.longValue(value));
        } else {
          out.real(JsonNumbers.doubleValue(value));
        }
      }
      case STRING -> {
        out.beginBulk(value.size(budget));
        JsonStrings.writeContent(value, out::raw);
        out.endBulk();
      }
      case ARRAY, OBJECT -> {
        boolean hasNames = value.kind() == JsonKind.OBJECT;
        out.array((hasNames ? 2L : 1L) * value.size(budget) + (marks ? 1 : 0));
        if (marks) {
          out.simple(hasNames ? "{" : "[");
        }
        for (JsonCursor member = new JsonCursor(value, budget); member.next(); ) {
          if (hasNames) {
            write(out, member.name(), marks, budget);
          }
          write(out, member.value(), marks, budget);
        }
      }
    }
  }
}
