package io.hydrion.module.search.aggregate;

import static io.hydrion.module.search.aggregate.AggregateFixture.words;
import static io.hydrion.module.search.aggregate.SearchValue.None.MISSING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.search.aggregate.RankFusion.Fused;
import io.hydrion.module.search.aggregate.RankFusion.Hit;
import io.hydrion.util.Bytes;
import java.util.List;
import org.junit.jupiter.api.Test;

class RankFusionTest {
  private static final List<Hit<String>> TEXT =
      List.of(new Hit<>("a", 4), new Hit<>("b", 2), new Hit<>("c", 1));
  private static final List<Hit<String>> VECTOR =
      List.of(new Hit<>("b", RankFusion.similarity(1, true)), new Hit<>("d", 0.25));

  private static RankFusion parse(String clause) {
    RankFusion.Parsed parsed = RankFusion.parse(words(clause + " LIMIT"), 0);
    assertThat(parsed.end()).isEqualTo(words(clause).size());
    return parsed.fusion();
  }

  private static List<String> fuse(RankFusion fusion) {
    return fusion.fuse(TEXT, VECTOR).stream()
        .map(each -> each.document() + " " + Bytes.string(SearchValue.of(each.score()).toBytes()))
        .toList();
  }

  @Test
  void rrf_sumsReciprocalRanks_withinTheWindow() {
    assertThat(fuse(RankFusion.DEFAULT))
        .containsExactly(
            "b 0.032522474881", "a 0.016393442623", "d 0.0161290322581", "c 0.015873015873");
    assertThat(fuse(parse("RRF 4 WINDOW 2 CONSTANT 0.5")))
        .containsExactly("b 1.06666666667", "a 0.666666666667", "d 0.4");
    assertThat(fuse(parse("rrf 2 window 1")))
        .containsExactly("a 0.016393442623", "b 0.016393442623");
  }

  @Test
  void linear_weighsScores() {
    RankFusion fusion = parse("LINEAR 4 ALPHA 0.5 BETA 4 YIELD_SCORE_AS s");
    assertThat(fusion.scoreName()).isEqualTo("s");
    assertThat(fusion.fuse(TEXT, VECTOR))
        .containsExactly(
            new Fused<>("b", 3, SearchValue.of(2), SearchValue.of(0.5)),
            new Fused<>("a", 2, SearchValue.of(4), MISSING),
            new Fused<>("d", 1, MISSING, SearchValue.of(0.25)),
            new Fused<>("c", 0.5, SearchValue.of(1), MISSING));
  }

  @Test
  void malformedClause_isRefused() {
    assertThatThrownBy(() -> parse("MEAN 0")).hasMessage("Unknown COMBINE method `MEAN`");
    assertThatThrownBy(() -> parse("LINEAR 2 ALPHA 1")).hasMessage("Missing value for BETA");
    assertThatThrownBy(() -> parse("RRF 2 ALPHA 1")).hasMessage("Unknown argument `ALPHA` in RRF");
    assertThatThrownBy(() -> parse("RRF 2 WINDOW 0")).hasMessageContaining("WINDOW");
  }

  private static String run(String steps, RankFusion fusion) {
    AggregateFixture fused = new AggregateFixture();
    fused.add("__score", SearchValue.of(12), "text", SearchValue.of(0.5), "n", 0);
    for (int i = 1; i < 12; i++) {
      fused.add("__score", SearchValue.of(12 - i), "n", i);
    }
    AggregatePlan plan =
        AggregateFixture.parse(words(steps))
            .planHybrid(AggregateFixture.SCHEMA::get, List.of("text"), fusion);
    try (AggregateRun run = fused.start(plan)) {
      AggregatePage page = run.read(Long.MAX_VALUE);
      return AggregateFixture.reply(out -> page.writeHybridTo(out, 1.5));
    }
  }

  @Test
  void hybridReply_hasKeysAndScores_unlessItLoads() {
    assertThat(run("LIMIT 0 2", RankFusion.DEFAULT))
        .isEqualTo(
            "[total_results, 12, results, [[__key, doc1, __score, 12, text, 0.5],"
                + " [__key, doc2, __score, 11]], warnings, [], execution_time, 1.5]");
    assertThat(run("", parse("RRF 2 YIELD_SCORE_AS s"))).contains("[__key, doc10, s, 3]], warn");
    assertThat(run("LOAD 4 @n @__key AS k FILTER @__score==11", RankFusion.DEFAULT))
        .startsWith("[total_results, 1, results, [[n, 1, k, doc2]]");
  }
}
