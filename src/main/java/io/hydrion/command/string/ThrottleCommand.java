package io.hydrion.command.string;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.DENYOOM;
import static io.hydrion.protocol.spec.CommandFlags.FAST;
import static io.hydrion.protocol.spec.CommandFlags.WRITE;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.ValueType;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.util.List;

/**
 * CL.THROTTLE: a rate limit by the generic cell rate algorithm (ITU-T I.371). The key is a string
 * with the time at which the token bucket is full again, in ns since the epoch, and it expires
 * then.
 */
public final class ThrottleCommand {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("CL.THROTTLE", -5, "string", "8.0.0", WRITE | DENYOOM | FAST)
              .syntax("key max-burst:integer count period:integer [quantity:integer]")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(1)")
              .summary("Takes tokens from a rate limit, if it has enough.")
              .run(ThrottleCommand::throttle));

  private static final long SECOND_NANOS = 1_000_000_000;
  private static final long MILLI_NANOS = 1_000_000;

  /** The upper limit for the period, and for the time to refill all tokens: about 73 years. */
  private static final long SPAN_NANOS_MAX = 1L << 61;

  private ThrottleCommand() {}

  private static void throttle(Request request, RespWriter out) {
    if (request.argc() > 6) {
      throw new CommandError(Errors.SYNTAX);
    }
    long count = upTo(request, 3, Long.MAX_VALUE);
    long periodNanos = upTo(request, 4, SPAN_NANOS_MAX / SECOND_NANOS) * SECOND_NANOS;
    long tokenNanos = count == 0 ? 0 : periodNanos / count;
    if (tokenNanos == 0) {
      throw new CommandError("ERR zero rates are not supported");
    }
    long limit = upTo(request, 2, SPAN_NANOS_MAX / tokenNanos) + 1;
    long quantity = request.argc() == 6 ? upTo(request, 5, Long.MAX_VALUE) : 1;
    Entry entry = request.writeKey(1);
    long nowNanos = request.now() * MILLI_NANOS;
    long debtNanos = Math.max(fullAtNanos(entry), nowNanos) - nowNanos;
    boolean isPossible = quantity <= limit;
    long waitNanos = isPossible ? debtNanos - (limit - quantity) * tokenNanos : 0;
    boolean isAllowed = isPossible && waitNanos <= 0;
    if (isAllowed && quantity > 0) {
      debtNanos += quantity * tokenNanos;
      store(request, entry, nowNanos + debtNanos);
    }
    out.array(5);
    out.integer(isAllowed ? 0 : 1);
    out.integer(limit);
    out.integer(Math.max(0, limit - Math.ceilDiv(debtNanos, tokenNanos)));
    out.integer(waitNanos > 0 ? Math.ceilDiv(waitNanos, SECOND_NANOS) : -1);
    out.integer(Math.ceilDiv(debtNanos, SECOND_NANOS));
  }

  private static long upTo(Request request, int i, long max) {
    long value = request.integer(i);
    if (value < 0 || value > max) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    return value;
  }

  private static long fullAtNanos(Entry entry) {
    Database.require(entry, ValueType.STRING);
    if (!entry.exists()) {
      return 0;
    } else if (!Buffers.isLong(entry.bytes(), entry.valueOffset(), entry.valueLength())) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    return Buffers.parseLong(entry.bytes(), entry.valueOffset(), entry.valueLength());
  }

  private static void store(Request request, Entry entry, long fullAtNanos) {
    byte[] text = Bytes.of(Long.toString(fullAtNanos));
    long expireAt = Math.ceilDiv(fullAtNanos, MILLI_NANOS);
    request.db().strings().set(entry, text, 0, text.length, expireAt);
    request
        .propagation()
        .effect(5)
        .word("SET")
        .argument(request, 1)
        .bytes(text)
        .word("PXAT")
        .number(expireAt);
  }
}
