package io.hydrion.module.json.service;

import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.MemoryCheck;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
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
 * One running JSON.* command: its arguments, its budget, and the ways in which commands apply to
 * the matches of a path. A write makes the whole new document before it stores that.
 */
final class JsonCall {
  private static final String NO_KEY =
      "ERR could not perform this operation on a key that doesn't exist";

  private static final String WRONG_TYPE = "Existing key has wrong Redis type";

  /** For the budget, an argument is this many bytes longer: it may have a few leaves copied. */
  private static final int ARGUMENT_BYTES = 64;

  static final int SHOWN_MAX = 200;

  /** The values that a command applies to. */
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

  /** The successor of a value, and what to reply for it; null: nil. */
  record Updated(Json value, @Nullable Json reply) {}

  final Request request;
  final RespWriter out;
  final Budget budget;

  private JsonCall(Request request, RespWriter out) {
    this.request = request;
    this.out = out;
    budget = request.budget();
    // Steps depend on where leaves end, and what has run on a primary must run on its replicas.
    budget.limitSteps(request.isReplaying() ? Long.MAX_VALUE : Json.STEPS_FREE);
    allowFor(request.byteCount() + (long) ARGUMENT_BYTES * request.argc());
  }

  /** Allows more steps, for an input of this many bytes. */
  void allowFor(long length) {
    budget.allowSteps(Json.STEPS_PER_BYTE * length);
  }

  /** Begins the row of a command whose first argument is its key. */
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

  /** A text for an error reply, which has a character for each byte. */
  private static String shown(String text) {
    return Bytes.string(Bytes.utf8(Printable.abbreviate(text, SHOWN_MAX)));
  }

  /** Most commands name the path in its {@linkplain JsonPath#modern modern} form, as in Redis. */
  static CommandError noMatch(JsonPath path) {
    return new CommandError("ERR Path '" + shown(path.toString()) + "' does not exist");
  }

  static CommandError noMatch(JsonPath path, Wanted wanted) {
    String or = wanted.equals(Wanted.NUMBER) ? " or does not contains " : " or not "; // sic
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

  /** The path at an argument; the legacy root if there are fewer. */
  JsonPath path(int i) {
    if (i >= request.argc()) {
      return JsonPath.LEGACY_ROOT;
    } else if (request.length(i) > JsonPath.LENGTH_MAX) {
      throw new JsonException("the path is longer than " + JsonPath.LENGTH_MAX + " bytes");
    }
    String text = request.utf8(i);
    if (text != null) {
      return JsonPath.parse(text);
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
   * Refuses a document that would not fit once it is loaded again, and shares nothing any more.
   *
   * @return by how many bytes it has grown
   */
  long checkGrowth(@Nullable Json old, Json successor) {
    long growth = successor.bytes() - (old == null ? 0 : old.bytes());
    if (growth > 0 && request.command().has(DENYOOM)) {
      if (request.db().wouldEmptyTheCache(successor.bytes())) {
        throw new CommandError(Errors.OUT_OF_MEMORY);
      }
      MemoryCheck.forStore(request, successor.bytes());
      MemoryCheck.forValue(request, growth);
    }
    return growth;
  }

  /** Gives a key the successor of its document, unless that is the same. */
  void replace(Entry entry, @Nullable Json old, Json successor) {
    if (successor != old) {
      checkGrowth(old, successor);
      store(entry, successor);
    }
  }

  /** Gives a key a document, and signals that. Its expiry stays. */
  void store(Entry entry, Json document) {
    JsonValue value = request.db().object(entry, JsonValue.class);
    if (value != null) {
      value.setDocument(document);
      request.db().changedObject(entry);
    } else {
      request.db().setObject(entry, new JsonValue(document), Partition.NEVER);
    }
  }

  // ---- matches

  /** The value of the first match; null when there is none. */
  @Nullable Json first(Json document, JsonPath path) {
    if (path.isRoot()) {
      return document;
    }
    @Nullable Json[] first = {null};
    path.forEach(document, budget, match -> first[0] = first[0] == null ? match.value() : first[0]);
    return first[0];
  }

  /** An array of what a function makes of each match. */
  Json map(Json document, JsonPath path, UnaryOperator<Json> function) {
    JsonBuilder results = new JsonBuilder(JsonKind.ARRAY, budget);
    path.forEach(document, budget, match -> results.add(function.apply(match.value())));
    return results.build();
  }

  /**
   * What a function makes of the first match of a legacy path; for a JSONPath, an array of that for
   * each match, with null for those that are not wanted.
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

  /** The matches at which a value is to be put. */
  static final class Insertion {
    private long count;
    private int deepest;

    void add(PathMatch match) {
      count++;
      deepest = Math.max(deepest, match.depth());
    }

    /** Refuses the value if it would exceed a limit, before keys are evicted for it. */
    void check(Request request, Json inserted) {
      if (count > 0) {
        Json.checkDepth(deepest + inserted.depth());
        Json.checkLength(count * inserted.length());
        MemoryCheck.forValue(request, count * inserted.length());
      }
    }
  }

  /** Finds the matches to change: of a legacy path only the wanted ones, which are also counted. */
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
   * Changes the wanted matches in the document at the first argument.
   *
   * @param inserted what is added to each of them, if anything
   * @return the reply for each match; for a legacy path, only that for the last wanted one
   */
  List<@Nullable Json> update(
      JsonPath path, Wanted wanted, @Nullable Json inserted, Function<Json, Updated> change) {
    Entry entry = request.writeKey(1);
    Json document = existingDocument(entry);
    Insertion insertion = new Insertion();
    PathEdit matches = find(document, path, wanted, insertion);
    if (path.isLegacy() && matches.size() == 0) {
      boolean isAppend = request.command().name().equals("json.arrappend");
      throw noMatch(isAppend ? path : path.modern(), wanted);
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

  /** A new array or string, with its size as the reply. */
  Updated withSize(Json value) {
    return new Updated(value, sizeOf(value));
  }

  Json sizeOf(Json value) {
    return Json.of(value.size(budget));
  }

  // ---- replies

  /** Replies the result of {@link #update}. */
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

  /** Replies the result of {@link #query}. */
  void reply(Json result) {
    budget.spend(result.length());
    JsonReplies.plain(out, result);
  }

  /** JSON.STRLEN and JSON.ARRLEN. */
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
