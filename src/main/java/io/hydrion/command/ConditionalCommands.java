package io.hydrion.command;

import static io.hydrion.execution.Row.row;
import static io.hydrion.model.Flags.*;

import io.hydrion.config.KeyspaceEvents;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.execution.Row;
import io.hydrion.model.KeySpec;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Commands that write or delete strings under a condition, and the digest that a condition may use.
 */
final class ConditionalCommands {
  static final List<Row> TABLE =
      List.of(
          row(
                  "DELEX",
                  -2,
                  "string",
                  "8.4.0",
                  WRITE | FAST,
                  "key condition=[IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE"
                      + " ifdne-digest]")
              .keys(1, 1, 1, "RW DELETE")
              .acl("string")
              .complexity("O(1) to compare values, O(N) for a digest, N = bytes of the string")
              .summary("Deletes a key if its string or digest meets a condition.")
              .event("del")
              .run(ConditionalCommands::deleteIf),
          row("DELIFEQ", 3, "string", "9.0.0", WRITE | FAST, "key value")
              .keys(1, 1, 1, "RM DELETE")
              .acl("string")
              .complexity("O(1)")
              .summary("Deletes a key if it holds the given string.")
              .event("del")
              .run(ConditionalCommands::deleteIfEqual),
          row("DIGEST", 2, "string", "8.4.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .acl("string")
              .complexity("O(N), N = bytes of the string")
              .summary("Returns the XXH3 hash of a string.")
              .run(ConditionalCommands::digest),
          row(
                  "MSETEX",
                  -4,
                  "string",
                  "8.4.0",
                  WRITE | DENYOOM,
                  "numkeys data=<key value> [key value ...] [NX | XX] [EX seconds | PX milliseconds"
                      + " | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]")
              .keys(KeySpec.keyNum(1, 2, "OW UPDATE"))
              .acl("string")
              .tips("request_policy:multi_shard", "response_policy:all_succeeded")
              .complexity("O(N), N = keys")
              .summary(
                  "Sets several strings at once, optionally under a condition or with an expiry.")
              .event("set")
              .run(ConditionalCommands::setMany));

  private ConditionalCommands() {}

  private static void deleteIf(Request q, RespWriter out) {
    if (q.argc() != 2 && q.argc() != 4) {
      out.error(Errors.wrongArity("delex"));
      return;
    }
    Entry e = q.key(1);
    boolean hasCondition = q.argc() == 4;
    if (hasCondition ? !q.db().read(e) : !q.db().peek(e)) {
      out.integer(0);
      return;
    }
    if (hasCondition) {
      String error = conditionError(q, e);
      if (error != null) {
        out.error(error);
        return;
      }
    }
    deleteWhere(
        q, out, e, !hasCondition || ValueComparison.holds(q, ValueComparison.kind(q, 2), 3, e));
  }

  private static @Nullable String conditionError(Request q, Entry e) {
    if (!q.isString(e)) {
      return "ERR Key should be of string type if conditions are specified";
    }
    int kind = ValueComparison.kind(q, 2);
    return kind == 0
        ? "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"
        : ValueComparison.error(q, kind, 3);
  }

  private static void deleteWhere(Request q, RespWriter out, Entry e, boolean holds) {
    if (holds) {
      q.db().delete(e, "del");
      q.deletionEffect(1, false);
    }
    out.integer(holds ? 1 : 0);
  }

  private static void deleteIfEqual(Request q, RespWriter out) {
    Entry e = q.key(1);
    if (!q.db().write(e)) {
      out.integer(0);
    } else if (!q.isString(e)) {
      out.error(Errors.WRONG_TYPE);
    } else {
      deleteWhere(q, out, e, ValueComparison.isEqual(q, 2, e));
    }
  }

  private static void digest(Request q, RespWriter out) {
    Entry e = q.key(1);
    if (!q.db().read(e)) {
      out.nil();
    } else if (!q.isString(e)) {
      out.error(Errors.WRONG_TYPE);
    } else {
      out.bulk(ValueComparison.digest(e));
    }
  }

  private static void setMany(Request q, RespWriter out) {
    if (!q.isLong(1) || q.longAt(1) < 1 || q.longAt(1) > Integer.MAX_VALUE) {
      out.error("ERR invalid numkeys value");
      return;
    }
    long rest = 2 + 2 * q.longAt(1);
    if (rest > q.argc()) {
      out.error("ERR wrong number of key-value pairs");
      return;
    }
    int end = (int) rest;
    long options = ExpireOptions.ofSetMany(q, end);
    if (options == ExpireOptions.MALFORMED) {
      out.error(Errors.SYNTAX);
      return;
    }
    long deadline = Partition.NEVER;
    if (ExpireOptions.hasTime(options)) {
      deadline = ExpireOptions.deadline(q, out, options);
      if (deadline == ExpireOptions.REFUSED) {
        return;
      }
    }
    boolean wantsNone = (options & ExpireOptions.IF_MISSING) != 0;
    if (wantsNone || (options & ExpireOptions.IF_PRESENT) != 0) {
      for (int i = 2; i < end; i += 2) {
        if (q.db().write(q.key(i)) == wantsNone) {
          out.integer(0);
          return;
        }
      }
    }
    Room.forArguments(q);
    boolean keepsExpiry = (options & ExpireOptions.KEEP) != 0;
    for (int i = 2; i < end; i += 2) {
      Entry e = q.key(i);
      boolean isKept = q.db().write(e) && keepsExpiry;
      set(q, e, i, isKept ? e.expireAt() : deadline, deadline != Partition.NEVER);
    }
    out.integer(1);
  }

  /** Writes one string; its effect is logged as a command that servers without MSETEX know. */
  private static void set(Request q, Entry e, int i, long expireAt, boolean isNewExpiry) {
    if (isNewExpiry) {
      q.db().signalChange(e, KeyspaceEvents.GENERIC, "expire"); // before "set", as in Redis
    }
    q.db().setString(e, q.bytes(), q.offset(i + 1), q.length(i + 1), expireAt);
    Effects effect =
        q.effect(expireAt == Partition.NEVER ? 3 : 5).word("SET").arguments(q, i, i + 2);
    if (expireAt != Partition.NEVER) {
      effect.word("PXAT").number(expireAt);
    }
  }
}
