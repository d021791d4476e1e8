package io.hydrion.command.string;

import static io.hydrion.config.Directives.LAZYFREE_LAZY_EXPIRE;
import static io.hydrion.config.Directives.LAZYFREE_LAZY_USER_DEL;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.MemoryCheck;
import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.KeyFinders;
import io.hydrion.protocol.spec.ScatterPolicy.Merge;
import io.hydrion.protocol.spec.ScatterPolicy.Target;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.LongDouble;
import java.util.List;

/** The basic string commands, such as GET, SET, APPEND and INCR. */
public final class StringCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("APPEND", 3, "string", "2.0.0", WRITE | DENYOOM | FAST, "key value")
              .keys(1, 1, 1, "RW INSERT")
              .complexity("O(1) amortized")
              .summary("Appends bytes to a string.")
              .sizeAfter((call, size) -> size.applyAsLong(1) + call.length(2))
              .run(StringCommands::append),
          row("DECR", 2, "string", "1.0.0", WRITE | DENYOOM | FAST, "key")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(1)")
              .summary("Subtracts one from a number.")
              .event("incrby")
              .run((request, out) -> add(request, out, -1)),
          row("DECRBY", 3, "string", "1.0.0", WRITE | DENYOOM | FAST, "key decrement")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(1)")
              .summary("Subtracts an integer from a number.")
              .event("incrby")
              .run(StringCommands::decrby),
          row("GET", 2, "string", "1.0.0", READONLY | FAST | OPTIMISTIC_READ, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(1)")
              .summary("Reads a string.")
              // OptimisticReader answers most calls. This handler runs if the key needs its lock.
              .run((request, out) -> replyValue(request, out, request.key(1))),
          row("GETDEL", 2, "string", "6.2.0", WRITE | FAST, "key")
              .keys(1, 1, 1, "RW ACCESS DELETE")
              .complexity("O(1)")
              .summary("Reads a string and deletes its key.")
              .run(StringCommands::getdel),
          row("GETEX", -2, "string", "6.2.0", WRITE | FAST)
              .syntax(
                  "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT"
                      + " unix-time-milliseconds | PERSIST]")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .note("it changes the expiry")
              .complexity("O(1)")
              .summary("Reads a string and sets or removes its expiry.")
              .run(StringCommands::getex),
          row("GETRANGE", 4, "string", "2.4.0", READONLY, "key start end")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = bytes returned")
              .summary("Returns a substring.")
              .run(StringCommands::getrange),
          row("GETSET", 3, "string", "1.0.0", WRITE | DENYOOM | FAST, "key value")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(1)")
              .summary("Sets a string and returns the old one.")
              .deprecated("6.2.0", "`SET` with the `GET` option")
              .event("set")
              .run(StringCommands::getset),
          row("INCR", 2, "string", "1.0.0", WRITE | DENYOOM | FAST, "key")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(1)")
              .summary("Adds one to a number.")
              .event("incrby")
              .run((request, out) -> add(request, out, 1)),
          row("INCRBY", 3, "string", "1.0.0", WRITE | DENYOOM | FAST, "key increment")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(1)")
              .summary("Adds an integer to a number.")
              .run(StringCommands::incrby),
          row("INCRBYFLOAT", 3, "string", "2.6.0", WRITE | DENYOOM | FAST, "key increment:double")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(1)")
              .summary("Adds a floating-point number to a number.")
              .run(StringCommands::incrbyfloat),
          row("LCS", -3, "string", "7.0.0", READONLY)
              .syntax("key1 key2#0 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]")
              .keys(1, 2, 1, "RO ACCESS")
              .complexity("O(N*M), N and M = lengths of the strings")
              .summary("Finds the longest common subsequence of two strings.")
              .run(LcsCommand::run),
          row("MGET", -2, "string", "1.0.0", READONLY | FAST | OPTIMISTIC_READ, "key [key ...]")
              .keys(1, -1, 1, "RO ACCESS")
              .tips("request_policy:multi_shard")
              .complexity("O(N), N = keys")
              .scatter(Target.KEY_OWNERS, Merge.KEY_ORDER)
              .summary("Reads several strings.")
              .run(StringCommands::mget),
          row(
                  "MSET",
                  -3,
                  "string",
                  "1.0.1",
                  WRITE | DENYOOM | CONSTANT_TIME,
                  "key value [key value ...]")
              .keys(1, -1, 2, "OW UPDATE")
              .tips("request_policy:multi_shard", "response_policy:all_succeeded")
              .ignoresValues()
              .complexity("O(N), N = keys")
              .scatter(Target.KEY_OWNERS_IF_ALLOWED, Merge.FIRST)
              .summary("Sets several strings at once.")
              .event("set")
              .run(StringCommands::mset),
          row(
                  "MSETNX",
                  -3,
                  "string",
                  "1.0.1",
                  WRITE | DENYOOM | CONSTANT_TIME,
                  "key value [key value ...]")
              .keys(1, -1, 2, "OW INSERT")
              .ignoresValues()
              .complexity("O(N), N = keys")
              .summary("Sets several strings at once unless any of the keys exists.")
              .event("set")
              .run(StringCommands::msetnx),
          row(
                  "PSETEX",
                  4,
                  "string",
                  "2.6.0",
                  WRITE | DENYOOM | CONSTANT_TIME,
                  "key milliseconds value")
              .keys(1, 1, 1, "OW UPDATE")
              .ignoresValues()
              .complexity("O(1)")
              .summary("Sets a string with a time to live in milliseconds.")
              .event("set")
              .deprecated("2.6.12", "`SET` with the `PX` argument")
              .run((request, out) -> setUntil(request, out, ExpireOptions.MILLIS)),
          row("SET", -3, "string", "1.0.0", WRITE | DENYOOM | CONSTANT_TIME)
              .syntax(
                  "key value condition=[NX | XX | IFEQ ifeq-value^8.4.0 | IFNE ifne-value^8.4.0 |"
                      + " IFDEQ ifdeq-digest^8.4.0 | IFDNE ifdne-digest^8.4.0]^2.6.12"
                      + " [GET]^6.2.0 [EX seconds^2.6.12 | PX"
                      + " milliseconds^2.6.12 | EXAT unix-time-seconds^6.2.0 | PXAT"
                      + " unix-time-milliseconds^6.2.0 | KEEPTTL^6.0.0]")
              .keys(1, 1, 1, "RW ACCESS UPDATE VARIABLE_FLAGS")
              .keyFlagsBy(call -> setReads(call) ? "RW ACCESS UPDATE" : "OW UPDATE")
              .note("GET reads the old value")
              .keysBy(KeyFinders::set)
              .ignoresValuesIf(StringCommands::isPlainSet)
              .complexity("O(1)")
              .summary("Sets a string, optionally under a condition or with an expiry.")
              .history("2.6.12", "options EX, PX, NX and XX")
              .history("6.0.0", "option KEEPTTL")
              .history("6.2.0", "options GET, EXAT and PXAT")
              .history("7.0.0", "NX and GET go together")
              .history("8.4.0", "options IFEQ, IFNE, IFDEQ and IFDNE")
              .run(StringCommands::set),
          row("SETEX", 4, "string", "2.0.0", WRITE | DENYOOM | CONSTANT_TIME, "key seconds value")
              .keys(1, 1, 1, "OW UPDATE")
              .ignoresValues()
              .complexity("O(1)")
              .summary("Sets a string with a time to live in seconds.")
              .event("set")
              .deprecated("2.6.12", "`SET` with the `EX` argument")
              .run((request, out) -> setUntil(request, out, ExpireOptions.SECONDS)),
          row("SETNX", 3, "string", "1.0.0", WRITE | DENYOOM | FAST, "key value")
              .keys(1, 1, 1, "OW INSERT")
              .ignoresValues()
              .complexity("O(1)")
              .summary("Sets a string unless the key exists.")
              .event("set")
              .deprecated("2.6.12", "`SET` with the `NX` argument")
              .run(StringCommands::setnx),
          row("SETRANGE", 4, "string", "2.2.0", WRITE | DENYOOM, "key offset value")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(1) for short values, else O(M), M = bytes written")
              .summary("Overwrites part of a string, starting at an offset.")
              .sizeAfter((call, size) -> Math.max(size.applyAsLong(1), rangeEnd(call)))
              .run(StringCommands::setrange),
          row("STRLEN", 2, "string", "2.2.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Returns the length of a string in bytes.")
              .run(StringCommands::strlen),
          row("SUBSTR", 4, "string", "1.0.0", READONLY, "key start end")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = bytes returned")
              .summary("Returns a substring (the old name of GETRANGE).")
              .deprecated("2.0.0", "`GETRANGE`")
              .run(StringCommands::getrange));

  private static final List<String> PLAIN_SET_OPTIONS =
      List.of("ex", "px", "exat", "pxat", "nx", "xx", "keepttl");

  private StringCommands() {}

  /** Whether a call of SET has no option that returns or compares the old value. */
  private static boolean isPlainSet(Arguments call) {
    for (int i = 3; i < call.argc(); i++) {
      int at = i;
      if (!call.isLong(i) && PLAIN_SET_OPTIONS.stream().noneMatch(option -> call.is(at, option))) {
        return false;
      }
    }
    // Return false for a direct call from the embedding application, which has no command
    // arguments.
    return call.argc() >= 3;
  }

  private static void append(Request request, RespWriter out) {
    Entry entry = request.key(1);
    int more = request.length(2);
    if (!request.db().write(entry)) {
      request.db().strings().set(entry, 2, Partition.NEVER);
      out.integer(more);
      return;
    }
    Database.require(entry, ValueType.STRING);
    int length = entry.valueLength();
    if (MemoryCheck.isTooLong(request, length, more)) {
      throw new CommandError(Errors.STRING_TOO_LONG);
    }
    request.db().strings().resize(entry, length + more, Encoding.EDITED);
    Buffers.copy(
        request.bytes(2), request.offset(2), entry.bytes(), entry.valueOffset() + length, more);
    out.integer(length + more);
  }

  private static void decrby(Request request, RespWriter out) {
    if (!request.isLong(2)) {
      out.error(Errors.NOT_INTEGER);
    } else if (request.longAt(2) == Long.MIN_VALUE) {
      out.error("ERR decrement would overflow");
    } else {
      add(request, out, -request.longAt(2));
    }
  }

  private static void add(Request request, RespWriter out, long increment) {
    Entry entry = request.key(1);
    long value = 0;
    if (request.db().write(entry)) {
      Database.require(entry, ValueType.STRING);
      if (!entry.isInteger()
          && !Buffers.isLong(entry.bytes(), entry.valueOffset(), entry.valueLength())) {
        throw new CommandError(Errors.NOT_INTEGER);
      }
      value = Buffers.parseLong(entry.bytes(), entry.valueOffset(), entry.valueLength());
    }
    long sum = value + increment;
    if (((value ^ sum) & (increment ^ sum)) < 0) {
      throw new CommandError(Errors.OVERFLOW);
    }
    request.db().strings().setInteger(entry, sum);
    out.integer(sum);
  }

  /** Replies with the string at a key, or nil. Throws WRONGTYPE for another type. */
  private static void replyValue(Request request, RespWriter out, Entry entry) {
    if (!request.db().read(entry)) {
      out.nil();
    } else if (!entry.isString()) {
      throw new CommandError(Errors.WRONG_TYPE);
    } else {
      request.db().strings().reply(entry, out);
    }
  }

  private static void getdel(Request request, RespWriter out) {
    Entry entry = request.key(1);
    out.failOnOverflow();
    replyValue(request, out, entry);
    if (entry.exists()) {
      request.db().delete(entry, "del");
      request.propagation().deletionEffect(1, request.settings().get(LAZYFREE_LAZY_USER_DEL));
    }
  }

  private static void getex(Request request, RespWriter out) {
    long options = ExpireOptions.ofGet(request);
    if (options == ExpireOptions.MALFORMED) {
      throw new CommandError(Errors.SYNTAX);
    }
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.nil();
      return;
    }
    Database.require(entry, ValueType.STRING);
    long deadline = Partition.NEVER;
    if (ExpireOptions.hasTime(options)) {
      deadline = ExpireOptions.deadline(request, options);
    }
    request.db().strings().reply(entry, out);
    if (ExpireOptions.isAbsolute(options) && request.isPast(deadline)) {
      request.db().delete(entry, "del");
      request.propagation().deletionEffect(1, request.settings().get(LAZYFREE_LAZY_EXPIRE));
    } else if (deadline != Partition.NEVER) {
      request.db().setExpiry(entry, deadline);
      request.propagation().effect(3).word("PEXPIREAT").argument(request, 1).number(deadline);
    } else if ((options & ExpireOptions.PERSIST) != 0 && entry.hasExpiry()) {
      request.db().persist(entry);
      request.propagation().effect(2).word("PERSIST").argument(request, 1);
    }
  }

  private static void getrange(Request request, RespWriter out) {
    if (!request.isLong(2) || !request.isLong(3)) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.bulk(Bytes.EMPTY);
      return;
    }
    Database.require(entry, ValueType.STRING);
    long start = request.longAt(2);
    long end = request.longAt(3);
    int length = entry.valueLength();
    boolean isBackwards = start < 0 && end < 0 && start > end;
    start = Math.max(0, start < 0 ? start + length : start);
    end = Math.min(length - 1, Math.max(0, end < 0 ? end + length : end));
    if (isBackwards || start > end) {
      out.bulk(Bytes.EMPTY);
    } else {
      request.db().strings().reply(entry, (int) start, (int) (end - start) + 1, out);
    }
  }

  private static void getset(Request request, RespWriter out) {
    Entry entry = request.key(1);
    out.failOnOverflow();
    replyValue(request, out, entry);
    request.db().write(entry); // removes an expired key that the read has only hidden
    request.db().strings().set(entry, 2, Partition.NEVER);
    request.propagation().effect(3).word("SET").arguments(request, 1, 3);
  }

  private static void incrby(Request request, RespWriter out) {
    if (request.isLong(2)) {
      add(request, out, request.longAt(2));
    } else {
      out.error(Errors.NOT_INTEGER);
    }
  }

  private static void incrbyfloat(Request request, RespWriter out) {
    Entry entry = request.key(1);
    LongDouble value = LongDouble.ZERO;
    if (request.db().write(entry)) {
      Database.require(entry, ValueType.STRING);
      value = LongDouble.parse(entry.bytes(), entry.valueOffset(), entry.valueLength());
    }
    LongDouble increment = LongDouble.parse(request.bytes(2), request.offset(2), request.length(2));
    if (value == null || increment == null) {
      throw new CommandError(Errors.NOT_FLOAT);
    }
    LongDouble sum = value.plus(increment);
    if (!sum.finite()) {
      throw new CommandError("ERR increment would produce NaN or Infinity");
    }
    byte[] text = Bytes.of(sum.toFixed());
    request.db().strings().resize(entry, text.length, Encoding.RAW);
    Buffers.copy(text, 0, entry.bytes(), entry.valueOffset(), text.length);
    request.propagation().effect(4).word("SET").argument(request, 1).bytes(text).word("KEEPTTL");
    out.bulk(text);
  }

  private static void mget(Request request, RespWriter out) {
    out.array(request.argc() - 1);
    for (int i = 1; i < request.argc(); i++) {
      Entry entry = request.key(i);
      if (request.db().read(entry) && entry.isString()) {
        request.db().strings().reply(entry, out);
      } else {
        out.nil();
      }
    }
  }

  private static void mset(Request request, RespWriter out) {
    if (request.argc() % 2 == 0) {
      throw new CommandError(Errors.wrongArity(request.command().name()));
    }
    setAll(request);
    out.ok();
  }

  /** Sets all keys of an MSET or none, by checking memory up front rather than shard by shard. */
  private static void setAll(Request request) {
    for (int i = 1; i < request.argc(); i += 2) {
      Entry entry = request.writeKey(i);
      request.db().strings().set(entry, i + 1, Partition.NEVER);
    }
  }

  private static void msetnx(Request request, RespWriter out) {
    if (request.argc() % 2 == 0) {
      throw new CommandError(Errors.wrongArity(request.command().name()));
    }
    for (int i = 1; i < request.argc(); i += 2) {
      if (request.db().write(request.key(i))) {
        out.integer(0);
        return;
      }
    }
    setAll(request);
    out.integer(1);
  }

  private static void set(Request request, RespWriter out) {
    if (request.argc() == 3) {
      Entry entry = request.writeKey(1);
      request.db().strings().set(entry, 2, Partition.NEVER);
      out.ok();
    } else {
      setWithOptions(request, out);
    }
  }

  private static void setWithOptions(Request request, RespWriter out) {
    long options = ExpireOptions.ofSet(request);
    if (options == ExpireOptions.MALFORMED) {
      throw new CommandError(Errors.SYNTAX);
    }
    long deadline = Partition.NEVER;
    if (ExpireOptions.hasTime(options)) {
      deadline = ExpireOptions.deadline(request, options);
    }
    Entry entry = request.key(1);
    int comparison = ExpireOptions.comparison(options);
    if (comparison != 0) {
      requireComparable(request, entry, comparison, ExpireOptions.operand(options));
    }
    boolean wantsOld = (options & ExpireOptions.GET_OLD) != 0;
    if (wantsOld) {
      out.failOnOverflow();
      replyValue(request, out, entry);
    }
    boolean found = request.db().write(entry);
    if (failsCondition(request, entry, found, options)) {
      if (!wantsOld) {
        out.nil();
      }
      return;
    }
    if ((options & ExpireOptions.KEEP) != 0 && found) {
      request.db().strings().set(entry, 2, entry.expireAt());
    } else {
      put(request, entry, 2, deadline);
    }
    if (!wantsOld) {
      out.ok();
    }
    if (deadline == Partition.NEVER && request.propagation().isLogged()) {
      if (comparison != 0) {
        propagateWithoutComparison(request, (options & ExpireOptions.KEEP) != 0);
      } else if (wantsOld) {
        propagateWithoutGet(request);
      }
    }
  }

  /** Checks that a key is missing, or has a string to compare. */
  private static void requireComparable(Request request, Entry entry, int comparison, int operand) {
    if (!request.db().peek(entry)) {
      return;
    }
    String error =
        entry.isString() ? ValueComparison.error(request, comparison, operand) : Errors.WRONG_TYPE;
    if (error != null) {
      throw new CommandError(error);
    }
  }

  private static boolean failsCondition(Request request, Entry entry, boolean found, long options) {
    int comparison = ExpireOptions.comparison(options);
    if (found) {
      return (options & ExpireOptions.IF_MISSING) != 0
          || comparison != 0
              && !ValueComparison.holds(request, comparison, ExpireOptions.operand(options), entry);
    }
    int presence = ExpireOptions.IF_PRESENT | ExpireOptions.IF_EQUAL | ExpireOptions.IF_DIGEST;
    return (options & presence) != 0;
  }

  /**
   * Propagates a successful conditional SET (such as IFEQ) as a plain SET, which older servers
   * understand.
   */
  private static void propagateWithoutComparison(Request request, boolean keepsExpiry) {
    Effects effect =
        request.propagation().effect(keepsExpiry ? 4 : 3).word("SET").arguments(request, 1, 3);
    if (keepsExpiry) {
      effect.word("KEEPTTL");
    }
  }

  /** Propagates a SET without its GET option. */
  private static void propagateWithoutGet(Request request) {
    int rest = request.argc();
    for (int i = 3; i < request.argc(); i++) {
      rest -= request.is(i, "get") ? 1 : 0;
    }
    Effects effect = request.propagation().effect(rest).name(request);
    for (int i = 1; i < request.argc(); i++) {
      if (i < 3 || !request.is(i, "get")) {
        effect.argument(request, i);
      }
    }
  }

  /** Sets a key to an argument, with or without an expiry. */
  private static void put(Request request, Entry entry, int argument, long deadline) {
    request.db().strings().set(entry, argument, deadline);
    if (deadline != Partition.NEVER) {
      request.db().signals().signalChange(entry, KeyspaceEvents.GENERIC, "expire");
      Effects effect =
          request
              .propagation()
              .effect(5)
              .word("SET")
              .argument(request, 1)
              .argument(request, argument);
      effect.word("PXAT").number(deadline);
    }
  }

  private static void setUntil(Request request, RespWriter out, int unit) {
    long deadline = ExpireOptions.deadline(request, 2, unit);
    Entry entry = request.writeKey(1);
    put(request, entry, 3, deadline);
    out.ok();
  }

  private static void setnx(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (request.db().write(entry)) {
      out.integer(0);
    } else {
      request.db().strings().set(entry, 2, Partition.NEVER);
      out.integer(1);
    }
  }

  private static long rangeEnd(Request request) {
    long offset = request.integer(2);
    int n = request.length(3);
    return n == 0 || offset < 0 || MemoryCheck.isTooLong(request, offset, n) ? 0 : offset + n;
  }

  private static void setrange(Request request, RespWriter out) {
    long offset = request.integer(2);
    if (offset < 0) {
      throw new CommandError("ERR offset is out of range");
    }
    Entry entry = request.key(1);
    boolean found = request.db().write(entry);
    Database.require(entry, ValueType.STRING);
    int length = found ? entry.valueLength() : 0;
    int n = request.length(3);
    if (n == 0) {
      out.integer(length);
      return;
    }
    if (MemoryCheck.isTooLong(request, offset, n)) {
      throw new CommandError(Errors.STRING_TOO_LONG);
    }
    int at = (int) offset;
    int longer = Math.max(length, at + n);
    request.db().strings().resize(entry, longer, Encoding.EDITED);
    int start = entry.valueOffset();
    if (at > length) {
      Buffers.fill(entry.bytes(), start + length, start + at, (byte) 0);
    }
    Buffers.copy(request.bytes(3), request.offset(3), entry.bytes(), start + at, n);
    out.integer(longer);
  }

  private static void strlen(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.integer(0);
    } else if (!entry.isString()) {
      out.error(Errors.WRONG_TYPE);
    } else {
      out.integer(entry.valueLength());
    }
  }

  /** Whether a call of SET returns the old value. */
  private static boolean setReads(Arguments call) {
    for (int i = 3; i < call.argc(); i++) {
      if (call.is(i, "get")) {
        return true;
      }
    }
    return false;
  }
}
