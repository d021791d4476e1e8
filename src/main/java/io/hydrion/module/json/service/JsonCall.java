package io.hydrion.module.json.service;

import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.MemoryCheck;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.execution.WriteChecks;
import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonBuilder;
import io.hydrion.module.json.JsonException;
import io.hydrion.module.json.JsonKind;
import io.hydrion.module.json.JsonList;
import io.hydrion.module.json.JsonTextReader;
import io.hydrion.module.json.path.JsonPath;
import io.hydrion.module.json.path.PathEdit;
import io.hydrion.module.json.path.PathMatch;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The context of one running JSON.* command: its arguments, its budget, and helpers that apply the
 * command to the matches of a path. A write builds the whole new document before storing it.
 */
final class JsonCall {
  private static final String NO_KEY =
      "ERR could not perform this operation on a key that doesn't exist";

  private static final String WRONG_TYPE = "Existing key has wrong Redis type";

  /**
   * The extra bytes counted per argument when computing a command's work limit, because each
   * argument may cause a few rope leaves to be copied.
   */
  private static final int ARGUMENT_BYTES = 64;

  static final int SHOWN_MAX = 200;

  /** The JSON types that a command accepts, and their name in error messages. */
  record Wanted(String name, Predicate<JsonKind> kinds) {
    static final Wanted ANY = new Wanted("a value", kind -> true);
    static final Wanted ARRAY = new Wanted("an array", JsonKind.ARRAY::equals);
    static final Wanted OBJECT = new Wanted("an object", JsonKind.OBJECT::equals);
    static final Wanted STRING = new Wanted("a string", JsonKind.STRING::equals);
    static final Wanted BOOLEAN = new Wanted("a bool", JsonKind.BOOLEAN::equals);
    static final Wanted NUMBER = new Wanted("a number", JsonKind::isNumeric);

    String noun() {
      return name.substring(name.indexOf(' ') + 1);
    }

    boolean accepts(Json value) {
      return kinds.test(value.kind());
    }
  }

  /**
   * The result of updating one JSON value: the new value, and the reply for it (null for a nil
   * reply).
   */
  record Updated(Json value, @Nullable Json reply) {}

  final Request request;
  final RespWriter out;
  final Budget budget;

  private JsonCall(Request request, RespWriter out) {
    this.request = request;
    this.out = out;
    budget = request.memory().timedBudget();
    // Replayed commands have no work limit. The step count depends on how a document is split into
    // rope leaves, and a command that succeeded on the primary must also succeed on its replicas.
    budget.limitSteps(request.isReplaying() ? Long.MAX_VALUE : Json.STEPS_FREE);
    allowFor(request.byteCount() + (long) ARGUMENT_BYTES * request.argc());
  }

  /** Raises the command's work limit in proportion to an input of {@code length} bytes. */
  void allowFor(long length) {
    budget.allowSteps(Json.STEPS_PER_BYTE * length);
  }

  /** Starts the definition of a JSON command whose first argument is its key. */
  static CommandDefinition.Builder row(String name, int arity, String since, int flags) {
    return rowWithoutKey(name, arity, since, flags)
        .keys(1, 1, 1, (flags & WRITE) != 0 ? "RW ACCESS UPDATE" : "RO ACCESS");
  }

  static CommandDefinition.Builder rowWithoutKey(String name, int arity, String since, int flags) {
    return CommandDefinition.row(name, arity, "json", since, flags | MODULE)
        .complexity("O(N), N = the values that the path visits and the command handles");
  }

  static CommandHandler handler(Consumer<JsonCall> command) {
    return (request, out) -> {
      try {
        command.accept(new JsonCall(request, out));
      } catch (JsonException e) {
        throw new CommandError("ERR " + shown(String.valueOf(e.getMessage())));
      } catch (BudgetException e) {
        throw new CommandError("ERR " + Json.TOO_COSTLY);
      }
    };
  }

  /** Abbreviates text for an error reply, and encodes it as UTF-8 with one char per byte. */
  private static String shown(String text) {
    return Bytes.string(Bytes.utf8(Printable.abbreviate(text, SHOWN_MAX)));
  }

  /**
   * Creates the error for a path without a match. As in Redis, most commands report the path in its
   * {@linkplain JsonPath#modern JSONPath} form.
   */
  static CommandError noMatch(JsonPath path) {
    return new CommandError("ERR Path '" + shown(path.toString()) + "' does not exist");
  }

  static CommandError noMatch(JsonPath path, Wanted wanted) {
    // "does not contains" is deliberate: it matches Redis's error message.
    String or = wanted.equals(Wanted.NUMBER) ? " or does not contains " : " or not ";
    return new CommandError(noMatch(path).getMessage() + or + wanted.name());
  }

