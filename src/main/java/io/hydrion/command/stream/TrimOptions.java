package io.hydrion.command.stream;

import static io.hydrion.config.Directives.STREAM_NODE_MAX_ENTRIES;

import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.store.stream.StreamValue;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The options of XADD and XTRIM: how to trim the stream, and for XADD also the new entry's ID and
 * idempotent ID.
 */
final class TrimOptions {
  private static final String TWO_STRATEGIES =
      "ERR syntax error, MAXLEN and MINID options at the same time are not compatible";

  /** The default LIMIT of approximate trimming, in full blocks. */
  private static final long BLOCKS = 100;

  private static final long LIMIT_DEFAULT = 10_000;
  private static final long LIMIT_MAX = 1_000_000;

  private static final String MARKED_TWICE =
      "ERR syntax error, IDMP/IDMPAUTO specified multiple times";

  private enum Strategy {
    NONE,
    LENGTH,
    ID
  }

  /** The ID of the new entry, unless it is {@code *}. */
  final StreamId id = new StreamId();

  boolean hasId;
  boolean onlyIfThere;

  /** The argument index of the producer's name after IDMP or IDMPAUTO, or 0 if there is none. */
  int producer;

  /** Whether the server computes the idempotent ID from the content. */
  boolean isMarkedByContent;

  private @Nullable EntryReferences references;
  private Strategy strategy = Strategy.NONE;
  private boolean isApproximate;
  private boolean hasLimit;
  private long limit;
  private long length;
  private final StreamId lowest = new StreamId();

  /** The ID of the last entry examined by a trim with DELREF or ACKED. */
  private final StreamId lastChecked = new StreamId();

  private boolean hasSkippedEntries;

  /** Parses the options of XADD after the key; returns the position of the ID. */
  int parseAdd(Request request) {
    int i = 2;
    for (; i < request.argc() && !request.is(i, "*"); i++) {
      if (request.is(i, "nomkstream")) {
        onlyIfThere = true;
        continue;
      }
      if (references == null && EntryReferences.at(request, i) != null) {
        references = EntryReferences.at(request, i);
        continue;
      }
      int markEnd = mark(request, i);
      if (markEnd != i) {
        i = markEnd;
        continue;
      }
      int end = option(request, i);
      if (end == i) {
        id.parseOpen(request, i);
        hasId = true;
        if (producer != 0 && !request.isCopying()) {
          throw new CommandError(
              "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs");
        }
        break;
      }
      i = end;
    }
    validate(request, true);
    return i;
  }

  /**
   * Parses IDMP or IDMPAUTO. Returns the index of the option's last argument, or {@code i} if the
   * argument is neither.
   */
  private int mark(Request request, int i) {
    boolean isAuto = request.is(i, "idmpauto");
    int operands = isAuto ? 1 : 2;
    if (!isAuto && !request.is(i, "idmp") || i + operands >= request.argc()) {
      return i;
    }
    String error = null;
    String option = isAuto ? "IDMPAUTO" : "IDMP";
    if (producer != 0) {
      error = MARKED_TWICE;
    } else if (request.length(i + 1) == 0) {
      error = "ERR syntax error, " + option + " requires a non-empty producer ID";
    } else if (!isAuto && request.length(i + 2) == 0) {
      error = "ERR syntax error, IDMP requires a non-empty idempotent ID";
    }
    if (error != null) {
      throw new CommandError(error);
    }
    producer = i + 1;
    isMarkedByContent = isAuto;
    return i + operands;
  }

  /** Parses the options of XTRIM after the key. */
  void parseTrim(Request request) {
    for (int i = 2; i < request.argc(); i++) {
      if (references == null && EntryReferences.at(request, i) != null) {
        references = EntryReferences.at(request, i);
        continue;
      }
      int end = option(request, i);
      if (end == i) {
        throw new CommandError(Errors.SYNTAX);
      }
      i = end;
    }
    validate(request, false);
  }

  /**
   * Parses MAXLEN, MINID or LIMIT. Returns the index of the option's last argument, or {@code i} if
   * the argument is none of these.
   */
  private int option(Request request, int i) {
    if (i + 1 >= request.argc()) {
      return i;
    }
    if (request.is(i, "limit")) {
      limit(request, i + 1);
      return i + 1;
    }
    boolean byLength = request.is(i, "maxlen");
    if (!byLength && !request.is(i, "minid")) {
      return i;
    }
    if (strategy != Strategy.NONE) {
      throw new CommandError(TWO_STRATEGIES);
    }
    int at = i + 1;
    if (at + 1 < request.argc() && (request.is(at, "~") || request.is(at, "="))) {
      isApproximate = request.is(at, "~");
      at++;
    }
    strategy = byLength ? Strategy.LENGTH : Strategy.ID;
    if (byLength) {
      length(request, at);
    } else {
      lowest.parse(request, at);
    }
    return at;
  }

  private void length(Request request, int i) {
    length = request.integer(i);
    if (length < 0) {
      throw new CommandError("ERR The MAXLEN argument must be >= 0.");
    }
  }

  private void limit(Request request, int i) {
    limit = request.integer(i);
    if (limit < 0) {
      throw new CommandError("ERR The LIMIT argument must be >= 0.");
    }
    hasLimit = true;
  }

