package io.hydrion.module.table.format;

import io.hydrion.module.table.data.DatePattern;
import io.hydrion.module.table.data.TableException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The user's options for a CSV file. Those that are null or empty are inferred.
 *
 * @param delimiter one ASCII character, or {@code TAB}
 * @param quote one ASCII character, or {@code NONE}
 * @param skippedLines how many lines come before the table
 * @param nulls the texts that mean NULL
 * @param dateFormat a pattern of strftime
 * @param decimalMark a point or a comma
 */
public record CsvOptions(
    @Nullable String delimiter,
    @Nullable String quote,
    @Nullable Boolean hasHeader,
    @Nullable Long skippedLines,
    List<String> nulls,
    @Nullable String dateFormat,
    @Nullable String decimalMark,
    Set<Flag> flags) {
  public static final CsvOptions NONE =
      new CsvOptions(null, null, null, null, List.of(), null, null, Set.of());

  public static final int NULLS_MAX = 16;

  /** The options without a value. */
  public enum Flag {
    /** Fields that are missing at the end of a line are NULL. */
    PAD,
    /** Spaces around a value are removed, unless they are within its quotes. */
    TRIM,
    /**
     * A program has written the file: it has no title, rows without values count, and numbers have
     * a decimal point and no thousands separators.
     */
    STRICT
  }

  public CsvOptions {
    if (nulls.size() > NULLS_MAX) {
      throw TableException.invalid("up to %d texts may mean NULL", NULLS_MAX);
    } else if (decimalMark != null && !decimalMark.matches("[.,]")) {
      throw TableException.invalid("the decimal mark is a point or a comma");
    } else if (",".equals(decimalMark) && flags.contains(Flag.STRICT)) {
      throw TableException.invalid("a strict file has no decimal comma");
    }
  }

  boolean isStrict() {
    return flags.contains(Flag.STRICT);
  }

  /** Returns the formats that the dates of a column may have. */
  List<DatePattern> datePatterns() {
    return dateFormat == null
        ? DatePattern.COMMON
        : List.of(new DatePattern(dateFormat), DatePattern.ISO);
  }

  /** Returns the arguments of TABLE.LOAD that stand for these options. */
  List<String> arguments() {
    List<String> words = new ArrayList<>();
    BiConsumer<String, @Nullable Object> add =
        (name, value) -> words.addAll(value == null ? List.of() : List.of(name, value.toString()));
    add.accept("DELIMITER", delimiter);
    add.accept("QUOTE", quote);
    add.accept("SKIP", skippedLines);
    nulls.forEach(text -> add.accept("NULL", text));
    add.accept("DATEFORMAT", dateFormat);
    add.accept("DECIMAL", decimalMark);
    if (hasHeader != null) {
      words.add(hasHeader ? "HEADER" : "NOHEADER");
    }
    flags.forEach(flag -> words.add(flag.name()));
    return words;
  }
}