  static CommandError wrongType(Wanted wanted, String found) {
    return new CommandError(
        "WRONGTYPE wrong type of path value - expected %s but found %s"
            .formatted(wanted.noun(), found));
  }

  // ---- arguments

  void requireAtMost(int argc) {
    if (request.argc() > argc) {
      throw wrongArity();
    }
  }

  CommandError wrongArity() {
    return new CommandError(Errors.wrongArity(request.command().fullName()));
  }

  /**
   * Parses argument {@code i} as a path. Returns the legacy root path if the argument is absent.
   */
  JsonPath path(int i) {
    JsonPath path = pathOrProjection(i);
    if (path.isProjection()) {
      throw new JsonException(
          "computed/projection expressions are only supported by JSON.GET/JSON.MGET/JSON.RESP");
    }
    return path;
  }

  /** Like {@link #path}, for the commands that can also return computed values. */
  JsonPath pathOrProjection(int i) {
    if (i >= request.argc()) {
      return JsonPath.LEGACY_ROOT;
    } else if (request.length(i) > JsonPath.LENGTH_MAX) {
      throw new JsonException("the path is longer than " + JsonPath.LENGTH_MAX + " bytes");
    }
    String text = request.utf8(i);
    if (text != null) {
      JsonPath path = JsonPath.parseQuery(text);
      // A write in the log of Redis 8.0 may name a member such as "a~".
      return path.isProjection() && request.isCopying() ? JsonPath.parse(text) : path;
    }
    throw new JsonException("invalid path: it is not UTF-8");
  }

  Json value(int i) {
    MemoryCheck.forValue(request, request.length(i));
    return JsonTextReader.read(request.bytes(i), request.offset(i), request.length(i), budget);
  }

  // ---- keys

  /** The document at a key that has just been looked up; null when there is none. */
  @Nullable Json document(Entry entry) {
    if (!entry.exists()) {
      return null;
    }
    if (!(entry.isObject()
        && request.db().partition(entry).object(entry) instanceof JsonValue value)) {
      throw new CommandError(WRONG_TYPE);
    }
    allowFor(value.document().length());
    return value.document();
  }

  Json existingDocument(Entry entry) {
    Json document = document(entry);
    if (document != null) {
      return document;
    }
    throw new CommandError(NO_KEY);
  }

  /**
   * Checks that the new document would fit in memory at its full size, as after a reload, when its
   * parts are no longer shared, and that the key's search indexes can take it.
   *
   * @return the growth over the old document, in bytes
   */
  long check(Entry entry, @Nullable Json old, Json successor) {
    WriteChecks.ofObject(request, entry, new JsonValue(successor));
    long growth = successor.bytes() - (old == null ? 0 : old.bytes());
    if (growth > 0 && request.command().has(DENYOOM)) {
      if (request.db().wouldEmptyTheCache(successor.bytes())) {
        throw new CommandError(Errors.OUT_OF_MEMORY);
      }
      request.db().requireFit(successor.bytes());
      MemoryCheck.forValue(request, growth);
    }
    return growth;
  }

  /**
   * Checks memory and stores the new document at a key, unless it is the same instance as the old
   * one.
   */
  void replace(Entry entry, @Nullable Json old, Json successor) {
    if (successor != old) {
      check(entry, old, successor);
      store(entry, successor);
    }
  }

  /** Stores a document at a key and signals the key change. The key keeps its expiry time. */
  void store(Entry entry, Json document) {
    JsonValue value = request.db().object(entry, JsonValue.class);
    if (value != null) {
      value.setDocument(document);
      request.db().signals().changedObject(entry);
    } else {
      request.db().setObject(entry, new JsonValue(document), Partition.NEVER);
    }
  }

  // ---- path matches

  /** The value of the first match; null when there is none. */
  @Nullable Json first(Json document, JsonPath path) {
    if (path.isRoot()) {
      return document;
    }
    @Nullable Json[] first = {null};
    path.forEach(document, budget, match -> first[0] = first[0] == null ? match.value() : first[0]);
    return first[0];
  }

  /** Applies a function to each match of a path, and returns the results as a JSON array. */
  Json map(Json document, JsonPath path, UnaryOperator<Json> function) {
    JsonBuilder results = new JsonBuilder(JsonKind.ARRAY, budget);
    path.forEach(document, budget, match -> results.add(function.apply(match.value())));
    return results.build();
  }

  /**
   * Applies a function to the matches of a path. A legacy path gives the result for its first
   * match. A JSONPath gives an array of results, with null for each match of the wrong type.
   */
  Json query(Json document, JsonPath path, Wanted wanted, UnaryOperator<Json> function) {
    if (!path.isLegacy()) {
      return map(
          document, path, value -> wanted.accepts(value) ? function.apply(value) : Json.ofNull());
    }
    Json value = first(document, path);
    if (value == null) {
      throw noMatch(path.modern());
    } else if (!wanted.accepts(value)) {
      throw wrongType(wanted, value.kind().label());
    }
    return function.apply(value);
  }

