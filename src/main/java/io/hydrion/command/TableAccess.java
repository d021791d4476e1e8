package io.hydrion.command;

import io.hydrion.engine.Tables;
import io.hydrion.execution.Handler;
import io.hydrion.execution.Request;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.session.DatabaseKey;
import io.hydrion.store.Entry;
import io.hydrion.table.cpu.Query;
import io.hydrion.table.data.TableException;
import io.hydrion.table.format.TableLog;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** How TABLE.* commands get at the tables of their keys, and at threads for queries. */
final class TableAccess {
  private static final String NO_TABLE = "WRONGTYPE Key is not a table";

  private TableAccess() {}

  /** Replies what is wrong with a request. */
  static Handler refusing(Handler handler) {
    return (q, out) -> {
      try {
        handler.handle(q, out);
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
          case INVALID, VALUE, SCHEMA_CHANGED, FORMAT, CANCELLED -> "ERR ";
        };
    // An error is one line, and each of its characters is written as one byte.
    byte[] message = Bytes.utf8(String.valueOf(e.getMessage()));
    return code + Bytes.string(message, 0, message.length).replace('\r', ' ').replace('\n', ' ');
  }

  /**
   * Whether an argument is the next logged change of a table. Tools that copy a log or a
   * replication stream send these with APPEND, as ordinary clients.
   */
  static boolean isNextChange(Request q, int argument, Entry e) {
    if (!e.isTable()) {
      return false;
    }
    byte[] seal = TableLog.sealBefore(e.bytes(), e.valueOffset() + e.valueLength());
    return TableLog.follows(seal, q.bytes(), q.offset(argument), q.length(argument));
  }

  /** The size of the decoded copy that queries keep of an existing key; 0 if there is none. */
  static long decodedBytes(Tables tables, Request q, int key, Entry e) {
    return e.isTable()
        ? tables.cachedBytes(name(q, key), e.bytes(), e.valueOffset(), e.valueLength())
        : 0;
  }

  /** Whether an existing key holds a table; if not, the error has been replied. */
  static boolean isTable(RespWriter out, Entry e) {
    if (!e.isString()) {
      out.error(Errors.WRONG_TYPE);
      return false;
    }
    boolean is = e.isTable();
    if (!is) {
      out.error(NO_TABLE);
    }
    return is;
  }

  /** The table at a key as it is now; null: there is none, and the error has been replied. */
  static Tables.@Nullable Stored read(Tables tables, Request q, RespWriter out, int key) {
    Entry e = q.key(key);
    if (!q.db().read(e)) {
      out.error(Errors.NO_SUCH_KEY);
      return null;
    }
    return isTable(out, e) ? take(tables, q, key, e) : null;
  }

  /** The key at an argument, to be kept. */
  static DatabaseKey name(Request q, int key) {
    return new DatabaseKey(q.db().index(), new ByteKey(q.copy(key)));
  }

  /** The table that has been found at a key. */
  static Tables.Stored take(Tables tables, Request q, int key, Entry e) {
    return tables.take(name(q, key), e.bytes(), e.valueOffset(), e.valueLength());
  }

  /** Finishes a command with what its task has returned. */
  interface Finish<T> {
    void run(Request q, RespWriter out, T result);
  }

  /** Lets the client wait for a task on a thread for queries. */
  static <T> void await(Tables tables, Request q, Query query, Callable<T> task, Finish<T> finish) {
    CompletableFuture<T> done = new CompletableFuture<>();
    q.await(
        () -> {
          try {
            done.complete(tables.run(query, task));
          } catch (TableException e) {
            done.completeExceptionally(e);
          }
        },
        refusing(
            (again, out) -> {
              if (done.isCompletedExceptionally()) {
                throw (TableException) done.exceptionNow();
              }
              finish.run(again, out, done.join());
            }));
  }
}
