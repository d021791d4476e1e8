package io.hydrion.module.table.postgres;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.ReplyTooLargeException;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;

/**
 * An error for the client, with its SQLSTATE
 * (https://www.postgresql.org/docs/15/errcodes-appendix.html).
 */
final class PostgresException extends RuntimeException {
  static final String PROTOCOL_VIOLATION = "08P01";
  static final String NOT_SUPPORTED = "0A000";
  static final String NOT_UTF8 = "22021";
  static final String INVALID_SETTING = "22023";
  static final String INVALID_TEXT = "22P02";
  static final String INVALID_BINARY = "22P03";
  static final String BAD_COPY_FORMAT = "22P04";
  static final String READ_ONLY = "25006";
  static final String NO_TRANSACTION = "25P01";
  static final String FAILED_TRANSACTION = "25P02";
  static final String UNKNOWN_STATEMENT = "26000";
  static final String LOGIN_REFUSED = "28000";
  static final String WRONG_PASSWORD = "28P01";
  static final String UNKNOWN_CURSOR = "34000";
  static final String UNKNOWN_SAVEPOINT = "3B001";
  static final String UNKNOWN_DATABASE = "3D000";
  static final String COMPLETION_UNKNOWN = "40003";
  static final String NO_PERMISSION = "42501";
  static final String SYNTAX_ERROR = "42601";
  static final String UNKNOWN_SETTING = "42704";
  static final String DUPLICATE_CURSOR = "42P03";
  static final String DUPLICATE_STATEMENT = "42P05";
  static final String TOO_MANY_CONNECTIONS = "53300";
  static final String LIMIT_EXCEEDED = "54000";
  static final String CANCELLED = "57014";
  static final String UNAVAILABLE = "57P03";

  private static final long serialVersionUID = 1;
  private static final int LENGTH_MAX = 2000;

  private final String state;

  PostgresException(String state, String message) {
    super(Printable.abbreviate(message, LENGTH_MAX), null, false, false);
    this.state = state;
  }

  String state() {
    return state;
  }

  @Override
  public String getMessage() {
    return requireNonNull(super.getMessage());
  }

  /** Converts an expected failure, and rethrows any other. */
  static PostgresException of(RuntimeException failure) {
    return switch (failure) {
      case PostgresException e -> e;
      case TableException e -> ofReply(Bytes.string(Bytes.utf8(e.reply())));
      case NoMemoryException e -> ofReply(NoMemoryException.WORK_ERROR);
      case ReplyTooLargeException e -> ofReply(NoMemoryException.WORK_ERROR);
      default -> throw failure;
    };
  }

  /** Converts a command's error reply, which has one character for each byte. */
  static PostgresException ofReply(String reply) {
    String text = new String(Bytes.of(SqlState.messageOf(reply)), UTF_8);
    return new PostgresException(
        requireNonNullElse(SqlState.codeOf(reply), stateOfCoreError(reply)),
        text.replaceFirst("^ERR ", ""));
  }

  private static String stateOfCoreError(String reply) {
    return switch (reply.split(" ", 2)[0]) {
      case "NOPERM", "NOAUTH" -> NO_PERMISSION;
      case "READONLY" -> READ_ONLY;
      case "CROSSSLOT" -> NOT_SUPPORTED;
      case "TIMEOUT" -> CANCELLED;
      case "INDOUBT", "UNCONFIRMED" -> COMPLETION_UNKNOWN;
      case "LOADING", "BUSY", "CLUSTERDOWN", "MASTERDOWN", "TRYAGAIN", "NOREPLICAS" -> UNAVAILABLE;
      case "MOVED" -> "40001"; // serialization_failure: the slot has moved, so try again
      case "WRONGTYPE" -> "42809"; // wrong_object_type
      case "BUSYKEY" -> "42P07"; // duplicate_table
      case "OOM" -> "53200"; // out_of_memory
      case "RATELIMIT" -> "53400"; // configuration_limit_exceeded
      case "MISCONF" -> "58030"; // io_error
      default -> {
        if (reply.equals(Errors.NO_SUCH_KEY)) {
          yield SqlState.UNDEFINED_TABLE.code();
        }
        yield reply.equals(BudgetException.cancelled().getMessage()) ? CANCELLED : "42000";
      }
    };
  }
}
