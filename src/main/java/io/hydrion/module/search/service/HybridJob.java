package io.hydrion.module.search.service;

import static java.util.Objects.requireNonNull;

import io.hydrion.module.search.aggregate.AggregatePage;
import io.hydrion.module.search.aggregate.AggregatePlan;
import io.hydrion.module.search.aggregate.AggregatePlan.Load;
import io.hydrion.module.search.aggregate.AggregateSteps;
import io.hydrion.module.search.aggregate.RankFusion;
import io.hydrion.module.search.aggregate.RowSource;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.aggregate.StepArguments;
import io.hydrion.module.search.query.Clause;
import io.hydrion.module.search.query.QueryOptions;
import io.hydrion.module.search.query.QueryParser;
import io.hydrion.module.search.query.SearchQuery;
import io.hydrion.module.search.query.VectorQuery;
import io.hydrion.module.search.schema.IndexField;
import io.hydrion.module.vectorset.VectorMetric;
import io.hydrion.protocol.CommandError;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/**
 * FT.HYBRID: a text query and a vector query, whose best matches are fused, and then aggregated.
 */
final class HybridJob implements QueryJob {
  /**
   * The internal property name for the vector distance. It starts with a NUL character, to keep it
   * apart from clients' property names.
   */
  private static final String DISTANCE = "\0distance";

  private static final int K = 10;
  private static final int FUSED_BYTES = 256;

  private final QueryCall call;
  private final QueryOptions options;
  private final AggregatePlan plan;
  private final List<Load> loads;
  private final Retrieval byText;
  private final Retrieval byVector;
  private final IndexField field;
  private RankFusion fusion = RankFusion.DEFAULT;
  private String textScoreName = "";
  private String vectorScoreName = "";
  private String filter = "*";
  private boolean isRange;
  private List<String> vectorOptions = List.of();

  HybridJob(QueryCall call) {
    this.call = call;
    options = call.newOptions(2);
    StepArguments in = new StepArguments(call.words, 2);
    String text = parseText(in);
    field = vectorField(in);
    String blob = in.next("VSIM");
    parseVector(in);
    AggregateSteps steps = new AggregateSteps();
    while (in.hasNext()) {
      if (in.accept("COMBINE")) {
        RankFusion.Parsed parsed = RankFusion.parse(call.words, in.position());
        fusion = parsed.fusion();
        in = new StepArguments(call.words, parsed.end());
      } else if (in.accept("WITHCURSOR")) {
        throw new CommandError("FT.HYBRID does not support WITHCURSOR");
      } else if (!in.accept("NOSORT") && !options.parse(in) && !call.parseTimeout(in)) {
        in = AggregateJob.step(steps, call, in);
      }
    }
    List<String> yields =
        Stream.of(textScoreName, vectorScoreName).filter(name -> !name.isEmpty()).toList();
    plan = steps.planHybrid(name -> AggregateJob.attribute(call.definition, name), yields, fusion);
    loads = plan.loads();
    byText = new Retrieval(call, parse(text), options, ResultOrder.BEST_FIRST, loads, true);
    byVector =
        new Retrieval(
            call, vectorQuery(blob), options, ResultOrder.by(DISTANCE, false), loads, false);
  }

  private String parseText(StepArguments in) {
    if (!in.accept("SEARCH")) {
      throw new CommandError("SEARCH argument is required");
    }
    String text = in.next("SEARCH");
    while (!in.accept("VSIM")) {
      if (in.accept("YIELD_SCORE_AS")) {
        textScoreName = in.next("YIELD_SCORE_AS");
      } else if (!in.hasNext()) {
        throw new CommandError("VSIM argument is required");
      } else if (!options.parse(in)) {
        throw new CommandError(
            "Unknown argument " + StepArguments.quote(in.next("SEARCH")) + " in SEARCH");
      }
    }
    return text;
  }

  private IndexField vectorField(StepArguments in) {
    String name = StepArguments.property(in.next("VSIM"));
    IndexField found = call.definition.field(name);
    if (found != null && found.vector() != null) {
      return found;
    }
    throw new CommandError("Expected a VECTOR field " + StepArguments.quote(name));
  }

