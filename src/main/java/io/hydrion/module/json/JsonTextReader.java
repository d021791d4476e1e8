package io.hydrion.module.json;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonLocation;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import io.hydrion.memory.Budget;
import io.hydrion.util.Bytes;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Reads JSON text (RFC 8259) in UTF-8. If an object has duplicate names, the last value wins. */
public final class JsonTextReader {
  private static final JsonFactory FACTORY =
      JsonFactory.builder()
          // Disable Jackson's cache of field names, which clients could flood.
          .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES)
          .streamReadConstraints(
              StreamReadConstraints.builder()
                  // Jackson applies this limit to all tokens, not only strings.
                  .maxStringLength(2 * StringCutter.PART)
                  .maxNameLength(Json.NAME_MAX)
                  .build())
          .build();

  private final Budget budget;
  private final JsonStrings.Encoder strings;
  private final StringCutter text;
  private final int depthMax;

  private JsonTextReader(InputStream in, int depthMax, Budget budget) {
    this.depthMax = depthMax;
    text = new StringCutter(new InputStreamReader(in, StandardCharsets.UTF_8.newDecoder()));
    this.budget = budget;
    strings = new JsonStrings.Encoder(budget);
  }

  /**
   * Parses a command argument as JSON.
   *
   * @throws JsonException if the text is not exactly one JSON value, or exceeds a limit
   */
  public static Json read(byte[] a, int off, int len, Budget budget) {
    // Setting a parser up takes longer than the rest of a small update.
    if (Bytes.isLong(a, off, len) || JsonStrings.isShortAndPlain(a, off, len)) {
      return new FlatJson(Bytes.copy(a, off, len));
    }
    try {
      return read(new ByteArrayInputStream(a, off, len), Json.ARGUMENT_DEPTH_MAX, budget);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Parses the JSON text of a saved document, which may be nested more deeply than a command
   * argument.
   */
  public static Json read(InputStream in, Budget budget) throws IOException {
    return read(in, Json.DEPTH_MAX, budget);
  }

  private static Json read(InputStream in, int depthMax, Budget budget) throws IOException {
    JsonTextReader reader = new JsonTextReader(in, depthMax, budget);
    try (JsonParser parser = FACTORY.createParser(reader.text)) {
      parser.nextToken();
      Json value = reader.value(parser, 0);
      if (parser.nextToken() != null) {
        throw invalid("trailing characters", parser.currentTokenLocation());
      }
      return value;
    } catch (CharacterCodingException e) {
      throw new JsonException("Couldn't parse as UTF-8 string");
    } catch (JsonProcessingException e) {
      // The rest of Jackson's message is advice on its own settings.
      throw invalid(e.getOriginalMessage().split(": | \\(", 2)[0], e.getLocation());
    }
  }

  private static JsonException invalid(String reason, @Nullable JsonLocation at) {
    String place = at == null ? "" : " at line " + at.getLineNr() + " column " + at.getColumnNr();
    return new JsonException("invalid JSON: " + reason + place);
  }

  private Json value(JsonParser parser, int depth) throws IOException {
    return switch (parser.currentToken()) {
      case START_OBJECT -> object(parser, depth + 1);
      case START_ARRAY -> array(parser, depth + 1);
      case VALUE_STRING -> string(parser);
      case VALUE_NUMBER_INT -> integer(parser);
      case VALUE_NUMBER_FLOAT -> JsonNumbers.ofDouble(parser.getDoubleValue());
      case VALUE_TRUE, VALUE_FALSE -> Json.of(parser.getBooleanValue());
      case VALUE_NULL -> Json.ofNull();
      case null, default -> throw invalid("expected a value", parser.currentLocation());
    };
  }

  /**
   * Converts an integer token to a JSON number. -0 becomes a double, because integers have no
   * negative zero.
   */
  private static Json integer(JsonParser parser) throws IOException {
    if (parser.getNumberType() == JsonParser.NumberType.BIG_INTEGER) {
      return JsonNumbers.ofInteger(parser.getBigIntegerValue());
    }
    long value = parser.getLongValue();
    return value == 0 && parser.getTextLength() > 1 ? JsonNumbers.ofDouble(-0.0) : Json.of(value);
  }

  private Json object(JsonParser parser, int depth) throws IOException {
    Json.checkDepth(depth, depthMax);
    JsonBuilder object = new JsonBuilder(JsonKind.OBJECT, budget);
    int size = 0;
    for (; parser.nextToken() != JsonToken.END_OBJECT; size++) {
      FlatJson name = JsonStrings.name(parser.currentName());
      parser.nextToken();
      object.add(name, value(parser, depth));
    }
    return JsonOperations.withoutDuplicates(object.build(), size, budget);
  }

  private Json array(JsonParser parser, int depth) throws IOException {
    Json.checkDepth(depth, depthMax);
    JsonBuilder array = new JsonBuilder(JsonKind.ARRAY, budget);
    while (parser.nextToken() != JsonToken.END_ARRAY) {
      array.add(value(parser, depth));
    }
    return array.build();
  }

  private Json string(JsonParser parser) throws IOException {
    parser.getText(strings);
    while (text.isCut()) {
      try (JsonParser part = FACTORY.createParser(text)) {
        part.nextToken();
        part.getText(strings);
      }
    }
    return strings.finish();
  }
}
