package io.hydrion.command.string;

import static io.hydrion.config.Directives.PROTO_MAX_BULK_LEN;

import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.util.Buffers;
import io.hydrion.util.algorithm.Lcs;
import it.unimi.dsi.fastutil.ints.IntArrayList;

/** LCS: the longest common subsequence of two strings. */
final class LcsCommand {
  /**
   * The size limit of LCS's dynamic programming table, counted at 4 bytes per cell as in Redis.
   * Larger inputs would take too long.
   */
  private static final long TABLE_MAX = 1L << 36;

  private LcsCommand() {}

  static void run(Request request, RespWriter out) {
    Entry a = request.key(1);
    Entry b = request.otherKey(2);
    request.db().read(a);
    request.db().read(b);
    // Look up the first key again, because deleting an expired second key may have moved the first
    // in memory.
    request.db().peek(a);
    if ((a.exists() && !a.isString()) || (b.exists() && !b.isString())) {
      throw new CommandError("ERR The specified keys must contain string values");
    }
    boolean lengthOnly = false;
    boolean indices = false;
    boolean withLengths = false;
    long shortest = 0;
    for (int i = 3; i < request.argc(); i++) {
      if (request.is(i, "idx")) {
        indices = true;
      } else if (request.is(i, "len")) {
        lengthOnly = true;
      } else if (request.is(i, "withmatchlen")) {
        withLengths = true;
      } else if (!request.is(i, "minmatchlen") || ++i == request.argc()) {
        throw new CommandError(Errors.SYNTAX);
      } else if (!request.isLong(i)) {
        throw new CommandError(Errors.NOT_INTEGER);
      } else {
        shortest = request.longAt(i);
      }
    }
    if (lengthOnly && indices) {
      throw new CommandError("ERR If you want both the length and indexes, please just use IDX.");
    }
    int aLength = a.exists() ? a.valueLength() : 0;
    int bLength = b.exists() ? b.valueLength() : 0;
    long table = (aLength + 1L) * (bLength + 1L) * 4;
    if (table > request.settings().get(PROTO_MAX_BULK_LEN) || table < 0) {
      throw new CommandError(
          "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
    }
    if (table > TABLE_MAX) {
      throw new CommandError("ERR Insufficient memory, failed allocating transient memory for LCS");
    }
    Lcs lcs = new Lcs(a.bytes(), a.valueOffset(), aLength, b.bytes(), b.valueOffset(), bLength);
    if (lengthOnly) {
      out.integer(lcs.length());
    } else if (indices) {
      replyRuns(out, lcs.find(), shortest, withLengths);
    } else {
      replySubsequence(out, a, lcs.find());
    }
  }

  private static int total(IntArrayList runs) {
    int total = 0;
    for (int i = 2; i < runs.size(); i += 3) {
      total += runs.getInt(i);
    }
    return total;
  }

  private static void replySubsequence(RespWriter out, Entry a, IntArrayList runs) {
    byte[] text = new byte[total(runs)];
    int at = text.length;
    for (int i = 0; i < runs.size(); i += 3) {
      int n = runs.getInt(i + 2);
      at -= n;
      Buffers.copy(a.bytes(), a.valueOffset() + runs.getInt(i), text, at, n);
    }
    out.bulk(text);
  }

  private static void replyRuns(
      RespWriter out, IntArrayList runs, long shortest, boolean withLengths) {
    int count = 0;
    for (int i = 2; i < runs.size(); i += 3) {
      count += runs.getInt(i) >= shortest ? 1 : 0;
    }
    out.map(2);
    out.bulk("matches");
    out.array(count);
    for (int i = 0; i < runs.size(); i += 3) {
      int n = runs.getInt(i + 2);
      if (n >= shortest) {
        out.array(withLengths ? 3 : 2);
        replyRange(out, runs.getInt(i), n);
        replyRange(out, runs.getInt(i + 1), n);
        if (withLengths) {
          out.integer(n);
        }
      }
    }
    out.bulk("len");
    out.integer(total(runs));
  }

  private static void replyRange(RespWriter out, int start, int length) {
    out.array(2);
    out.integer(start);
    out.integer(start + length - 1);
  }
}
