package io.hydrion.server.http.routes;

import static java.util.Objects.requireNonNull;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.POJONode;
import io.hydrion.execution.ServerContext;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.RespReader;
import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.HttpErrors;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.JsonBody;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.http.Routes;
import io.hydrion.store.NamedStore;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * {@code POST /v1/execute}: GET and SET commands that run atomically. The results are the values
 * read and written; a missing one is an empty string.
 */
public final class TransactionRoutes implements Routes {
  /**
   * The Lua script that runs the transaction. It reads and checks permissions before it writes, so
   * a failure changes nothing. It returns only the requested old values, because copying the new
   * ones would take more memory than storing them.
   */
  private static final String SCRIPT =
      """
      local written, old = {}, {}
      for i, key in ipairs(KEYS) do
        written[key] = written[key] or ARGV[2 * i - 1] == 'SET'
        old[i] = not written[key] and redis.pcall('GET', key) or ''
        if type(old[i]) == 'table' then return old[i] end
        if ARGV[2 * i - 1] == 'SET' and not redis.acl_check_cmd('SET', key, '') then
          redis.call('SET', key, '') -- raises and records the denial
        end
      end
      for i, key in ipairs(KEYS) do
        if ARGV[2 * i - 1] == 'SET' then redis.call('SET', key, ARGV[2 * i]) end
      end
      return old
      """;

  /** The most that a SET adds to a store or a log record besides its key and value, in bytes. */
  private static final int SET_BYTES = 96;

  /**
   * One GET or SET of the transaction. The values of all SETs are kept separately in one buffer, as
   * bulk strings.
   */
  private record Operation(byte[] key, boolean isSet) {}

  private final HttpGateway gateway;

  public TransactionRoutes(HttpGateway gateway) {
    this.gateway = gateway;
  }

  @Override
  public void mount(Router router) {
    router.post("/v1/execute").handler(this::execute);
  }

  private void execute(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    exchange.json(
        JsonBody.VALUES,
        body -> {
          OutputBuffer values = new OutputBuffer(0);
          List<Operation> operations = operations(body, values);
          if (operations.isEmpty()) {
            exchange.respondJson(200, new OutputBuffer(16).add("{\"results\":[]}"));
          } else {
            OutputBuffer script = script(operations, values);
            StoreRoutes.inStore(exchange, () -> run(exchange, script, operations, values));
          }
        });
  }

  private static void run(
      Exchange exchange, OutputBuffer script, List<Operation> operations, OutputBuffer values) {
    checkSize(exchange, operations, values);
    exchange.run(
        script,
        replies -> {
          respond(exchange, operations, values, replies);
          values.release();
        });
  }

  /**
   * Refuses writes that might not all fit into their store or their log record. The script would
   * find that out only after the earlier ones have been applied.
   */
  private static void checkSize(
      Exchange exchange, List<Operation> operations, OutputBuffer values) {
    List<Operation> sets = operations.stream().filter(Operation::isSet).toList();
    if (sets.size() < 2) {
      return;
    }
    // A key is logged twice if its store gives it a TTL.
    long bytes =
        values.length() + sets.stream().mapToLong(set -> 2L * set.key.length + SET_BYTES).sum();
    ServerContext server = exchange.backend().context();
    NamedStore store = server.keyspace().stores().of(exchange.database());
    if (store != null && !store.canHold(bytes)) {
      throw new HttpException(503, store.tooLarge());
    } else if (bytes > server.budget().work().limit() / 3) {
      throw new HttpException(503, NoMemoryException.WORK_ERROR);
    }
  }

  private static List<Operation> operations(JsonNode body, OutputBuffer values) {
    JsonNode commands = body.path("commands");
    if (!commands.isArray()) {
      throw new HttpException(400, "ERR commands must be an array");
    }
    List<Operation> operations = new ArrayList<>();
    for (JsonNode command : commands) {
      operations.add(parse(command, values));
    }
    return operations;
  }

  private static Operation parse(JsonNode command, OutputBuffer values) {
    byte[] key = Bytes.utf8(text(command, "key"));
    return switch (Bytes.upper(command.path("cmd_type").asText())) {
      case "GET" -> new Operation(key, false);
      case "SET" -> {
        addValue(command, values);
        yield new Operation(key, true);
      }
      default -> throw new HttpException(400, "unknown command");
    };
  }

  private static void addValue(JsonNode command, OutputBuffer values) {
    if (command.get("value") instanceof POJONode node
        && node.getPojo() instanceof JsonBody.RawString raw) {
      if (values.array().length < raw.body().length()) {
        // Grow the buffer once to the size of the request body, which is enough for all the values
        // in it.
        values.resize(raw.body().length());
      }
      JsonCommandParser.bulk(raw, values);
    } else {
      values.bulk(Bytes.utf8(text(command, "value")));
    }
  }

  private static String text(JsonNode command, String field) {
    JsonNode value = command.path(field);
    if (!value.isValueNode() || value.isNull()) {
      throw new HttpException(400, "ERR " + field + " must be a string");
    }
    return JsonBody.text(value);
  }

  private static OutputBuffer script(List<Operation> operations, OutputBuffer values) {
    int besidesValues = operations.stream().mapToInt(each -> each.key.length + 32).sum();
    OutputBuffer command = new OutputBuffer(1024 + besidesValues + values.length());
    RespReader nextValues = values.reader().withViews();
    int start = command.beginArray();
    command.bulk(Bytes.of("EVAL")).bulk(Bytes.of(SCRIPT));
    command.bulk(Bytes.of(Integer.toString(operations.size())));
    operations.forEach(each -> command.bulk(each.key));
    for (Operation each : operations) {
      ByteBuffer value = each.isSet ? view(nextValues.next()) : ByteBuffer.allocate(0);
      command.bulk(Bytes.of(each.isSet ? "SET" : "GET"));
      command.bulk(value.array(), value.position(), value.remaining());
    }
    command.endArray(start, 3 + 3 * operations.size());
    return command;
  }

  private static ByteBuffer view(@Nullable Object bulk) {
    return (ByteBuffer) requireNonNull(bulk);
  }

  private static void respond(
      Exchange exchange, List<Operation> operations, OutputBuffer values, OutputBuffer replies) {
    OutputBuffer out = new OutputBuffer(64L + replies.length() + values.length());
    JsonReplyWriter writer = new JsonReplyWriter(replies, out, false);
    if (writer.isError()) {
      String error = writer.error();
      int status = error.startsWith("ERR ACL failure") ? 403 : HttpErrors.status(error);
      exchange.respondJson(status, HttpErrors.body(error));
    } else {
      List<?> old = (List<?>) requireNonNull(replies.reader().withViews().next());
      RespReader nextValues = values.reader().withViews();
      Map<ByteKey, ByteBuffer> written = new HashMap<>();
      out.add("{\"results\":");
      for (int i = 0; i < operations.size(); i++) {
        Operation each = operations.get(i);
        if (each.isSet) {
          written.put(new ByteKey(each.key), view(nextValues.next()));
        }
        ByteBuffer result = written.getOrDefault(new ByteKey(each.key), view(old.get(i)));
        out.add(i == 0 ? '[' : ',').string(result.array(), result.position(), result.remaining());
      }
      exchange.respondJson(200, out.add("]}"));
    }
  }
}