  private void validate(Request request, boolean isAdd) {
    String error = null;
    if (limit != 0 && strategy == Strategy.NONE) {
      error = "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy";
    } else if (!isAdd && strategy == Strategy.NONE) {
      error = "ERR syntax error, XTRIM must be called with a trimming strategy";
    } else if (hasLimit && !isApproximate && !request.isCopying()) {
      error = "ERR syntax error, LIMIT cannot be used without the special ~ option";
    }
    if (error != null) {
      throw new CommandError(error);
    }
    if (request.isCopying()) {
      limit = 0; // ignore LIMIT on replay: Redis propagates it along with the exact threshold
    } else if (!hasLimit && isApproximate) {
      long entries = request.settings().get(STREAM_NODE_MAX_ENTRIES);
      limit = entries <= 0 ? LIMIT_DEFAULT : Math.min(entries, LIMIT_MAX / BLOCKS) * BLOCKS;
    }
  }

  /** Whether the result of trimming depends on the stream's memory layout. */
  boolean dependsOnLayout() {
    return isApproximate || endsWithBlock();
  }

  /**
   * Whether the result of a trim with DELREF or ACKED depends on block boundaries. It does if there
   * is a LIMIT, or if a MAXLEN trim skipped referenced entries: as in Redis, it does not compensate
   * by deleting entries in later blocks.
   */
  private boolean endsWithBlock() {
    return (hasLimit && limit > 0 && isSelective())
        || (hasSkippedEntries && strategy == Strategy.LENGTH);
  }

  /**
   * Propagates XADD or XTRIM with its actual result: the length or first ID that the stream was
   * trimmed to, and the new entry's ID.
   *
   * @param idAt the argument index of the ID, or the argument count if there is none
   */
  void propagate(Request request, StreamValue stream, int idAt) {
    IntPredicate isKept = i -> !request.is(i, "limit");
    int words = 2 + countArguments(request, idAt, isKept) + request.argc() - idAt;
    Effects effect = request.propagation().effect(words).name(request).argument(request, 1);
    appendOptions(effect, request, stream, idAt, isKept);
    if (idAt < request.argc()) {
      effect.id(id.ms, id.seq).arguments(request, idAt + 1, request.argc());
    }
  }

  /** Propagates only the trimming part of an XADD, as XTRIM. */
  void propagateTrim(Request request, StreamValue stream, int idAt) {
    IntPredicate isKept =
        i -> i != producer - 1 && !request.is(i, "limit") && !request.is(i, "nomkstream");
    Effects effect = request.propagation().effect(2 + countArguments(request, idAt, isKept));
    appendOptions(effect.word("XTRIM").argument(request, 1), request, stream, idAt, isKept);
  }

  private static int countArguments(Request request, int idAt, IntPredicate isKept) {
    int words = 0;
    for (int i = 2; i < idAt; i = end(request, i)) {
      words += isKept.test(i) ? end(request, i) - i : 0;
    }
    return words;
  }

  private void appendOptions(
      Effects effect, Request request, StreamValue stream, int idAt, IntPredicate isKept) {
    for (int i = 2; i < idAt; i = end(request, i)) {
      int end = end(request, i);
      if (endsWithBlock() && (request.is(i, "maxlen") || request.is(i, "minid"))) {
        appendCheckedRange(effect, end == i + 3);
      } else if (isApproximate && end == i + 3 && !request.is(i, "idmp")) {
        effect.argument(request, i).word("=");
        if (isSelective()) {
          effect.argument(request, end - 1);
        } else {
          appendThreshold(effect, stream);
        }
      } else if (isKept.test(i)) {
        effect.arguments(request, i, end);
      }
    }
  }

  private void appendCheckedRange(Effects effect, boolean hasOperator) {
    boolean isAll = !lastChecked.increment();
    effect.word(isAll ? "MAXLEN" : "MINID");
    if (hasOperator) {
      effect.word("=");
    }
    if (isAll) {
      effect.number(0);
    } else {
      effect.id(lastChecked.ms, lastChecked.seq);
    }
  }

  private void appendThreshold(Effects effect, StreamValue stream) {
    if (strategy == Strategy.LENGTH) {
      effect.number(stream.size());
    } else if (stream.size() > 0) {
      effect.id(stream.firstMs(), stream.firstSeq());
    } else {
      effect.id(StreamId.HIGHEST, StreamId.HIGHEST);
    }
  }

  /** Returns the argument index just past the option that starts at {@code i}. */
  private static int end(Request request, int i) {
    if (request.is(i, "nomkstream") || EntryReferences.at(request, i) != null) {
      return i + 1;
    }
    if (request.is(i, "idmp") || request.is(i, "idmpauto")) {
      return request.is(i, "idmp") ? i + 3 : i + 2;
    }
    return request.is(i + 1, "~") || request.is(i + 1, "=") ? i + 3 : i + 2;
  }

  /**
   * Whether DELREF or ACKED is set, so that each entry is checked against the consumer groups and
   * trimming is exact, up to an explicit LIMIT.
   */
  private boolean isSelective() {
    return references == EntryReferences.DELETE || references == EntryReferences.RESPECT;
  }

  /** Trims a stream; returns how many entries were deleted. */
  long trim(StreamValue stream) {
    EntryReferences policy = references;
    if (policy != null && isSelective() && strategy != Strategy.NONE) {
      return stream.trimAllowed(
          strategy == Strategy.ID,
          length,
          lowest.ms,
          lowest.seq,
          hasLimit ? limit : 0,
          (ms, seq) -> {
            boolean isAllowed = policy.allow(stream, ms, seq);
            hasSkippedEntries |= !isAllowed;
            lastChecked.ms = ms;
            lastChecked.seq = seq;
            return isAllowed;
          });
    }
    return switch (strategy) {
      case NONE -> 0;
      case LENGTH -> stream.trimTo(length, isApproximate, limit);
      case ID -> stream.trimBelow(lowest.ms, lowest.seq, isApproximate, limit);
    };
  }
}
