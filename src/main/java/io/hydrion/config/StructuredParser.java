package io.hydrion.config;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.dataformat.yaml.YAMLFactory;
import com.fasterxml.jackson.dataformat.yaml.YAMLParser;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.text.ConfigText;
import io.hydrion.util.text.Spelling;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Parses a YAML or JSON object whose keys are directives. A value is a string, number or boolean; a
 * list of several arguments; for {@code include}, {@code rename-command}, {@code user} and {@code
 * loadmodule} a list of statements; or an object as another way to write pairs, such as {@code
 * rename-command: {FLUSHALL: ""}}. Numbers are taken literally, so that {@code unixsocketperm:
 * 0770} means the same as in redis.conf.
 */
public final class StructuredParser {
  private static final int VALUES_MAX = 100_000;

  /** The section names of HyperCache's configuration format. They only group directives. */
  private static final Set<String> SECTIONS =
      Set.of("server", "storage", "persistence", "cluster", "logging");

  private final String file;
  private final byte[] content;
  private final JsonParser in;
  private final Consumer<SourceLine> consumer;
  private int values;

  /** Whether the current directive takes words such as the password True or the rule on. */
  private boolean keepsBooleans;

  private StructuredParser(
      String file, byte[] content, JsonParser in, Consumer<SourceLine> consumer) {
    this.content = content;
    this.file = file;
    this.in = in;
    this.consumer = consumer;
  }

  private static boolean isJson(String file) {
    return Bytes.lower(file).endsWith(".json");
  }

  /**
   * The directives of a JSON document as arguments of CONFIG SET: name, value, name, value.
   *
   * @throws ConfigException when it is invalid
   */
  public static List<String> pairs(byte[] json) {
    List<String> pairs = new ArrayList<>();
    parse(
        json,
        "config.json",
        line -> pairs.addAll(List.of(line.name(), String.join(" ", line.arguments()))));
    return pairs;
  }

