package io.hydrion.module.json.service;

import static io.hydrion.module.json.service.JsonCall.handler;
import static io.hydrion.module.json.service.JsonCall.row;
import static io.hydrion.module.json.service.JsonCall.rowWithoutKey;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.MemoryCheck;
import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.module.json.FlatJson;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonException;
import io.hydrion.module.json.JsonKind;
import io.hydrion.module.json.JsonNumbers;
import io.hydrion.module.json.JsonOperations;
import io.hydrion.module.json.path.JsonPath;
import io.hydrion.module.json.path.PathEdit;
import io.hydrion.module.json.service.JsonCall.Insertion;
import io.hydrion.module.json.service.JsonCall.Wanted;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.spec.ScatterPolicy.Merge;
import io.hydrion.protocol.spec.ScatterPolicy.Target;
import io.hydrion.store.Entry;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BinaryOperator;
import org.jspecify.annotations.Nullable;

/** The JSON.* commands that set and delete values of any type. */
public final class JsonWriteCommands {
  private static final Set<String> FLOAT_TYPES = Set.of("BF16", "FP16", "FP32", "FP64");

  public static final List<CommandDefinition> TABLE =
      List.of(
          row("JSON.SET", -4, "1.0.0", WRITE | DENYOOM)
              .syntax("key path value [condition=<NX | XX>] [FPHA <BF16 | FP16 | FP32 | FP64>]")
              .summary("Sets a JSON document, or values in one.")
              .run(handler(JsonWriteCommands::set)),
          rowWithoutKey("JSON.MSET", -4, "2.6.0", WRITE | DENYOOM)
              .syntax("key path value [key path value ...]")
              .keys(1, -1, 3, "RW ACCESS UPDATE")
              .scatter(Target.KEY_OWNERS_IF_ALLOWED, Merge.FIRST)
              .summary("Sets values in several JSON documents, all or none.")
              .run(handler(JsonWriteCommands::setMany)),
          row("JSON.MERGE", -4, "2.6.0", WRITE | DENYOOM)
              .syntax("key path value")
              .summary("Applies a merge patch to values in a JSON document.")
              .run(handler(JsonWriteCommands::merge)),
          row("JSON.DEL", -2, "1.0.0", WRITE)
              .syntax("key [path]")
              .summary("Deletes a JSON document, or values in one.")
              .run(handler(JsonWriteCommands::delete)),
          row("JSON.FORGET", -2, "1.0.0", WRITE)
              .syntax("key [path]")
              .event("json.del")
              .summary("Is another name for JSON.DEL.")
              .run(handler(JsonWriteCommands::delete)),
          row("JSON.CLEAR", -2, "2.0.0", WRITE)
              .syntax("key [path]")
              .summary("Empties arrays and objects in a JSON document, and sets numbers to 0.")
              .run(handler(JsonWriteCommands::clear)));

  /**
   * The heap overhead per key staged by JSON.MSET, in bytes, excluding the key name and the
   * document.
   */
  private static final int STAGED_BYTES = 256;

  private enum Condition {
    ALWAYS,
    IF_ABSENT,
    IF_PRESENT
  }

  /** A pending JSON.MSET update: the argument index of the key, and its old and new documents. */
  private record Staged(int key, @Nullable Json old, Json successor) {}

  private JsonWriteCommands() {}

  private static void set(JsonCall call) {
    put(call, options(call.request), (old, value) -> value);
  }

  private static Condition options(Request request) {
    Condition condition = Condition.ALWAYS;
    for (int i = 4; i < request.argc(); i++) {
      if (condition == Condition.ALWAYS && (request.is(i, "nx") || request.is(i, "xx"))) {
        condition = request.is(i, "nx") ? Condition.IF_ABSENT : Condition.IF_PRESENT;
      } else if (JsonReplyFormat.isAt(request, i)
          && (request.is(i + 1, "json") || request.is(i + 1, "string"))) {
        i++;
      } else if (request.is(i, "fpha")
          && i + 1 < request.argc()
          && FLOAT_TYPES.contains(Bytes.upper(request.text(i + 1, 5)))) {
        i++; // ignore FPHA: Redis rounds float arrays to save memory, but we keep all digits
      } else {
        throw new CommandError(Errors.SYNTAX);
      }
    }
    return condition;
  }

  private static void merge(JsonCall call) {
    if (options(call.request) != Condition.ALWAYS) {
      throw new CommandError(Errors.SYNTAX);
    }
    put(call, Condition.ALWAYS, (old, patch) -> JsonOperations.merge(old, patch, call.budget));
  }

  private static void put(JsonCall call, Condition condition, BinaryOperator<Json> combine) {
    Entry entry = call.request.writeKey(1);
    Json old = call.document(entry);
    Json successor = with(call, old, 2, condition, combine);
    if (successor == null) {
      call.out.nil();
    } else {
      call.check(entry, old, successor);
      call.store(entry, successor);
      call.out.ok();
    }
  }

