package io.hydrion.module.table.data;

import io.hydrion.util.Bytes;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A date format in strftime notation. When parsing, a time of day may always follow the date. */
public final class DatePattern {

  public static final DatePattern ISO = new DatePattern("%Y-%m-%d");

  /**
   * The date formats tried by auto-detection. None has a two-digit year, because its century would
   * be a guess.
   */
  public static final List<DatePattern> COMMON =
      Stream.of(
              "%Y-%m-%d",
              "%Y/%m/%d",
              "%d/%m/%Y",
              "%m/%d/%Y",
              "%d.%m.%Y",
              "%d-%m-%Y",
              "%m-%d-%Y",
              "%b %d %Y",
              "%b %d, %Y",
              "%d %b %Y",
              "%d-%b-%Y")
          .map(DatePattern::new)
          .toList();

  private static final int LENGTH_MAX = 64;
  private static final Pattern SQL_PATTERN =
      Pattern.compile("(?:%-?[ymdjHIMS]|%[YbBaApfgz%]|[^%])++");

  private final String pattern;

  public DatePattern(String pattern) {
    if (pattern.length() > LENGTH_MAX
        || !pattern.matches("(%[YymdbBHIMSpz]|[ -$&-~])*")
        || !pattern.matches(".*%[Yy].*")) {
      throw TableException.invalid(
          "a date format has a year, and is made of %%Y %%y %%m %%b %%B %%d %%H %%I %%M %%S %%p"
              + " %%z");
    }
    this.pattern = pattern;
  }

  /** Parses a date or timestamp, or returns null if it does not match this format. */
  public @Nullable ParsedTime parse(byte[] text, int start, int length) {
    return TimeParser.parse(text, start, length, pattern);
  }

  /**
   * Parses text like DuckDB's {@code strptime}: only the pattern's fields are accepted, a blank
   * matches any amount of whitespace, and leading zeros are optional.
   *
   * @return null if the text does not match
   */
  public static @Nullable ParsedTime strptime(byte[] text, byte[] pattern) {
    String fields = Bytes.string(pattern, 0, pattern.length);
    if (pattern.length > LENGTH_MAX || !SQL_PATTERN.matcher(fields).matches()) {
      throw TableException.invalid(
          "a format of STRPTIME has up to %d bytes, and the fields %%Y %%y %%m %%b %%B %%d %%j %%a"
              + " %%A %%H %%I %%p %%M %%S %%f %%g %%z",
          LENGTH_MAX);
    }
    return TimeParser.strptime(text, fields);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof DatePattern that && pattern.equals(that.pattern);
  }

  @Override
  public int hashCode() {
    return pattern.hashCode();
  }

  @Override
  public String toString() {
    return pattern;
  }
}
