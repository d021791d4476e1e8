package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.data.SqlState;

/**
 * Numbers the placeholders of one statement, which are either all {@code ?} or all like {@code $1}.
 */
public final class Placeholders {
  /** The highest {@code $n}, which is the limit of PostgreSQL's protocol. */
  public static final int NUMBER_MAX = 65_535;

  private int count;
  private boolean areNumbered;

  /**
   * Returns the index, from 0, of the parameter that the statement's next placeholder refers to.
   */
  public int index(String placeholder) {
    boolean isNumbered = !placeholder.equals("?");
    if (count > 0 && isNumbered != areNumbered) {
      throw SqlState.SYNTAX_ERROR.error("a statement can't have both ? and $1 as placeholders");
    }
    areNumbered = isNumbered;
    int number =
        !isNumbered
            ? count + 1
            : placeholder.length() > 9 ? 0 : Integer.parseInt(placeholder.substring(1));
    if (number < 1 || number > NUMBER_MAX) {
      throw SqlState.SYNTAX_ERROR.error("parameters are numbered from 1 to %d", NUMBER_MAX);
    }
    count = Math.max(count, number);
    return number - 1;
  }

  /** Returns the number of parameters that the placeholders so far need. */
  public int count() {
    return count;
  }
}
