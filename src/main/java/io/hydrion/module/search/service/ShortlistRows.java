package io.hydrion.module.search.service;

import io.hydrion.module.search.aggregate.AggregatePlan;
import io.hydrion.module.search.aggregate.RowSource;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.query.Searcher;
import io.hydrion.module.search.query.Shortlist;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The row source for an aggregation that starts by sorting on a numeric field. It produces the top
 * matches of a {@link Shortlist}. The other matches follow only if those are not enough, because
 * too few documents have the field, or because keys have changed since the snapshot.
 */
final class ShortlistRows implements RowSource {
  /**
   * The number of matches to select beyond the sort's limit, in case some keys change during the
   * query.
   */
  static final int SPARE = 8;

  private final Shortlist list;
  private final AggregatePlan.LeadingSort sort;
  private final Searcher.Matches matches;
  private final MatchRows best;
  private final RowSource rest;

  /**
   * The number of rows produced so far that sort before every match outside the top-N shortlist.
   */
  private long admitted;

  private long skipped;

  ShortlistRows(
      Shortlist list, AggregatePlan.LeadingSort sort, Function<Searcher.Matches, MatchRows> rows) {
    this.list = list;
    this.sort = sort;
    matches = list.best();
    best = rows.apply(matches);
    rest = rows.apply(list.rest());
  }

  @Override
  public SearchValue @Nullable [] next() {
    while (best.advance()) {
      if (hasEnough()
          && !sort.hasMoreKeys()
          && list.isLast(matches.segment(), matches.document())) {
        // Skip a match that ties for last place: enough rows exist, and earlier ones win ties.
        skipped++;
      } else {
        SearchValue[] row = best.read(matches.document());
        if (row != null) {
          admitted += list.admits(row[sort.load()].toNumber()) ? 1 : 0;
          return row;
        }
      }
    }
    return hasEnough() ? null : rest.next();
  }

  private boolean hasEnough() {
    return admitted >= sort.count();
  }

  @Override
  public long skipped() {
    return skipped + (hasEnough() ? list.restCount() : 0);
  }
}
