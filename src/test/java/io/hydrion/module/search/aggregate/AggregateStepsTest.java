package io.hydrion.module.search.aggregate;

import static io.hydrion.module.search.aggregate.AggregateFixture.reply;
import static io.hydrion.module.search.aggregate.SearchValue.None.MISSING;
import static io.hydrion.module.search.aggregate.SearchValue.None.NULL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AggregateStepsTest {
  private final AggregateFixture index = new AggregateFixture();

  private AggregateFixture shop() {
    return index
        .add("name", "Bolt", "kind", "a", "n", "10.", "price", 2, "tags", "x; y")
        .add("name", "axe", "kind", "a", "n", 3, "tags", "y")
        .add("name", "BOLT", "kind", "b", "n", 8, "price", 5);
  }

  private AggregateFixture numbers(int count) {
    for (int i = 0; i < count; i++) {
      index.add("n", i);
    }
    return index;
  }

  @Test
  void recordedReplies_areRepeated() throws IOException {
    List<String> lines = Files.readAllLines(Path.of("src/test/resources/search/aggregations.txt"));
    assertThat(lines).hasSizeGreaterThan(12);
    for (int i = 1; i < lines.size(); i += 3) {
      AggregateFixture matches = new AggregateFixture();
      for (String document : lines.get(i).split(" ")) {
        matches.add("kind", document.substring(0, 1), "n", document.substring(2));
      }
      assertThat(matches.run(lines.get(i + 1))).isEqualTo(lines.get(i + 2));
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiterString = "=>",
      quoteCharacter = '~',
      textBlock =
          """
          LIMIT 0 9 => [3, [], [], []]
          LIMIT 0 0 => [3]
          LOAD 5 @__key AS id price @n => [3, [id, doc1, price, 2, n, 10], [id, doc2, n, 3], [id, doc3, price, 5, n, 8]]
          LOAD * LOAD 1 @__key APPLY @price*2 AS price LIMIT 0 1 => [1, [__key, doc1, price, 4, name, Bolt, kind, a, n, 10., tags, x; y]]
          SORTBY 3 @name @n DESC => [3, [name, axe, n, 3], [name, bolt, n, 10], [name, bolt, n, 8]]
          SORTBY 1 @name LOAD 1 @name => [3, [name, axe], [name, Bolt], [name, BOLT]]
          SORTBY 2 @price DESC => [3, [price, 5], [price, 2], []]
          SORTBY 2 price ASC => [3, [price, 2], [price, 5], []]
          LIMIT 1 1 SORTBY 1 @n => [3, [n, 8]]
          SORTBY 1 @n MAX 2 SORTBY 2 @kind DESC => [3, [n, 8, kind, b], [n, 3, kind, a]]
          SORTBY 1 @n MAX 1 LIMIT 2 9223372036854775807 => [3, [n, 10]]
          FILTER `@name=='bolt' && @n < 9` => [1, [name, bolt, n, 8]]
          LOAD 1 price FILTER !exists(@price) APPLY @n+1 => [1, [n, 3, @n+1, 4]]
          GROUPBY 1 @name REDUCE count 0 => [2, [name, bolt, __generated_aliascount, 2], [name, axe, __generated_aliascount, 1]]
          GROUPBY 1 @price => [3, [price, 2], [price, null], [price, 5]]
          GROUPBY 1 @tags REDUCE SUM 1 n AS s => [3, [tags, x, s, 10], [tags, y, s, 13], [tags, null, s, 8]]
          LIMIT 0 1 APPLY split('p,q') AS l GROUPBY 2 @l @tags => [4, [l, p, tags, x], [l, p, tags, y], [l, q, tags, x], [l, q, tags, y]]
          GROUPBY 1 @kind REDUCE AVG 1 @n AS m FILTER @m>7 SORTBY 1 @m => [1, [kind, b, m, 8]]
          GROUPBY 1 @kind REDUCE TOLIST 1 @n AS l GROUPBY 0 REDUCE TOLIST 1 @l AS l REDUCE MAX 1 @l AS m => [1, [l, [10, 3, 8], m, 10]]
          GROUPBY 0 REDUCE QUANTILE 2 @n 0.5 => [1, [__generated_aliasquantilen,0.5, 8]]
          GROUPBY 0 REDUCE FIRST_VALUE 4 @kind BY @price DESC => [1, [__generated_aliasfirst_valuekind,by,price,desc, b]]
          FILTER 0 GROUPBY 0 REDUCE COUNT 0 => [0]
          APPLY @price AS p => -Property `price` not loaded nor in pipeline
          LOAD 1 price APPLY @price AS p => -Could not find the value for a parameter name, consider using EXISTS if applicable for price
          SORTBY 1 @nope => -Property `nope` not loaded nor in schema
          GROUPBY 1 @kind SORTBY 1 @n => -Property `n` not loaded nor in schema
          SORTBY 1 @n SORTBY 1 @n => -Multiple SORTBY steps are not allowed. Sort multiple fields in a single step
          SORTBY 2 @n UP => -MISSING ASC or DESC after sort field (UP)
          GROUPBY 1 kind => -Bad arguments for GROUPBY: Unknown property `kind`. Did you mean `@kind`?
          GROUPBY 1 @nope => -No such property `nope`
          GROUPBY 1 @n REDUCE COUNT 0 AS n => -Property `n` specified more than once
          GROUPBY 0 REDUCE COUNT 1 @n => -Count accepts 0 values only
          GROUPBY 0 REDUCE COUNT 1 => -Bad arguments for COUNT: Expected an argument, but none provided
          GROUPBY 0 REDUCE MODE 1 @n => -No such reducer: MODE
          GROUPBY 0 REDUCE QUANTILE 2 @n 2 => -Percentage must be between 0.0 and 1.0
          GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @n 1001 => -Sample size too large
          GROUPBY 1 @n LOAD 1 @n => -LOAD cannot be applied after projectors or reducers
          LOAD many => -Bad arguments for LOAD: Expected number of fields or `*`
          LOAD 2 n AS => -LOAD path AS name - must be accompanied with NAME
          LIMIT 1 0 => -The `offset` of the LIMIT must be 0 when `num` is 0
          LIMIT 0 -1 => -LIMIT needs two numeric arguments
          """)
  void steps(String steps, String expected) {
    assertThat(shop().run(steps)).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          SUM 1 ?               | 21            | nan
          AVG 1 ?               | 7             | nan
          MIN 1 ?               | 3             | inf
          MAX 1 ?               | 10            | -inf
          STDDEV 1 ?            | 3.60555127546 | 0
          QUANTILE 2 ? 0        | 3             | nan
          QUANTILE 2 ? 0.7      | 10            | nan
          COUNT_DISTINCT 1 ?    | 3             | 0
          COUNT_DISTINCTISH 1 ? | 3             | 0
          TOLIST 1 ?            | [10, 3, 8]    | []
          RANDOM_SAMPLE 2 ? 5   | [10, 3, 8]    | []
          FIRST_VALUE 1 ?       | 10            | null
          FIRST_VALUE 3 ? BY ?  | 3             | null
          """)
  void reducer_withValuesAndWithout(String reducer, String ofValues, String ofNone) {
    String steps = "LOAD 1 none GROUPBY 0 REDUCE " + reducer + " AS r";
    assertThat(shop().run(steps.replace("?", "@n"))).isEqualTo("[1, [r, " + ofValues + "]]");
    assertThat(index.run(steps.replace("?", "@none"))).isEqualTo("[1, [r, " + ofNone + "]]");
  }

  @Test
  void estimateAndSample_ofManyValues_areClose() {
    assertThat(
            numbers(5000)
                .run(
                    "GROUPBY 0 REDUCE COUNT_DISTINCTISH 1 n AS c REDUCE RANDOM_SAMPLE 2 n 1000 AS s"
                        + " GROUPBY 1 @c REDUCE AVG 1 s AS mean"
                        + " GROUPBY 2 @c @mean FILTER `abs(@c-5000)<150 && abs(@mean-2500)<400`"))
        .startsWith("[1, [c, ");
  }

  @Test
  void sort_anyRange_isThatOfAStableSort() {
    SplittableRandom random = new SplittableRandom(TestSeed.get());
    List<int[]> rows = new ArrayList<>();
    for (int i = 1; i <= 100; i++) {
      rows.add(new int[] {i, random.nextInt(10)});
      index.add("n", rows.getLast()[1]);
    }
    rows.sort(Comparator.comparingInt(row -> -row[1]));
    for (int round = 0; round < 20; round++) {
      int offset = random.nextInt(110);
      int count = random.nextInt(1, 50);
      List<String> expected = new ArrayList<>(List.of("100"));
      rows.stream()
          .skip(offset)
          .limit(count)
          .forEach(row -> expected.add("[__key, doc" + row[0] + ", n, " + row[1] + "]"));
      assertThat(index.run("LOAD 1 __key SORTBY 2 @n DESC LIMIT " + offset + " " + count))
          .isEqualTo(expected.toString());
    }
    assertThat(index.run("SORTBY 1 @n").split("\\[n")).hasSize(1 + 10);
  }

  @Test
  void yieldsAndMatchesOfJson_areShownAndComputedWith() {
    SearchValue matches = new SearchValue.Matches(SearchValue.of(2), Bytes.of("[2,7]"));
    index.add("__score", SearchValue.of(0.2), "d", SearchValue.of(4), "$.a", matches);
    assertThat(index.run("LOAD 4 d $.a AS a APPLY @__score+@d*@a AS r", "__score", "d"))
        .isEqualTo("[1, [__score, 0.2, d, 4, a, [2,7], r, 8.2]]");
  }

  @Test
  void resp3_hasItsOwnShape() {
    RespWriter out = new RespWriter();
    out.setResp3(true);
    try (AggregateRun run = index.add("v", "\0\377").start("LOAD 1 v")) {
      run.read(10).writeTo(out);
    }
    assertThat(Bytes.string(out.bytes(), 0, out.length()).replace("\r\n", " "))
        .isEqualTo(
            "%5 +attributes *0 +format +STRING +results *1 %2 +extra_attributes %1 $1 v $2 \0\377"
                + " +values *0 +total_results :1 +warning *0 ");
  }

  @Test
  void cursor_readsOnlyWhatAPageNeeds_andDoesNotLookAhead() {
    try (AggregateRun run = numbers(8).start("FILTER @n%2")) {
      assertThat(reply(run.read(2)::writeTo)).isEqualTo("[2, [n, 1], [n, 3]]");
      assertThat(index.pulled).isEqualTo(4);
      assertThat(reply(run.read(2)::writeTo)).isEqualTo("[2, [n, 5], [n, 7]]");
      assertThat(run.isDone()).isFalse();
      assertThat(reply(run.read(2)::writeTo)).isEqualTo("[0]");
      assertThat(run.isDone()).isTrue();
    }
  }

  @Test
  void memory_isChargedForWhatIsKept() {
    numbers(4000).reservedMax = 80_000;
    assertThat(index.run("APPLY format('%s-%s',@n,@n) SORTBY 2 @n DESC MAX 1"))
        .startsWith("[4000, [n, 3999");
    assertThat(index.run("GROUPBY 0 REDUCE FIRST_VALUE 4 n BY n DESC")).endsWith("3999]]");
    for (String steps :
        List.of(
            "LOAD 1 n",
            "SORTBY 1 @n LIMIT 3999 1",
            "GROUPBY 1 @n LIMIT 0 1",
            "GROUPBY 0 REDUCE COUNT_DISTINCT 1 n",
            "GROUPBY 0 REDUCE QUANTILE 2 n 0 REDUCE QUANTILE 2 n 0.5 REDUCE QUANTILE 2 n 1",
            "APPLY 'ab' AS s" + " APPLY format('%s%s',@s,@s) AS s".repeat(40) + " LIMIT 0 0")) {
      assertThat(index.run(steps)).as(steps).isEqualTo("-OOM");
    }
    try (AggregateRun run = index.start("LOAD 1 n")) {
      while (!run.isDone()) {
        run.read(400);
      }
    }
    assertThat(index.budget.bytes()).isZero();
  }

  @Test
  void longWork_onOneRow_timesOut() {
    index.add("name", "a".repeat(100_000), "tags", "a;b;".repeat(500)).checksMax = 100;
    assertThat(index.run("FILTER contains(@name,substr(@name,0,50000))")).isEqualTo("-timeout");

    assertThat(index.run("LOAD 7 tags tags AS b tags AS c GROUPBY 3 @tags @b @c"))
        .isEqualTo("-timeout");
  }

  @Test
  void steps_areBounded() {
    assertThat(index.add().run("FILTER 1 ".repeat(256))).isEqualTo("[1, []]");
    assertThat(index.run("FILTER 1 ".repeat(257))).startsWith("-Too many steps");
    assertThat(index.run("LOAD 1 " + "a".repeat(300_000))).startsWith("-Too many steps");
  }

  @Test
  void codec_isCompact_andRefusesWhatIsCutShort() {
    SearchValue list =
        new SearchValue.Items(List.of(SearchValue.of("\0\377"), SearchValue.of(-1.5), NULL));
    SearchValue[] row = {
      MISSING, SearchValue.of(7), SearchValue.of(0x1p31 - 1), SearchValue.of(0x1p31), list
    };
    byte[] bytes = RowCodec.encode(row);
    assertThat(bytes).hasSize(1 + 1 + 5 + 9 + 1 + 3 + 9 + 1);
    assertThat(RowCodec.decode(ByteBuffer.wrap(bytes), row.length)).isEqualTo(row);
    for (int length = 0; length < bytes.length; length++) {
      ByteBuffer cut = ByteBuffer.wrap(bytes, 0, length);
      assertThatThrownBy(() -> RowCodec.decode(cut, row.length)).isInstanceOf(CommandError.class);
    }
  }
}
