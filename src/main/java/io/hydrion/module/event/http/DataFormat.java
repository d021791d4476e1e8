package io.hydrion.module.event.http;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import io.hydrion.server.http.OutputBuffer;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/** How an HTTP response shows the data of an event or a snapshot. */
enum DataFormat {
  /** As Base64, in the field {@code data}. */
  BASE64,
  /** As it is, in the field {@code json}. Data that is not one JSON value is shown as Base64. */
  JSON;

  private static final JsonFactory PARSERS =
      JsonFactory.builder().disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES).build();

  /** Returns the format that a request asks for. */
  static DataFormat of(RoutingContext context) {
    return switch (context.request().getParam("format", "base64")) {
      case "base64" -> BASE64;
      case "json" -> JSON;
      default -> throw new HttpException(400, "ERR format must be base64 or json");
    };
  }

  /** Appends the field with the data, on one line. */
  void write(OutputBuffer out, ByteBuffer data) {
    byte[] bytes = data.array();
    if (this == BASE64
        || !isJson(new ByteArrayInputStream(bytes, data.position(), data.remaining()))) {
      out.add("\"data\":").base64(bytes, data.position(), data.remaining());
      return;
    }
    int start = out.add("\"json\":").length();
    byte[] written = out.add(bytes, data.position(), data.remaining()).array();
    for (int i = start; i < out.length(); i++) {
      if (written[i] == '\n' || written[i] == '\r') { // valid JSON has these only as white space
        written[i] = ' ';
      }
    }
  }

  private static boolean isJson(InputStream data) {
    // The JDK's decoder refuses the UTF-16 and the malformed UTF-8 that Jackson would accept.
    try (JsonParser parser =
        PARSERS.createParser(new InputStreamReader(data, StandardCharsets.UTF_8.newDecoder()))) {
      return parser.nextToken() != null && parser.skipChildren().nextToken() == null;
    } catch (IOException e) {
      return false;
    }
  }
}
