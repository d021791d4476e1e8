package io.hydrion.module.timeseries.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.TestSeed;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests time series aggregation with NaN samples, and with several aggregators in one query. */
class SeriesAggregationTest extends SeriesServers {
  private static final List<String> NAMES =
      List.of("countnan", "countall", "count", "min", "sum", "first", "last", "avg", "p50", "twa");

  @Test
  void nan_isStored_andSkippedByAllButItsCounts() {
    script(
        start("a").client(),
        """
        TS.ADD s 1 NaN LABELS l v; TS.MADD s 10 10 s 12 nan s 25 -nan s 40 40 s 55 NAN; DEBUG RELOAD
        TS.GET s => [55, NaN]
        TS.RANGE s 10 12 => [[10, 10], [12, NaN]]
        TS.RANGE s - + FILTER_BY_VALUE -inf inf => [[10, 10], [40, 40]]
        TS.RANGE s - + FILTER_BY_VALUE nan 1 => -ERR TSDB: Couldn't parse MIN
        TS.RANGE s - + AGGREGATION avg 10 => [[10, 10], [40, 40]]
        TS.RANGE s - + AGGREGATION countNaN 10 => [[0, 1], [10, 1], [20, 1], [50, 1]]
        TS.RANGE s - + AGGREGATION count,countnan,countall,p50 100 => [[0, 2, 4, 6, 25]]
        TS.RANGE s - + AGGREGATION last 10 EMPTY => [[0, NaN], [10, 10], [20, 10], [30, 10], [40, 40], [50, 40]]
        TS.REVRANGE s - 29 AGGREGATION sum 10 EMPTY => [[20, 0], [10, 10], [0, 0]]
        TS.RANGE s 14 18 AGGREGATION twa 10 EMPTY => [[10, 16]]
        TS.ADD t 12 7 LABELS l v
        TS.MRANGE 10 25 FILTER l=v GROUPBY l REDUCE sum => [[l=v, [], [[10, 10], [12, 7], [25, NaN]]]]
        TS.MRANGE 10 25 FILTER l=v GROUPBY l REDUCE countnan => [[l=v, [], [[10, 0], [12, 1], [25, 1]]]]
        TS.MRANGE 10 25 FILTER l=v GROUPBY l REDUCE countall => [[l=v, [], [[10, 1], [12, 2], [25, 1]]]]
        TABLE.LOAD samples FROM SERIES l=v => 7
        """);
  }

  @Test
  void nan_isNeverIgnored_norCombinedWithANumber() {
    script(
        start("a").client(),
        """
        TS.ADD s 1 5 DUPLICATE_POLICY last IGNORE 100 100; TS.ADD s 2 nan => 2
        TS.ADD s 1 nan ON_DUPLICATE max => -ERR TSDB: Error at upsert…
        TS.ADD s 2 1 ON_DUPLICATE sum => -ERR TSDB: Error at upsert…
        TS.ADD s 2 nan ON_DUPLICATE min => 2
        TS.INCRBY s 1 => -ERR TSDB: cannot increment/decrement NaN value
        TS.DECRBY t nan => -ERR TSDB: invalid increase/decrease value
        TS.RANGE s - + => [[1, 5], [2, NaN]]
        TS.ADD s 2 6 ON_DUPLICATE first; TS.MADD s 1 nan s 2 nan
        TS.RANGE s - + => [[1, 5], [2, 6]]
        """);
  }

  @Test
  void rules_equalTheQuery_afterLateSamplesAndReloads() {
    HydrionClient client = start("a").client();
    List<String> names = NAMES.subList(0, NAMES.indexOf("twa"));
    script(client, "TS.CREATE s DUPLICATE_POLICY last");
    for (String name : names) {
      script(client, "TS.CREATE %s; TS.CREATERULE s %1$s AGGREGATION %1$s 3".formatted(name));
    }
    script(client, "TS.ADD s 0 nan; DEBUG RELOAD; TS.ADD s 4 7; DEBUG RELOAD");
    SplittableRandom random = new SplittableRandom(TestSeed.get());
    for (int time = 15; time < 200; time++) {
      script(client, "TS.ADD s %d %s".formatted(time - random.nextInt(8), value(random)));
    }
    for (String name : names) {
      check(
          client,
          "TS.RANGE " + name + " - + LATEST",
          run(client, "TS.RANGE s - + AGGREGATION " + name + " 3"));
    }
  }

