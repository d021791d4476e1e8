package io.hydrion.command.hash;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.ElementScan;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.execution.WriteChecks;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.hash.HashValue;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.LongDouble;
import java.nio.ByteBuffer;
import java.util.List;

/** Hashes: fields and their values. */
public final class HashCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("HDEL", -3, "hash", "2.0.0", WRITE | FAST, "key field [field ...]")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(N), N = fields given")
              .summary("Deletes fields of a hash.")
              .history("2.4.0", "takes several fields")
              .element(2)
              .run(HashCommands::delete),
          row("HEXISTS", 3, "hash", "2.0.0", READONLY | FAST, "key field")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Checks whether a hash has a field.")
              .element(2)
              .run(HashCommands::exists),
          row("HGET", 3, "hash", "2.0.0", READONLY | FAST, "key field")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(1)")
              .summary("Reads a field of a hash.")
              .element(2)
              .run(HashCommands::get),
          row("HGETALL", 2, "hash", "2.0.0", READONLY, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output_order")
              .complexity("O(N), N = fields of the hash")
              .summary("Returns all fields of a hash with their values.")
              .run((request, out) -> list(request, out, true, true)),
          row("HINCRBY", 4, "hash", "2.0.0", WRITE | DENYOOM | FAST, "key field increment")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(1)")
              .summary("Adds an integer to a field of a hash.")
              .element(2)
              .run(HashCommands::increment),
          row("HINCRBYFLOAT", 4, "hash", "2.6.0", WRITE | DENYOOM | FAST)
              .syntax("key field increment:double")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(1)")
              .summary("Adds a floating-point number to a field of a hash.")
              .element(2)
              .run(HashCommands::incrementByFloat),
          row("HKEYS", 2, "hash", "2.0.0", READONLY, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output_order")
              .complexity("O(N), N = fields of the hash")
              .summary("Lists the fields of a hash.")
              .run((request, out) -> list(request, out, true, false)),
          row("HLEN", 2, "hash", "2.0.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Counts the fields of a hash.")
              .run(HashCommands::length),
          row("HMGET", -3, "hash", "2.0.0", READONLY | FAST, "key field [field ...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = fields given")
              .summary("Reads several fields of a hash.")
              .element(2)
              .run(HashCommands::getSeveral),
          row("HMSET", -4, "hash", "2.0.0", WRITE | DENYOOM | FAST)
              .syntax("key field value [field value ...]")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = fields given")
              .summary("Sets fields of a hash.")
              .deprecated("4.0.0", "`HSET` with several fields")
              .event("hset")
              .element(2)
              .run(HashCommands::setSeveral),
          row("HRANDFIELD", -2, "hash", "6.2.0", READONLY, "key options=[count [WITHVALUES]]")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output")
              .complexity("O(N), N = fields returned")
              .summary("Returns random fields of a hash.")
              .run(HashRandom::run),
          row("HSCAN", -3, "hash", "2.8.0", READONLY)
              .syntax("key cursor [MATCH pattern] [COUNT count] [NOVALUES]^7.4.0")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output")
              .complexity("O(1) per call, O(N) for a full iteration, N = fields of the hash")
              .summary("Iterates over the fields of a hash.")
              .history("7.4.0", "option NOVALUES")
              .run(HashCommands::scan),
          row("HSET", -4, "hash", "2.0.0", WRITE | DENYOOM | FAST)
              .syntax("key field value [field value ...]")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N), N = fields given")
              .summary("Sets fields of a hash.")
              .history("4.0.0", "takes several fields with their values")
              .element(2)
              .run(HashCommands::set),
          row("HSETNX", 4, "hash", "2.0.0", WRITE | DENYOOM | FAST, "key field value")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(1)")
              .summary("Sets a field of a hash unless it exists.")
              .event("hset")
              .element(2)
              .run(HashCommands::setIfMissing),
          row("HSTRLEN", 3, "hash", "3.2.0", READONLY | FAST, "key field")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Returns the length of a field's value.")
              .element(2)
              .run(HashCommands::valueLength),
          row("HVALS", 2, "hash", "2.0.0", READONLY, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output_order")
              .complexity("O(N), N = fields of the hash")
              .summary("Returns all values of a hash.")
              .run((request, out) -> list(request, out, false, true)));

  private HashCommands() {}

  private static void delete(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!request.db().write(entry)) {
      out.integer(0);
      return;
    }
    HashValue hash = request.values().hash(entry);
    int deleted = 0;
    for (int i = 2; i < request.argc() && !hash.isEmpty(); i++) {
      if (hash.remove(request.buffer(i), request.offset(i), request.length(i))) {
        request.db().signals().changesField(i);
        deleted++;
      }
    }
    request.db().signals().changedFields(entry, hash, deleted, "hdel", null);
    out.integer(deleted);
  }

  private static void exists(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.integer(0);
      return;
    }
    HashValue hash = request.values().hash(entry);
    out.integer(findLive(request, hash, 2) ? 1 : 0);
    request.db().signals().expiredFields(entry, hash);
  }

  /** Looks up the hash field named by argument {@code i}, treating an expired field as missing. */
  static boolean findLive(Request request, HashValue hash, int i) {
    return hash.findLive(request.buffer(i), request.offset(i), request.length(i));
  }

  /**
   * Opens a hash for a write that depends on the old value of the field in argument 2. If that
   * field has expired, it is removed first. If it was the last one, the key is deleted, so the
   * write makes a new hash without the old one's TTL. The same happens where the log is replayed,
   * because the removal precedes the write there.
   */
  private static HashValue withoutExpired(Request request, Entry entry) {
    HashValue hash = request.values().hash(entry);
    if (!entry.exists() || !entry.hasFieldExpiry()) {
      return hash;
    }
    findLive(request, hash, 2);
    request.db().signals().expiredFields(entry, hash);
    return request.values().hash(entry);
  }

  private static void get(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.nil();
      return;
    }
    HashValue hash = request.values().hash(entry);
    boolean found = replyValue(request, out, hash, 2);
    if (!found) {
      request.db().signals().expiredFields(entry, hash);
    }
  }

  /**
   * Replies with the value of the field named by argument {@code i}, or nil. Returns whether the
   * field exists.
   */
  static boolean replyValue(Request request, RespWriter out, HashValue hash, int i) {
    if (!findLive(request, hash, i)) {
      out.nil();
      return false;
    }
    out.bulk(hash.bytes(), hash.valueOffset(), hash.valueLength());
    return true;
  }

  private static void list(Request request, RespWriter out, boolean fields, boolean values) {
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      head(out, 0, fields && values);
      return;
    }
    HashValue hash = request.values().hash(entry);
    long now = hash.now();
    head(out, hash.liveSize(), fields && values);
    hash.forEach(
        (a, field, fieldLength, value, length, expireAt) -> {
          if (expireAt > now && fields) {
            out.bulk(a, field, fieldLength);
          }
          if (expireAt > now && values) {
            out.bulk(a, value, length);
          }
        });
  }

  private static void head(RespWriter out, long n, boolean isMap) {
    if (isMap) {
      out.map(n);
    } else {
      out.array(n);
    }
  }

  private static void increment(Request request, RespWriter out) {
    if (!request.isLong(3)) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    Entry entry = request.writeKey(1);
    HashValue hash = withoutExpired(request, entry);
    long value = 0;
    long expireAt = Partition.NEVER;
    if (findLive(request, hash, 2)) {
      if (!Buffers.isLong(hash.bytes(), hash.valueOffset(), hash.valueLength())) {
        throw new CommandError("ERR hash value is not an integer");
      }
      value = Buffers.parseLong(hash.bytes(), hash.valueOffset(), hash.valueLength());
      expireAt = hash.expireAt();
    }
    long increment = request.longAt(3);
    long sum = value + increment;
    if (((value ^ sum) & (increment ^ sum)) < 0) {
      throw new CommandError(Errors.OVERFLOW);
    }
    hash.putLong(request.buffer(2), request.offset(2), request.length(2), sum, expireAt);
    request.db().signals().changesField(2);
    request.db().signals().changedFields(entry, hash, 1, "hincrby", null);
    out.integer(sum);
  }

  private static void incrementByFloat(Request request, RespWriter out) {
    LongDouble increment = LongDouble.parse(request.bytes(3), request.offset(3), request.length(3));
    if (increment == null) {
      throw new CommandError(Errors.NOT_FLOAT);
    }
    if (!increment.finite()) {
      throw new CommandError("ERR value is NaN or Infinity");
    }
    Entry entry = request.writeKey(1);
    HashValue hash = withoutExpired(request, entry);
    LongDouble value = LongDouble.ZERO;
    long expireAt = Partition.NEVER;
    if (findLive(request, hash, 2)) {
      value = LongDouble.parse(hash.bytes(), hash.valueOffset(), hash.valueLength());
      expireAt = hash.expireAt();
    }
    if (value == null) {
      throw new CommandError("ERR hash value is not a float");
    }
    LongDouble sum = value.plus(increment);
    if (!sum.finite()) {
      throw new CommandError("ERR increment would produce NaN or Infinity");
    }
    byte[] text = Bytes.of(sum.toFixed());
    hash.put(
        request.buffer(2),
        request.offset(2),
        request.length(2),
        ByteBuffer.wrap(text),
        0,
        text.length,
        expireAt);
    request.db().signals().changesField(2);
    request.db().signals().changedFields(entry, hash, 1, "hincrbyfloat", null);
    if (expireAt == Partition.NEVER) {
      request.propagation().effect(4).word("HSET").arguments(request, 1, 3).bytes(text);
    } else {
      Effects effect =
          request.propagation().effect(7).word("HSETEX").argument(request, 1).word("KEEPTTL");
      effect.word("FIELDS").number(1).argument(request, 2).bytes(text);
    }
    out.bulk(text);
  }

  /** Implements HLEN. As in Redis, expired fields are counted until they are removed. */
  private static void length(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.integer(0);
      return;
    }
    out.integer(request.values().hash(entry).size());
  }

  private static void getSeveral(Request request, RespWriter out) {
    Entry entry = request.key(1);
    boolean found = request.db().read(entry);
    HashValue hash = found ? request.values().hash(entry) : null;
    out.array(request.argc() - 2);
    for (int i = 2; i < request.argc(); i++) {
      if (hash == null) {
        out.nil();
      } else {
        replyValue(request, out, hash, i);
      }
    }
    if (hash != null) {
      request.db().signals().expiredFields(entry, hash);
    }
  }

  private static void setSeveral(Request request, RespWriter out) {
    if (setAll(request) >= 0) {
      out.ok();
    }
  }

  private static void scan(Request request, RespWriter out) {
    ElementScan.run(request, out, ValueType.HASH, entry -> walk(request, entry));
  }

  private static ElementScan.Walk walk(Request request, Entry entry) {
    HashValue hash = request.values().hash(entry);
    long now = hash.now();
    return (cursor, scan) ->
        hash.scan(
            cursor,
            1,
            (a, field, fieldLength, value, length, expireAt) -> {
              if (expireAt > now) {
                scan.field(a, field, fieldLength, value, length);
              } else {
                scan.skipped();
              }
            });
  }

  private static void set(Request request, RespWriter out) {
    int added = setAll(request);
    out.integer(added);
  }

  /** Sets all fields and returns how many are new. */
  private static int setAll(Request request) {
    if (request.argc() % 2 != 0) {
      throw new CommandError(Errors.wrongArity(request.command().name()));
    }
    Entry entry = request.writeKey(1);
    HashValue hash = request.values().hash(entry);
    WriteChecks.ofFields(request, entry, 2);
    int added = 0;
    for (int i = 2; i < request.argc(); i += 2) {
      added += put(request, hash, i, i + 1, Partition.NEVER) ? 1 : 0;
      request.db().signals().changesField(i);
    }
    request.db().signals().changedFields(entry, hash, request.argc() / 2 - 1, "hset", null);
    return added;
  }

  /**
   * Sets a hash field, given the argument indexes of its name and value. Returns whether the field
   * is new.
   */
  static boolean put(Request request, HashValue hash, int field, int value, long expireAt) {
    return hash.put(
        request.buffer(field),
        request.offset(field),
        request.length(field),
        request.buffer(value),
        request.offset(value),
        request.length(value),
        expireAt);
  }

  private static void setIfMissing(Request request, RespWriter out) {
    Entry entry = request.writeKey(1);
    HashValue hash = withoutExpired(request, entry);
    if (findLive(request, hash, 2)) {
      out.integer(0);
      return;
    }
    WriteChecks.ofFields(request, entry, 2);
    put(request, hash, 2, 3, Partition.NEVER);
    request.db().signals().changesField(2);
    request.db().signals().changedFields(entry, hash, 1, "hset", null);
    out.integer(1);
  }

  private static void valueLength(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.integer(0);
      return;
    }
    HashValue hash = request.values().hash(entry);
    out.integer(findLive(request, hash, 2) ? hash.valueLength() : 0);
    request.db().signals().expiredFields(entry, hash);
  }
}
