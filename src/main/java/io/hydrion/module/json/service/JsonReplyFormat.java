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
  /** One text for all values. */
  STRING,
  /** A text for each value. */
  STRINGS,
  /** The types of RESP3 for scalars, and a text for each array or object. */
  EXPAND1,
  /** The types of RESP3 at all levels. */
  EXPAND;

  /** Whether the option begins at an argument. As the last one, its name is a path. */
  static boolean isAt(Request request, int i) {
    return i + 1 < request.argc() && request.is(i, "format");
  }

  /** The format that an argument names; of those with only text, a command has just its default. */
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
