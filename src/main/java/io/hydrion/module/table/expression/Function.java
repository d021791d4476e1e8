package io.hydrion.module.table.expression;

/**
 * The scalar functions. All but {@link #CONCAT} are NULL when an argument is. Integers are computed
 * as I64, floating-point numbers as F64, and decimals as NUMERIC, unless {@link FixedPoint} has
 * rewritten them; overflow and division by zero are errors.
 */
public enum Function {
  ADD,
  SUBTRACT,
  /** Multiplication. For decimals, the result's scale is the sum of the operands' scales. */
  MULTIPLY,
  /** Division of NUMERIC values, or of floats by a constant that is not zero. */
  DIVIDE,
  /** Floating-point division by any other divisor. */
  CHECKED_DIVIDE,
  /** Integer division, truncating towards zero. */
  QUOTIENT,
  MODULO,
  NEGATE,
  ABS,
  /** The sign of a number: -1, 0 or 1. */
  SIGN,
  FLOOR,
  CEIL,
  /**
   * Rounds half away from zero, to a number of decimal places, which only for a NUMERIC need not be
   * constant. A negative number rounds to tens, hundreds and so on.
   */
  ROUND,
  /** Rounds an F64 to a whole number, and halves to the even one. */
  ROUND_EVEN,
  /** Rounds a NUMERIC towards zero, to a number of decimal places. */
  TRUNC,
  /** Gives a NUMERIC a smaller scale, which drops only zeros. See {@link FixedPoint}. */
  WITH_SCALE,
  SQRT,
  EXP,
  LN,
  LOG10,
  /** The logarithm of the second argument, to the base of the first. */
  LOG,
  POWER,
  LOWER,
  UPPER,
  /** Removes the given characters, by default spaces, from both ends of a string. */
  TRIM,
  LTRIM,
  RTRIM,
  /** The length of a string: in characters for TEXT, or in bytes for BYTES. */
  LENGTH,
  /**
   * Extracts a substring. The arguments are a string, a 1-based start position and a number of
   * characters.
   */
  SUBSTRING,
  /** The first n characters of a string; for a negative n, all but the last -n. */
  LEFT,
  /** The last n characters of a string; for a negative n, all but the first -n. */
  RIGHT,
  /** Concatenates strings, treating NULL as an empty string. */
  CONCAT,
  /**
   * Replaces occurrences of a substring. The arguments are a string, the search string and its
   * replacement.
   */
  REPLACE,
  /**
   * Splits a string at a separator, and returns the part with the given 1-based number. A negative
   * number counts from the end.
   */
  SPLIT_PART,
  /**
   * Rewrites a LIKE pattern to use a backslash as its escape character. The arguments are the
   * pattern and its current escape character, or '' for none.
   */
  LIKE_ESCAPE,
  /**
   * Tests whether a string contains a match of a regular expression. Like {@link
   * #REGEXP_FULL_MATCH}, it takes the string, the pattern and options.
   */
  REGEXP_MATCHES,
  REGEXP_FULL_MATCH,
  /**
   * Extracts a capture group. The arguments are a string, a regular expression, the group number
   * and options.
   */
  REGEXP_EXTRACT,
  /**
   * Replaces regular expression matches. The arguments are a string, the pattern, the replacement
   * and options.
   */
  REGEXP_REPLACE,
  /** Casts the argument to the call's result type, giving NULL instead of an error. */
  TRY_CAST,
  /**
   * Returns a float, and lets the operation or cast that computes it underflow to 0, for views of
   * earlier SQL dialects.
   */
  OR_ZERO,
  /** Tests whether a scalar subquery's count of rows is 1. A larger count is an error. */
  SINGLE_ROW,
  /** The 1-based position of the second string in the first, or 0. */
  STRPOS,
  /**
   * Tests whether a string contains a substring. Like {@link #STARTS_WITH} and {@link #ENDS_WITH},
   * it takes the string first and the substring second.
   */
  CONTAINS,
  STARTS_WITH,
  ENDS_WITH,
  /**
   * SQL's LIKE: {@code %} matches any string and {@code _} any character; a backslash escapes
   * either.
   */
  LIKE,
  YEAR,
  QUARTER,
  MONTH,
  DAY,
  DAY_OF_YEAR,
  /** The ISO 8601 week number of a date. */
  WEEK,
  /** The ISO 8601 week-based year of a date. */
  ISO_YEAR,
  /** The day of the week, from 1 (Monday) to 7 (Sunday). */
  DAY_OF_WEEK,
  HOUR,
  MINUTE,
  /** The seconds field of a timestamp, without its fraction. */
  SECOND,
  /** The microseconds since the start of a timestamp's minute. */
  MICROSECOND,
  /** How many whole months pass from one time to another. */
  WHOLE_MONTHS,
  /**
   * Truncates a time to the start of a unit, giving a TIMESTAMP. The arguments are a constant unit
   * such as 'month', and the time.
   */
  DATE_TRUNC,
  /** Adds a number of days to a date or timestamp. */
  ADD_DAYS,
  /**
   * Adds a number of months to a date or timestamp. The day is clamped: a month after January 31 is
   * the last day of February.
   */
  ADD_MONTHS,
  /** Adds microseconds to a date or timestamp. The result is always a TIMESTAMP. */
  ADD_MICROSECONDS;

  /**
   * The option with which {@link #REGEXP_MATCHES} and {@link #REGEXP_REPLACE} follow RE2's rules
   * instead of PostgreSQL's, for views of SQL dialect 1.
   */
  public static final char RE2_OPTION = '2';
}
