package io.hydrion.module.search.schema;

import io.hydrion.module.json.JsonException;
import io.hydrion.module.json.path.JsonPath;
import io.hydrion.module.search.aggregate.SearchExpression;
import io.hydrion.protocol.CommandError;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The options, the schema and the synonyms of an index. Immutable and thread-safe. */
public final class IndexDefinition {
  /** A parsed JSON path takes up to this many times the length of its text. */
  private static final int PATH_FACTOR = 64;

  private static final int PATHS_LENGTH_MAX = 128 * 1024;

  private final IndexOptions options;
  private final List<IndexField> fields;
  private final Map<String, IndexField> byName = new HashMap<>();
  private final Map<String, List<String>> synonyms;
  private final Map<String, List<String>> wordsByGroup = new HashMap<>();
  private final Map<String, JsonPath> paths = new HashMap<>();
  private final float[] weights;

  IndexDefinition(
      IndexOptions options, List<IndexField> fields, Map<String, List<String>> synonyms) {
    this.options = options;
    this.fields = fields;
    this.synonyms = synonyms;
    synonyms.forEach(
        (word, groups) -> {
          for (String group : groups) {
            wordsByGroup.computeIfAbsent(group, name -> new ArrayList<>(2)).add(word);
          }
        });
    weights = new float[fields.size()];
    if (options.isJson()
        && fields.stream().mapToLong(field -> field.path().length()).sum() > PATHS_LENGTH_MAX) {
      throw new CommandError("The paths of an index may have at most 128 KB in all");
    }
    for (IndexField field : fields) {
      if (byName.put(field.name(), field) != null) {
        throw new CommandError("Duplicate field in schema - " + field.name());
      }
      weights[field.number()] = (float) field.weight();
      if (options.isJson()) {
        paths.put(field.path(), parsePath(field));
      }
    }
  }

  private static JsonPath parsePath(IndexField field) {
    try {
      return JsonContent.parse(field.path());
    } catch (JsonException e) {
      throw new CommandError(
          "Invalid JSONPath '%s' in attribute '%s'".formatted(field.path(), field.name()));
    }
  }

  /**
   * Reads an FT.CREATE, and the FT.ALTERs and FT.SYNUPDATEs after it. It ignores other commands.
   *
   * @throws CommandError when one is invalid, or asks for something that is not supported
   */
  public static IndexDefinition of(List<List<String>> commands) {
    return DefinitionParser.parse(commands);
  }

  public IndexOptions options() {
    return options;
  }

  public List<IndexField> fields() {
    return fields;
  }

  public @Nullable IndexField field(String name) {
    return byName.get(name);
  }

  /**
   * Resolves an attribute name to its hash field or JSON path. A name that is not in the schema is
   * returned unchanged.
   */
  public String pathOf(String name) {
    IndexField field = field(name);
    return field != null ? field.path() : name;
  }

  /** Returns the IDs of the synonym groups that each word belongs to. */
  public Map<String, List<String>> synonyms() {
    return synonyms;
  }

  /** The words in a group of synonyms. */
  public List<String> wordsOf(String group) {
    return wordsByGroup.getOrDefault(group, List.of());
  }

  /** Returns the scoring weight of the field with the given number. */
  public float weight(int field) {
    // Fields that a later FT.ALTER added get the default weight.
    return field < weights.length ? weights[field] : 1;
  }

  /**
   * Returns the estimated heap size of this definition's parsed expressions and paths, in bytes.
   */
  public long parsedBytes() {
    long pathLength = paths.keySet().stream().mapToLong(String::length).sum();
    return SearchExpression.heapBytes(options.filterText().length()) + PATH_FACTOR * pathLength;
  }

  /**
   * Returns the parsed form of a JSON path used in the schema, or null if the schema does not use
   * that path.
   */
  @Nullable JsonPath jsonPath(String text) {
    return paths.get(text);
  }
}
