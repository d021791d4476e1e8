package io.hydrion.command.key;

import static io.hydrion.config.Directives.LAZYFREE_LAZY_EXPIRE;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import java.util.List;

/** EXPIRE, TTL and similar: the expiry of keys. */
public final class ExpireCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("EXPIRE", -3, "generic", "1.0.0", WRITE | FAST)
              .syntax("key seconds [NX | XX | GT | LT]^7.0.0")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(1)")
              .summary("Sets a key's time to live in seconds.")
              .history("7.0.0", "options NX, XX, GT and LT")
              .run(ExpireCommands::expire),
          row("EXPIREAT", -3, "generic", "1.2.0", WRITE | FAST)
              .syntax("key unix-time-seconds [NX | XX | GT | LT]^7.0.0")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(1)")
              .summary("Sets the Unix time in seconds at which a key expires.")
              .history("7.0.0", "options NX, XX, GT and LT")
              .event("expire")
              .run((request, out) -> expire(request, out, 1000, 0)),
          row("EXPIRETIME", 2, "generic", "7.0.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .ignoresValues()
              .complexity("O(1)")
              .summary("Returns the Unix time in seconds at which a key expires.")
              .run((request, out) -> out.integer(seconds(expiry(request)))),
          row("PERSIST", 2, "generic", "2.2.0", WRITE | FAST, "key")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(1)")
              .summary("Removes the expiry of a key.")
              .run(ExpireCommands::persist),
          row("PEXPIRE", -3, "generic", "2.6.0", WRITE | FAST)
              .syntax("key milliseconds [NX | XX | GT | LT]^7.0.0")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(1)")
              .summary("Sets a key's time to live in milliseconds.")
              .history("7.0.0", "options NX, XX, GT and LT")
              .event("expire")
              .run((request, out) -> expire(request, out, 1, request.now())),
          row("PEXPIREAT", -3, "generic", "2.6.0", WRITE | FAST)
              .syntax("key unix-time-milliseconds [NX | XX | GT | LT]^7.0.0")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(1)")
              .summary("Sets the Unix time in milliseconds at which a key expires.")
              .history("7.0.0", "options NX, XX, GT and LT")
              .event("expire")
              .run((request, out) -> expire(request, out, 1, 0)),
          row("PEXPIRETIME", 2, "generic", "7.0.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .ignoresValues()
              .complexity("O(1)")
              .summary("Returns the Unix time in milliseconds at which a key expires.")
              .run((request, out) -> out.integer(expiry(request))),
          row("PTTL", 2, "generic", "2.6.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output")
              .ignoresValues()
              .complexity("O(1)")
              .summary("Returns a key's remaining time to live in milliseconds.")
              .history("2.8.0", "-2 for a missing key")
              .run((request, out) -> out.integer(left(request))),
          row("TTL", 2, "generic", "1.0.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output")
              .ignoresValues()
              .complexity("O(1)")
              .summary("Returns a key's remaining time to live in seconds.")
              .history("2.8.0", "-2 for a missing key")
              .run((request, out) -> out.integer(seconds(left(request)))));

  private static final int NX = 1;
  private static final int XX = 2;
  private static final int GT = 4;
  private static final int LT = 8;

  /** The latest possible expiry time. The next higher value means that the key never expires. */
  private static final long LAST = Partition.NEVER - 1;

  private static final long KEY_MISSING = -2;
  private static final long NO_EXPIRY = -1;

  private ExpireCommands() {}

  private static void expire(Request request, RespWriter out) {
    expire(request, out, 1000, request.now());
  }

  /**
   * Implements EXPIRE and its variants.
   *
   * @param unit the unit of the argument, in ms
   * @param base the time to which the argument is added, in ms since the epoch
   */
  private static void expire(Request request, RespWriter out, int unit, long base) {
    int options = options(request);
    long value = request.integer(2);
    if (value > Long.MAX_VALUE / unit
        || value < Long.MIN_VALUE / unit
        || value * unit > Long.MAX_VALUE - base) {
      throw new CommandError(Errors.invalidExpire(request.command().fullName()));
    }
    long at = Math.clamp(value * unit + base, 0, LAST);
    Entry entry = request.key(1);
    if (!request.db().write(entry) || !allows(options, entry, at)) {
      out.integer(0);
      return;
    }
    if (request.isPast(at)) {
      request.db().delete(entry, "del");
      request.propagation().deletionEffect(1, request.settings().get(LAZYFREE_LAZY_EXPIRE));
    } else {
      request.db().setExpiry(entry, at);
      Effects effect = request.propagation().effect(request.argc());
      boolean isOwn = unit == 1 && base == 0;
      effect = isOwn ? effect.name(request) : effect.word("PEXPIREAT");
      effect.argument(request, 1).number(at).arguments(request, 3, request.argc());
    }
    out.integer(1);
  }

  /** Parses the NX, XX, GT and LT options into a bit mask. */
  private static int options(Request request) {
    int options = 0;
    for (int i = 3; i < request.argc(); i++) {
      if (request.is(i, "nx")) {
        options |= NX;
      } else if (request.is(i, "xx")) {
        options |= XX;
      } else if (request.is(i, "gt")) {
        options |= GT;
      } else if (request.is(i, "lt")) {
        options |= LT;
      } else {
        throw new CommandError("ERR Unsupported option " + request.textUpToNul(i));
      }
    }
    if ((options & NX) != 0 && options != NX) {
      throw new CommandError("ERR NX and XX, GT or LT options at the same time are not compatible");
    }
    if ((options & (GT | LT)) == (GT | LT)) {
      throw new CommandError("ERR GT and LT options at the same time are not compatible");
    }
    return options;
  }

  /**
   * Whether NX, XX, GT or LT allow the new expiry time. A key without a TTL counts as expiring
   * later than any other.
   */
  private static boolean allows(int options, Entry entry, long at) {
    if (options == 0) {
      return true;
    }
    boolean hasExpiry = entry.hasExpiry();
    return !((options & NX) != 0 && hasExpiry)
        && !((options & XX) != 0 && !hasExpiry)
        && !((options & GT) != 0 && at <= entry.expireAt())
        && !((options & LT) != 0 && at >= entry.expireAt());
  }

  private static void persist(Request request, RespWriter out) {
    Entry entry = request.key(1);
    boolean persists = request.db().write(entry) && entry.hasExpiry();
    if (persists) {
      request.db().persist(entry);
    }
    out.integer(persists ? 1 : 0);
  }

  private static long left(Request request) {
    long at = expiry(request);
    return at < 0 ? at : Math.max(0, at - request.now());
  }

  /**
   * When the key expires, in ms since the epoch; negative when it does not expire or does not
   * exist.
   */
  private static long expiry(Request request) {
    Entry entry = request.key(1);
    if (!request.db().readQuietly(entry)) {
      return KEY_MISSING;
    }
    return entry.hasExpiry() ? entry.expireAt() : NO_EXPIRY;
  }

  private static long seconds(long millis) {
    return millis < 0 ? millis : millis / 1000 + (millis % 1000 >= 500 ? 1 : 0);
  }
}
