package io.hydrion.testing;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs random writes and queries on a search index, and checks the results against a naive scan.
 * The documents are read back from the server, so they may also expire or be evicted there.
 */
public final class SearchModel {
  private static final List<String> WORDS =
      List.of(
          "run", "runs", "running", "runner", "garden", "gardens", "stone", "stones", "store",
          "light", "night", "quick", "blue");
  private static final List<String> TAGS = List.of("red", "green", "dark green", "x-large", "grey");
  private static final int DIMENSIONS = 3;

  private final Random random;
  private final boolean isJson;
  private final int keys;
  private final Function<String[], @Nullable Object> server;

  /** A query's text, and the documents that it must find. */
  private record Expected(String text, Predicate<Map<String, String>> matches) {}

  /**
   * Creates a model of the search index {@code idx}.
   *
   * @param server runs a command and returns its reply as {@link CommandTest#run} does
   */
  public SearchModel(
      long seed, boolean isJson, int keys, Function<String[], @Nullable Object> server) {
    random = new Random(seed);
    this.isJson = isJson;
    this.keys = keys;
    this.server = server;
  }

  private @Nullable Object call(Object... words) {
    return server.apply(Arrays.stream(words).map(String::valueOf).toArray(String[]::new));
  }

  public void createIndex() {
    String schema =
        "$t TEXT INDEXMISSING $b TEXT NOSTEM $g TAG SEPARATOR , $n NUMERIC $s TAG SORTABLE $p GEO"
            + " $v VECTOR FLAT 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2";
    String command =
        "FT.CREATE idx ON %s PREFIX 1 d: SCHEMA %s"
            .formatted(
                isJson ? "JSON" : "HASH",
                schema.replaceAll("\\$(\\w)", isJson ? "\\$.$1 AS $1" : "$1"));
    assertThat(server.apply(command.split(" "))).isEqualTo("OK");
  }

  // ---- writes