  /** Parses YAML or JSON content and passes each statement to the consumer. */
  static void parse(byte[] content, String file, Consumer<SourceLine> consumer) {
    JsonFactory factory =
        isJson(file)
            ? JsonFactory.builder()
                .enable(JsonReadFeature.ALLOW_JAVA_COMMENTS)
                .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
                .build()
            : YAMLFactory.builder().enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION).build();
    try (JsonParser in = factory.createParser(content)) {
      new StructuredParser(file, content, in, consumer).parseDocument();
    } catch (JsonProcessingException e) {
      int line = e.getLocation() == null ? 0 : Math.max(0, e.getLocation().getLineNr());
      Origin origin = new Origin(ConfigLoader.FILE, file, line, lineOf(content, line));
      throw new ConfigException(firstLine(e.getOriginalMessage()) + hint(content), origin, null);
    } catch (IOException e) {
      throw new ConfigException(file + ": " + OsErrors.text(e));
    }
  }

  private void parseDocument() throws IOException {
    JsonToken token = in.nextToken();
    if (token == null || token == JsonToken.VALUE_NULL) {
      return;
    }
    if (token != JsonToken.START_OBJECT) {
      throw fault(null, "a configuration file is an object whose keys are directives");
    }
    while (in.nextToken() == JsonToken.FIELD_NAME) {
      if (SECTIONS.contains(in.currentName())) {
        parseSection();
      } else {
        parseDirective(in.currentName());
      }
    }
    if (in.nextToken() != null) {
      throw fault(null, "unexpected content after the end of the configuration");
    }
  }

  private void parseSection() throws IOException {
    if (in.nextToken() != JsonToken.START_OBJECT) {
      throw fault(null, "a section is an object whose keys are directives");
    }
    while (in.nextToken() == JsonToken.FIELD_NAME) {
      parseDirective(in.currentName());
    }
  }

  private void parseDirective(String name) throws IOException {
    int line = in.currentTokenLocation().getLineNr();
    Directive<?> directive = Directive.find(name);
    keepsBooleans =
        directive == Directives.USER
            || (directive != null && directive.kind() instanceof Kind.Text);
    JsonToken token = in.nextToken();
    if (token == JsonToken.START_ARRAY && directive != null && directive.statement()) {
      while (in.nextToken() != JsonToken.END_ARRAY) {
        emit(name, line, statementWords(name, directive));
      }
    } else if (token == JsonToken.START_OBJECT && directive != null && directive.statement()) {
      while (in.nextToken() == JsonToken.FIELD_NAME) {
        List<String> words = new ArrayList<>(List.of(in.currentName()));
        in.nextToken();
        addValue(words, false);
        emit(name, line, words);
      }
    } else if (directive != null && directive.statement()) {
      emit(name, line, statementWords(name, directive));
    } else {
      List<String> words = new ArrayList<>();
      addValue(words, directive != null && directive.multiArgument());
      emit(name, line, words.isEmpty() ? List.of("") : words);
    }
  }

  /** The arguments of a statement: a list, or a string that contains them all. */
  private List<String> statementWords(String name, Directive<?> directive) throws IOException {
    List<String> words = new ArrayList<>();
    addValue(words, !directive.name().equals("include"));
    if (words.isEmpty()) {
      throw fault(name, "wrong number of arguments");
    }
    return words;
  }

  /** Appends the words of the value at the current token, flattening inner lists. */
  private void addValue(List<String> words, boolean split) throws IOException {
    if (++values > VALUES_MAX) {
      throw fault(null, "the configuration has too many values");
    }
    // The parser returns an alias as the name of its anchor, and ignores tags.
    if (in instanceof YAMLParser yaml && (yaml.isCurrentAlias() || hasCustomTag(yaml))) {
      throw fault(null, "YAML's aliases and custom tags are not supported; quote * and !");
    }
    JsonToken token = in.currentToken();
    switch (token) {
      case START_ARRAY -> {
        while (in.nextToken() != JsonToken.END_ARRAY) {
          addValue(words, split);
        }
      }
      case START_OBJECT -> {
        while (in.nextToken() == JsonToken.FIELD_NAME) {
          words.add(in.currentName());
          in.nextToken();
          addValue(words, split);
        }
      }
      case VALUE_TRUE -> words.add(keepsBooleans ? in.getText() : "yes");
      case VALUE_FALSE -> words.add(keepsBooleans ? in.getText() : "no");
      case VALUE_NULL -> words.add("");
      case VALUE_STRING, VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT -> addText(words, split);
      case null, default -> throw fault(null, "a value is missing");
    }
  }

  private static boolean hasCustomTag(YAMLParser yaml) throws IOException {
    String tag = yaml.getTypeId();
    return tag != null && !tag.startsWith("tag:yaml.org,");
  }

  private void addText(List<String> words, boolean split) throws IOException {
    String text = in.getText();
    List<String> parts = split && !text.isEmpty() ? SourceLine.wordsOf(text) : List.of(text);
    if (parts == null) {
      throw fault(text, ConfigParser.UNBALANCED);
    }
    words.addAll(parts);
  }

  private void emit(String name, int line, List<String> arguments) {
    List<String> words = new ArrayList<>(List.of(name));
    words.addAll(arguments);
    String text = String.join(" ", words);
    consumer.accept(
        new SourceLine(List.copyOf(words), new Origin(ConfigLoader.FILE, file, line, text)));
  }

  private ConfigException fault(@Nullable String text, String message) {
    int line = in.currentTokenLocation().getLineNr();
    Origin origin =
        new Origin(ConfigLoader.FILE, file, Math.max(0, line), text == null ? "" : text);
    return new ConfigException(message + hint(content), origin, null);
  }

  /** Looks at all lines but comments, since a parser may fail only some lines after the cause. */
  private static String hint(byte[] content) {
    List<String> lines = ConfigText.decode(content).lines().toList();
    return IntStream.range(0, lines.size())
        .filter(i -> !lines.get(i).strip().startsWith("#"))
        .mapToObj(i -> Spelling.pastedCharacter("line " + (i + 1), lines.get(i)))
        .filter(hint -> !hint.isEmpty())
        .findFirst()
        .orElse("");
  }

  private static String lineOf(byte[] content, int number) {
    String[] lines = ConfigText.decode(content).split("\n", -1);
    return number > 0 && number <= lines.length ? lines[number - 1].strip() : "";
  }

  private static String firstLine(@Nullable String message) {
    return message == null ? "cannot be read" : message.lines().findFirst().orElse("");
  }
}