  /**
   * Returns the document that results from setting a value at a path.
   *
   * @param argument the index of the path argument; the value is the next argument
   * @param combine computes the new value from the old value and the given one
   * @return null if the NX or XX condition fails, or a new member's parent object does not exist
   */
  private static @Nullable Json with(
      JsonCall call,
      @Nullable Json document,
      int argument,
      Condition condition,
      BinaryOperator<Json> combine) {
    JsonPath path = call.path(argument);
    Json value = call.value(argument + 1);
    if (document == null) {
      if (condition != Condition.IF_PRESENT && !path.isRoot()) {
        throw new JsonException("new objects must be created at the root");
      }
      return condition == Condition.IF_PRESENT ? null : value;
    }
    Insertion insertion = new Insertion();
    PathEdit matches = call.find(document, path, Wanted.ANY, insertion);
    boolean adds =
        condition == Condition.IF_ABSENT || (condition == Condition.ALWAYS && matches.size() == 0);
    if (adds && !path.isStatic()) {
      throw new CommandError("Err wrong static path"); // "Err" rather than "ERR", as in Redis
    } else if (condition == (matches.size() == 0 ? Condition.IF_PRESENT : Condition.IF_ABSENT)) {
      return null;
    } else if (path.isRoot()) {
      return combine.apply(document, value);
    } else if (matches.size() == 0) {
      return path.create(document, value, call.budget);
    }
    insertion.check(call.request, value);
    return matches.all((i, old) -> combine.apply(old, value));
  }

  private static void setMany(JsonCall call) {
    Request request = call.request;
    if (request.argc() % 3 != 1) {
      throw call.wrongArity();
    }
    Map<ByteKey, Staged> staged = new LinkedHashMap<>();
    for (int i = 1; i < request.argc(); i += 3) {
      ByteKey name = new ByteKey(request.copy(i));
      Staged earlier = staged.get(name);
      Json current = earlier == null ? call.document(request.writeKey(i)) : earlier.successor();
      Json successor = withTriple(call, earlier == null ? null : earlier.old(), current, i + 1);
      if (earlier == null) {
        call.budget.reserve(STAGED_BYTES + 2L * request.length(i));
      }
      call.budget.reserve(successor instanceof FlatJson ? successor.length() : 0);
      staged.put(name, new Staged(i, earlier == null ? current : earlier.old(), successor));
    }
    long growth = 0;
    for (Staged each : staged.values()) {
      growth += call.check(request.key(each.key()), each.old(), each.successor());
    }
    MemoryCheck.forValue(request, growth);
    staged.values().forEach(each -> call.store(request.writeKey(each.key()), each.successor()));
    call.out.ok();
  }

  /**
   * Applies one path and value of JSON.MSET, and returns the new document. Skips a path whose
   * target was removed by an earlier update in the same command. During replay, also skips a path
   * whose parent does not exist.
   *
   * @param original the document before this command's earlier updates, if there were any
   */
  private static Json withTriple(
      JsonCall call, @Nullable Json original, @Nullable Json current, int argument) {
    JsonPath path = call.path(argument);
    if (original != null
        && current != null
        && !path.canSetIn(current, call.budget)
        && path.canSetIn(original, call.budget)) {
      call.value(argument + 1); // validate the value even though it is skipped
      return current;
    }
    Json successor = with(call, current, argument, Condition.ALWAYS, (old, value) -> value);
    if (successor != null) {
      return successor;
    } else if (current != null && call.request.isReplaying()) {
      return current;
    }
    throw JsonCall.noMatch(path);
  }

  private static void delete(JsonCall call) {
    JsonPath path = call.path(2);
    Entry entry = call.request.writeKey(1);
    Json document = call.document(entry);
    if (document == null) {
      call.out.integer(0);
    } else if (path.isRoot()) {
      call.request.db().signals().signalChange(entry, KeyspaceEvents.MODULE, "json.del");
      call.request.db().delete(entry, "del");
      call.out.integer(1);
    } else {
      Json rest = changeAndCount(call, entry, document, path, (i, value) -> null);
      if (rest.length() < document.length() && rest.equals(cleared(rest))) {
        call.request.db().delete(entry, "del");
      }
    }
  }

  private static void clear(JsonCall call) {
    JsonPath path = call.path(2);
    Entry entry = call.request.writeKey(1);
    changeAndCount(call, entry, call.existingDocument(entry), path, (i, value) -> cleared(value));
  }

  private static Json cleared(Json value) {
    JsonKind kind = value.kind();
    if (kind.isContainer()) {
      return JsonOperations.empty(kind);
    }
    return kind.isNumeric() && JsonNumbers.doubleValue(value) != 0 ? Json.of(0) : value;
  }

  /**
   * Applies a change to a path's matches, replies with the number of values changed, and returns
   * the new document.
   */
  private static Json changeAndCount(
      JsonCall call, Entry entry, Json document, JsonPath path, PathEdit.Change change) {
    int[] count = {0};
    Json successor =
        path.find(document, call.budget)
            .outermost(
                (i, value) -> {
                  Json changed = change.apply(i, value);
                  if (value.equals(changed)) {
                    return value;
                  }
                  count[0]++;
                  return changed;
                });
    call.replace(entry, document, successor);
    call.out.integer(count[0]);
    return successor;
  }
}
