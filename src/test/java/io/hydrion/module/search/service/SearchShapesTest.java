package io.hydrion.module.search.service;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.BiFunction;
import java.util.function.BiPredicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.locationtech.jts.geom.Geometry;
import org.locationtech.jts.geom.Point;
import org.locationtech.jts.io.ParseException;
import org.locationtech.jts.io.WKTReader;

class SearchShapesTest extends SearchServers {
  private final Random random = new Random(TestSeed.get());

  private static @Nullable Object search(HydrionClient client, String relation, String shape) {
    return CommandTest.run(
        client,
        "FT.SEARCH",
        "i",
        "@s:[" + relation + " $s]",
        "PARAMS",
        "2",
        "s",
        shape,
        "NOCONTENT",
        "LIMIT",
        "0",
        "1000",
        "DIALECT",
        "2");
  }

  private static List<String> keys(HydrionClient client, String relation, String shape) {
    Object reply = search(client, relation, shape);
    assertThat(reply).as(shape).isInstanceOf(List.class);
    return ((List<?>) requireNonNull(reply)).stream().skip(1).map(String::valueOf).toList();
  }

  /** Returns a shape on a small grid, where many vertices and edges coincide. */
  private Geometry randomShape() throws ParseException {
    while (true) {
      int size = 1 << random.nextInt(1, 5);
      int x = random.nextInt(-4, 4);
      int count = random.nextInt(4) == 0 ? 1 : random.nextInt(3, 6);
      List<String> points =
          Stream.generate(
                  () -> (x + random.nextInt(-size, size)) + " " + random.nextInt(-size, size))
              .limit(count)
              .toList();
      String shell = random.nextInt(8) == 0 ? "(-9 -9, 9 -9, 9 9, -9 9, -9 -9), " : "";
      Geometry shape =
          new WKTReader()
              .read(
                  count == 1
                      ? "POINT(" + points.getFirst() + ")"
                      : "POLYGON(%s(%s, %s))"
                          .formatted(shell, String.join(", ", points), points.getFirst()));
      if (shape.isValid()) {
        return shape;
      }
    }
  }

  @Test
  void flatShapes_matchAScanWithFullTopology() throws ParseException {
    HydrionClient client = start("a").client();
    check(client, "FT.CREATE i SCHEMA s GEOSHAPE FLAT", "OK");
    Map<String, BiPredicate<Geometry, Geometry>> relations =
        Map.of(
            "WITHIN",
            (a, b) -> !(b instanceof Point) && a.within(b),
            "CONTAINS",
            (a, b) -> !(a instanceof Point) && a.contains(b),
            "INTERSECTS",
            Geometry::intersects,
            "DISJOINT",
            Geometry::disjoint);
    Map<String, Geometry> stored = new HashMap<>();
    for (int round = 0; round < TestEffort.times(60); round++) {
      for (int i = 0; i < 4; i++) {
        String key = "k" + random.nextInt(60);
        stored.put(key, randomShape());
        CommandTest.run(client, "HSET", key, "s", stored.get(key).toText());
      }
      Geometry given = randomShape();
      relations.forEach(
          (name, holds) ->
              assertThat(keys(client, name, given.toText()))
                  .as(name + " " + given)
                  .containsExactlyInAnyOrderElementsOf(
                      stored.keySet().stream()
                          .filter(key -> holds.test(stored.get(key), given))
                          .toList()));
    }
  }

  @Test
  void sphericalEdges_followGreatCircles() {
    HydrionClient client = start("a").client();
    check(client, "FT.CREATE i SCHEMA s GEOSHAPE SPHERICAL", "OK");
    for (int round = 0; round < TestEffort.times(60); round++) {
      // On a great circle through (node, 0), tan(latitude) = slope * sin(longitude - node).
      double node = random.nextDouble(360);
      double slope = random.nextDouble(2);
      BiFunction<Double, Double, String> point =
          (x, north) ->
              Math.IEEEremainder(x, 360)
                  + " "
                  + (north + Math.toDegrees(Math.atan(slope * Math.sin(Math.toRadians(x - node)))));
      double west = random.nextDouble(360);
      double width = Math.pow(10, random.nextDouble(-1, 2.1));
      double between = west + width * random.nextDouble(0.1, 0.9);
      CommandTest.run(
          client, "HSET", "inside", "s", "POINT(" + point.apply(between, width * 1e-4) + ")");
      CommandTest.run(
          client, "HSET", "outside", "s", "POINT(" + point.apply(between, -width * 1e-4) + ")");
      String triangle =
          "POLYGON((%s, %s, %s))"
              .formatted(
                  point.apply(west, 0.0),
                  point.apply(west + width, 0.0),
                  point.apply(between, 10.0));
      assertThat(keys(client, "WITHIN", triangle)).as(triangle).containsExactly("inside");
    }
  }

  private static String star(int vertices, double innerRadius, double x) {
    return IntStream.range(0, vertices)
        .mapToObj(
            i -> {
              double angle = 2 * Math.PI * i / vertices;
              double radius = i % 2 == 0 ? 50 : innerRadius;
              return (x + radius * Math.cos(angle)) + " " + radius * Math.sin(angle);
            })
        .collect(Collectors.joining(",", "POLYGON((", "))"));
  }

  @Test
  @Integration
  void largeShapesWork_andCostlyOnesAreRefused() {
    HydrionClient client = start("a").client();
    check(client, "FT.CREATE i SCHEMA s GEOSHAPE FLAT", "OK");
    CommandTest.run(client, "HSET", "round", "s", star(20_000, 50, 0));
    assertThat(CommandTest.run(client, "HSET", "jagged", "s", star(20_000, 1, 0)))
        .asString()
        .contains("too costly to validate");
    assertThat(keys(client, "WITHIN", star(20_000, 50, 0))).containsExactly("round");
    assertThat(keys(client, "INTERSECTS", star(1000, 1, 70))).containsExactly("round");
    assertThat(search(client, "WITHIN", star(20_002, 50, 0)))
        .asString()
        .contains("at most 20000 vertices");
  }
}
