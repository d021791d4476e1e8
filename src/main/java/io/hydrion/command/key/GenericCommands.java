package io.hydrion.command.key;

import static io.hydrion.config.Directives.LAZYFREE_LAZY_USER_DEL;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;
import static io.hydrion.protocol.spec.CommandFlags.FOLLOWS_LINKS;

import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.DatabaseSpec;
import io.hydrion.protocol.spec.ScatterPolicy.Merge;
import io.hydrion.protocol.spec.ScatterPolicy.Target;
import io.hydrion.store.Entry;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Partition;
import io.hydrion.store.Stores;
import io.hydrion.store.ValueType;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Commands for keys of any type, such as DEL, EXISTS, RENAME, COPY and MOVE. */
public final class GenericCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("COPY", -3, "generic", "6.2.0", WRITE | DENYOOM)
              .syntax("source destination [DB destination-db] [REPLACE]")
              .keys(1, 1, 1, "RO ACCESS")
              .keys(2, 2, 1, "OW UPDATE")
              .databases(new DatabaseSpec.Keyword("db", 3))
              .complexity("O(N), N = elements of the value; O(1) for a string")
              .summary("Copies a value to another key.")
              .event("copy_to")
              .sizeAfter((call, size) -> size.applyAsLong(1))
              .run(GenericCommands::copy),
          row("DEL", -2, "generic", "1.0.0", WRITE, "key [key ...]")
              .keys(1, -1, 1, "RM DELETE")
              .tips("request_policy:multi_shard", "response_policy:agg_sum")
              .ignoresValues()
              .scatter(Target.KEY_OWNERS, Merge.SUM)
              .complexity(
                  "O(N), N = keys, plus the number of elements of each value that is not a string")
              .summary("Deletes keys.")
              .run(
                  (request, out) ->
                      delete(request, out, request.settings().get(LAZYFREE_LAZY_USER_DEL))),
          row("EXISTS", -2, "generic", "1.0.0", READONLY | FAST, "key [key ...]")
              .keys(1, -1, 1, "RO")
              .tips("request_policy:multi_shard", "response_policy:agg_sum")
              .ignoresValues()
              .scatter(Target.KEY_OWNERS, Merge.SUM)
              .complexity("O(N), N = keys")
              .summary("Counts how many of the given keys exist.")
              .history("3.0.3", "takes several keys")
              .run(GenericCommands::exists),
          row("MOVE", 3, "generic", "1.0.0", WRITE | FAST, "key db")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .databases(new DatabaseSpec.Range(2, 2))
              .complexity("O(1)")
              .summary("Moves a key to another database.")
              .event("move_to")
              .run(GenericCommands::move),
          row("RENAME", 3, "generic", "1.0.0", WRITE | FOLLOWS_LINKS, "key newkey")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .keys(2, 2, 1, "OW UPDATE")
              .trait(CommandTrait.GROWS_WITHOUT_DENYOOM)
              .complexity("O(1)")
              .summary("Renames a key, replacing any key that has the new name.")
              .event("rename_to")
              .run(GenericCommands::rename),
          row("RENAMENX", 3, "generic", "1.0.0", WRITE | FAST | FOLLOWS_LINKS, "key newkey")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .keys(2, 2, 1, "OW INSERT")
              .trait(CommandTrait.GROWS_WITHOUT_DENYOOM)
              .complexity("O(1)")
              .summary("Renames a key unless the new name is taken.")
              .history("3.2.0", "old and new name may be the same")
              .event("rename_to")
              .run(GenericCommands::renameIfFree),
          row("TOUCH", -2, "generic", "3.2.1", READONLY | FAST, "key [key ...]")
              .keys(1, -1, 1, "RO")
              .tips("request_policy:multi_shard", "response_policy:agg_sum")
              .ignoresValues()
              .trait(CommandTrait.OVERRIDES_NO_TOUCH)
              .scatter(Target.KEY_OWNERS, Merge.SUM)
              .complexity("O(N), N = keys")
              .trait(CommandTrait.HAS_SIDE_EFFECTS)
              .summary("Updates the last access time of keys and counts those that exist.")
              .run(GenericCommands::touch),
          row("TYPE", 2, "generic", "1.0.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO")
              .ignoresValues()
              .complexity("O(1)")
              .summary("Returns the type of a value.")
              .run(GenericCommands::type),
          row("UNLINK", -2, "generic", "4.0.0", WRITE | FAST, "key [key ...]")
              .keys(1, -1, 1, "RM DELETE")
              .tips("request_policy:multi_shard", "response_policy:agg_sum")
              .ignoresValues()
              .scatter(Target.KEY_OWNERS, Merge.SUM)
              .complexity("O(1) per key, and O(N) in the background, N = elements")
              .summary("Deletes keys and frees large values in the background.")
              .event("del")
              .run((request, out) -> delete(request, out, true)));

  private static final int NAME_MAX = 128;

  private GenericCommands() {}

  private static void copy(Request request, RespWriter out) {
    Database db = request.db();
    int from = db.index();
    int to = from;
    boolean replace = false;
    for (int i = 3; i < request.argc(); i++) {
      if (request.is(i, "replace")) {
        replace = true;
      } else if (request.is(i, "db") && i + 1 < request.argc()) {
        to = databaseAt(request, ++i);
      } else {
        throw new CommandError(Errors.SYNTAX);
      }
    }
    if (from == to && isSameKey(request, 1, 2)) {
      throw new CommandError(Errors.SAME_OBJECT);
    }
    requireTarget(request, from, to);
    Entry source = request.key(1);
    if (!db.read(source)) {
      out.integer(0);
      return;
    }
    Entry copy = request.otherKey(2);
    db.select(to);
    boolean isFree = !db.write(copy) || replace;
    if (isFree) {
      if (from == to) {
        // Look up the source key again: the destination's lookup may have deleted an expired key,
        // which can move other keys in memory.
        reread(db, source);
      }
      ValueType old = Database.typeOf(copy);
      long expireAt = source.expireAt();
      boolean changesBlessing = source.isBlessed() != (copy.exists() && copy.isBlessed());
      db.select(from);
      RdbOutput payload = payloadForLog(request, source);
      db.select(to);
      db.storeCopy(copy, from, source);
      db.signals().changed(copy, KeyspaceEvents.GENERIC, "copy_to");
      db.signals().overwritten(copy, old);
      if (payload != null) {
        Effects effect = request.worker().effects().named().begin(to, 6).word("RESTORE");
        effect.argument(request, 2).number(expireAt == Partition.NEVER ? 0 : expireAt);
        effect.bytes(payload.array(), 0, payload.size()).word("REPLACE").word("ABSTTL");
        payload.release();
        if (changesBlessing) {
          request.propagation().blessingEffect(2, copy.isBlessed());
        }
      }
    }
    db.select(from);
    out.integer(isFree ? 1 : 0);
  }

  /**
   * Returns the DUMP payload if COPY must be propagated as RESTORE, and reserves memory for
   * propagating it. Otherwise returns null.
   */
  private static @Nullable RdbOutput payloadForLog(Request request, Entry source) {
    Effects effects = request.worker().effects();
    if (!effects.isKept()
        || request.isReplaying()
        || !source.isObject()
        || !request.db().partition(source).object(source).isCopiedByRestore()) {
      return null;
    }
    RdbOutput payload = DumpCommands.payload(request, source);
    effects.requireRoom((long) payload.size() + request.length(2));
    return payload;
  }

  /**
   * Checks that keys may be moved or copied between two databases. Both or neither must be
   * persisted, or the append log could not be replayed.
   */
  public static void requireCompatible(Request request, int from, int to) {
    Stores stores = request.keyspace().stores();
    if (stores.options(from).persists() != stores.options(to).persists()) {
      throw new CommandError("ERR only one of the stores is persisted: use DUMP and RESTORE");
    }
    stores.share(from, to);
  }

  /**
   * Checks that a key may be moved or copied to the target database. Besides being compatible, a
   * full target store must be able to evict.
   */
  private static void requireTarget(Request request, int from, int to) {
    requireCompatible(request, from, to);
    NamedStore target = request.keyspace().stores().of(to);
    if (from == to || target == null || request.isReplaying()) {
      return;
    }
    String error = target.refusal();
    if (error != null) {
      throw new CommandError(error);
    } else if (target.isOverrun()) {
      throw new CommandError(Errors.OUT_OF_MEMORY);
    }
  }

  /** Whether SELECT and MOVE are refused, as in Redis Cluster. */
  public static boolean isClusterOfOneDatabase(Request request) {
    return request.settings().isSharded() && request.keyspace().stores().isSingle();
  }

  /** Parses an argument as a database number or a store name, and returns the database number. */
  public static int databaseAt(Request request, int i) {
    NamedStore store =
        !request.isLong(i) ? request.keyspace().stores().find(request.text(i, NAME_MAX)) : null;
    if (store != null) {
      return store.database();
    }
    long index = request.integer(i);
    if (index != (int) index) {
      throw new CommandError(Errors.NOT_INT);
    }
    if (!request.keyspace().stores().exists(index)) {
      throw new CommandError(Errors.DB_INDEX);
    }
    return (int) index;
  }

  private static boolean isSameKey(Request request, int i, int j) {
    return request.length(i) == request.length(j)
        && Bytes.equal(
            request.bytes(i),
            request.offset(i),
            request.bytes(j),
            request.offset(j),
            request.length(i));
  }

  /** Looks up an existing key again, after its partition may have changed. */
  private static void reread(Database db, Entry entry) {
    boolean found = db.peek(entry);
    assert found;
  }

  private static void delete(Request request, RespWriter out, boolean lazily) {
    long deleted = 0;
    for (int i = 1; i < request.argc(); i++) {
      Entry entry = request.key(i);
      if (request.db().peekToDelete(entry)) {
        request.db().signals().countLazyFree(entry, lazily);
        request.db().delete(entry, "del");
        deleted++;
      } else {
        request.db().deleteMissing(entry);
      }
    }
    out.integer(deleted);
  }

  private static void exists(Request request, RespWriter out) {
    long found = 0;
    for (int i = 1; i < request.argc(); i++) {
      found += request.db().readQuietly(request.key(i)) ? 1 : 0;
    }
    out.integer(found);
  }

  /**
   * Implements MOVE. One lock is enough, because a key has the same slot, and so the same shard, in
   * every database.
   */
  private static void move(Request request, RespWriter out) {
    if (isClusterOfOneDatabase(request)) {
      throw new CommandError("ERR MOVE is not allowed in cluster mode");
    }
    int to = databaseAt(request, 2);
    Database db = request.db();
    int from = db.index();
    if (from == to) {
      throw new CommandError(Errors.SAME_OBJECT);
    }
    requireTarget(request, from, to);
    Entry source = request.key(1);
    if (!db.write(source)) {
      out.integer(0);
      return;
    }
    Authorization.requireLinkedKeys(request, db.partition(source), source);
    Entry moved = request.otherKey(1);
    db.select(to);
    boolean isFree = !db.write(moved);
    if (isFree) {
      db.storeMoved(moved, from, source);
      db.select(from);
      db.delete(source, "move_from");
      db.select(to);
      db.signals().signalChange(moved, KeyspaceEvents.GENERIC, "move_to");
    }
    db.select(from);
    out.integer(isFree ? 1 : 0);
  }

  private static void rename(Request request, RespWriter out) {
    if (!request.db().write(request.key(1))) {
      throw new CommandError(Errors.NO_SUCH_KEY);
    }
    if (!isSameKey(request, 1, 2)) {
      Entry renamed = request.otherKey(2);
      request.db().write(renamed);
      rename(request, renamed);
    }
    out.ok();
  }

  private static void renameIfFree(Request request, RespWriter out) {
    if (!request.db().write(request.key(1))) {
      throw new CommandError(Errors.NO_SUCH_KEY);
    }
    Entry renamed = request.otherKey(2);
    boolean isFree = !isSameKey(request, 1, 2) && !request.db().write(renamed);
    if (isFree) {
      rename(request, renamed);
    }
    out.integer(isFree ? 1 : 0);
  }

  /**
   * Renames a key. The value is stored under the new name before the old name is deleted, so that
   * running out of memory loses nothing.
   */
  private static void rename(Request request, Entry renamed) {
    Database db = request.db();
    Entry source = request.key(1);
    reread(db, source);
    ObjectValue value = source.isObject() ? db.partition(source).object(source) : null;
    Map<ByteKey, ObjectValue> partners = Map.of();
    if (value != null && !value.links().isEmpty()) {
      partners = partners(request, value);
      // Look up the source and destination again, because the lookups of the linked keys may have
      // moved both in memory.
      db.write(renamed);
      reread(db, source);
    }
    ValueType old = Database.typeOf(renamed);
    db.storeMoved(renamed, db.index(), source);
    if (value != null) {
      relink(request, value, partners);
    }
    reread(db, source);
    db.delete(source, "rename_from");
    db.signals().signalChange(renamed, KeyspaceEvents.GENERIC, "rename_to");
    db.signals().overwritten(renamed, old);
  }

  /**
   * Returns the values that link back to the key being renamed, such as a time series' compactions,
   * except for a value that the rename overwrites.
   */
  private static Map<ByteKey, ObjectValue> partners(Request request, ObjectValue value) {
    ByteKey from = new ByteKey(request.copy(1));
    ByteKey to = new ByteKey(request.copy(2));
    Map<ByteKey, ObjectValue> partners = new HashMap<>();
    for (ByteKey name : value.links()) {
      Entry entry = request.locks().linkedKey(name);
      if (!name.equals(to) && !name.equals(from) && request.db().peek(entry) && entry.isObject()) {
        ObjectValue partner = request.db().partition(entry).object(entry);
        if (partner.links().contains(from)) {
          partners.put(name, partner);
        }
      }
    }
    return partners;
  }

  /** Updates the back links to a renamed value, and removes its links that are not mutual. */
  private static void relink(
      Request request, ObjectValue value, Map<ByteKey, ObjectValue> partners) {
    for (ByteKey name : value.links()) {
      ObjectValue partner = partners.get(name);
      if (partner != null) {
        partner.relink(new ByteKey(request.copy(1)), new ByteKey(request.copy(2)));
        recount(request, request.locks().linkedKey(name));
      } else {
        value.relink(name, null);
        recount(request, request.key(2, new Entry()));
      }
    }
  }

  private static void recount(Request request, Entry entry) {
    reread(request.db(), entry);
    request.db().partition(entry).recountObject(entry);
    request.db().signals().changedSilently(entry);
  }

  private static void touch(Request request, RespWriter out) {
    long found = 0;
    for (int i = 1; i < request.argc(); i++) {
      found += request.db().read(request.key(i)) ? 1 : 0;
    }
    out.integer(found);
  }

  private static void type(Request request, RespWriter out) {
    Entry entry = request.key(1);
    out.simple(request.db().readQuietly(entry) ? entry.typeName() : "none");
  }
}
