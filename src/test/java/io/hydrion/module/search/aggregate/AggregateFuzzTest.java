package io.hydrion.module.search.aggregate;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.api.FuzzedDataProvider;
import com.code_intelligence.jazzer.junit.FuzzTest;
import io.hydrion.protocol.CommandError;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Fuzzes FT.AGGREGATE. Any input must yield a reply or a {@link CommandError}, and release all
 * memory.
 */
@Tag("fuzz")
class AggregateFuzzTest {
  private static final List<String> ATOMS =
      AggregateFixture.words(
          "@n @name @tags @none 0 1 -3 2.5 1e300 inf NULL '' '%s%' '%c%z%j%E' '1,2' 'a;\377' @ '");
  private static final List<String> OPERATORS =
      AggregateFixture.words("+ - * / % ^ == != < >= && || , ! ) \\");
  private static final List<String> FUNCTIONS =
      AggregateFixture.words(
          "`` ! - exists case log2 floor upper strlen startswith contains substr format split"
              + " to_number to_str matched_terms timefmt parsetime month dayofyear geodistance");
  private static final List<String> STEPS =
      AggregateFixture.words(
          "`LOAD *` `LOAD 3 n AS x` `GROUPBY 1 @x` `GROUPBY 2 @tags @n` `GROUPBY 0` `LIMIT 1 2`"
              + " `LIMIT 0 0` `SORTBY 2 @x DESC` `SORTBY 1 @n MAX 1` `REDUCE TOLIST 1 x AS x`"
              + " `REDUCE RANDOM_SAMPLE 2 x 1 AS n` `REDUCE FIRST_VALUE 3 n BY x` `REDUCE SUM 1 x`"
              + " `REDUCE QUANTILE 2 x 1` `REDUCE COUNT_DISTINCTISH 1 x` `FILTER @x` LOAD AS 2");

  private static String run(List<String> steps) {
    List<String> words = new ArrayList<>(List.of("LOAD", "2", "tags", "none"));
    words.addAll(steps);
    return new AggregateFixture()
        .add("n", 1517417144, "name", "\303\204b c", "tags", "a;b")
        .add("n", -0.5, "name", "", "tags", "")
        .run(words);
  }

  @FuzzTest
  void expression_anyBytes(FuzzedDataProvider data) {
    run(List.of("APPLY", Bytes.string(data.consumeRemainingAsBytes())));
  }

  @FuzzTest
  void steps_anyArguments(FuzzedDataProvider data) {
    run(AggregateFixture.words(Bytes.string(data.consumeRemainingAsBytes())));
  }

  @FuzzTest
  void codec_anyBytes(FuzzedDataProvider data) {
    decode(data.consumeRemainingAsBytes());
  }

  private static void decode(byte[] bytes) {
    try {
      assertThat(RowCodec.decode(ByteBuffer.wrap(bytes), 2)).hasSize(2);
    } catch (CommandError e) {
      assertThat(e).hasMessageContaining("malformed");
    }
  }

  @Test
  void randomPipelines_ofPlausibleParts() {
    SplittableRandom random = new SplittableRandom(TestSeed.get());
    int rounds = TestEffort.times(3000);
    int answered = 0;
    for (int round = 0; round < rounds; round++) {
      List<String> words = new ArrayList<>(List.of("APPLY", formula(random, 2), "AS", "x"));
      for (int i = random.nextInt(4); i > 0; i--) {
        words.addAll(AggregateFixture.words(pick(random, STEPS)));
      }
      answered += run(words).startsWith("[") ? 1 : 0;
      byte[] bytes = new byte[random.nextInt(16)];
      random.nextBytes(bytes);
      decode(bytes);
    }
    assertThat(answered).isGreaterThan(rounds / 20);
  }

  private static String formula(SplittableRandom random, int depth) {
    if (depth == 0 || random.nextInt(4) == 0) {
      return pick(random, ATOMS);
    } else if (random.nextInt(3) == 0) {
      return formula(random, depth - 1) + pick(random, OPERATORS) + formula(random, depth - 1);
    }
    StringBuilder call = new StringBuilder(pick(random, FUNCTIONS) + "(");
    call.append(formula(random, depth - 1));
    while (random.nextInt(5) < 2) {
      call.append(',').append(formula(random, depth - 1));
    }
    return call + ")";
  }

  private static String pick(SplittableRandom random, List<String> from) {
    return from.get(random.nextInt(from.size()));
  }
}
