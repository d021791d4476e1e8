package io.hydrion.module.search.service;

import io.hydrion.execution.query.Cursors;
import io.hydrion.module.search.aggregate.AggregatePage;
import io.hydrion.module.search.aggregate.AggregatePlan;
import io.hydrion.module.search.aggregate.AggregateRun;
import io.hydrion.module.search.aggregate.AggregateSteps;
import io.hydrion.module.search.aggregate.RowSource;
import io.hydrion.module.search.aggregate.SearchExpression;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.aggregate.StepArguments;
import io.hydrion.module.search.query.QueryOptions;
import io.hydrion.module.search.query.QueryParser;
import io.hydrion.module.search.query.SearchQuery;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.module.search.schema.IndexField;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Implements FT.AGGREGATE. In a cluster, the node that received the command runs the pipeline over
 * the rows of all cluster shards.
 */
final class AggregateJob implements QueryJob {
  /** A row count that means "no limit". */
  private static final long ALL = Integer.MAX_VALUE;

  private static final long CURSOR_COUNT = 1000;

  /** The list overhead in bytes for each row of a cluster shard's result. */
  private static final int ROW_BYTES = 32;

  private final QueryCall call;
  private final Cursors cursors;
  private final QueryOptions options;
  private final AggregatePlan plan;

  private final Retrieval retrieval;
  private boolean hasCursor;
  private long cursorCount = CURSOR_COUNT;
  private long idleMillisMax;

  /**
   * Parses a query and its steps.
   *
   * @param at the position of the query among the command's arguments
   */
  AggregateJob(QueryCall call, int at, Cursors cursors) {
    this.call = call;
    this.cursors = cursors;
    options = call.newOptions(1);
    idleMillisMax = call.settings().get(SearchModule.SEARCH_CURSOR_MAX_IDLE);
    AggregateSteps steps = new AggregateSteps();
    boolean addsScores = false;
    boolean countsAll = false;
    for (StepArguments in = new StepArguments(call.words, at + 1); in.hasNext(); ) {
      if (in.accept("ADDSCORES")) {
        addsScores = true;
      } else if (in.accept("WITHCOUNT")) {
        countsAll = true;
      } else if (in.accept("WITHCURSOR")) {
        parseCursor(in);
      } else if (!in.accept("WITHOUTCOUNT") && !options.parse(in) && !call.parseTimeout(in)) {
        in = step(steps, call, in);
      }
    }
    if (countsAll) {
      steps.countAll(hasCursor);
    }
    SearchQuery query =
        QueryParser.parse(call.words.get(at), call.definition, options, call.budget);
    List<String> yields = new ArrayList<>(addsScores ? List.of(AggregateSteps.SCORE) : List.of());
    yields.addAll(query.yieldNames());
    plan = steps.plan(name -> attribute(call.definition, name), yields);

    if (!hasCursor) {
      call.allowPartialResult();
    }
    retrieval =
        new Retrieval(
            call, query, options, ResultOrder.of(query, ResultOrder.ANY), plan.loads(), addsScores);
  }

  /**
   * Parses the next aggregation step, failing if there is none, and returns a cursor over the
   * remaining arguments.
   */
  static StepArguments step(AggregateSteps steps, QueryCall call, StepArguments in) {
    int start = in.position();
    if ((in.accept("APPLY") || in.accept("FILTER")) && in.hasNext()) {
      call.budget.reserve(SearchExpression.heapBytes(call.words.get(start + 1).length()));
    }
    int end = steps.parse(call.words, start);
    if (end == start) {
      throw SearchJob.unknownArgument(call.words.get(end), end);
    }
    call.words.subList(start, end).forEach(word -> call.budget.spend(10L + word.length()));
    return new StepArguments(call.words, end);
  }

  boolean hasCursor() {
    return hasCursor;
  }

  private void parseCursor(StepArguments in) {
    hasCursor = true;
    while (true) {
      if (in.accept("COUNT")) {
        cursorCount = in.count("COUNT");
        cursorCount = cursorCount == 0 ? CURSOR_COUNT : cursorCount;
      } else if (in.accept("MAXIDLE")) {
        long wanted = in.count("MAXIDLE");
        idleMillisMax = wanted == 0 ? idleMillisMax : Math.min(wanted, idleMillisMax);
      } else {
        return;
      }
    }
  }

  static AggregatePlan.@Nullable Attribute attribute(IndexDefinition definition, String name) {
    IndexField field = definition.field(name);
    return field != null
        ? new AggregatePlan.Attribute(
            field.type() == IndexField.Type.NUMERIC,
            field.has(IndexField.Flag.SORTABLE),
            field.isFolded(),
            (char) 0)
        : null;
  }

  @Override
  public List<String> defaults() {
    return List.of("DIALECT", Integer.toString(options.dialect()));
  }

  @Override
  public List<SearchValue[]> part() {
    if (!retrieval.canStream()) {
      return retrieval.part(0, ALL).addTo(new ArrayList<>());
    }
    RowSource matches = retrieval.stream(plan.leadingSort());
    List<SearchValue[]> rows = new ArrayList<>();
    for (SearchValue[] values; (values = matches.next()) != null; ) {
      SearchValue[] row = retrieval.pageRow(values);
      call.budget.reserve(ROW_BYTES + SearchValue.heapBytes(row));
      rows.add(row);
    }
    return new ResultPage(rows.size() + matches.skipped(), 0, call.isPartial(), rows)
        .addTo(new ArrayList<>());
  }

  @Override
  public Reply whole() {
    if (!retrieval.canStream()) {
      return finish(List.of(part()));
    }
    if (!hasCursor && retrieval.canDefer(plan)) {
      long held = call.budget.bytes();
      AggregateRun run = plan.start(retrieval.streamDeferred(plan), call.budget, call.random());
      Reply reply = readAll(run);
      if (!run.isStale() || call.isPartial()) {
        return reply;
      }
      // A document changed before its deferred values were loaded. Run again, loading each key
      // before the pipeline steps, so that concurrent changes cannot shorten the result.
      call.budget.release(call.budget.bytes() - held);
    }
    return run(retrieval.stream(plan.leadingSort()));
  }

  @Override
  public Reply finish(List<List<SearchValue[]>> parts) {
    ResultPage all = retrieval.merge(parts, 0, 0, ALL);
    Iterator<SearchValue[]> rows = all.rows().iterator();
    return run(
        new RowSource() {
          @Override
          public SearchValue @Nullable [] next() {
            return rows.hasNext() ? retrieval.values(rows.next()) : null;
          }

          @Override
          public long skipped() {
            return all.total() - all.rows().size();
          }
        });
  }

  private Reply run(RowSource values) {
    AggregateRun run = plan.start(values, call.budget, call.random());
    if (hasCursor) {
      return new SearchCursor(cursors, call, run, idleMillisMax).read(cursorCount);
    }
    return readAll(run);
  }

  private Reply readAll(AggregateRun run) {
    AggregatePage page = run.read(Long.MAX_VALUE);
    return out -> page.writeTo(out, call.warnings());
  }
}
