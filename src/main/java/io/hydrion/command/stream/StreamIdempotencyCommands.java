package io.hydrion.command.stream;

import static io.hydrion.config.Directives.STREAM_IDMP_DURATION;
import static io.hydrion.config.Directives.STREAM_IDMP_MAXSIZE;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import com.dynatrace.hash4j.hashing.HashStream128;
import com.dynatrace.hash4j.hashing.HashValue128;
import com.dynatrace.hash4j.hashing.Hashing;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.stream.StreamProducers;
import io.hydrion.store.stream.StreamProducers.NewId;
import io.hydrion.store.stream.StreamValue;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Idempotent IDs, with which producers mark entries (XADD with IDMP or IDMPAUTO), so that an entry
 * that is sent twice is added only once.
 */
public final class StreamIdempotencyCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("XCFGSET", -2, "stream", "8.6.0", WRITE | FAST)
              .syntax(
                  "key [IDMP-DURATION idmp-duration:integer] [IDMP-MAXSIZE idmp-maxsize:integer]")
              .keys(1, 1, 1, "RW UPDATE")
              .complexity("O(N) when something changes, N = idempotent IDs kept")
              .summary("Sets how long, and how many, idempotent IDs are kept.")
              .run(StreamIdempotencyCommands::configure),
          row("XIDMPRECORD", 5, "stream", "8.6.2", WRITE | DENYOOM | FAST, "key pid iid id:string")
              .keys(1, 1, 1, "RW UPDATE")
              .syscmd()
              .complexity("O(1)")
              .summary("Restores the idempotent ID of an entry; meant for the AOF.")
              .run(StreamIdempotencyCommands::record));

  private static final int DURATION_MAX = 86_400;
  private static final int SIZE_MAX = 10_000;

  private StreamIdempotencyCommands() {}

  /**
   * Returns the idempotent ID of an XADD whose fields start at argument {@code first}: either the
   * given ID or a hash of the content.
   */
  static byte[] of(Request request, TrimOptions options, int first) {
    return options.isMarkedByContent
        ? ofContent(request, first)
        : request.copy(options.producer + 1);
  }

  /**
   * Computes the IDMPAUTO ID as Redis does, combining the XXH3 hashes of the field-value pairs
   * independently of their order.
   */
  private static byte[] ofContent(Request request, int first) {
    long sumLow = 0;
    long sumHigh = 0;
    long xorLow = 0;
    long xorHigh = 0;
    HashStream128 hash = Hashing.xxh3_128().hashStream();
    for (int i = first; i + 1 < request.argc(); i += 2) {
      hash.reset();
      hash.putBytes(request.bytes(i), request.offset(i), request.length(i))
          .putLong(request.length(i));
      HashValue128 pair =
          hash.putBytes(request.bytes(i + 1), request.offset(i + 1), request.length(i + 1)).get();
      sumLow += pair.getLeastSignificantBits();
      sumHigh += pair.getMostSignificantBits();
      xorLow ^= pair.getLeastSignificantBits();
      xorHigh ^= pair.getMostSignificantBits();
    }
    byte[] mark = new byte[16];
    Bytes.putLong(mark, 0, sumLow ^ Long.rotateLeft(xorHigh, 1));
    Bytes.putLong(mark, 8, sumHigh ^ Long.rotateLeft(xorLow, 1));
    return mark;
  }

  /**
   * Whether the producer has already added an entry with this idempotent ID; if so, replies with
   * that entry's ID. During replay the clock differs, so the propagated entry ID decides instead: a
   * duplicate has an old ID.
   */
  static boolean isKnown(
      Request request, RespWriter out, StreamValue stream, TrimOptions options, byte[] mark) {
    StreamProducers producers = stream.producers();
    if (!stream.entry().exists() || !producers.exists()) {
      return false;
    }
    int at = request.offset(options.producer);
    int length = request.length(options.producer);
    producers.expire(
        request.buffer(options.producer), at, length, request.now() - producers.duration() * 1000L);
    if (request.isCopying() && options.hasId) {
      if (stream.compareLast(options.id.ms, options.id.seq) < 0) {
        producers.forget(request.buffer(options.producer), at, length, mark);
        return false;
      }
    } else {
      int found =
          producers.find(request.buffer(options.producer), at, length, mark, 0, mark.length);
      if (found == 0) {
        return false;
      }
      options.id.ms = producers.ms(found);
      options.id.seq = producers.seq(found);
    }
    out.bulkPair(options.id.ms, options.id.seq);
    return true;
  }

  /**
   * Creates an idempotent ID with the default retention settings, for the producer named by the
   * given argument.
   */
  static NewId newId(Request request, int producer, byte[] mark) {
    return new NewId(
        request.copy(producer),
        mark,
        request.settings().get(STREAM_IDMP_DURATION),
        request.settings().get(STREAM_IDMP_MAXSIZE));
  }

  private static StreamValue stream(Request request) {
    Entry entry = request.key(1);
    if (!request.db().write(entry)) {
      throw new CommandError(Errors.NO_SUCH_KEY);
    }
    return request.values().stream(entry);
  }

  private static void configure(Request request, RespWriter out) {
    StreamValue stream = stream(request);
    int duration = 0;
    int size = 0;
    for (int i = 2; i < request.argc(); i += 2) {
      boolean isDuration = request.is(i, "idmp-duration");
      if (!isDuration && !request.is(i, "idmp-maxsize") || i + 1 == request.argc()) {
        throw new CommandError(Errors.SYNTAX);
      }
      String error =
          isDuration
              ? error(request, i + 1, "IDMP-DURATION", duration != 0, DURATION_MAX, "seconds")
              : error(request, i + 1, "IDMP-MAXSIZE", size != 0, SIZE_MAX, "entries");
      if (error != null) {
        throw new CommandError(error);
      }
      duration = isDuration ? (int) request.longAt(i + 1) : duration;
      size = isDuration ? size : (int) request.longAt(i + 1);
    }
    if (duration + size == 0) {
      throw new CommandError("ERR At least one parameter must be specified");
    }
    StreamProducers producers = stream.producers();
    boolean isFirst = !producers.exists();
    if (isFirst) {
      producers.configure(
          request.settings().get(STREAM_IDMP_DURATION),
          request.settings().get(STREAM_IDMP_MAXSIZE));
    }
    duration = duration == 0 ? producers.duration() : duration;
    size = size == 0 ? producers.sizeMax() : size;
    if (isFirst || duration != producers.duration() || size != producers.sizeMax()) {
      producers.clear();
      producers.configure(duration, size);
      if (request.propagation().isLogged()) {
        StreamEffects.idempotencySettings(request, duration, size);
      }
      stream.rehome();
      request.db().signals().changedGroups(stream.entry(), "");
    }
    out.ok();
  }

  private static @Nullable String error(
      Request request, int i, String option, boolean isGiven, int most, String unit) {
    if (isGiven) {
      return "ERR " + option + " specified multiple times";
    }
    if (!request.isLong(i)) {
      return Errors.NOT_INTEGER;
    }
    return request.longAt(i) < 1 || request.longAt(i) > most
        ? "ERR " + option + " must be between 1 and " + most + " " + unit
        : null;
  }

  private static void record(Request request, RespWriter out) {
    StreamId id = new StreamId();
    id.parse(request, 4);
    if (request.length(2) == 0 || request.length(3) == 0) {
      throw new CommandError(
          "ERR " + (request.length(2) == 0 ? "producer" : "idempotent") + " ID must be non-empty");
    }
    StreamValue stream = stream(request);
    if (!request.isCopying() && !stream.cursor().find(id.ms, id.seq)) {
      throw new CommandError("ERR No such message in stream");
    }
    StreamProducers producers = stream.producers();
    NewId next = newId(request, 2, request.copy(3));
    byte[] producer = next.producer();
    int found =
        producers.find(
            ByteBuffer.wrap(producer), 0, producer.length, next.id(), 0, next.id().length);
    // During replay, overwrite an existing idempotent ID, because it must have expired on the
    // server that first ran the command.
    if (found == 0 || request.isCopying()) {
      boolean isFirst = !producers.exists();
      producers.forget(ByteBuffer.wrap(producer), 0, producer.length, next.id());
      producers.add(next, id.ms, id.seq);
      if (isFirst && request.propagation().isLogged()) {
        StreamEffects.firstIdempotentId(request, next, id);
      }
      stream.rehome();
      request.db().signals().changedGroups(stream.entry(), "");
    } else if (producers.ms(found) != id.ms || producers.seq(found) != id.seq) {
      throw new CommandError("ERR IID already exists for this producer with a different stream ID");
    }
    out.ok();
  }
}