  @Test
  void weightedRule_doesNotInterpolateTowardsNan() {
    script(
        start("a").client(),
        """
        TS.CREATE s; TS.CREATE d; TS.CREATERULE s d AGGREGATION twa 10
        TS.MADD s 2 2 s 4 nan s 6 6 s 15 nan s 24 24 s 34 34
        TS.RANGE d - + => [[0, 4], [20, 27]]
        """);
  }

  private static String value(SplittableRandom random) {
    return random.nextBoolean() ? "nan" : Integer.toString(random.nextInt(100));
  }

  @ParameterizedTest
  @ValueSource(strings = {"TS.RANGE", "TS.REVRANGE"})
  void severalAggregators_giveWhatEachGivesAlone(String command) {
    HydrionClient client = start("a").client();
    SplittableRandom random = new SplittableRandom(TestSeed.get());
    for (int time = 0; time < 500; time += random.nextInt(1, 15)) {
      script(client, "TS.ADD s %d %s".formatted(time, value(random)));
    }
    String query = command + " s - + AGGREGATION %s 10 EMPTY";
    List<?> rows = (List<?>) run(client, query.formatted(String.join(",", NAMES)));
    for (String name : NAMES) {
      int column = 1 + NAMES.indexOf(name);
      check(
          client,
          query.formatted(name),
          rows.stream()
              .map(row -> (List<?>) row)
              .map(row -> List.of(row.getFirst(), row.get(column)))
              .toList());
    }
  }

  @Test
  void severalAggregators_shareTheirRows_butNoRuleOrGroup() {
    HydrionClient client = start("a").client();
    script(
        client,
        """
        TS.ADD s 1 3 LABELS l v; TS.MADD s 2 5 s 11 nan s 31 8; TS.CREATE d
        TS.RANGE s - + AGGREGATION min,MAX,min 10 => [[0, 3, 5, 3], [30, 8, 8, 8]]
        TS.MREVRANGE - + COUNT 2 AGGREGATION max,countnan 10 FILTER l=v => [[s, [], [[30, 8, 0], [10, NaN, 1]]]]
        TS.RANGE s - + AGGREGATION min, 10 => -ERR TSDB: Unknown aggregation type
        TS.RANGE s - + AGGREGATION %smax 10 => -ERR TSDB: Too many aggregation types
        TS.MRANGE - + AGGREGATION min,max 10 FILTER l=v GROUPBY l REDUCE max => -ERR TSDB: GROUPBY is not allowed…
        TS.CREATERULE s d AGGREGATION min,max 10 => -ERR TSDB: CREATERULE requires exactly one…
        """
            .formatted("min,".repeat(16)));
  }

  @Test
  void groups_mergeSeriesWithEqualAndOtherTimes_byTheFirstValueOfALabel() {
    HydrionClient client = start("a").client();
    for (String key : List.of("a", "b", "c", "d", "e")) {
      script(client, "TS.CREATE " + key + " LABELS l first l second");
    }
    script(
        client,
        """
        TS.MADD a 1 1 a 3 2 b 1 10 b 3 20 c 1 100 c 2 200 e 1 1000 e 3 2000
        TS.MRANGE - + FILTER l=first GROUPBY l REDUCE sum => [[l=first, [], [[1, 1111], [2, 200], [3, 2022]]]]
        TS.MREVRANGE - + COUNT 2 FILTER l=first GROUPBY l REDUCE sum => [[l=first, [], [[3, 2022], [2, 200]]]]
        TABLE.LOAD t FROM SERIES l=first => 8
        """);
    assertThat(CommandTest.run(client, "TABLE.SQL", "1", "t", "SELECT l FROM t"))
        .asString()
        .contains("first")
        .doesNotContain("second");
  }
}
