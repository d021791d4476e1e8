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
 * with the time at which all tokens are back, in ns since the epoch, and it expires then.
 */
public final class ThrottleCommand {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row(
                  "CL.THROTTLE",
                  -5,
                  "string",
                  "8.0.0",
                  WRITE | DENYOOM | FAST,
                  "key max-burst:integer count period:integer [quantity:integer]")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(1)")
              .summary("Takes tokens from a rate limit, if it has enough.")
              .run(ThrottleCommand::throttle));

  private static final long SECOND_NS = 1_000_000_000;
  private static final long MILLI_NS = 1_000_000;

  /** The longest period, and time for all tokens to return: about 73 years. */
  private static final long SPAN_NS_MAX = 1L << 61;

  private ThrottleCommand() {}

  private static void throttle(Request request, RespWriter out) {
    if (request.argc() > 6) {
      throw new CommandError(Errors.SYNTAX);
    }
    long count = upTo(request, 3, Long.MAX_VALUE);
    long periodNs = upTo(request, 4, SPAN_NS_MAX / SECOND_NS) * SECOND_NS;
    long tokenNs = count == 0 ? 0 : periodNs / count;
    if (tokenNs == 0) {
      throw new CommandError("ERR zero rates are not supported");
    }
    long limit = upTo(request, 2, SPAN_NS_MAX / tokenNs) + 1;
    long quantity = request.argc() == 6 ? upTo(request, 5, Long.MAX_VALUE) : 1;
    Entry entry = request.writeKey(1);
    long nowNs = request.now() * MILLI_NS;
    long debtNs = Math.max(fullAtNs(entry), nowNs) - nowNs;
    boolean isPossible = quantity <= limit;
    long waitNs = isPossible ? debtNs - (limit - quantity) * tokenNs : 0;
    boolean isAllowed = isPossible && waitNs <= 0;
    if (isAllowed && quantity > 0) {
      debtNs += quantity * tokenNs;
      store(request, entry, nowNs + debtNs);
    }
    out.array(5);
    out.integer(isAllowed ? 0 : 1);
    out.integer(limit);
    out.integer(Math.max(0, limit - Math.ceilDiv(debtNs, tokenNs)));
    out.integer(waitNs > 0 ? Math.ceilDiv(waitNs, SECOND_NS) : -1);
    out.integer(Math.ceilDiv(debtNs, SECOND_NS));
  }

  private static long upTo(Request request, int i, long max) {
    long value = request.integer(i);
    if (value < 0 || value > max) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    return value;
  }

  private static long fullAtNs(Entry entry) {
    Database.require(entry, ValueType.STRING);
    if (!entry.exists()) {
      return 0;
    } else if (!Buffers.isLong(entry.bytes(), entry.valueOffset(), entry.valueLength())) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    return Buffers.parseLong(entry.bytes(), entry.valueOffset(), entry.valueLength());
  }

  private static void store(Request request, Entry entry, long fullAtNs) {
    byte[] text = Bytes.of(Long.toString(fullAtNs));
    long expireAt = Math.ceilDiv(fullAtNs, MILLI_NS);
    request.db().setString(entry, text, 0, text.length, expireAt);
    request.effect(5).word("SET").argument(request, 1).bytes(text).word("PXAT").number(expireAt);
  }
}
