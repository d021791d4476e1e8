package io.hydrion.module.search.service;

import io.hydrion.execution.query.Cursors;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.aggregate.StepArguments;
import io.hydrion.protocol.CommandError;
import java.util.ArrayList;
import java.util.List;

/**
 * FT.PROFILE: the reply of a search or an aggregation, with the time that each cluster shard has
 * taken.
 */
record ProfileJob(QueryCall call, QueryJob inner, long beganNanos) implements QueryJob {
  static ProfileJob parse(QueryCall call, Cursors cursors) {
    long began = call.nanos();
    StepArguments in = new StepArguments(call.words, 2);
    boolean isSearch = in.accept("SEARCH");
    if (!isSearch && !in.accept("AGGREGATE")) {
      throw new CommandError("No `SEARCH` or `AGGREGATE` provided");
    }
    in.accept("LIMITED");
    if (!in.accept("QUERY") || !in.hasNext()) {
      throw new CommandError("The QUERY keyword is expected");
    }
    QueryJob inner =
        isSearch
            ? new SearchJob(call, in.position())
            : new AggregateJob(call, in.position(), cursors);
    if (inner instanceof AggregateJob aggregation && aggregation.hasCursor()) {
      throw new CommandError("FT.PROFILE does not support cursor");
    }
    return new ProfileJob(call, inner, began);
  }

  @Override
  public List<String> defaults() {
    return inner.defaults();
  }

  @Override
  public List<SearchValue[]> part() {
    List<SearchValue[]> part = new ArrayList<>(inner.part());
    part.add(figures());
    return part;
  }

  private SearchValue[] figures() {
    return new SearchValue[] {
      SearchValue.of(millis()), SearchValue.of(call.snapshot().segments().size())
    };
  }

  private double millis() {
    return (double) (call.nanos() - beganNanos) / 1e6;
  }

  @Override
  public Reply whole() {
    return reply(inner.whole(), List.<SearchValue[]>of(figures()));
  }

  @Override
  public Reply finish(List<List<SearchValue[]>> parts) {
    return reply(inner.finish(parts), parts.stream().map(List::getLast).toList());
  }

  private Reply reply(Reply results, List<SearchValue[]> shards) {
    Object profile =
        IndexInfoJob.map(
            "Shards",
            shards.stream()
                .map(
                    row ->
                        IndexInfoJob.map(
                            "Total profile time",
                            row[0].toNumber(),
                            "Segments",
                            (long) row[1].toNumber()))
                .toList(),
            "Coordinator",
            IndexInfoJob.map("Total Coordinator time", millis()));
    return out -> {
      if (out.isResp3()) {
        out.map(2);
        out.simple("Results");
      } else {
        out.array(2);
      }
      results.writeTo(out);
      if (out.isResp3()) {
        out.simple("Profile");
      }
      IndexInfoJob.write(profile, out);
    };
  }
}
