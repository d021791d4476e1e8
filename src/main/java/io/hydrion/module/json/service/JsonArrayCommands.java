package io.hydrion.module.json.service;

import static io.hydrion.module.json.service.JsonCall.handler;
import static io.hydrion.module.json.service.JsonCall.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.memory.Budget;
import io.hydrion.module.json.FlatJson;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonBuilder;
import io.hydrion.module.json.JsonCursor;
import io.hydrion.module.json.JsonException;
import io.hydrion.module.json.JsonKind;
import io.hydrion.module.json.JsonOperations;
import io.hydrion.module.json.path.JsonPath;
import io.hydrion.module.json.service.JsonCall.Updated;
import io.hydrion.module.json.service.JsonCall.Wanted;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** The JSON.* commands for arrays. A negative index counts from the end. */
public final class JsonArrayCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("JSON.ARRAPPEND", -4, "1.0.0", WRITE | DENYOOM)
              .syntax("key path value [value ...]")
              .summary("Appends values to arrays in a JSON document.")
              .run(handler(JsonArrayCommands::append)),
          row("JSON.ARRINSERT", -5, "1.0.0", WRITE | DENYOOM)
              .syntax("key path index:integer value [value ...]")
              .summary("Inserts values into arrays in a JSON document.")
              .run(handler(JsonArrayCommands::insert)),
          row("JSON.ARRTRIM", -5, "1.0.0", WRITE)
              .syntax("key path start:integer stop:integer")
              .summary("Keeps only a range of arrays in a JSON document.")
              .run(handler(JsonArrayCommands::trim)),
          row("JSON.ARRPOP", -2, "1.0.0", WRITE)
              .syntax("key [path [index:integer]]")
              .summary("Removes and returns an element of arrays in a JSON document.")
              .run(handler(JsonArrayCommands::pop)),
          row("JSON.ARRINDEX", -4, "1.0.0", READONLY)
              .syntax("key path value [start:integer [stop:integer]]")
              .summary("Finds a value in arrays of a JSON document.")
              .run(handler(JsonArrayCommands::index)),
          row("JSON.ARRLEN", -2, "1.0.0", READONLY)
              .syntax("key [path]")
              .summary("Counts the elements of arrays in a JSON document.")
              .run(handler(call -> call.replySizes(Wanted.ARRAY))));

  private JsonArrayCommands() {}

  private static void append(JsonCall call) {
    Json values = values(call, 3);
    JsonPath path = call.path(2);
    // Unlike Redis's other JSON commands, this one reports a missing path in its legacy form.
    List<@Nullable Json> sizes =
        call.update(
            path,
            UnaryOperator.identity(),
            Wanted.ARRAY,
            values,
            array -> call.withSize(JsonOperations.concat(array, values, call.budget)));
    call.replyEach(path, sizes, JsonReplies::plain);
  }

  private static void insert(JsonCall call) {
    long index = call.request.integer(3);
    Json values = values(call, 4);
    resize(
        call,
        values,
        array -> {
          int size = array.size(call.budget);
          if (index < -size || index > size) {
            throw new JsonException("index out of bounds");
          }
          int at = (int) fromStart(index, size);
          return JsonOperations.splice(array, at, at, values, call.budget);
        });
  }

  private static void trim(JsonCall call) {
    long start = call.request.integer(3);
    long stop = call.request.integer(4);
    resize(
        call,
        null,
        array -> {
          int size = array.size(call.budget);
          int from = Math.clamp(fromStart(start, size), 0, size);
          return JsonOperations.slice(array, from, nearest(stop, size) + 1, call.budget);
        });
  }

  private static void pop(JsonCall call) {
    Request request = call.request;
    boolean hasFormat = JsonReplyFormat.isAt(request, 2);
    JsonReplyFormat format =
        hasFormat
            ? JsonReplyFormat.parse(request, 3, JsonReplyFormat.STRINGS)
            : JsonReplyFormat.STRINGS;
    int at = hasFormat ? 4 : 2;
    JsonPath path = hasFormat && request.argc() == at ? JsonPath.parse("$") : call.path(at);
    // The server that first ran a copied command has already made these checks.
    if (hasFormat && !request.isCopying()) {
      JsonReplyFormat.requireResp3(call.out);
      if (path.isLegacy() && format != JsonReplyFormat.STRINGS) {
        throw new CommandError("Legacy paths are supported only with FORMAT STRINGS");
      }
    }
    long index = indexOrLast(request, at + 1);
    List<@Nullable Json> elements =
        call.update(path, Wanted.ARRAY, null, array -> pop(array, index, call.budget));
    call.replyEach(path, elements, format::write);
  }

  /**
   * Parses the optional index argument of JSON.ARRPOP. As in Redis, a missing or non-integer index
   * means the last element.
   */
  private static long indexOrLast(Request request, int i) {
    return i < request.argc()
            && Bytes.isLong(request.bytes(i), request.offset(i), request.length(i))
        ? request.integer(i)
        : -1;
  }

  private static Updated pop(Json array, long index, Budget budget) {
    int at = nearest(index, array.size(budget));
    JsonCursor element = new JsonCursor(array, budget);
    JsonBuilder rest = new JsonBuilder(JsonKind.ARRAY, budget);
    element.copyUntil(at, rest);
    if (!element.next()) {
      return new Updated(array, null);
    }
    Json popped = element.value();
    // The popped element keeps the whole array's bytes in memory.
    budget.reserve(array instanceof FlatJson ? array.length() : 0);
    element.copyRest(rest);
    return new Updated(rest.build(), popped);
  }

  private static void index(JsonCall call) {
    Request request = call.request;
    call.requireAtMost(6);
    JsonPath path = call.path(2);
    Json value = call.value(3);
    long start = request.argc() > 4 ? request.integer(4) : 0;
    long stop = request.argc() > 5 ? request.integer(5) : 0;
    Json document = call.document(request.readKey(1));
    if (document == null) {
      throw JsonCall.noMatch(path);
    }
    call.reply(
        call.query(
            document,
            path,
            Wanted.ARRAY,
            array -> Json.of(indexOf(array, value, start, stop, call.budget))));
  }

  /**
   * Returns the first index of a value in a range of the array, or -1. {@code stop} is exclusive,
   * and 0 means the end of the array.
   */
  private static int indexOf(Json array, Json value, long start, long stop, Budget budget) {
    int size = array.size(budget);
    long end = stop == 0 ? size : fromStart(stop, size);
    JsonCursor element = new JsonCursor(array, budget);
    element.skipUntil(nearest(start, size));
    while (element.next() && element.index() < end) {
      if (JsonOperations.areEqual(element.value(), value, budget)) {
        return element.index();
      }
    }
    return -1;
  }

  /** Parses the arguments from index {@code first} onward into a JSON array. */
  private static Json values(JsonCall call, int first) {
    JsonBuilder values = new JsonBuilder(JsonKind.ARRAY, call.budget);
    for (int i = first; i < call.request.argc(); i++) {
      values.add(call.value(i));
    }
    return values.build();
  }

  /** Changes the arrays at the path, and replies their new sizes. */
  private static void resize(JsonCall call, @Nullable Json inserted, UnaryOperator<Json> change) {
    JsonPath path = call.path(2);
    List<@Nullable Json> sizes =
        call.update(path, Wanted.ARRAY, inserted, array -> call.withSize(change.apply(array)));
    call.replyEach(path, sizes, JsonReplies::plain);
  }

  private static long fromStart(long index, int size) {
    return index < 0 ? index + size : index;
  }

  /**
   * Resolves a possibly negative index and clamps it to the array's bounds. Returns 0 for an empty
   * array.
   */
  private static int nearest(long index, int size) {
    return Math.clamp(fromStart(index, size), 0, Math.max(0, size - 1));
  }
}
