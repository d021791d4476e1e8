package io.hydrion.module.table.postgres;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The value of the option TRANSACTION, with which a command runs in an SQL transaction. The port
 * counts a transaction's changes, and each command first undoes those after {@code step}. So
 * ROLLBACK TO needs no command, and also undoes a change whose reply was lost.
 *
 * @param id random, because the port may not notice a failover
 * @param step the number of changes that are in effect
 * @param savepoint the highest step below that to which the transaction may still return, or 0
 * @param hasSnapshot whether the transaction has begun with TABLE.BEGIN
 */
public record TransactionTicket(long id, long step, long savepoint, boolean hasSnapshot) {
  public static final String OPTION = "TRANSACTION";
  public static final int LENGTH_MAX = 64;

  private static final Pattern TEXT = Pattern.compile("(\\d{1,18}):(\\d{1,18}):(\\d{1,18}):([01])");

  /** Reads the result of {@link #toString}, or throws a {@link TableException}. */
  public static TransactionTicket parse(String text) {
    Matcher parts = TEXT.matcher(text);
    if (!parts.matches()) {
      throw TableException.invalid("syntax error: this is not the ticket of a transaction");
    }
    return new TransactionTicket(
        Long.parseLong(parts.group(1)),
        Long.parseLong(parts.group(2)),
        Long.parseLong(parts.group(3)),
        parts.group(4).equals("1"));
  }

  /**
   * Returns the error for a change of a view, which all nodes of a sharded cluster must agree on.
   */
  public static TableException noViews() {
    return SqlState.ACTIVE_SQL_TRANSACTION.error(
        "the views of a sharded cluster cannot be changed in a transaction: turn on autocommit");
  }

  @Override
  public String toString() {
    return id + ":" + step + ":" + savepoint + ":" + (hasSnapshot ? 1 : 0);
  }
}
