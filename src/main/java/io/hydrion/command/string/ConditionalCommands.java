package io.hydrion.command.string;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Commands that write or delete strings under a condition, and the digest that a condition may use.
 */
public final class ConditionalCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("DELEX", -2, "string", "8.4.0", WRITE | FAST)
              .syntax(
                  "key condition=[IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE"
                      + " ifdne-digest]")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(1) to compare values, O(N) for a digest, N = bytes of the string")
              .summary("Deletes a key if its string or digest meets a condition.")
              .event("del")
              .run(ConditionalCommands::deleteIf),
          row("DELIFEQ", 3, "string", "9.0.0", WRITE | FAST, "key value")
              .keys(1, 1, 1, "RM DELETE")
              .complexity("O(1)")
              .summary("Deletes a key if it holds the given string.")
              .event("del")
              .run(ConditionalCommands::deleteIfEqual),
          row("DIGEST", 2, "string", "8.4.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = bytes of the string")
              .summary("Returns the XXH3 hash of a string.")
              .run(ConditionalCommands::digest),
          row("MSETEX", -4, "string", "8.4.0", WRITE | DENYOOM)
              .syntax(
                  "numkeys data=<key value> [key value ...] [NX | XX] [EX seconds | PX milliseconds"
                      + " | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]")
              .keys(KeySpec.keyNum(1, 2, "OW UPDATE"))
              .tips("request_policy:multi_shard", "response_policy:all_succeeded")
              .ignoresValues()
              .complexity("O(N), N = keys")
              .summary(
                  "Sets several strings at once, optionally under a condition or with an expiry.")
              .event("set")
              .run(ConditionalCommands::setMany));

  private ConditionalCommands() {}

  private static void deleteIf(Request request, RespWriter out) {
    if (request.argc() != 2 && request.argc() != 4) {
      throw new CommandError(Errors.wrongArity("delex"));
    }
    Entry entry = request.key(1);
    boolean hasCondition = request.argc() == 4;
    if (hasCondition ? !request.db().read(entry) : !request.db().peekToDelete(entry)) {
      out.integer(0);
      return;
    }
    if (hasCondition) {
      String error = conditionError(request, entry);
      if (error != null) {
        throw new CommandError(error);
      }
    }
    deleteWhere(
        request,
        out,
        entry,
        !hasCondition
            || ValueComparison.holds(request, ValueComparison.kind(request, 2), 3, entry));
  }

  private static @Nullable String conditionError(Request request, Entry entry) {
    if (!entry.isString()) {
      return "ERR Key should be of string type if conditions are specified";
    }
    int kind = ValueComparison.kind(request, 2);
    return kind == 0
        ? "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"
        : ValueComparison.error(request, kind, 3);
  }

  private static void deleteWhere(Request request, RespWriter out, Entry entry, boolean holds) {
    if (holds) {
      request.db().delete(entry, "del");
      request.propagation().deletionEffect(1, false);
    }
    out.integer(holds ? 1 : 0);
  }

  private static void deleteIfEqual(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!request.db().write(entry)) {
      out.integer(0);
    } else if (!entry.isString()) {
      out.error(Errors.WRONG_TYPE);
    } else {
      deleteWhere(request, out, entry, ValueComparison.isEqual(request, 2, entry));
    }
  }

  private static void digest(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.nil();
    } else if (!entry.isString()) {
      out.error(Errors.WRONG_TYPE);
    } else {
      out.bulk(ValueComparison.digest(entry));
    }
  }

  private static void setMany(Request request, RespWriter out) {
    if (!request.isLong(1) || request.longAt(1) < 1 || request.longAt(1) > Integer.MAX_VALUE) {
      throw new CommandError("ERR invalid numkeys value");
    }
    long rest = 2 + 2 * request.longAt(1);
    if (rest > request.argc()) {
      throw new CommandError("ERR wrong number of key-value pairs");
    }
    int end = (int) rest;
    long options = ExpireOptions.ofSetMany(request, end);
    if (options == ExpireOptions.MALFORMED) {
      throw new CommandError(Errors.SYNTAX);
    }
    long deadline = Partition.NEVER;
    if (ExpireOptions.hasTime(options)) {
      deadline = ExpireOptions.deadline(request, options);
    }
    boolean wantsNone = (options & ExpireOptions.IF_MISSING) != 0;
    if (wantsNone || (options & ExpireOptions.IF_PRESENT) != 0) {
      for (int i = 2; i < end; i += 2) {
        if (request.db().write(request.key(i)) == wantsNone) {
          out.integer(0);
          return;
        }
      }
    }
    boolean keepsExpiry = (options & ExpireOptions.KEEP) != 0;
    for (int i = 2; i < end; i += 2) {
      Entry entry = request.key(i);
      boolean isKept = request.db().write(entry) && keepsExpiry;
      set(request, entry, i, isKept ? entry.expireAt() : deadline, deadline != Partition.NEVER);
    }
    out.integer(1);
  }

  /** Sets one key of MSETEX, and propagates it as SET for servers that lack MSETEX. */
  private static void set(Request request, Entry entry, int i, long expireAt, boolean isNewExpiry) {
    if (isNewExpiry) {
      // As in Redis, "expire" is notified before "set".
      request.db().signals().signalChange(entry, KeyspaceEvents.GENERIC, "expire");
    }
    request.db().strings().set(entry, i + 1, expireAt);
    Effects effect =
        request
            .propagation()
            .effect(expireAt == Partition.NEVER ? 3 : 5)
            .word("SET")
            .arguments(request, i, i + 2);
    if (expireAt != Partition.NEVER) {
      effect.word("PXAT").number(expireAt);
    }
  }
}
