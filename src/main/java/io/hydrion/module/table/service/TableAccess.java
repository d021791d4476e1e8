package io.hydrion.module.table.service;

import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.TableException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.store.Entry;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.util.concurrent.Callable;

/** How TABLE.* commands get at the tables of their keys, and at threads for queries. */
public final class TableAccess {
  private static final String NO_TABLE = "WRONGTYPE Key is not a table";

  private TableAccess() {}

  /** Replies what is wrong with a request. */
  static CommandHandler refusing(CommandHandler handler) {
    return (request, out) -> {
      try {
        handler.handle(request, out);
      } catch (TableException e) {
        out.error(error(e));
      }
    };
  }

  private static String error(TableException e) {
    String code =
        switch (e.reason()) {
          case TIMEOUT -> "TIMEOUT ";
          case MEMORY -> "OOM ";
          case REFUSED -> "";
          case INVALID, VALUE, FORMAT, CANCELLED -> "ERR ";
        };
    // An error is one line, and each of its characters is written as one byte.
    byte[] message = Bytes.utf8(String.valueOf(e.getMessage()));
    return code + Bytes.string(message, 0, message.length).replace('\r', ' ').replace('\n', ' ');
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

  /** Finishes a command with what its task has returned. */
  interface Finish<T> {
    void run(Request request, RespWriter out, T result);
  }

  /** Lets the client wait for a task on a thread for queries. */
  static <T> void await(
      TableService tables, Request request, Query query, Callable<T> task, Finish<T> finish) {
    request.memory().reserveToWait();
    // Only queries have movable keys. One with INTO may run as long as any other.
    boolean isChange =
        request.hasFlag(CommandFlags.WRITE) && !request.hasFlag(CommandFlags.MOVABLEKEYS);
    new WaitingTask<>(tables, query, isChange, task, finish).begin(request);
  }
}
