package io.hydrion.module.table.expression;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.util.text.Printable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads parts of JSON texts. A text is parsed only as far as needed, and numbers keep their digits.
 */
final class JsonFunctions {
  /** Jackson's cache of field names is disabled, because clients could flood it. */
  private static final JsonFactory FACTORY =
      JsonFactory.builder().disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES).build();

  /** One step of a path: {@code .name}, {@code ."name"} or {@code [0]}. */
  private static final Pattern STEP =
      Pattern.compile("\\.([^.\\[\"*]++)|\\.\"([^\"]*+)\"|\\[(0|[1-9]\\d*+)]");

  /** A step into an object by a name, or into an array by an index. */
  private record Step(String key, boolean isName, boolean isIndex) {}

  private JsonFunctions() {}

  static boolean isValid(String json) {
    try (JsonParser parser = FACTORY.createParser(json)) {
      return parser.nextToken() != null && parser.skipChildren().nextToken() == null;
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Returns a part of a JSON text, or null if it is missing.
   *
   * @param path a member's name, an array index, or a path such as {@code $.items[0].name}
   * @param unquotes whether a string is returned without quotes and escapes, and JSON's null as
   *     null
   */
  static @Nullable String extract(String json, String path, boolean unquotes) {
    List<Step> steps = steps(path);
    try (JsonParser parser = FACTORY.createParser(json.toCharArray())) {
      boolean isFound = parser.nextToken() != null;
      for (Step step : steps) {
        isFound = isFound && enter(parser, step);
      }
      return isFound ? value(parser, json, unquotes) : null;
    } catch (IOException e) {
      throw invalid(json);
    }
  }

  /**
   * Returns a member of an object, whatever its name looks like, or null if there is none. As in
   * PostgreSQL, the last one counts if several have the name.
   */
  static @Nullable String member(String json, String name, boolean unquotes) {
    try (JsonParser parser = FACTORY.createParser(json.toCharArray())) {
      String last = null;
      boolean isObject = parser.nextToken() == JsonToken.START_OBJECT;
      while (isObject && !parser.nextValue().isStructEnd()) {
        if (name.equals(parser.currentName())) {
          last = value(parser, json, unquotes);
        } else {
          parser.skipChildren();
        }
      }
      return last;
    } catch (IOException e) {
      throw invalid(json);
    }
  }

  /** Reads the value that begins at the current token. */
  private static @Nullable String value(JsonParser parser, String json, boolean unquotes)
      throws IOException {
    if (unquotes && parser.hasToken(JsonToken.VALUE_NULL)) {
      return null;
    } else if (parser.currentToken().isScalarValue()
        && (unquotes || !parser.hasToken(JsonToken.VALUE_STRING))) {
      return parser.getText();
    }
    int start = (int) parser.currentTokenLocation().getCharOffset();
    parser.skipChildren().finishToken();
    return json.substring(start, (int) parser.currentLocation().getCharOffset());
  }

  private static TableException invalid(String json) {
    return SqlState.INVALID_TEXT_REPRESENTATION.error(
        "'%s' is not valid JSON: test it with JSON_VALID", Printable.abbreviate(json, 60));
  }

  private static List<Step> steps(String path) {
    if (!path.equals("$") && !path.startsWith("$.") && !path.startsWith("$[")) {
      return List.of(new Step(path, true, true));
    }
    List<Step> steps = new ArrayList<>();
    Matcher step = STEP.matcher(path);
    for (int at = 1; at < path.length(); at = step.end()) {
      if (!step.region(at, path.length()).lookingAt()) {
        throw TableException.invalid(
            "a JSON path has only names and indexes, as in $.items[0].name");
      }
      int group = step.start(1) >= 0 ? 1 : step.start(2) >= 0 ? 2 : 3;
      steps.add(new Step(step.group(group), group < 3, group == 3));
    }
    return steps;
  }

  /** Moves from the start of a value to its member or element, and returns whether that exists. */
  private static boolean enter(JsonParser parser, Step step) throws IOException {
    boolean isArray = parser.hasToken(JsonToken.START_ARRAY);
    if (!parser.currentToken().isStructStart() || !(isArray ? step.isIndex : step.isName)) {
      return false;
    } else if (isArray && step.key.startsWith("-")) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error("an index of a JSON array can't be negative");
    }
    for (int index = 0; !parser.nextValue().isStructEnd(); index++) {
      if (step.key.equals(isArray ? Integer.toString(index) : parser.currentName())) {
        return true;
      }
      parser.skipChildren();
    }
    return false;
  }
}
