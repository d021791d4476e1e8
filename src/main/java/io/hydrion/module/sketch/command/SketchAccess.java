package io.hydrion.module.sketch.command;

import io.hydrion.command.MemoryCheck;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.module.sketch.Quota;
import io.hydrion.module.sketch.Sketch;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.store.Entry;
import io.hydrion.util.text.DoubleText;
import java.util.Arrays;
import java.util.function.IntConsumer;
import java.util.function.IntToLongFunction;
import java.util.function.LongConsumer;
import java.util.stream.IntStream;

/** How the commands of this package get at their arguments, their values and their limits. */
final class SketchAccess {
  /** The first version of Redis that includes these commands. */
  static final String SINCE = "8.0.0";

  static final int READS = CommandFlags.READONLY | CommandFlags.MODULE;
  static final int WRITES = CommandFlags.WRITE | CommandFlags.MODULE;
  static final int GROWS = WRITES | CommandFlags.DENYOOM;

  static final String TOO_MUCH_WORK = "ERR too much work for one command; send fewer items";

  /** The steps of work that any command may take, and those for each of its bytes. */
  private static final long STEPS_FREE = 1 << 27;

  private static final long STEPS_PER_BYTE = 64;

  private SketchAccess() {}

  /** Replies an error when a handler exceeds its {@link #quota}. */
  static CommandHandler bounded(CommandHandler handler) {
    return (request, out) -> {
      try {
        handler.handle(request, out);
      } catch (Quota.ExceededException e) {
        throw new CommandError(TOO_MUCH_WORK);
      }
    };
  }

  /** The limits of a command. What has run elsewhere is limited only by the heap. */
  static Quota quota(Request request) {
    if (request.isReplaying()) {
      return Quota.ofBytes(Long.MAX_VALUE);
    }
    return new Quota(
        STEPS_FREE + STEPS_PER_BYTE * request.byteCount(),
        (bytes, more) -> MemoryCheck.forGrowth(request, bytes + more, more));
  }

  static void require(boolean holds, String error) {
    if (!holds) {
      throw new CommandError(error);
    }
  }

  static void requireArity(Request request, boolean holds) {
    if (!holds) {
      throw new CommandError(Errors.wrongArity(request.command().name()));
    }
  }

  /** The value at a key that has been looked up, and that must exist. */
  static <T extends Sketch> T existing(
      Request request, Entry entry, Class<T> type, String missing) {
    T value = request.db().object(entry, type);
    if (value == null) {
      throw new CommandError(missing);
    }
    return value;
  }

  /** The key at an argument, looked up for reading beside the command's first key. */
  static Entry source(Request request, int argument) {
    Entry entry = request.otherKey(argument);
    request.db().read(entry);
    return entry;
  }

  /** An integer within inclusive bounds. */
  static long integer(Request request, int i, long min, long max, String error) {
    return integer(request, i, min, max, error, error);
  }

  static long integer(Request request, int i, long min, long max, String invalid, String outside) {
    long value = request.integer(i, invalid);
    require(value >= min && value <= max, outside);
    return value;
  }

  static double real(Request request, int i, String error) {
    double value = DoubleText.parse(request.bytes(i), request.offset(i), request.length(i));
    require(!Double.isNaN(value), error);
    return value;
  }

  /** A number above 0 and below 1. */
  static double fraction(Request request, int i, String error) {
    double value = real(request, i, error);
    require(value > 0 && value < 1, error);
    return value;
  }

  /** The position of a word among the arguments from one on; -1: none. */
  static int indexOf(Request request, int from, String word) {
    return IntStream.range(from, request.argc())
        .filter(i -> request.is(i, word))
        .findFirst()
        .orElse(-1);
  }

  /** Replies an array with an element for each argument after the key. */
  static void replyEach(Request request, RespWriter out, IntConsumer element) {
    out.array(request.argc() - 2);
    for (int i = 2; i < request.argc(); i++) {
      element.accept(i);
    }
  }

  /** As above, where an element may fail: no part of the reply has been sent then. */
  static void replyEach(
      Request request, RespWriter out, IntToLongFunction answer, LongConsumer element) {
    int count = request.argc() - 2;
    request.budget().reserve((long) Long.BYTES * count);
    long[] answers = new long[count];
    Arrays.setAll(answers, i -> answer.applyAsLong(i + 2));
    replyEach(request, out, i -> element.accept(answers[i - 2]));
  }

  /** A pair in the reply of an INFO command. */
  static void field(RespWriter out, String name, long value) {
    out.simple(name);
    out.integer(value);
  }
}
