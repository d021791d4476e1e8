package io.hydrion.module.timeseries;

import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A function from the samples of a bucket to a value.
 *
 * @param percent from 0 to 100 for a percentile, else 0
 */
public record Aggregator(Kind kind, double percent) {
  private static final Pattern PERCENTILE = Pattern.compile("p\\d{1,3}(\\.\\d{1,6})?");

  /** Redis's aggregators, and our percentile. */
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

    /** Its number in files. */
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

  /** In lower case. */
  public String name() {
    return kind == Kind.PERCENTILE
        ? "p" + BigDecimal.valueOf(percent).stripTrailingZeros().toPlainString()
        : kind.label;
  }

  /** Whether a sample counts. NaN marks a missing value, which most aggregators skip. */
  boolean accepts(double value) {
    return kind == Kind.COUNTALL || Double.isNaN(value) == (kind == Kind.COUNTNAN);
  }

  /** Whether its result is a number of samples. */
  boolean isCount() {
    return kind == Kind.COUNT || kind == Kind.COUNTNAN || kind == Kind.COUNTALL;
  }

  /** The one that gives the same value if the samples come in reverse. */
  Aggregator mirrored() {
    return kind == Kind.FIRST || kind == Kind.LAST
        ? new Aggregator(kind == Kind.FIRST ? Kind.LAST : Kind.FIRST, 0)
        : this;
  }

  /** Whether it needs no times, so that it can also combine the values of several series. */
  public boolean isReducer() {
    return kind != Kind.FIRST && kind != Kind.LAST && kind != Kind.TWA;
  }
}
