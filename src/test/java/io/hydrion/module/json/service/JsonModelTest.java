package io.hydrion.module.json.service;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.StoreServers;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Applies random JSON commands to a document, and compares it with a Jackson tree that is changed
 * in the same way.
 */
@Integration
class JsonModelTest extends StoreServers {
  private static final JsonNodeFactory NODES = JsonNodeFactory.instance;
  private static final List<String> TEXTS =
      List.of("", "a", "\"", "\\", "],", "{:", "\n", "\1", "é", "😀");

  private final long seed = TestSeed.get();
  private final SplittableRandom random = new SplittableRandom(seed);
  private final ObjectNode model = NODES.objectNode();
  private HydrionClient client;

  /**
   * A location in the reference JSON tree: an object member by name, or an array element by index.
   */
  private record Place(JsonNode parent, @Nullable String name, int index) {
    JsonNode get() {
      return name == null ? parent.get(index) : parent.get(name);
    }

    void set(JsonNode value) {
      if (parent instanceof ArrayNode array) {
        array.set(index, value);
      } else {
        ((ObjectNode) parent).set(name, value);
      }
    }

    void remove() {
      if (parent instanceof ArrayNode array) {
        array.remove(index);
      } else {
        ((ObjectNode) parent).remove(name);
      }
    }
  }

  @Test
  void commands_agreeWithTheModel_andLeaveCopiesAlone() {
    client = start("server").client();
    for (int round = 0; round < TestEffort.times(10); round++) {
      model.removeAll().set("v", value(3000));
      String original = model.toString();
      call("JSON.SET", "$", model.toPrettyString());
      call("COPY", "copy", "REPLACE");
      for (int step = 0;
          step < 40 && !model.isEmpty() && model.toString().length() < 200_000;
          step++) {
        changeSomewhere();
        assertThat(call("JSON.GET")).isEqualTo(wire(model));
        assertThat((Long) call("JSON.DEBUG MEMORY"))
            .isLessThan(600 + wire(model).length() * 3L / 2);
      }
      assertThat(call("JSON.GET", "$..*")).isEqualTo(wire(descendants(model, NODES.arrayNode())));
      assertThat(((String) call("JSON.GET", "INDENT", " ", "SPACE", " ")).replace(" ", ""))
          .isEqualTo(wire(model));
      check(client, "JSON.GET copy", wire(original));
    }
  }

  private void changeSomewhere() {
    StringBuilder path = new StringBuilder("$.v");
    List<Place> places = List.of(new Place(model, "v", 0));
    while (!places.getFirst().get().isEmpty() && random.nextInt(4) > 0) {
      places = step(places, path);
    }
    ArrayNode found = NODES.arrayNode();
    places.forEach(place -> found.add(place.get()));
    assertThat(call("JSON.GET", path)).as("%s", path).isEqualTo(wire(found));
    change(path.toString(), places, value(random.nextInt(4) == 0 ? 600 / places.size() : 3));
  }

  /** Appends a random step to a JSONPath such that the path still matches something. */
  private List<Place> step(List<Place> places, StringBuilder path) {
    List<Place> choices = members(places.getFirst().get());
    Place chosen = choices.get(random.nextInt(choices.size()));
    int fromEnd = chosen.index - choices.size();
    int stride = 1 + random.nextInt(9);
    Predicate<Place> selects;
    if (random.nextInt(8) == 0) {
      path.append(".*");
      selects = place -> true;
    } else if (chosen.name != null) {
      path.append('[').append(NODES.textNode(chosen.name)).append(']');
      selects = place -> chosen.name.equals(place.name);
    } else if (random.nextBoolean()) {
      path.append('[').append(fromEnd).append(']');
      selects =
          place -> place.name == null && place.index == Math.max(0, place.parent.size() + fromEnd);
    } else {
      path.append("[%d::%d]".formatted(chosen.index, stride));
      selects =
          place ->
              place.name == null
                  && place.index >= chosen.index
                  && (place.index - chosen.index) % stride == 0;
    }
    return places.stream().flatMap(place -> members(place.get()).stream()).filter(selects).toList();
  }

