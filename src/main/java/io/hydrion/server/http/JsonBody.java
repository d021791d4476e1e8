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
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Parses request bodies into trees of bounded size. Any invalid body results in a 400. */
public final class JsonBody {
  /**
   * The maximum number of JSON tokens in a body. The body's length is a poor bound on memory,
   * because a one-byte token can take dozens of bytes in the tree.
   */
  private static final int TOKENS_MAX = 200_000;

  /** The maximum length of a JSON string other than the payload field. */
  private static final int STRING_MAX = 1 << 20;

  /** Parses a JSON object that contains only short strings. */
  public static final JsonBody TEXTS = new JsonBody(null, false);

  /**
   * Parses a JSON object of short strings and a field {@code data} in Base64, which becomes a
   * binary node. So does the text of any value in the field {@code json}.
   */
  public static final JsonBody DATA = new JsonBody("data", true);

  /**
   * Parses a JSON object of short strings and a field {@code value}, which becomes a {@link
   * RawString}.
   */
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
   * Refers to a JSON string that is left undecoded in a UTF-8 request body. It is stored in a
   * Jackson POJO node.
   *
   * @param offset the position of the string's opening quote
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
   * Parses the fields of a JSON object after its opening brace.
   *
   * @param hasParts whether objects nested in its arrays may also have the payload field
   */
  private JsonNode fields(JsonParser parser, OutputBuffer body, boolean hasParts)
      throws IOException {
    ObjectNode object = MAPPER.createObjectNode();
    for (String name; (name = parser.nextFieldName()) != null; ) {
      if (object.has(name)) {
        throw repeated(name);
      }
      JsonToken value = parser.nextToken();
      boolean isPayload = value == JsonToken.VALUE_STRING && name.equals(payloadField);
      int offset = isPayload ? (int) parser.currentTokenLocation().getByteOffset() : -1;
      if (isPayload && isBase64) {
        object.put(name, binary(parser, name, lengthAt(body, offset)));
      } else if (isBase64 && name.equals("json")) {
        object.put(name, source(parser, body));
      } else if (offset >= 0) { // Jackson reports no byte offset for UTF-16 input.
        object.putPOJO(name, new RawString(body, offset));
      } else if (this == VALUES && value.isNumeric()) {
        object.put(name, parser.getText()); // a double would round it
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

  /** The error for a field that a request has twice. Taking either value would ignore the other. */
  public static HttpException repeated(String name) {
    return new HttpException(400, "ERR the field " + name + " can only be specified once");
  }

  /** Returns the current value as it was sent, so that no number is rounded. */
  private static byte[] source(JsonParser parser, OutputBuffer body) throws IOException {
    int from = (int) parser.currentTokenLocation().getByteOffset();
    if (from < 0) {
      throw new HttpException(400, "ERR the body must be in UTF-8");
    }
    parser.skipChildren().finishToken();
    return Arrays.copyOfRange(body.array(), from, (int) parser.currentLocation().getByteOffset());
  }

  /** Returns the distance from the quote at this offset to the next quote, or 0 if unknown. */
  private static int lengthAt(OutputBuffer body, int quote) {
    return quote < 0
        ? 0
        : Math.max(0, Bytes.indexOf(body.array(), quote + 1, body.length(), '"') - quote);
  }

  /** Decodes a Base64 string of approximately the given length directly from the request body. */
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

  /** Returns the text of a JSON value. Fails with status 400 if it cannot be encoded as UTF-8. */
  public static String text(JsonNode value) {
    try {
      return Bytes.requireUnicode(value.asText());
    } catch (IllegalArgumentException e) {
      throw new HttpException(400, "ERR " + e.getMessage());
    }
  }
}
