package io.hydrion.module.json.service;

import io.hydrion.execution.Request;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonException;
import io.hydrion.module.json.JsonKind;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.util.List;

/** The option FORMAT of JSON.GET and JSON.ARRPOP. */
enum JsonReplyFormat {
  /** Replies with a single JSON string that contains all values. */
  STRING,
  /** Replies with a separate JSON string for each value. */
  STRINGS,
  /** Replies with native RESP3 types for scalars, and a JSON string for each array or object. */
  EXPAND1,
  /** Replies with native RESP3 types at every nesting level. */
  EXPAND;

  /**
   * Returns whether a FORMAT option starts at argument {@code i}. If "FORMAT" is the last argument,
   * it is a path instead.
   */
  static boolean isAt(Request request, int i) {
    return i + 1 < request.argc() && request.is(i, "format");
  }

  /**
   * Parses the value of the FORMAT option. A command accepts EXPAND, EXPAND1 and its own default,
   * which is either STRING or STRINGS.
   */
  static JsonReplyFormat parse(Request request, int i, JsonReplyFormat usual) {
    for (JsonReplyFormat format : List.of(usual, EXPAND1, EXPAND)) {
      if (request.is(i, Bytes.lower(format.name()))) {
        return format;
      }
    }
    throw new JsonException("wrong reply format");
  }

  static void requireResp3(RespWriter out) {
    if (!out.isResp3()) {
      throw new JsonException("FORMAT argument is not supported on RESP2");
    }
  }

  void write(RespWriter out, Json value) {
    boolean isContainer = value.kind().isContainer();
    if (this != EXPAND && (this != EXPAND1 || isContainer)) {
      JsonReplies.text(out, value);
    } else if (isContainer) {
      JsonReplies.members(out, value, this::write);
    } else if (value.kind() == JsonKind.BOOLEAN) {
      out.bool(value.equals(Json.of(true)));
    } else {
      JsonReplies.plain(out, value);
    }
  }
}
