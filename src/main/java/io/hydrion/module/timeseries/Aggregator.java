package io.hydrion.module.timeseries;

import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An aggregation function that reduces the samples of a time bucket to one value.
 *
 * @param percent from 0 to 100 for a percentile, else 0
 */
public record Aggregator(Kind kind, double percent) {
  private static final Pattern PERCENTILE = Pattern.compile("p\\d{1,3}(\\.\\d{1,6})?");

  /** The aggregation functions of RedisTimeSeries, plus Hydrion's percentile extension. */
  public enum Kind {
    MIN(1),
    MAX(2),
    SUM(3),
    AVG(4),
    COUNT(5),
    FIRST(6),
    LAST(7),
    RANGE(8),
    STD_P(9),
    STD_S(10),
    VAR_P(11),
    VAR_S(12),
    /** The time-weighted average. */
    TWA(13),
    COUNTNAN(14),
    COUNTALL(15),
    /** Interpolates between the two nearest ranks, as SQL's PERCENTILE_CONT does. */
    PERCENTILE(1000);

    /** The aggregator's numeric ID in RDB files. */
    final int id;

    private final String label = Bytes.lower(name()).replace('_', '.');

    Kind(int id) {
      this.id = id;
    }
  }

  /**
   * The aggregator of a name such as {@code avg}, {@code std.p} or {@code p99.9}, ignoring case.
   */
  public static @Nullable Aggregator named(String name) {
    String lower = Bytes.lower(name);
    for (Kind kind : Kind.values()) {
      if (kind != Kind.PERCENTILE && kind.label.equals(lower)) {
        return new Aggregator(kind, 0);
      }
    }
    double percent =
        PERCENTILE.matcher(lower).matches() ? Double.parseDouble(lower.substring(1)) : Double.NaN;
    return percent <= 100 ? new Aggregator(Kind.PERCENTILE, percent) : null;
  }

  /** Returns the aggregator's name in lower case. */
  public String name() {
    return kind == Kind.PERCENTILE
        ? "p" + BigDecimal.valueOf(percent).stripTrailingZeros().toPlainString()
        : kind.label;
  }

  /**
   * Returns whether this aggregator includes a sample with this value. NaN marks a missing value,
   * which most aggregators skip.
   */
  boolean accepts(double value) {
    return kind == Kind.COUNTALL || Double.isNaN(value) == (kind == Kind.COUNTNAN);
  }

  /** Returns whether this aggregator counts samples. */
  boolean isCount() {
    return kind == Kind.COUNT || kind == Kind.COUNTNAN || kind == Kind.COUNTALL;
  }

  /**
   * Returns the equivalent aggregator for samples read in reverse order, which swaps FIRST and
   * LAST.
   */
  Aggregator mirrored() {
    return kind == Kind.FIRST || kind == Kind.LAST
        ? new Aggregator(kind == Kind.FIRST ? Kind.LAST : Kind.FIRST, 0)
        : this;
  }

  /**
   * Returns whether this aggregator ignores timestamps, so that it can also combine values across
   * series in REDUCE.
   */
  public boolean isReducer() {
    return kind != Kind.FIRST && kind != Kind.LAST && kind != Kind.TWA;
  }
}