  private void parseVector(StepArguments in) {
    isRange = in.accept("RANGE");
    if (isRange || in.accept("KNN")) {
      vectorOptions = in.counted(isRange ? "RANGE" : "KNN");
    }
    for (boolean hasFilter = false; ; ) {
      if (in.accept("YIELD_SCORE_AS")) {
        vectorScoreName = in.next("YIELD_SCORE_AS");
      } else if (!hasFilter && in.accept("FILTER")) {
        hasFilter = true;
        // In the count-prefixed form of FILTER, the query is followed by tuning hints, which are
        // ignored.
        filter =
            in.isAtInteger()
                ? new StepArguments(in.counted("FILTER"), 0).next("FILTER")
                : in.next("FILTER");
      } else if (in.accept("POLICY") || in.accept("BATCH_SIZE")) {
        in.next("FILTER");
      } else {
        return;
      }
    }
  }

  private SearchQuery parse(String text) {
    SearchQuery query = QueryParser.parse(text, call.definition, options, call.budget);
    if (query.nearest() != null || !query.yields().isEmpty()) {
      throw new CommandError("Vector expressions are not allowed in FT.HYBRID SEARCH or FILTER");
    }
    return query;
  }

  private SearchQuery vectorQuery(String blob) {
    VectorQuery vector = new VectorQuery(field, options.resolve(blob));
    vector.set("K", Integer.toString(K));
    for (StepArguments in = new StepArguments(vectorOptions, 0); in.hasNext(); ) {
      String option = in.next("VSIM");
      String value = in.next(option);
      vector.set(option, options.resolve(value));
    }
    vector.set("AS", DISTANCE);
    Clause among = parse(filter).filter();
    return isRange
        ? new SearchQuery(
            new Clause.And(List.of(new Clause.Within(vector), among)), null, List.of(vector))
        : new SearchQuery(among, vector, List.of(vector));
  }

  @Override
  public List<String> defaults() {
    return List.of("DIALECT", Integer.toString(options.dialect()));
  }

  @Override
  public List<SearchValue[]> part() {
    List<SearchValue[]> part = byText.part(0, fusion.window()).addTo(new ArrayList<>());
    return byVector.part(0, fusion.window()).addTo(part);
  }

  @Override
  public Reply finish(List<List<SearchValue[]>> parts) {
    boolean isL2 = requireNonNull(field.vector()).space().metric() == VectorMetric.L2;
    Map<SearchValue, SearchValue[]> rows = new HashMap<>();
    Iterator<RankFusion.Fused<SearchValue>> fused =
        fusion
            .fuse(
                hits(
                    byText.merge(parts, 0, 0, fusion.window()),
                    row -> row[ResultPage.SCORE].toNumber(),
                    rows),
                hits(
                    byVector.merge(parts, 1, 0, fusion.window()),
                    row -> RankFusion.similarity(row[ResultPage.SORT_KEY].toNumber(), isL2),
                    rows))
            .iterator();
    RowSource values = () -> fused.hasNext() ? values(fused.next(), rows) : null;
    AggregatePage page = plan.start(values, call.budget, call.random()).read(Long.MAX_VALUE);
    return out -> page.writeHybridTo(out, call.elapsedMillis());
  }

  private List<RankFusion.Hit<SearchValue>> hits(
      ResultPage page,
      ToDoubleFunction<SearchValue[]> score,
      Map<SearchValue, SearchValue[]> byKey) {
    call.budget.reserve((long) FUSED_BYTES * page.rows().size());
    page.rows().forEach(row -> byKey.put(row[ResultPage.KEY], row));
    return page.rows().stream()
        .map(row -> new RankFusion.Hit<>(row[ResultPage.KEY], score.applyAsDouble(row)))
        .toList();
  }

  private SearchValue[] values(
      RankFusion.Fused<SearchValue> match, Map<SearchValue, SearchValue[]> byKey) {
    SearchValue[] row = requireNonNull(byKey.get(match.document()));
    SearchValue[] values = Arrays.copyOfRange(row, ResultPage.VALUES, row.length);
    for (int i = 0; i < values.length; i++) {
      String name = loads.get(i).name();
      if (loads.get(i).kind() == Load.Kind.YIELD) {
        values[i] =
            name.equals(textScoreName)
                ? match.textScore()
                : name.equals(vectorScoreName)
                    ? match.vectorScore()
                    : SearchValue.of(match.score());
      }
    }
    return values;
  }
}
