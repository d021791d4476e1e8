package io.hydrion.module.table.service;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.migration.TableString;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.security.acl.KeyPermission;
import io.hydrion.store.Entry;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Helpers with which TABLE.* commands look up tables and report errors. */
public final class TableAccess {
  private static final String NO_TABLE = "WRONGTYPE Key is not a table";

  private TableAccess() {}

  /** Wraps a command handler so that a {@link TableException} becomes an error reply. */
  static CommandHandler refusing(CommandHandler handler) {
    return (request, out) -> refusing(() -> handler.handle(request, out));
  }

  /** Runs an action, converting a {@link TableException} into a command error. */
  static void refusing(Runnable step) {
    try {
      step.run();
    } catch (TableException e) {
      throw error(e);
    }
  }

  /** Computes a result, converting a {@link TableException} into a command error. */
  static <T> T computing(Supplier<T> step) {
    try {
      return step.get();
    } catch (TableException e) {
      throw error(e);
    }
  }

  static CommandError error(TableException e) {
    // Encode the message as UTF-8, because error replies are written with one byte per char.
    return new CommandError(Bytes.string(Bytes.utf8(e.reply())));
  }

  /** Checks the permission for a table or view that is not among a command's keys. */
  static void require(KeyPermission permission, String name) {
    Authorization.requireKey(permission, Bytes.utf8(name));
  }

  /**
   * Returns the error for a key that does not exist. It names the key if the command can have
   * several.
   */
  static CommandError missing(Request request, int key) {
    return request.command().hasOneKey()
        ? new CommandError(Errors.NO_SUCH_KEY)
        : error(
            SqlState.UNDEFINED_TABLE.error(
                "relation \"%s\" does not exist",
                new String(Bytes.of(request.text(key, Schema.NAME_MAX)), UTF_8)));
  }

  /** Returns the table at a key that has been looked up, or null if it has none. */
  static @Nullable TableValue find(Request request, Entry entry) {
    return entry.exists() ? TableValue.in(request.db().partition(entry), entry) : null;
  }

  /** The table at an existing key. */
  static TableValue table(Request request, Entry entry) {
    TableValue table = find(request, entry);
    if (table != null) {
      return table;
    }
    if (tableString(entry) != null) {
      throw new CommandError(NO_TABLE + " yet: convert this string with TABLE.OPTIMIZE");
    }
    throw new CommandError(entry.isString() ? NO_TABLE : Errors.WRONG_TYPE);
  }

  /** Returns the value of an existing key if it is a {@link TableString}. */
  static @Nullable ByteBuffer tableString(Entry entry) {
    if (!entry.isString() || !entry.isPlain()) {
      return null;
    }
    ByteBuffer value = entry.bytes().slice(entry.valueOffset(), entry.valueLength());
    return TableString.matches(value) ? value : null;
  }

  /**
   * Returns a copy of a key argument together with its database, which stays valid after the
   * command ends.
   */
  static DatabaseKey name(Request request, int key) {
    return new DatabaseKey(request.db().index(), new ByteKey(request.copy(key)));
  }
}