  private <T> T any(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private String some(List<String> choices, int countMax, String separator) {
    return Stream.generate(() -> any(choices))
        .limit(1 + random.nextInt(countMax))
        .collect(Collectors.joining(separator));
  }

  /**
   * Returns the key of a document. Documents whose numbers differ by a multiple of 16 share a slot.
   */
  private static String key(int number) {
    return "d:{" + (char) ('a' + number % 16) + "}" + number;
  }

  private float[] vector() {
    return new float[] {random.nextFloat(), random.nextFloat(), random.nextFloat()};
  }

  public static String blob(float... vector) {
    ByteBuffer bytes =
        ByteBuffer.allocate(Float.BYTES * vector.length).order(ByteOrder.LITTLE_ENDIAN);
    bytes.asFloatBuffer().put(vector);
    return Bytes.string(bytes.array());
  }

  private String value(String field) {
    String plain =
        switch (field) {
          case "t", "b" -> some(WORDS, 6, " ");
          case "g" -> some(TAGS, 3, ",");
          case "s" -> any(WORDS);
          case "p" -> (10 + random.nextInt(3)) + "," + (50 + random.nextInt(3));
          case "n" -> Integer.toString(random.nextInt(50) - 10);
          default -> isJson ? Arrays.toString(vector()) : blob(vector());
        };
    return isJson && !"nv".contains(field) ? '"' + plain + '"' : plain;
  }

  /**
   * Runs {@code count} random writes of all kinds. Some make keys or fields expire within 100 ms.
   */
  public void write(int count) {
    for (int i = 0; i < count; i++) {
      int number = random.nextInt(keys);
      String key = key(number);
      String field = any(List.of("t", "b", "g", "n", "s", "p", "v"));
      String other = key(random.nextInt(keys / 16) * 16 + number % 16);
      switch (random.nextInt(16)) {
        case 0 -> call("DEL", key);
        case 1 -> call("PEXPIRE", key, 1 + random.nextInt(100));
        case 2 -> call("PERSIST", key);
        case 3 -> call(random.nextBoolean() ? "RENAME" : "COPY", key, other);
        case 4 -> call(isJson ? "JSON.DEL" : "HDEL", key, isJson ? "$." + field : field);
        case 5 -> call("HPEXPIRE", key, 1 + random.nextInt(100), "FIELDS", 1, field);
        case 6 -> call("SET", key, "no document", "PX", 50);
        case 7, 8, 9 ->
            call(isJson ? "JSON.SET" : "HSET", key, isJson ? "$." + field : field, value(field));
        default -> writeWhole(key);
      }
    }
  }

  private void writeWhole(String key) {
    Map<String, String> fields = new LinkedHashMap<>();
    Stream.of("t", "b", "g", "n", "s", "p", "v").forEach(field -> fields.put(field, value(field)));
    if (isJson) {
      call(
          "JSON.SET",
          key,
          "$",
          fields.entrySet().stream()
              .map(each -> '"' + each.getKey() + "\":" + each.getValue())
              .collect(Collectors.joining(",", "{", "}")));
    } else {
      List<Object> words = new ArrayList<>(List.of("HSET", key));
      fields.forEach((field, value) -> words.addAll(List.of(field, value)));
      call(words.toArray());
    }
  }

  private Map<String, Map<String, String>> documents() {
    Map<String, Map<String, String>> documents = new TreeMap<>();
    Pattern member = Pattern.compile("\"(\\w)\":(?:\"([^\"]*)\"|(\\[[^]]*]|[-\\d]+))");
    for (int number = 0; number < keys; number++) {
      Map<String, String> fields = new HashMap<>();
      Object reply = call(isJson ? "JSON.GET" : "HGETALL", key(number));
      if (reply instanceof Map<?, ?> map) {
        map.forEach((name, value) -> fields.put((String) name, (String) value));
      } else if (reply instanceof List<?> list) {
        for (int i = 0; i < list.size(); i += 2) {
          fields.put((String) list.get(i), (String) list.get(i + 1));
        }
      } else if (reply instanceof String text && text.startsWith("{")) {
        fields.put("json", text);
        member
            .matcher(text)
            .results()
            .forEach(m -> fields.put(m.group(1), m.group(m.group(2) == null ? 3 : 2)));
      }
      if (!fields.isEmpty()) {
        documents.put(key(number), fields);
      }
    }
    return documents;
  }

  // ---- queries

  private static List<String> split(Map<String, String> document, String field, String separator) {
    String value = document.get(field);
    return value != null ? List.of(value.split(separator, -1)) : List.of();
  }

  private static Predicate<Map<String, String>> anyWord(String fields, Predicate<String> test) {
    return document ->
        fields
            .chars()
            .anyMatch(field -> split(document, "" + (char) field, " ").stream().anyMatch(test));
  }

  private static String stem(String word) {
    return word.equals("running") ? "run" : word.replaceAll("s$", "");
  }

  private static int editDistance(String a, String b) {
    if (a.isEmpty() || b.isEmpty()) {
      return a.length() + b.length();
    } else if (a.charAt(0) == b.charAt(0)) {
      return editDistance(a.substring(1), b.substring(1));
    }
    return 1
        + Math.min(
            editDistance(a.substring(1), b.substring(1)),
            Math.min(editDistance(a.substring(1), b), editDistance(a, b.substring(1))));
  }

  private Expected words() {
    String word = any(WORDS);
    String part = word.substring(1, 3);
    return switch (random.nextInt(8)) {
      case 0 ->
          new Expected(
              word,
              anyWord("t", each -> stem(each).equals(stem(word))).or(anyWord("b", word::equals)));
      case 1 -> new Expected("@b:" + word, anyWord("b", word::equals));
      case 2 ->
          new Expected(
              word.substring(0, 3) + "*",
              anyWord("tb", each -> each.startsWith(word.substring(0, 3))));
      case 3 ->
          new Expected(
              "@t:*" + word.substring(1), anyWord("t", each -> each.endsWith(word.substring(1))));
      case 4 -> new Expected("*" + part + "*", anyWord("tb", each -> each.contains(part)));
      case 5 -> new Expected("w'?" + part + "*'", anyWord("tb", each -> each.startsWith(part, 1)));
      case 6 -> {
        Set<String> near =
            WORDS.stream()
                .filter(each -> editDistance(each, word) <= 1)
                .collect(Collectors.toSet());
        yield new Expected(
            "%" + word + "%",
            anyWord("tb", near::contains).or(anyWord("t", each -> stem(each).equals(word))));
      }
      default -> phrase(word, any(WORDS.stream().filter(each -> !each.equals(word)).toList()));
    };
  }

  private Expected phrase(String first, String second) {
    int slop = random.nextInt(3);
    boolean isInOrder = random.nextBoolean();
    String text =
        slop == 0 && isInOrder
            ? "@b:\"%s %s\"".formatted(first, second)
            : "@b:(%s %s)=>{$slop: %d; $inorder: %b}".formatted(first, second, slop, isInOrder);
    return new Expected(
        text,
        document -> {
          List<String> words = split(document, "b", " ");
          return IntStream.range(0, words.size())
              .filter(i -> words.get(i).equals(first))
              .anyMatch(
                  i ->
                      words
                          .subList(
                              isInOrder ? i : Math.max(0, i - slop - 1),
                              Math.min(words.size(), i + slop + 2))
                          .contains(second));
        });
  }

  private static Predicate<Map<String, String>> number(IntPredicate test) {
    return document -> {
      String n = document.get("n");
      return n != null && test.test(Integer.parseInt(n));
    };
  }

  private Expected filter(float[] vector) {
    String tag = any(TAGS);
    int low = random.nextInt(50) - 10;
    int high = low + random.nextInt(20);
    return switch (random.nextInt(8)) {
      case 0 ->
          new Expected(
              "@g:{" + tag + " | red}",
              document ->
                  split(document, "g", ",").stream().anyMatch(List.of(tag, "red")::contains));
      case 1 ->
          new Expected(
              "@g:{gre*}",
              document ->
                  split(document, "g", ",").stream().anyMatch(each -> each.startsWith("gre")));
      case 2 -> new Expected("@n:[(%d %d]".formatted(low, high), number(n -> n > low && n <= high));
      case 3 -> new Expected("@n<" + low, number(n -> n < low));
      case 4 -> new Expected("@n!=" + low, number(n -> n == low).negate());
      case 5 -> new Expected("ismissing(@t)", document -> !document.containsKey("t"));
      case 6 ->
          new Expected(
              "@p:[11 51 90 km]", document -> document.getOrDefault("p", "").endsWith(",51"));
      default ->
          new Expected("@v:[VECTOR_RANGE 0.3 $q]", document -> distance(document, vector) <= 0.3f);
    };
  }

  private float distance(Map<String, String> document, float[] query) {
    String value = document.get("v");
    if (value == null) {
      return Float.NaN;
    }
    ByteBuffer blob = ByteBuffer.wrap(Bytes.of(value)).order(ByteOrder.LITTLE_ENDIAN);
    float sum = 0;
    for (int i = 0; i < DIMENSIONS; i++) {
      float component =
          isJson
              ? Float.parseFloat(value.replaceAll("[\\[\\]]", "").split(",", -1)[i])
              : blob.getFloat();
      sum += (component - query[i]) * (component - query[i]);
    }
    return sum;
  }

  private Expected query(int depth, float[] vector) {
    int kind = random.nextInt(depth == 0 ? 2 : 6);
    if (kind < 2) {
      return kind == 0 ? words() : filter(vector);
    }
    Expected a = query(depth - 1, vector);
    Expected b = query(depth - 1, vector);
    return switch (kind) {
      case 2 -> new Expected("(" + a.text + " " + b.text + ")", a.matches.and(b.matches));
      case 3 -> new Expected("(" + a.text + " | " + b.text + ")", a.matches.or(b.matches));
      case 4 -> new Expected("(" + a.text + " ~" + b.text + ")", a.matches);
      default -> new Expected("-" + a.text, a.matches.negate());
    };
  }

  private List<?> ask(String command, String query, float[] vector, String options) {
    List<Object> words =
        new ArrayList<>(
            List.of(
                command, "idx", query, "PARAMS", 2, "q", blob(vector), "DIALECT", 2, "TIMEOUT", 0));
    words.addAll(List.of(options.split(" ")));
    Object reply = call(words.toArray());
    assertThat(reply).as(query).isInstanceOf(List.class);
    return (List<?>) requireNonNull(reply);
  }

  /**
   * Compares the results of {@code count} random queries with a naive scan. No key may change or
   * expire meanwhile.
   */
  public void check(int count) {
    Map<String, Map<String, String>> documents = documents();
    assertThat(call("FT.TAGVALS", "idx", "g"))
        .extracting(tags -> tags instanceof Collection<?> each ? Set.copyOf(each) : tags)
        .isEqualTo(
            documents.values().stream()
                .flatMap(each -> split(each, "g", ",").stream())
                .collect(Collectors.toSet()));
    for (int i = 0; i < count; i++) {
      float[] vector = vector();
      Expected query = i == 0 ? new Expected("*", document -> true) : query(3, vector);
      Map<String, Map<String, String>> found = new TreeMap<>(documents);
      found.values().removeIf(query.matches.negate());
      List<?> reply = ask("FT.SEARCH", query.text, vector, "NOCONTENT LIMIT 0 " + keys);
      assertThat(reply.getFirst()).as(query.text).isEqualTo((long) found.size());
      assertThat(Set.<Object>copyOf(reply.subList(1, reply.size())))
          .as(query.text)
          .isEqualTo(found.keySet());
      switch (random.nextInt(3)) {
        case 0 -> checkPage(query.text, vector, found);
        case 1 -> checkNearest(query.text, vector, found);
        default -> checkSum(query.text, vector, found);
      }
    }
  }

  private void checkPage(String query, float[] vector, Map<String, Map<String, String>> found) {
    String field = any(List.of("n", "s", "b"));
    int offset = random.nextInt(5);
    Comparator<String> order =
        field.equals("n") ? Comparator.comparing(Integer::valueOf) : Comparator.naturalOrder();
    List<?> reply =
        ask(
            "FT.SEARCH",
            query,
            vector,
            "RETURN 1 %s SORTBY %s DESC LIMIT %d 7".formatted(field, field, offset));
    assertThat(
            IntStream.range(0, reply.size() / 2)
                .<Object>mapToObj(i -> reply.get(2 + 2 * i))
                .toList())
        .as(query)
        .isEqualTo(
            found.values().stream()
                .map(document -> document.get(field))
                .sorted(Comparator.nullsLast(order.reversed()))
                .skip(offset)
                .limit(7)
                .map(value -> value == null ? List.of() : List.of(field, value))
                .toList());
  }

  private void checkNearest(String query, float[] vector, Map<String, Map<String, String>> found) {
    List<?> reply = ask("FT.SEARCH", "(" + query + ")=>[KNN 5 @v $q]", vector, "NOCONTENT");
    assertThat(
            List.<Object>copyOf(reply.subList(1, reply.size())).stream()
                .map(key -> distance(requireNonNull(found.get(key)), vector))
                .toList())
        .as(query)
        .isEqualTo(
            found.values().stream()
                .map(each -> distance(each, vector))
                .filter(each -> !each.isNaN())
                .sorted()
                .limit(5)
                .toList());
  }

  private void checkSum(String query, float[] vector, Map<String, Map<String, String>> found) {
    List<?> reply =
        ask("FT.AGGREGATE", query, vector, "GROUPBY 0 REDUCE COUNT 0 AS c REDUCE SUM 1 @n AS sum");
    List<Integer> numbers =
        found.values().stream()
            .flatMap(each -> split(each, "n", " ").stream())
            .map(Integer::valueOf)
            .toList();
    if (!numbers.isEmpty()) {
      assertThat(reply.getLast())
          .as(query)
          .isEqualTo(
              List.of("c", "" + found.size(), "sum", "" + numbers.stream().mapToInt(n -> n).sum()));
    }
  }
}
