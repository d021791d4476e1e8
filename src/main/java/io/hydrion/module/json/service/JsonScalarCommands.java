package io.hydrion.module.json.service;

import static io.hydrion.module.json.service.JsonCall.handler;
import static io.hydrion.module.json.service.JsonCall.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonNumbers;
import io.hydrion.module.json.JsonOperations;
import io.hydrion.module.json.path.JsonPath;
import io.hydrion.module.json.service.JsonCall.Updated;
import io.hydrion.module.json.service.JsonCall.Wanted;
import io.hydrion.protocol.CommandError;
import java.util.List;
import java.util.function.BinaryOperator;
import org.jspecify.annotations.Nullable;

/** The JSON.* commands for numbers, strings and booleans. */
public final class JsonScalarCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("JSON.NUMINCRBY", -4, "1.0.0", WRITE | DENYOOM)
              .syntax("key path value:double")
              .summary("Adds to numbers in a JSON document.")
              .run(handler(call -> calculate(call, JsonNumbers::add))),
          row("JSON.NUMMULTBY", -4, "1.0.0", WRITE | DENYOOM)
              .syntax("key path value:double")
              .summary("Multiplies numbers in a JSON document.")
              .run(handler(call -> calculate(call, JsonNumbers::multiply))),
          row("JSON.NUMPOWBY", -4, "2.0.0", WRITE | DENYOOM)
              .syntax("key path value:double")
              .summary("Raises numbers in a JSON document to a power.")
              .run(handler(call -> calculate(call, JsonNumbers::power))),
          row("JSON.STRAPPEND", -3, "1.0.0", WRITE | DENYOOM)
              .syntax("key [path] value")
              .summary("Appends to strings in a JSON document.")
              .run(handler(JsonScalarCommands::append)),
          row("JSON.STRLEN", -2, "1.0.0", READONLY)
              .syntax("key [path]")
              .summary("Returns the lengths of strings in a JSON document, in bytes.")
              .run(handler(call -> call.replySizes(Wanted.STRING))),
          row("JSON.TOGGLE", -3, "2.0.0", WRITE | DENYOOM)
              .syntax("key path")
              .summary("Negates booleans in a JSON document.")
              .run(handler(JsonScalarCommands::toggle)));

  private JsonScalarCommands() {}

  private static void calculate(JsonCall call, BinaryOperator<Json> operation) {
    JsonPath path = call.out.isResp3() ? call.path(2).modern() : call.path(2);
    Json operand = call.value(3);
    List<@Nullable Json> results =
        call.update(
            path,
            Wanted.NUMBER,
            null,
            number -> {
              if (!Wanted.NUMBER.accepts(operand)) {
                throw new CommandError("bad input number");
              }
              Json result = operation.apply(number, operand);
              return new Updated(result, result);
            });
    if (call.out.isResp3()) {
      call.replyEach(path, results, JsonReplies::plain);
    } else if (path.isLegacy()) {
      call.replyEach(path, results, JsonReplies::text);
    } else {
      JsonReplies.textOfAll(call.out, results);
    }
  }

  private static void append(JsonCall call) {
    boolean hasPath = call.request.argc() > 3;
    JsonPath path = hasPath ? call.path(2) : JsonPath.LEGACY_ROOT;
    int at = hasPath ? 3 : 2;
    Json suffix = call.value(at);
    List<@Nullable Json> lengths =
        call.update(
            path,
            Wanted.STRING,
            suffix,
            string -> {
              if (!Wanted.STRING.accepts(suffix)) {
                throw JsonCall.wrongType(Wanted.STRING, call.request.text(at, JsonCall.SHOWN_MAX));
              }
              return call.withSize(JsonOperations.concat(string, suffix, call.budget));
            });
    call.replyEach(path, lengths, JsonReplies::plain);
  }

  private static void toggle(JsonCall call) {
    JsonPath path = call.path(2);
    List<@Nullable Json> results =
        call.update(
            path,
            Wanted.BOOLEAN,
            null,
            old -> {
              boolean value = old.equals(Json.of(false));
              return new Updated(
                  Json.of(value), path.isLegacy() ? Json.of(value) : Json.of(value ? 1 : 0));
            });
    call.replyEach(path, results, path.isLegacy() ? JsonReplies::text : JsonReplies::plain);
  }
}
