package io.hydrion.module.table.expression;

/**
 * The scalar functions. All but {@link #CONCAT} are NULL when an argument is. Integers are computed
 * as I64, floating-point numbers as F64, decimals with 18 digits; overflow is an error, and
 * division by zero is NULL.
 */
public enum Function {
  ADD,
  SUBTRACT,
  /** For decimals, the result's scale is the sum of the operands' scales. */
  MULTIPLY,
  /** Always F64. */
  DIVIDE,
  /** Integer division, truncating towards zero. */
  QUOTIENT,
  MODULO,
  NEGATE,
  ABS,
  /** -1, 0 or 1. */
  SIGN,
  FLOOR,
  CEIL,
  /** To a constant number of digits after the point (-1: to tens), halves away from zero. */
  ROUND,
  SQRT,
  EXP,
  LN,
  LOG10,
  POWER,
  LOWER,
  UPPER,
  /** Takes a string and the characters to drop from its ends, by default a blank. */
  TRIM,
  LTRIM,
  RTRIM,
  /** In characters, or in bytes for BYTES. */
  LENGTH,
  /** Takes a string, a 1-based start position and a number of characters. */
  SUBSTRING,
  /** The first n characters of a string; for a negative n, all but the last -n. */
  LEFT,
  /** The last n characters of a string; for a negative n, all but the first -n. */
  RIGHT,
  /** A NULL counts as an empty text. */
  CONCAT,
  /** Takes a string, a search string and its replacement. */
  REPLACE,
  /** Takes a string, a separator and a 1-based number; a negative one counts from the end. */
  SPLIT_PART,
  /**
   * Takes a pattern of LIKE and its escape character or ''; gives one whose escape is a backslash.
   */
  LIKE_ESCAPE,
  /** Takes a string, a regular expression and options, as does the next function. */
  REGEXP_MATCHES,
  REGEXP_FULL_MATCH,
  /** Takes a string, a regular expression, the number of a group, and options. */
  REGEXP_EXTRACT,
  /** Takes a string, a regular expression, a replacement and options. */
  REGEXP_REPLACE,
  /** A cast to the type of the call that is NULL where a cast would fail. */
  TRY_CAST,
  /** A written cast of a text to the type of the call: see {@link Casts#parse}. */
  PARSE,
  /** The 1-based position of the second string in the first, or 0. */
  STRPOS,
  /** Takes a string and what to look for in it, as do the following functions. */
  CONTAINS,
  STARTS_WITH,
  ENDS_WITH,
  /** {@code %} matches any string and {@code _} any character; a backslash escapes either. */
  LIKE,
  YEAR,
  QUARTER,
  MONTH,
  DAY,
  DAY_OF_YEAR,
  /** The week of ISO 8601. */
  WEEK,
  /** The year to which that week belongs. */
  ISO_YEAR,
  /** Monday is 1. */
  DAY_OF_WEEK,
  HOUR,
  MINUTE,
  /** Whole seconds. */
  SECOND,
  /** Since the start of the minute. */
  MICROSECOND,
  /** How many whole months pass from one time to another. */
  WHOLE_MONTHS,
  /**
   * Takes a constant unit such as 'month' and a time; gives the TIMESTAMP at which that unit began.
   */
  DATE_TRUNC,
  /** Takes a date or timestamp and a number of days; the next function is analogous. */
  ADD_DAYS,
  /** Clamps the day: a month after January 31 is the last day of February. */
  ADD_MONTHS,
  /** Always a TIMESTAMP. */
  ADD_MICROSECONDS
}
