package io.hydrion.server.http;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.hydrion.util.Bytes;
import io.vertx.ext.web.handler.HttpException;
import java.io.IOException;

/** Parses request bodies into trees of bounded size. Any invalid body results in a 400. */
public final class JsonBody {
  /** A token of one byte can take dozens in the tree, so the body's length does not bound it. */
  private static final int TOKENS_MAX = 200_000;

  /** Has room for the longest event in Base64. */
  private static final int STRING_MAX = 24 << 20;

  private static final StreamReadConstraints LIMITS =
      StreamReadConstraints.builder().maxTokenCount(TOKENS_MAX).maxStringLength(STRING_MAX).build();

  private static final ObjectMapper JSON =
      new ObjectMapper(JsonFactory.builder().streamReadConstraints(LIMITS).build())
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);

  private JsonBody() {}

  /** The most memory that parsing takes: Jackson holds a string three times, twice as UTF-16. */
  static long memory(byte[] body) {
    return 4L * Math.min(body.length, STRING_MAX) + 2L * body.length;
  }

  public static JsonNode object(byte[] body) {
    JsonNode json;
    try {
      json = JSON.readTree(body);
    } catch (JsonProcessingException e) {
      throw new HttpException(400, "ERR invalid JSON: " + e.getOriginalMessage());
    } catch (IOException e) {
      throw new HttpException(400, "ERR invalid JSON: " + e.getMessage());
    }
    if (!json.isObject()) {
      throw new HttpException(400, "ERR the body must be a JSON object");
    }
    return json;
  }

  /** The text of a value, if UTF-8 can encode it. */
  public static String text(JsonNode value) {
    try {
      return Bytes.requireUnicode(value.asText());
    } catch (IllegalArgumentException e) {
      throw new HttpException(400, "ERR " + e.getMessage());
    }
  }
}
