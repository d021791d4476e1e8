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

  /** The longest string besides the payload. */
  private static final int STRING_MAX = 1 << 20;

  /** An object of short strings. */
  public static final JsonBody TEXTS = new JsonBody(null, false);

  /** An object of short strings and a field {@code data} in Base64, which becomes a binary node. */
  public static final JsonBody DATA = new JsonBody("data", true);

  /** An object of short strings and a field {@code value}, which becomes a {@link RawString}. */
  public static final JsonBody VALUES = new JsonBody("value", false);

  private static final Base64Variant BASE64 = Base64Variants.MIME_NO_LINEFEEDS.withPaddingAllowed();

  private static final ObjectMapper MAPPER =
      new ObjectMapper(
          JsonFactory.builder()
              .streamReadConstraints(
                  StreamReadConstraints.builder()
                      .maxTokenCount(TOKENS_MAX)
                      .maxStringLength(STRING_MAX)
                      .build())
              .build());

  /**
   * The content of a POJO node for a string that has been left in a body in UTF-8.
   *
   * @param offset of its opening quote
   */
  public record RawString(OutputBuffer body, int offset) {}

  private final @Nullable String payloadField;
  private final boolean isBase64;

  private JsonBody(@Nullable String payloadField, boolean isBase64) {
    this.payloadField = payloadField;
    this.isBase64 = isBase64;
  }

  /** The most memory that parsing takes: Jackson holds a string three times, twice as UTF-16. */
  long memory(int bodyBytes) {
    return 4L * Math.min(bodyBytes, STRING_MAX) + 2L * bodyBytes;
  }

  JsonNode object(OutputBuffer body) {
    try (JsonParser parser = MAPPER.createParser(body.array(), 0, body.length())) {
      if (parser.nextToken() != JsonToken.START_OBJECT) {
        throw new HttpException(400, "ERR the body must be a JSON object");
      }
      JsonNode object = fields(parser, body, payloadField != null);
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
   * @param hasParts whether objects in its arrays may have the payload too
   */
  private JsonNode fields(JsonParser parser, OutputBuffer body, boolean hasParts)
      throws IOException {
    ObjectNode object = MAPPER.createObjectNode();
    for (String name; (name = parser.nextFieldName()) != null; ) {
      JsonToken value = parser.nextToken();
      boolean isPayload = value == JsonToken.VALUE_STRING && name.equals(payloadField);
      int offset = isPayload ? (int) parser.currentTokenLocation().getByteOffset() : -1;
      if (isPayload && isBase64) {
        object.put(name, binary(parser, name, lengthAt(body, offset)));
      } else if (offset >= 0) { // unknown in UTF-16
        object.putPOJO(name, new RawString(body, offset));
      } else if (value == JsonToken.START_ARRAY && hasParts) {
        ArrayNode parts = object.putArray(name);
        while ((value = parser.nextToken()) != JsonToken.END_ARRAY) {
          JsonNode part =
              value == JsonToken.START_OBJECT
                  ? fields(parser, body, false)
                  : MAPPER.readTree(parser);
          parts.add(part);
        }
      } else {
        object.set(name, MAPPER.readTree(parser));
      }
    }
    return object;
  }

  /** How far it is from a quote to the next one; 0 if that is not known. */
  private static int lengthAt(OutputBuffer body, int quote) {
    return quote < 0
        ? 0
        : Math.max(0, Bytes.indexOf(body.array(), quote + 1, body.length(), '"') - quote);
  }

  /** Decodes a string of about this length straight from the body. */
  private static byte[] binary(JsonParser parser, String name, int length) throws IOException {
    OutputBuffer decoded = new OutputBuffer(Math.ceilDiv(length, 4) * 3);
    try {
      parser.readBinaryValue(BASE64, decoded.asStream());
      return decoded.toBytes();
    } catch (JsonProcessingException e) {
      throw new HttpException(400, "ERR " + name + " must be in Base64: " + e.getOriginalMessage());
    } catch (IllegalArgumentException e) {
      throw new HttpException(400, "ERR " + name + " must be in Base64: " + e.getMessage());
    } finally {
      decoded.release();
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
