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

/** Helpers for the sketch commands: argument parsing, value lookup and resource limits. */
final class SketchAccess {
  /** The first version of Redis that includes these commands. */
  static final String SINCE = "8.0.0";

  static final int READS = CommandFlags.READONLY | CommandFlags.MODULE;
  static final int WRITES = CommandFlags.WRITE | CommandFlags.MODULE;
  static final int GROWS = WRITES | CommandFlags.DENYOOM;

  static final String TOO_MUCH_WORK = "ERR too much work for one command; send fewer items";

  /**
   * The base work limit of a sketch command in steps, and the extra steps allowed per byte of
   * arguments.
   */
  private static final long STEPS_FREE = 1 << 27;

  private static final long STEPS_PER_BYTE = 64;

  private SketchAccess() {}

  /** Wraps a command handler so that exceeding its {@link #quota} produces an error reply. */
  static CommandHandler bounded(CommandHandler handler) {
    return (request, out) -> {
      try {
        handler.handle(request, out);
      } catch (Quota.ExceededException e) {
        throw new CommandError(TOO_MUCH_WORK);
      }
    };
  }

  /**
   * Returns the work and memory limits for a command. A command replayed from the AOF or a primary
   * is limited only by the heap.
   */
  static Quota quota(Request request) {
    if (request.isReplaying()) {
      return Quota.ofBytes(Long.MAX_VALUE);
    }
    return new Quota(
        STEPS_FREE + STEPS_PER_BYTE * request.byteCount(),
        request.memory()::expectSteps,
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

  /** Looks up an additional source key for reading, given its argument index. */
  static Entry source(Request request, int argument) {
    Entry entry = request.otherKey(argument);
    request.db().read(entry);
    return entry;
  }

  /** Parses argument {@code i} as an integer within inclusive bounds. */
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

  /** Parses argument {@code i} as a number strictly between 0 and 1. */
  static double fraction(Request request, int i, String error) {
    double value = real(request, i, error);
    require(value > 0 && value < 1, error);
    return value;
  }

  /**
   * Returns the index of the first argument at or after {@code from} that equals a keyword, or -1.
   */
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

  /**
   * Replies with an array that has one element per argument after the key. All answers are computed
   * first, so a failure leaves no partial reply.
   */
  static void replyEach(
      Request request, RespWriter out, IntToLongFunction answer, LongConsumer element) {
    int count = request.argc() - 2;
    request.budget().reserve((long) Long.BYTES * count);
    long[] answers = new long[count];
    Arrays.setAll(answers, i -> answer.applyAsLong(i + 2));
    replyEach(request, out, i -> element.accept(answers[i - 2]));
  }

  /** Writes one name and value in the reply of a sketch's INFO command. */
  static void field(RespWriter out, String name, long value) {
    out.simple(name);
    out.integer(value);
  }
}
