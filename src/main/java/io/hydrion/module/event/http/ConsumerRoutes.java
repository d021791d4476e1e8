package io.hydrion.module.event.http;

import com.fasterxml.jackson.databind.JsonNode;
import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.JsonBody;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.http.Routes;
import io.vertx.core.http.HttpMethod;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The {@link ConsumerOperation}s as REST routes. The fields of a request come from its path, its
 * query, and the JSON body of a PUT or POST. Parameters such as {@code _token} are not fields.
 */
public final class ConsumerRoutes implements Routes {
  private final HttpGateway gateway;

  public ConsumerRoutes(HttpGateway gateway) {
    this.gateway = gateway;
  }

  @Override
  public void mount(Router router) {
    for (ConsumerOperation operation : ConsumerOperation.ALL) {
      String[] route = operation.route().split(" ", 2);
      router
          .route(HttpMethod.valueOf(route[0]), route[1])
          .handler(context -> serve(operation, context));
    }
  }

  @Override
  public List<String> reserved() {
    return ConsumerOperation.ALL.stream()
        .map(each -> each.route().split(" ", 2)[1])
        .distinct()
        .toList();
  }

  private void serve(ConsumerOperation operation, RoutingContext context) {
    EventRoutes.requireUtf8Path(context);
    DataFormat format = DataFormat.of(context);
    Exchange exchange = Exchange.begin(context, gateway);
    Map<String, List<String>> request = new HashMap<>();
    context.queryParams().names().stream()
        .filter(name -> !name.equals("format") && !name.startsWith("_"))
        .forEach(name -> request.put(name, context.queryParam(name)));
    Runnable run =
        () -> {
          context.pathParams().forEach((name, value) -> request.put(name, List.of(value)));
          operation.run(
              exchange,
              request,
              response -> exchange.respondJson(200, write(new OutputBuffer(256), response, format)),
              failure -> failure.send(context.response()));
        };
    if (List.of(HttpMethod.PUT, HttpMethod.POST).contains(context.request().method())) {
      exchange.json(
          JsonBody.TEXTS,
          body -> {
            body.forEachEntry(
                (name, value) -> {
                  if (request.put(name, values(name, value)) != null) {
                    throw JsonBody.repeated(name);
                  }
                });
            run.run();
          });
    } else {
      run.run();
    }
  }

  private static List<String> values(String name, JsonNode field) {
    List<JsonNode> values =
        field.isArray() || field.isNull() ? field.valueStream().toList() : List.of(field);
    if (!values.stream().allMatch(JsonNode::isValueNode)) {
      throw new HttpException(400, "ERR " + name + " must not contain objects or arrays");
    }
    return values.stream().map(JsonBody::text).toList();
  }

  private static OutputBuffer write(OutputBuffer out, Object value, DataFormat format) {
    int start = out.length() + 1;
    switch (value) {
      case Map<?, ?> fields -> {
        out.add('{');
        fields.forEach(
            (name, field) -> {
              out.add(out.length() > start ? "," : "");
              if (name.equals("data")) {
                format.write(out, (ByteBuffer) field);
              } else {
                write(out.string((String) name).add(':'), field, format);
              }
            });
        out.add('}');
      }
      case List<?> elements -> {
        out.add('[');
        elements.forEach(each -> write(out.add(out.length() > start ? "," : ""), each, format));
        out.add(']');
      }
      case ByteBuffer text -> out.string(text.array(), text.position(), text.remaining());
      default -> out.add(value.toString());
    }
    return out;
  }
}
