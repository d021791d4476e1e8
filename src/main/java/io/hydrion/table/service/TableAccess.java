package io.hydrion.table.service;

import io.hydrion.execution.CommandHandler;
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
  public static boolean isNextChange(Request request, int argument, Entry entry) {
    if (!entry.isTable()) {
      return false;
    }
    byte[] seal = TableLog.sealBefore(entry.bytes(), entry.valueOffset() + entry.valueLength());
    return TableLog.follows(
        seal, request.bytes(), request.offset(argument), request.length(argument));
  }

  /** The size of the decoded copy that queries keep of an existing key; 0 if there is none. */
  public static long decodedBytes(TableService tables, Request request, int key, Entry entry) {
    return entry.isTable()
        ? tables.cachedBytes(
            name(request, key), entry.bytes(), entry.valueOffset(), entry.valueLength())
        : 0;
  }

  /** Whether an existing key holds a table; if not, the error has been replied. */
  static boolean isTable(RespWriter out, Entry entry) {
    if (!entry.isString()) {
      out.error(Errors.WRONG_TYPE);
      return false;
    }
    boolean is = entry.isTable();
    if (!is) {
      out.error(NO_TABLE);
    }
    return is;
  }

  /** The table at a key as it is now; null: there is none, and the error has been replied. */
  static TableService.@Nullable Stored read(
      TableService tables, Request request, RespWriter out, int key) {
    Entry entry = request.key(key);
    if (!request.db().read(entry)) {
      out.error(Errors.NO_SUCH_KEY);
      return null;
    }
    return isTable(out, entry) ? take(tables, request, key, entry) : null;
  }

  /** The key at an argument, to be kept. */
  static DatabaseKey name(Request request, int key) {
    return new DatabaseKey(request.db().index(), new ByteKey(request.copy(key)));
  }

  /** The table that has been found at a key. */
  static TableService.Stored take(TableService tables, Request request, int key, Entry entry) {
    return tables.take(name(request, key), entry.bytes(), entry.valueOffset(), entry.valueLength());
  }

  /** Finishes a command with what its task has returned. */
  interface Finish<T> {
    void run(Request request, RespWriter out, T result);
  }

  /** Lets the client wait for a task on a thread for queries. */
  static <T> void await(
      TableService tables, Request request, Query query, Callable<T> task, Finish<T> finish) {
    CompletableFuture<T> done = new CompletableFuture<>();
    request.await(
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
