package io.hydrion.command.hash;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.execution.WriteChecks;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.hash.HashValue;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The expiry of hash fields, as in Redis 7.4 and later, and related commands. */
public final class HashExpiryCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("HEXPIRE", -6, "hash", "7.4.0", WRITE | FAST)
              .syntax(
                  "key seconds [NX | XX | GT | LT] fields=<FIELDS numfields:integer field [field"
                      + " ...]>")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = fields given")
              .summary("Sets the time to live of hash fields in seconds.")
              .run(HashExpiryCommands::expire),
          row("HEXPIREAT", -6, "hash", "7.4.0", WRITE | FAST)
              .syntax(
                  "key unix-time-seconds [NX | XX | GT | LT] fields=<FIELDS numfields:integer field"
                      + " [field ...]>")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = fields given")
              .summary("Sets the Unix time in seconds at which hash fields expire.")
              .event("hexpire")
              .run((request, out) -> expire(request, out, FieldOptions.Unit.EXAT)),
          row("HEXPIRETIME", -5, "hash", "7.4.0", READONLY | FAST)
              .syntax("key fields=<FIELDS numfields:integer field [field ...]>")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = fields given")
              .summary("Returns the Unix times in seconds at which hash fields expire.")
              .run((request, out) -> replyTimes(request, out, 0, 1000)),
          row("HGETDEL", -5, "hash", "8.0.0", WRITE | FAST)
              .syntax("key fields=<FIELDS numfields:integer field [field ...]>")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .complexity("O(N), N = fields given")
              .summary("Reads fields of a hash and deletes them.")
              .event("hdel")
              .run(HashExpiryCommands::getAndDelete),
          row("HGETEX", -5, "hash", "8.0.0", WRITE | FAST)
              .syntax(
                  "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT"
                      + " unix-time-milliseconds | PERSIST] fields=<FIELDS numfields:integer field"
                      + " [field ...]>")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(N), N = fields given")
              .summary("Reads fields of a hash and sets or removes their expiry.")
              .event("hexpire")
              .run(HashExpiryCommands::getAndExpire),
          row("HPERSIST", -5, "hash", "7.4.0", WRITE | FAST)
              .syntax("key fields=<FIELDS numfields:integer field [field ...]>")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = fields given")
              .summary("Removes the expiry of hash fields.")
              .run(HashExpiryCommands::persist),
          row("HPEXPIRE", -6, "hash", "7.4.0", WRITE | FAST)
              .syntax(
                  "key milliseconds [NX | XX | GT | LT] fields=<FIELDS numfields:integer field"
                      + " [field ...]>")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = fields given")
              .summary("Sets the time to live of hash fields in milliseconds.")
              .event("hexpire")
              .run((request, out) -> expire(request, out, FieldOptions.Unit.PX)),
          row("HPEXPIREAT", -6, "hash", "7.4.0", WRITE | FAST)
              .syntax(
                  "key unix-time-milliseconds [NX | XX | GT | LT] fields=<FIELDS numfields:integer"
                      + " field [field ...]>")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = fields given")
              .summary("Sets the Unix time in milliseconds at which hash fields expire.")
              .event("hexpire")
              .run((request, out) -> expire(request, out, FieldOptions.Unit.PXAT)),
          row("HPEXPIRETIME", -5, "hash", "7.4.0", READONLY | FAST)
              .syntax("key fields=<FIELDS numfields:integer field [field ...]>")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = fields given")
              .summary("Returns the Unix times in milliseconds at which hash fields expire.")
              .run((request, out) -> replyTimes(request, out, 0, 1)),
          row("HPTTL", -5, "hash", "7.4.0", READONLY | FAST)
              .syntax("key fields=<FIELDS numfields:integer field [field ...]>")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output")
              .complexity("O(N), N = fields given")
              .summary("Returns the remaining time to live of hash fields in milliseconds.")
              .run((request, out) -> replyTimes(request, out, request.now(), 1)),
          row("HSETEX", -6, "hash", "8.0.0", WRITE | DENYOOM | FAST)
              .syntax(
                  "key key-condition=[NX | XX]^9.0.0 fields-condition=[FNX | FXX] [EX seconds | PX"
                      + " milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds |"
                      + " KEEPTTL] fields=<FIELDS numfields:integer data=<field value> [...]>")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = fields given")
              .summary("Sets fields of a hash, optionally under a condition or with an expiry.")
              .history("9.0.0", "options NX and XX, of Valkey")
              .event("hset")
              .run(HashExpiryCommands::setAndExpire),
          row("HTTL", -5, "hash", "7.4.0", READONLY | FAST)
              .syntax("key fields=<FIELDS numfields:integer field [field ...]>")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output")
              .complexity("O(N), N = fields given")
              .summary("Returns the remaining time to live of hash fields in seconds.")
              .run((request, out) -> replyTimes(request, out, request.now(), 1000)));

  /** The per-field reply codes of HEXPIRE and related commands. */
  private static final int FIELD_MISSING = -2;

  private static final int NO_EXPIRY = -1;
  private static final int REFUSED = 0;
  private static final int DONE = 1;
  private static final int DELETED = 2;

  private static final String NOT_POSITIVE = "ERR Number of fields must be a positive integer";

  private HashExpiryCommands() {}

  private static void expire(Request request, RespWriter out) {
    expire(request, out, FieldOptions.Unit.EX);
  }

  private static void expire(Request request, RespWriter out, FieldOptions.Unit unit) {
    Entry entry = request.key(1);
    boolean found = request.db().write(entry);
    Database.require(entry, ValueType.HASH);
    long at = FieldOptions.time(request, 2, unit);
    FieldOptions.Condition condition = FieldOptions.condition(request, 3);
    int from = condition == FieldOptions.Condition.NONE ? 3 : 4;
    int first =
        FieldOptions.fields(request, from, "ERR Parameter `numFields` should be greater than 0");
    HashValue hash = open(request, out, entry, found, first);
    if (hash == null) {
      return;
    }
    ChangedFields updated = new ChangedFields(request);
    int deleted = 0;
    for (int i = first; i < request.argc(); i++) {
      int result = setExpiry(request, hash, i, at, condition);
      if (result == DONE) {
        updated.add(i);
      }
      deleted += result == DELETED ? 1 : 0;
      out.integer(result);
    }
    String event = deleted > 0 ? "hdel" : "hexpire";
    request.db().signals().changedFields(entry, hash, updated.count + deleted, event, null);
    if (updated.count > 0) {
      Effects effect = updated.effect("HPEXPIREAT", from - 1).number(at);
      updated.name(effect.arguments(request, 3, from));
    }
  }

  /** Collects the hash fields that a command has changed, so that only those are propagated. */
  private static final class ChangedFields {
    private final Request request;
    private final @Nullable IntArrayList arguments;
    int count;

    ChangedFields(Request request) {
      this.request = request;
      arguments = request.propagation().isLogged() ? new IntArrayList() : null;
    }

    void add(int argument) {
      count++;
      request.db().signals().changesField(argument);
      if (arguments != null) {
        arguments.add(argument);
      }
    }

    /**
     * Starts the command to propagate for this key. {@code more} is the number of its arguments
     * before FIELDS, including the key.
     */
    Effects effect(String name, int more) {
      return request.propagation().effect(1 + more + 2 + count).word(name).argument(request, 1);
    }

    /** Appends {@code FIELDS}, the count and the changed fields to the propagated command. */
    void name(Effects effect) {
      effect.word("FIELDS").number(count);
      for (int k = 0; arguments != null && k < count; k++) {
        effect.argument(request, arguments.getInt(k));
      }
    }
  }

  private static void propagateDeletion(Request request, int field) {
    request.db().signals().changesField(field);
    request.propagation().effect(3).word("HDEL").argument(request, 1).argument(request, field);
  }

  /**
   * Starts the array reply with one entry per field, and returns the hash. If the key is missing,
   * completes the reply and returns null.
   */
  private static @Nullable HashValue open(
      Request request, RespWriter out, Entry entry, boolean found, int first) {
    out.array(request.argc() - first);
    if (found) {
      return request.values().hash(entry);
    }
    for (int i = first; i < request.argc(); i++) {
      out.integer(FIELD_MISSING);
    }
    return null;
  }

  /** Sets the expiry time of the field named by argument {@code i}, and returns its reply code. */
  private static int setExpiry(
      Request request, HashValue hash, int i, long at, FieldOptions.Condition condition) {
    if (!HashCommands.findLive(request, hash, i)) {
      return FIELD_MISSING;
    }
    if (!condition.allows(hash.expireAt(), at)) {
      return REFUSED;
    }
    if (request.isPast(at)) {
      hash.removeFound();
      propagateDeletion(request, i);
      return DELETED;
    }
    request.memory().checkName(request.length(i));
    hash.setExpiry(request.buffer(i), request.offset(i), request.length(i), at);
    return DONE;
  }

  /**
   * Replies with the TTL or expiry time of each field.
   *
   * @param base the time to subtract, in ms since the epoch
   * @param unit the unit of the reply, in ms; fractions are rounded up
   */
  private static void replyTimes(Request request, RespWriter out, long base, int unit) {
    Entry entry = request.key(1);
    boolean found = request.db().read(entry);
    Database.require(entry, ValueType.HASH);
    int first = FieldOptions.fields(request, 2, NOT_POSITIVE);
    HashValue hash = open(request, out, entry, found, first);
    for (int i = first; hash != null && i < request.argc(); i++) {
      if (!isLive(request, hash, i)) {
        out.integer(FIELD_MISSING);
      } else if (hash.expireAt() == Partition.NEVER) {
        out.integer(NO_EXPIRY);
      } else {
        out.integer((Math.max(0, hash.expireAt() - base) + unit - 1) / unit);
      }
    }
  }

  /**
   * Whether the field exists and has not expired. Unlike {@link HashCommands#findLive}, this does
   * not remove an expired field.
   */
  private static boolean isLive(Request request, HashValue hash, int i) {
    return hash.find(request.buffer(i), request.offset(i), request.length(i)) && hash.isLive();
  }

  private static void persist(Request request, RespWriter out) {
    Entry entry = request.key(1);
    boolean found = request.db().write(entry);
    Database.require(entry, ValueType.HASH);
    int first = FieldOptions.fields(request, 2, NOT_POSITIVE);
    HashValue hash = open(request, out, entry, found, first);
    if (hash == null) {
      return;
    }
    ChangedFields persisted = new ChangedFields(request);
    for (int i = first; i < request.argc(); i++) {
      if (!isLive(request, hash, i)) {
        out.integer(FIELD_MISSING);
      } else if (hash.expireAt() == Partition.NEVER) {
        out.integer(NO_EXPIRY);
      } else {
        hash.setExpiry(request.buffer(i), request.offset(i), request.length(i), Partition.NEVER);
        persisted.add(i);
        out.integer(DONE);
      }
    }
    request.db().signals().changedFields(entry, hash, persisted.count, "hpersist", null);
    if (persisted.count > 0) {
      persisted.name(persisted.effect("HPERSIST", 1));
    }
  }

  private static void getAndDelete(Request request, RespWriter out) {
    Entry entry = request.key(1);
    boolean found = request.db().write(entry);
    Database.require(entry, ValueType.HASH);
    int first = FieldOptions.fields(request, 2, NOT_POSITIVE);
    HashValue hash = openValues(request, out, entry, found, first);
    if (hash == null) {
      return;
    }
    int deleted = 0;
    for (int i = first; i < request.argc(); i++) {
      if (HashCommands.replyValue(request, out, hash, i)) {
        hash.removeFound();
        request.db().signals().changesField(i);
        deleted++;
      }
    }
    request.db().signals().changedFields(entry, hash, deleted, "hdel", null);
    if (deleted > 0) {
      request
          .propagation()
          .effect(request.argc() - 2)
          .word("HDEL")
          .argument(request, 1)
          .arguments(request, first, request.argc());
    }
  }

  /**
   * Starts the array reply for the fields' values, and returns the hash. If the key is missing,
   * replies with nils and returns null.
   */
  private static @Nullable HashValue openValues(
      Request request, RespWriter out, Entry entry, boolean found, int first) {
    out.array(request.argc() - first);
    if (found) {
      HashValue hash = request.values().hash(entry);
      long bytes = 0;
      for (int i = first; i < request.argc() && out.collects(); i++) {
        boolean isThere = hash.find(request.buffer(i), request.offset(i), request.length(i));
        bytes += RespWriter.bulkBytes(isThere ? hash.valueLength() : 0);
      }
      // Reserve memory for the reply. A repeated field may make the estimate too high, which
      // affects only this client.
      out.expect(bytes);
      return hash;
    }
    for (int i = first; i < request.argc(); i++) {
      out.nil();
    }
    return null;
  }

  private static void getAndExpire(Request request, RespWriter out) {
    Entry entry = request.key(1);
    boolean found = request.db().write(entry);
    Database.require(entry, ValueType.HASH);
    FieldOptions.Unit unit = FieldOptions.unit(request, 2);
    boolean persists = request.is(2, "persist");
    long at = unit == null ? Partition.NEVER : FieldOptions.time(request, 3, unit);
    int first = FieldOptions.fields(request, unit != null ? 4 : persists ? 3 : 2, NOT_POSITIVE);
    HashValue hash = openValues(request, out, entry, found, first);
    if (hash == null) {
      return;
    }
    ChangedFields updated = new ChangedFields(request);
    int deleted = 0;
    for (int i = first; i < request.argc(); i++) {
      if (!HashCommands.replyValue(request, out, hash, i)) {
        continue;
      }
      if (unit != null) {
        boolean stays = setExpiry(request, hash, i, at, FieldOptions.Condition.NONE) == DONE;
        if (stays) {
          updated.add(i);
        }
        deleted += stays ? 0 : 1;
      } else if (persists && hash.expireAt() != Partition.NEVER) {
        hash.setExpiry(request.buffer(i), request.offset(i), request.length(i), Partition.NEVER);
        updated.add(i);
      }
    }
    String event = deleted > 0 ? "hdel" : persists ? "hpersist" : "hexpire";
    request.db().signals().changedFields(entry, hash, updated.count + deleted, event, null);
    if (updated.count > 0) {
      Effects effect =
          persists ? updated.effect("HPERSIST", 1) : updated.effect("HPEXPIREAT", 2).number(at);
      updated.name(effect);
    }
  }

  private static void setAndExpire(Request request, RespWriter out) {
    FieldOptions.OfSet options = new FieldOptions.OfSet();
    options.read(request);
    for (int i = options.first; i < request.argc(); i += 2) {
      request.memory().checkName(request.length(i));
    }
    Entry entry = request.key(1);
    boolean found = request.db().write(entry);
    Database.require(entry, ValueType.HASH);
    if (found ? options.onlyNewKey : options.onlyOldKey || options.onlyOld) {
      out.integer(0);
      return;
    }
    WriteChecks.ofFields(request, entry, options.first);
    HashValue hash = request.values().hash(entry);
    for (int i = options.first; options.keeps && i < request.argc(); i += 2) {
      HashCommands.findLive(request, hash, i); // removes the field if it has expired
    }
    if (!options.allow(request, hash)) {
      request.db().signals().expiredFields(entry, hash);
      out.integer(0);
      return;
    }
    // In the log, the removal of expired fields precedes this command. If no field is left, that
    // deletes the key with its TTL and its blessing there, whereas here the key stays.
    boolean isRecreated = found && hash.isEmpty();
    boolean deletes = request.isPast(options.at);
    String also = deletes ? "hdel" : options.at != Partition.NEVER ? "hexpire" : null;
    for (int i = options.first; i < request.argc(); i += 2) {
      if (deletes) {
        hash.remove(request.buffer(i), request.offset(i), request.length(i));
        propagateDeletion(request, i);
      } else {
        boolean keeps = options.keeps && HashCommands.findLive(request, hash, i);
        HashCommands.put(request, hash, i, i + 1, keeps ? hash.expireAt() : options.at);
        request.db().signals().changesField(i);
      }
    }
    int written = (request.argc() - options.first) / 2;
    request.db().signals().changedFields(entry, hash, written, "hset", also);
    if (!deletes) {
      options.logTo(request, isRecreated);
      if (isRecreated && entry.isBlessed()) {
        request.propagation().blessingEffect(1, true);
      }
      if (isRecreated && entry.hasExpiry()) {
        Effects ttl = request.propagation().effect(3).word("PEXPIREAT");
        ttl.argument(request, 1).number(entry.expireAt());
      }
    }
    out.integer(1);
  }
}
