package io.hydrion.module.event.http;

import io.hydrion.protocol.RespReader;
import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.OutputBuffer;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * An operation of HTTP and gRPC that runs one command in the caller's session, so that permissions,
 * blocking and forwarding are those of the command. Both protocols use the same names for the
 * fields of requests and responses.
 *
 * @param rpc the name of the gRPC method
 * @param route the HTTP method and path
 * @param template the command: {@code WORD} stands for itself, {@code field} for the values of a
 *     required field, {@code WORD=field} for an option, and {@code WORD?field} for a flag
 * @param response converts the reply into maps, lists, numbers, booleans and {@link ByteBuffer}s
 */
record ConsumerOperation(
    String rpc, String route, String template, Function<Object, Map<String, ?>> response) {
  private static final String POLL =
      " FROM=from COUNT=count BLOCK=blockMillis TYPE=type WITHDELETED?includeDeleted"
          + " WITHCHECKPOINT";

  /**
   * The flag that stands for all positions. Without it, an empty list would select every parked
   * event.
   */
  private static final String ALL_POSITIONS = "all";

  static final List<ConsumerOperation> ALL =
      List.of(
          new ConsumerOperation(
              "ListStreams",
              "GET /streams",
              "EVENT.SCAN cursor PREFIX=prefix COUNT=count",
              reply -> named(List.of("cursor", "streams"), reply)),
          new ConsumerOperation(
              "PollStream",
              "GET /poll/streams/:streamId",
              "EVENT.READ streamId" + POLL,
              ConsumerOperation::page),
          new ConsumerOperation(
              "PollAll",
              "GET /poll/all",
              "EVENT.READALL PREFIX=prefix CLUSTER?cluster" + POLL,
              ConsumerOperation::page),
          new ConsumerOperation(
              "CreateGroup",
              "PUT /groups/:group",
              "EVENT.GROUP CREATE group STREAM=streamId PREFIX=prefix FROM=from"
                  + " TIMEOUT=timeoutMillis MAXDELIVERIES=maxDeliveries",
              reply -> Map.of()),
          new ConsumerOperation(
              "AlterGroup",
              "POST /groups/:group/settings",
              "EVENT.GROUP ALTER group TIMEOUT=timeoutMillis MAXDELIVERIES=maxDeliveries",
              reply -> Map.of()),
          new ConsumerOperation(
              "MoveGroup",
              "POST /groups/:group/position",
              "EVENT.GROUP SETID group from",
              reply -> Map.of()),
          new ConsumerOperation(
              "DestroyGroup",
              "DELETE /groups/:group",
              "EVENT.GROUP DESTROY group",
              ConsumerOperation::count),
          new ConsumerOperation(
              "GetGroup",
              "GET /groups/:group",
              "EVENT.GROUP INFO group",
              ConsumerOperation::fields),
          new ConsumerOperation(
              "ListGroups",
              "GET /groups",
              "EVENT.GROUP LIST",
              each("groups", ConsumerOperation::fields)),
          new ConsumerOperation(
              "ReadGroup",
              "POST /groups/:group/read",
              "EVENT.READGROUP group consumer COUNT=count BLOCK=blockMillis",
              each("events", ConsumerOperation::delivery)),
          new ConsumerOperation(
              "Ack",
              "POST /groups/:group/ack",
              "EVENT.ACK group consumer positions",
              ConsumerOperation::count),
          new ConsumerOperation(
              "Extend",
              "POST /groups/:group/extend",
              "EVENT.EXTEND group consumer positions",
              ConsumerOperation::count),
          new ConsumerOperation(
              "Nack",
              "POST /groups/:group/nack",
              "EVENT.NACK group consumer positions DELAY=delayMillis PARK?park",
              ConsumerOperation::count),
          new ConsumerOperation(
              "ListPending",
              "GET /groups/:group/pending",
              "EVENT.GROUP PENDING group FROM=from COUNT=count",
              each("events", ConsumerOperation::fields)),
          new ConsumerOperation(
              "ListParked",
              "GET /groups/:group/parked",
              "EVENT.GROUP PARKED group FROM=from COUNT=count",
              each("events", ConsumerOperation::fields)),
          new ConsumerOperation(
              "ReplayParked",
              "POST /groups/:group/replay",
              "EVENT.GROUP REPLAY group positions",
              ConsumerOperation::count),
          new ConsumerOperation(
              "DiscardParked",
              "POST /groups/:group/discard",
              "EVENT.GROUP DISCARD group positions",
              ConsumerOperation::count));

  /** The fields of replies that have another name in responses. */
  private static final Map<String, String> RENAMED =
      Map.of(
          "stream",
          "streamId",
          "id",
          "eventId",
          "type",
          "eventType",
          "timeout",
          "timeoutMillis",
          "max-deliveries",
          "maxDeliveries",
          "idle",
          "idleMillis");

  private static final List<String> DELIVERY =
      List.of(
          "position",
          "streamId",
          "version",
          "eventType",
          "data",
          "eventId",
          "metadata",
          "time",
          "deliveries");

  /**
   * Runs the command, and passes on its response, which is valid only during that call, or its
   * error.
   *
   * @param request the values of each field; this method empties it
   */
  void run(
      Exchange exchange,
      Map<String, List<String>> request,
      Consumer<Map<String, ?>> respond,
      Consumer<EventFailure> fail) {
    OutputBuffer command;
    try {
      command = new OutputBuffer(128).command(arguments(request).toArray(String[]::new));
    } catch (IllegalArgumentException e) {
      fail.accept(EventFailure.ofReply("ERR " + e.getMessage()));
      return;
    }
    exchange.run(
        command,
        replies -> {
          Object reply = Objects.requireNonNull(replies.reader().withViews().next());
          if (reply instanceof RespReader.ReplyError error) {
            fail.accept(EventFailure.ofReply(error.message()));
          } else {
            respond.accept(response.apply(reply));
          }
        });
  }

  // ---- requests

  private List<String> arguments(Map<String, List<String>> request) {
    List<String> arguments = new ArrayList<>();
    for (String word : template.split(" ", -1)) {
      String[] parts = word.split("[=?]", 2);
      if (word.contains("=")) {
        take(request, parts[1]).forEach(value -> arguments.addAll(List.of(parts[0], value)));
      } else if (Character.isLowerCase(word.charAt(0))) {
        arguments.addAll(required(request, word));
      } else if (parts.length == 1 || isSet(request, parts[1])) {
        arguments.add(parts[0]);
      }
    }
    require(request.isEmpty(), "unknown fields: " + request.keySet().stream().limit(3).toList());
    return arguments;
  }

  private static List<String> required(Map<String, List<String>> request, String field) {
    List<String> values = take(request, field);
    if (field.equals("positions")) {
      require(
          values.isEmpty() == isSet(request, ALL_POSITIONS),
          "name at least one position; to replay or discard every parked event, set all instead");
    } else if (field.equals("cursor") && values.isEmpty()) {
      return List.of("0");
    } else {
      require(values.size() == 1, field + " must have one value");
    }
    return values;
  }

  private static boolean isSet(Map<String, List<String>> request, String field) {
    String value = String.join(",", take(request, field));
    require(List.of("", "false", "true").contains(value), field + " must be true or false");
    return value.equals("true");
  }

  private static List<String> take(Map<String, List<String>> request, String field) {
    return Objects.requireNonNullElse(request.remove(field), List.of());
  }

  private static void require(boolean holds, String error) {
    if (!holds) {
      throw new IllegalArgumentException(error);
    }
  }

  // ---- responses

  private static Map<String, ?> count(Object reply) {
    return Map.of("count", reply);
  }

  private static Map<String, ?> delivery(Object reply) {
    return named(DELIVERY, reply);
  }

  private static Function<Object, Map<String, ?>> each(String name, Function<Object, ?> convert) {
    return reply -> Map.of(name, ((List<?>) reply).stream().map(convert).toList());
  }

  /** Converts events that are followed by a checkpoint. */
  private static Map<String, ?> page(Object reply) {
    List<Map<String, Object>> all =
        ((List<?>) reply).stream().map(ConsumerOperation::fields).toList();
    all.getLast().put("events", all.subList(0, all.size() - 1));
    return all.getLast();
  }

  /** Gives the elements of an array their names. */
  private static Map<String, ?> named(List<String> names, Object reply) {
    Map<String, Object> fields = new LinkedHashMap<>();
    for (int i = 0; i < names.size(); i++) {
      fields.put(names.get(i), ((List<?>) reply).get(i));
    }
    return fields;
  }

  /** Converts a map of RESP2, and leaves out its nil values. */
  private static Map<String, Object> fields(Object reply) {
    Map<String, Object> fields = new LinkedHashMap<>();
    for (Iterator<?> flat = ((List<?>) reply).iterator(); flat.hasNext(); ) {
      String name = text((ByteBuffer) flat.next());
      Object value = flat.next();
      if (value != null) {
        boolean isNotice = name.equals("deleted") || name.equals("truncated");
        fields.put(RENAMED.getOrDefault(name, name), isNotice ? true : value);
      }
    }
    return fields;
  }

  static String text(ByteBuffer bytes) {
    return new String(bytes.array(), bytes.position(), bytes.remaining(), StandardCharsets.UTF_8);
  }
}