  private void change(String path, List<Place> places, JsonNode value) {
    int smallest =
        places.stream()
            .map(Place::get)
            .filter(JsonNode::isArray)
            .mapToInt(JsonNode::size)
            .min()
            .orElse(0);
    int index = random.nextInt(smallest + 1);
    switch (random.nextInt(path.equals("$.v") ? 2 : 0, 10)) {
      case 0 -> {
        assertThat(call("JSON.SET", path, value)).isEqualTo("OK");
        places.forEach(place -> place.set(value.deepCopy()));
      }
      case 1 -> {
        assertThat(call("JSON.DEL", path)).isEqualTo((long) places.size());
        places.reversed().forEach(Place::remove);
      }
      case 2, 3 -> {
        assertThat(call("JSON.MERGE", path, value)).isEqualTo("OK");
        places.forEach(place -> place.set(merged(place.get(), value)));
      }
      case 4 ->
          onArrays(
              call("JSON.ARRAPPEND", path, value),
              places,
              array -> (long) array.add(value.<JsonNode>deepCopy()).size());
      case 5 ->
          onArrays(
              call("JSON.ARRINSERT", path, index, value),
              places,
              array -> (long) array.insert(index, value.<JsonNode>deepCopy()).size());
      case 6 ->
          onArrays(
              call("JSON.ARRPOP", path, index),
              places,
              array ->
                  array.isEmpty() ? null : wire(array.remove(Math.min(index, array.size() - 1))));
      case 7 ->
          onArrays(
              call("JSON.ARRTRIM", path, index / 8, index),
              places,
              array -> {
                List<JsonNode> kept =
                    array.valueStream().limit(index + 1L).skip(index / 8).toList();
                return (long) array.removeAll().addAll(kept).size();
              });
      case 8 -> {
        call("JSON.NUMINCRBY", path, 999);
        places.stream()
            .filter(place -> place.get().isInt())
            .forEach(place -> place.set(NODES.numberNode(place.get().intValue() + 999)));
      }
      default -> {
        String suffix = text().repeat(random.nextInt(1 + 3000 / places.size()));
        places.stream()
            .filter(place -> place.get().isTextual())
            .forEach(place -> place.set(NODES.textNode(place.get().textValue() + suffix)));
        assertThat(call("JSON.STRAPPEND", path, NODES.textNode(suffix)))
            .isEqualTo(
                places.stream()
                    .map(place -> place.get().textValue())
                    .map(text -> text == null ? null : (long) wire(text).length())
                    .toList());
      }
    }
  }

  private static void onArrays(
      Object reply, List<Place> places, Function<ArrayNode, Object> change) {
    assertThat(reply)
        .isEqualTo(
            places.stream()
                .map(place -> place.get() instanceof ArrayNode array ? change.apply(array) : null)
                .toList());
  }

  private static JsonNode merged(JsonNode target, JsonNode patch) {
    if (!patch.isObject()) {
      return patch.deepCopy();
    }
    ObjectNode result = target instanceof ObjectNode object ? object : NODES.objectNode();
    patch.forEachEntry(
        (name, value) -> {
          if (value.isNull()) {
            result.remove(name);
          } else {
            result.set(name, merged(result.path(name), value));
          }
        });
    return result;
  }

  private static ArrayNode descendants(JsonNode of, ArrayNode to) {
    of.forEach(to::add);
    of.forEach(child -> descendants(child, to));
    return to;
  }

  private static List<Place> members(JsonNode of) {
    return of.isObject()
        ? of.propertyStream().map(member -> new Place(of, member.getKey(), 0)).toList()
        : IntStream.range(0, of.size()).mapToObj(i -> new Place(of, null, i)).toList();
  }

  /**
   * Generates a random JSON value with about the given number of scalars, spread over few or many
   * members.
   */
  private JsonNode value(int scalars) {
    if (scalars <= 1) {
      return switch (random.nextInt(6)) {
        case 0 -> NODES.nullNode();
        case 1 -> random.nextBoolean() ? NODES.arrayNode() : NODES.booleanNode(true);
        case 2, 3 ->
            NODES.textNode(text().repeat(random.nextInt(200) == 0 ? 1015 + random.nextInt(15) : 2));
        default -> NODES.numberNode(random.nextInt(1000));
      };
    }
    int size = 1 + random.nextInt(random.nextBoolean() ? 4 : scalars);
    ArrayNode array = NODES.arrayNode();
    ObjectNode object = NODES.objectNode();
    for (int i = 0; i < size; i++) {
      array.add(value(scalars / size));
      object.set(text() + random.nextInt(size), array.get(i));
    }
    return random.nextBoolean() ? array : object;
  }

  private String text() {
    return TEXTS.get(random.nextInt(TEXTS.size()));
  }

  private Object call(String command, Object... arguments) {
    return CommandTest.run(
        client,
        Stream.concat(
                Stream.of((command + " d").split(" ")),
                Stream.of(arguments).map(JsonModelTest::wire))
            .toArray(String[]::new));
  }

  private static String wire(Object value) {
    return Bytes.string(Bytes.utf8(value.toString()));
  }
}
