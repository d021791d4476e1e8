package io.hydrion.module.vectorset;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import io.hydrion.memory.NoMemoryException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The FILTER of a search in a vector set: an expression over the top-level fields of an element's
 * attribute, such as {@code .year >= 1980 and .genre in ["drama", "crime"]}. Immutable.
 */
public final class AttributeFilter {
  /** A subexpression of a filter. It evaluates to a double, a string, a list of values, or NULL. */
  @FunctionalInterface
  interface Term {
    Object evaluate(Object[] fields);
  }

  /** JSON's null. */
  static final Object NULL = new Object();

  /**
   * The maximum attribute length that filters parse, in bytes. A longer one fails a search whose
   * expression names a field.
   */
  private static final int ATTRIBUTE_MAX = 1 << 20;

  /**
   * The number of characters whose parsing takes about as long as one vector distance computation.
   */
  private static final int CHARACTERS_PER_STEP = 16;

  private static final JsonFactory FACTORY =
      JsonFactory.builder()
          // Disable Jackson's cache of field names, which clients could flood with arbitrary names.
          .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES)
          .build();

  private final Term root;
  private final Map<String, Integer> fields;
  private final int length;
  private final int operators;

  AttributeFilter(Term root, Map<String, Integer> fields, int length, int operators) {
    this.root = root;
    this.fields = fields;
    this.length = length;
    this.operators = operators;
  }

  /**
   * Compiles an expression.
   *
   * @throws IllegalArgumentException with a message for the client
   */
  public static AttributeFilter of(String expression) {
    return new AttributeFilterParser(expression).parse();
  }

  /**
   * Returns whether an attribute matches the filter. It never matches if a referenced field is
   * missing or holds a JSON object.
   *
   * @param spend receives the estimated cost in advance, measured in distance computations
   */
  boolean accepts(byte @Nullable [] attribute, LongConsumer spend) {
    if (attribute == null) {
      return false;
    }
    spend.accept(
        (length + (long) Math.min(attribute.length, ATTRIBUTE_MAX) * (1 + operators / 4))
            / CHARACTERS_PER_STEP);
    Object[] values = new Object[fields.size()];
    return (fields.isEmpty() || read(attribute, values))
        && FilterOperator.isTrue(root.evaluate(values));
  }

  /**
   * Parses the attribute until all fields that the filter refers to are found, and returns whether
   * they were.
   */
  private boolean read(byte[] attribute, Object[] values) {
    if (attribute.length > ATTRIBUTE_MAX) {
      throw NoMemoryException.forWork("a filter cannot read an attribute of more than 1 MB");
    }
    String text = new String(attribute, UTF_8);
    if (!text.stripLeading().startsWith("{")) {
      return false;
    }
    try (JsonParser parser = FACTORY.createParser(text)) {
      parser.nextToken();
      int missing = values.length;
      while (missing > 0 && parser.nextToken() == JsonToken.FIELD_NAME) {
        Integer field = fields.get(parser.currentName());
        parser.nextToken();
        if (field == null || values[field] != null) {
          parser.skipChildren();
        } else {
          Object value = valueAt(parser);
          if (value != null) {
            values[field] = value;
            missing--;
          } else {
            return false;
          }
        }
      }
      return missing == 0;
    } catch (IOException e) {
      return false; // the attribute is not valid JSON
    }
  }

  /**
   * Reads the current JSON value. Returns null for an object, or for an array that contains an
   * object. The parser limits the nesting depth.
   */
  private static @Nullable Object valueAt(JsonParser parser) throws IOException {
    return switch (parser.currentToken()) {
      case VALUE_STRING -> parser.getText();
      case VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT -> parser.getDoubleValue();
      case VALUE_TRUE, VALUE_FALSE -> FilterOperator.truth(parser.getBooleanValue());
      case VALUE_NULL -> NULL;
      case START_ARRAY -> {
        List<Object> list = new ArrayList<>();
        while (parser.nextToken() != JsonToken.END_ARRAY) {
          Object element = valueAt(parser);
          if (element == null) {
            yield null;
          }
          list.add(element);
        }
        yield list;
      }
      case null, default -> null;
    };
  }
}
