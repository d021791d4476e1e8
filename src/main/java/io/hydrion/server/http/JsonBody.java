package io.hydrion.server.http;

import com.fasterxml.jackson.core.Base64Variant;
import com.fasterxml.jackson.core.Base64Variants;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.hydrion.util.Bytes;
import io.vertx.ext.web.handler.HttpException;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Parses request bodies into trees of bounded size. Any invalid body results in a 400. */
public final class JsonBody {
  /** A token of one byte can take dozens in the tree, so the body's length does not bound it. */
  private static final int TOKENS_MAX = 200_000;

  /** An object whose strings may be long. */
  public static final JsonBody TEXTS = new JsonBody(24 << 20, null);

  /** An object of short strings and a field {@code data} in Base64, which becomes a binary node. */
  public static final JsonBody DATA = new JsonBody(1 << 20, "data");

  private static final Base64Variant BASE64 = Base64Variants.MIME_NO_LINEFEEDS.withPaddingAllowed();

  private final int stringMax;
  private final @Nullable String binaryField;
  private final ObjectMapper mapper;

  private JsonBody(int stringMax, @Nullable String binaryField) {
    this.stringMax = stringMax;
    this.binaryField = binaryField;
    StreamReadConstraints limits =
        StreamReadConstraints.builder()
            .maxTokenCount(TOKENS_MAX)
            .maxStringLength(stringMax)
            .build();
    mapper = new ObjectMapper(JsonFactory.builder().streamReadConstraints(limits).build());
  }

  /** The most memory that parsing takes: Jackson holds a string three times, twice as UTF-16. */
  long memory(byte[] body) {
    return 4L * Math.min(body.length, stringMax) + 2L * body.length;
  }

  JsonNode object(byte[] body) {
    try (JsonParser parser = mapper.createParser(body)) {
      if (parser.nextToken() != JsonToken.START_OBJECT) {
        throw new HttpException(400, "ERR the body must be a JSON object");
      }
      JsonNode object = fields(parser, binaryField != null);
      if (parser.nextToken() != null) {
        throw new HttpException(400, "ERR invalid JSON: more follows the object");
      }
      return object;
    } catch (JsonProcessingException e) {
      throw new HttpException(400, "ERR invalid JSON: " + e.getOriginalMessage());
    } catch (IOException e) {
      throw new HttpException(400, "ERR invalid JSON: " + e.getMessage());
    }
  }

  /**
   * The rest of an object.
   *
   * @param hasParts whether objects in its arrays may have the binary field too
   */
  private JsonNode fields(JsonParser parser, boolean hasParts) throws IOException {
    ObjectNode object = mapper.createObjectNode();
    for (String name; (name = parser.nextFieldName()) != null; ) {
      JsonToken value = parser.nextToken();
      if (value == JsonToken.VALUE_STRING && name.equals(binaryField)) {
        object.put(name, binary(parser, name));
      } else if (value == JsonToken.START_ARRAY && hasParts) {
        ArrayNode parts = object.putArray(name);
        while ((value = parser.nextToken()) != JsonToken.END_ARRAY) {
          JsonNode part =
              value == JsonToken.START_OBJECT ? fields(parser, false) : mapper.readTree(parser);
          parts.add(part);
        }
      } else {
        object.set(name, mapper.readTree(parser));
      }
    }
    return object;
  }

  /** Decodes a string straight from the body. */
  private static byte[] binary(JsonParser parser, String name) throws IOException {
    try {
      return parser.getBinaryValue(BASE64);
    } catch (JsonProcessingException e) {
      throw new HttpException(400, "ERR " + name + " must be in Base64: " + e.getOriginalMessage());
    }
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
