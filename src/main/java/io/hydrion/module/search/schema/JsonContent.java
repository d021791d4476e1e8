package io.hydrion.module.search.schema;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonCursor;
import io.hydrion.module.json.JsonException;
import io.hydrion.module.json.JsonKind;
import io.hydrion.module.json.JsonNumbers;
import io.hydrion.module.json.JsonStrings;
import io.hydrion.module.json.path.JsonPath;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.text.TextTokenizer;
import io.hydrion.protocol.CommandError;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;

/** Gives a search index access to the JSON document stored at a key. */
public record JsonContent(Json document, long expiresAt, IndexDefinition definition)
    implements DocumentContent {
  /**
   * The base work limit for evaluating one JSON path. It is far lower than for a JSON command,
   * because an index evaluates many paths for every document.
   */
  private static final long STEPS_FREE = 1 << 17;

  /** The heap overhead per value in bytes, excluding its text. */
  private static final int VALUE_BYTES = 16;

  /** The limit up to which a double represents every integer exactly. */
  private static final double EXACT_MAX = 0x1p53;

  /** Unlike the JSON commands, search reads {@code $name} as {@code $.name}. */
  static JsonPath parse(String path) {
    boolean lacksDot = path.startsWith("$") && JsonPath.isLegacy(path);
    return JsonPath.parse(TextTokenizer.decode(lacksDot ? "$." + path.substring(1) : path));
  }

  @Override
  public List<SearchValue> values(String path, LongConsumer memory) {
    List<SearchValue> values = new ArrayList<>(1);
    for (Json match : matches(path, memory)) {
      values.add(indexed(match, memory));
    }
    return values;
  }

  private static SearchValue indexed(Json value, LongConsumer memory) {
    return switch (value.kind()) {
      case OBJECT -> SearchValue.None.MISSING;
      case ARRAY -> {
        List<SearchValue> items = new ArrayList<>();
        for (JsonCursor item = new JsonCursor(value, Budget.NONE); item.next(); ) {
          memory.accept(VALUE_BYTES);
          items.add(indexed(item.value(), memory));
        }
        yield new SearchValue.Items(items);
      }
      case BOOLEAN -> new SearchValue.Text(value.toBytes());
      case INTEGER, NUMBER -> SearchValue.of(JsonNumbers.doubleValue(value));
      case STRING, NULL -> shown(value, memory);
    };
  }

  @Override
  public SearchValue load(String path, boolean showsAll, LongConsumer memory) {
    List<Json> matches = matches(path, memory);
    if (matches.isEmpty()) {
      return SearchValue.None.MISSING;
    }
    SearchValue first = shown(matches.getFirst(), memory);
    if (!showsAll) {
      return first;
    }
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    for (Json match : matches) {
      memory.accept(2L * match.length());
      all.write(all.size() == 0 ? '[' : ',');
      match.writeTo(all::write);
    }
    all.write(']');
    return new SearchValue.Matches(first, all.toByteArray());
  }

  private static SearchValue shown(Json value, LongConsumer memory) {
    memory.accept(value.length());
    return switch (value.kind()) {
      case OBJECT, ARRAY -> new SearchValue.Text(value.toBytes());
      case STRING -> new SearchValue.Text(JsonStrings.content(value, Budget.NONE));
      case BOOLEAN -> SearchValue.of(value.length() == "true".length());
      case NULL -> SearchValue.None.NULL;
      case INTEGER, NUMBER -> {
        double number = JsonNumbers.doubleValue(value);
        yield value.kind() == JsonKind.INTEGER && Math.abs(number) >= EXACT_MAX
            ? new SearchValue.Text(value.toBytes())
            : SearchValue.of(number);
      }
    };
  }

  @Override
  public List<SearchValue> loadAll(boolean showsAll, LongConsumer memory) {
    return List.of(
        SearchValue.of("$"), new SearchValue.Text(load("$", showsAll, memory).toBytes()));
  }

  /**
   * Returns the matches of a JSON path, or an empty list if the text is a plain name rather than a
   * path.
   */
  private List<Json> matches(String text, LongConsumer memory) {
    // Do not use the shared parsed JSON path if it has a filter, because such paths are not
    // thread-safe.
    JsonPath path = text.contains("?") ? null : definition.jsonPath(text);
    if (path == null && !text.startsWith("$") && definition.jsonPath(text) == null) {
      return List.of();
    }
    List<Json> matches = new ArrayList<>(1);
    Budget budget = new Budget();
    budget.limitSteps(STEPS_FREE + Json.STEPS_PER_BYTE * document.length());
    try {
      (path == null ? parse(text) : path)
          .forEach(
              document,
              budget,
              match -> {
                memory.accept(VALUE_BYTES);
                matches.add(match.value());
              });
    } catch (JsonException e) {
      throw new CommandError("Invalid JSONPath: " + e.getMessage());
    } catch (BudgetException e) {
      throw budget.hasStepsLeft()
          ? e
          : new DocumentLimitError("Invalid JSONPath: " + Json.TOO_COSTLY);
    }
    return matches;
  }
}
