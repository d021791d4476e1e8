package io.hydrion.module.table.service;

import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.module.table.data.TableException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.store.Entry;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.util.function.Supplier;

/** How TABLE.* commands get at the tables of their keys, and report errors. */
public final class TableAccess {
  private static final String NO_TABLE = "WRONGTYPE Key is not a table";

  private TableAccess() {}

  /** Replies what is wrong with a request. */
  static CommandHandler refusing(CommandHandler handler) {
    return (request, out) -> refusing(() -> handler.handle(request, out));
  }

  /** Runs a step, and turns what is wrong with the request into its error reply. */
  static void refusing(Runnable step) {
    try {
      step.run();
    } catch (TableException e) {
      throw error(e);
    }
  }

  /** As above, for a step with a result. */
  static <T> T computing(Supplier<T> step) {
    try {
      return step.get();
    } catch (TableException e) {
      throw error(e);
    }
  }

  private static CommandError error(TableException e) {
    // Each character of an error is written as one byte.
    return new CommandError("ERR " + Bytes.string(Bytes.utf8(String.valueOf(e.getMessage()))));
  }

  /** The table at an existing key. */
  static TableValue table(Request request, Entry entry) {
    if (entry.isObject()
        && request.db().partition(entry).object(entry) instanceof TableValue table) {
      return table;
    }
    throw new CommandError(entry.isString() ? NO_TABLE : Errors.WRONG_TYPE);
  }

  /** The table at a key, to be read. */
  static TableValue read(Request request, int key) {
    Entry entry = request.key(key);
    if (!request.db().read(entry)) {
      throw new CommandError(Errors.NO_SUCH_KEY);
    }
    return table(request, entry);
  }

  /** The key at an argument, to be kept. */
  static DatabaseKey name(Request request, int key) {
    return new DatabaseKey(request.db().index(), new ByteKey(request.copy(key)));
  }
}
