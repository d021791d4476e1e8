package io.hydrion.module.event.command;

import io.hydrion.command.BlockingOptions;
import io.hydrion.execution.Request;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.GivenOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The parsed options of an EVENT.* command. Options that are not given keep their defaults. */
public final class EventOptions {
  static final List<String> CONDITION = List.of("nx", "xx", "version");
  static final List<String> APPEND =
      List.of("id", "type", "metadata", "event", "nx", "xx", "version");
  static final List<String> READ =
      List.of(
          "from",
          "count",
          "withdeleted",
          "rev",
          "type",
          "prefix",
          "block",
          "withcheckpoint",
          "cluster");
  static final List<String> SUBSCRIBE =
      List.of("from", "type", "prefix", "cluster", "withcaughtup");
  static final List<String> SCAN = List.of("prefix", "count");
  static final List<String> RETAIN = List.of("maxcount", "maxage");

  /** The options that each event of an append has for itself. */
  private static final List<String> OF_EVENT = List.of("id", "type", "metadata");

  /** The options without an operand. */
  private static final Set<String> FLAGS =
      Set.of("nx", "xx", "withdeleted", "rev", "cluster", "withcheckpoint", "withcaughtup");

  private static final int COUNT = 1000;

  /** The events of an EVENT.APPEND that have been parsed so far. */
  private final List<NewEvent> events = new ArrayList<>();

  private int dataAt;
  private String id = "";

  private String metadata = "";
  long expected = EventStore.ANY_VERSION;
  int count = COUNT;
  long maxCount;
  long maxAge;

  /** The timeout of the BLOCK option, or -1 if the option is absent. */
  long blockMillis = -1;

  boolean withCheckpoint;
  boolean withCaughtUp;

  /** The argument index of the FROM option's value, or 0 if the option is absent. */
  int fromAt;

  private boolean includesDeleted;
  private boolean isBackward;
  private boolean isOfCluster;
  private final List<String> types = new ArrayList<>();
  String prefix = "";
  private boolean hasCondition;

  private EventOptions() {}

  /**
   * Parses the arguments from a position on.
   *
   * @param allowed the command's options, in lower case
   */
  static EventOptions parse(Request request, int at, List<String> allowed) {
    EventOptions options = new EventOptions();
    options.dataAt = at - 1;
    GivenOptions given = new GivenOptions();
    for (int i = at; i < request.argc(); i++) {
      String name = option(request, i, allowed);
      boolean isAlone = FLAGS.contains(name);
      if (name.isEmpty() || (!isAlone && ++i == request.argc())) {
        throw new CommandError(Errors.SYNTAX);
      }
      if (name.equals("event")) {
        OF_EVENT.forEach(given::forget);
      } else if (!name.equals("type") || allowed.contains("event")) { // a filter has many types
        given.add(name);
      }
      String error = options.set(request, name, i);
      if (error != null) {
        throw new CommandError(error);
      }
    }
    return options;
  }

  /** Returns the allowed option that an argument is, or an empty string. */
  private static String option(Request request, int i, List<String> allowed) {
    for (String name : allowed) {
      if (request.is(i, name)) {
        return name;
      }
    }
    return "";
  }

  /** Whether the client asks only for new events (FROM $). */
  boolean isNewOnly(Request request) {
    return fromAt > 0 && request.is(fromAt, "$");
  }

  /**
   * Builds the selection for a read or subscription of one event stream, or of all if {@code
   * stream} is null.
   */
  Selection selection(Request request, @Nullable String stream) {
    long from = isBackward ? Selection.END : 0;
    String clusterFrom = null;
    if (isOfCluster) {
      clusterFrom = fromAt == 0 ? "0" : Objects.requireNonNullElse(request.utf8(fromAt), "");
    } else if (fromAt > 0 && !isNewOnly(request)) {
      from = request.integer(fromAt);
      if (from < (isBackward ? -1 : 0)) {
        throw new CommandError(Errors.NOT_INTEGER);
      }
    }
    try {
      return new Selection(
          stream, from, includesDeleted, isBackward, Set.copyOf(types), prefix, clusterFrom);
    } catch (IllegalArgumentException e) {
      throw new CommandError("ERR " + e.getMessage());
    }
  }

  /** Completes the event that is being parsed, and returns all events of the append so far. */
  List<NewEvent> endEvent(Request request) {
    events.add(
        new NewEvent(id, types.isEmpty() ? "" : types.getLast(), request.copy(dataAt), metadata));
    id = "";
    types.clear();
    metadata = "";
    return events;
  }

  /**
   * Applies an option whose value is at argument {@code i}. Returns an error message, or null if it
   * is valid.
   */
  private @Nullable String set(Request request, String name, int i) {
    switch (name) {
      case "nx", "xx", "version" -> {
        if (hasCondition) {
          return Errors.SYNTAX;
        }
        hasCondition = true;
        if (name.equals("version")
            && (!request.isLong(i) || request.longAt(i) < EventStore.STREAM_EXISTS)) {
          return Errors.NOT_INTEGER;
        }
        expected =
            switch (name) {
              case "nx" -> EventStore.NO_STREAM;
              case "xx" -> EventStore.STREAM_EXISTS;
              default -> request.longAt(i);
            };
      }
      case "from" -> fromAt = i;
      case "block" -> blockMillis = BlockingOptions.millis(request, i);
      case "withcheckpoint" -> withCheckpoint = true;
      case "withcaughtup" -> withCaughtUp = true;
      case "rev" -> isBackward = true;
      case "cluster" -> isOfCluster = true;
      case "maxcount" -> maxCount = request.integer(i);
      case "maxage" -> maxAge = request.integer(i);
      case "count" -> {
        if (!request.isLong(i) || request.longAt(i) < 1) {
          return Errors.NOT_POSITIVE;
        }
        count = (int) Math.min(request.longAt(i), Integer.MAX_VALUE);
      }
      case "event" -> {
        if (endEvent(request).size() >= NewEvent.COUNT_MAX) {
          return "ERR an append has 1 to " + NewEvent.COUNT_MAX + " events";
        }
        dataAt = i;
      }
      case "withdeleted" -> includesDeleted = true;
      default -> {
        String text = request.utf8(i);
        if (text == null) {
          return NOT_UTF_8;
        }
        switch (name) {
          case "id" -> id = text;
          case "prefix" -> prefix = text;
          case "type" -> types.add(text);
          default -> metadata = text;
        }
      }
    }
    return null;
  }

  /**
   * The error for text that is not UTF-8. RESP clients must use UTF-8 too, since HTTP and gRPC
   * clients see the same events.
   */
  static final String NOT_UTF_8 = "ERR names of streams, IDs, types and metadata must be UTF-8";
}