  /**
   * Tracks the number and maximum depth of the path matches where a value will be inserted, for
   * limit checks.
   */
  static final class Insertion {
    private long count;
    private int deepest;

    void add(PathMatch match) {
      count++;
      deepest = Math.max(deepest, match.depth());
    }

    /**
     * Rejects the insertion if it would exceed the depth, length or memory limit. This runs before
     * any keys are evicted for the write.
     */
    void check(Request request, Json inserted) {
      if (count > 0) {
        Json.checkDepth(deepest + inserted.depth());
        Json.checkLength(count * inserted.length());
        MemoryCheck.forValue(request, count * inserted.length());
      }
    }
  }

  /**
   * Finds the matches to update, and records those of an accepted type in {@code insertion}. For a
   * legacy path, matches of other types are dropped.
   */
  PathEdit find(Json document, JsonPath path, Wanted wanted, Insertion insertion) {
    return new PathEdit(
        document,
        path,
        budget,
        match -> {
          boolean isWanted = wanted.accepts(match.value());
          if (isWanted) {
            insertion.add(match);
          }
          return isWanted || !path.isLegacy();
        });
  }

  /**
   * Updates each match of an accepted type in the document at the command's key.
   *
   * @param inserted the value added to each match, or null if nothing is added
   * @return the reply for each match; for a legacy path, only the reply for the last updated match
   */
  List<@Nullable Json> update(
      JsonPath path, Wanted wanted, @Nullable Json inserted, Function<Json, Updated> change) {
    return update(path, JsonPath::modern, wanted, inserted, change);
  }

  /**
   * Updates each match of an accepted type in the document at the command's key.
   *
   * @param inError converts a legacy path without a match to the form that the error shows
   */
  List<@Nullable Json> update(
      JsonPath path,
      UnaryOperator<JsonPath> inError,
      Wanted wanted,
      @Nullable Json inserted,
      Function<Json, Updated> change) {
    Entry entry = request.writeKey(1);
    Json document = existingDocument(entry);
    Insertion insertion = new Insertion();
    PathEdit matches = find(document, path, wanted, insertion);
    if (path.isLegacy() && matches.size() == 0) {
      throw noMatch(inError.apply(path), wanted);
    }
    if (inserted != null) {
      insertion.check(request, inserted);
    }
    JsonList replies = new JsonList(matches.size(), budget);
    Json successor =
        matches.all(
            (match, value) -> {
              Updated updated =
                  wanted.accepts(value) ? change.apply(value) : new Updated(value, null);
              Json reply = updated.reply();
              if (reply != null) {
                replies.put(match, reply);
              }
              return updated.value();
            });
    List<@Nullable Json> replied =
        path.isLegacy() ? replies.subList(replies.size() - 1, replies.size()) : replies;
    if (out.collects() && !request.isReplaying()) {
      out.expect(
          replied.stream()
              .mapToLong(it -> RespWriter.bulkBytes(it == null ? 0 : it.length()))
              .sum());
    }
    replace(entry, document, successor);
    return replied;
  }

  /** Wraps an updated array or string in a result whose reply is its new size. */
  Updated withSize(Json value) {
    return new Updated(value, sizeOf(value));
  }

  Json sizeOf(Json value) {
    return Json.of(value.size(budget));
  }

  // ---- replies

  /**
   * Writes the per-match results of {@link #update} as the reply: an array for a JSONPath, or a
   * single value for a legacy path.
   */
  void replyEach(JsonPath path, List<@Nullable Json> replies, BiConsumer<RespWriter, Json> writer) {
    if (!path.isLegacy()) {
      out.array(replies.size());
    }
    for (Json reply : replies) {
      if (reply == null) {
        out.nil();
      } else {
        writer.accept(out, reply);
      }
    }
  }

  /** Writes the result of {@link #query} as the reply, charging its length to the budget. */
  void reply(Json result) {
    budget.spend(result.length());
    JsonReplies.plain(out, result);
  }

  /** Implements JSON.STRLEN and JSON.ARRLEN. */
  void replySizes(Wanted wanted) {
    JsonPath path = path(2);
    Entry entry = request.readKey(1);
    if (path.isLegacy() && !entry.exists()) {
      out.nil();
      return;
    }
    Json document = existingDocument(entry);
    if (wanted.equals(Wanted.ARRAY) && path.isLegacy()) {
      Json value = first(document, path);
      if (value == null || !wanted.accepts(value)) {
        throw value == null ? noMatch(path) : noMatch(path, wanted);
      }
    }
    reply(query(document, path, wanted, this::sizeOf));
  }
}
