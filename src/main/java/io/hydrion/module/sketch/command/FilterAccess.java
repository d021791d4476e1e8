package io.hydrion.module.sketch.command;

import static io.hydrion.module.sketch.command.SketchAccess.quota;
import static io.hydrion.module.sketch.command.SketchAccess.replyEach;
import static io.hydrion.module.sketch.command.SketchAccess.requireArity;

import io.hydrion.execution.Request;
import io.hydrion.module.sketch.Quota;
import io.hydrion.module.sketch.ScalableFilter;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import java.nio.ByteBuffer;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/** Helpers shared by the Bloom and cuckoo filter commands. */
final class FilterAccess {
  static final String NOT_FOUND = "ERR not found";
  static final String EXISTS = "ERR item exists";
  static final String UNKNOWN_OPTION = "Unknown argument received";
  static final String BAD_CAPACITY = "Bad capacity";
  static final int CAPACITY_MAX = 1 << 30;

  /**
   * The SCANDUMP cursor returned with the header chunk. Every later cursor is the chunk's end
   * offset plus this value.
   */
  static final int HEADER_CURSOR = 1;

  private FilterAccess() {}

  /** Returns the filter stored at a key, or null if the key is missing or holds another type. */
  static <T extends ScalableFilter> @Nullable T orNull(
      Request request, Entry entry, Class<T> type) {
    Object value =
        entry.exists() && entry.isObject() ? request.db().partition(entry).object(entry) : null;
    return type.isInstance(value) ? type.cast(value) : null;
  }

  /**
   * Stores a new filter. It is propagated as a LOADCHUNK of its header, because the default
   * settings may differ on a replica or during AOF replay.
   */
  static void storeNew(Request request, Entry entry, ScalableFilter filter, String loadCommand) {
    request.db().setObject(entry, filter, Partition.NEVER);
    request
        .propagation()
        .effect(4)
        .word(loadCommand)
        .argument(request, 1)
        .number(HEADER_CURSOR)
        .bytes(filter.header());
  }

  /** Implements EXISTS and MEXISTS for Bloom and cuckoo filters. */
  static void exists(Request request, RespWriter out, Class<? extends ScalableFilter> type) {
    ScalableFilter filter = orNull(request, request.readKey(1), type);
    Quota quota = quota(request);
    IntPredicate isThere =
        i ->
            filter != null
                && filter.mayContain(request.bytes(i), request.offset(i), request.length(i), quota);
    if (request.command().arity() > 0) {
      out.bool(isThere.test(2));
    } else {
      replyEach(request, out, i -> isThere.test(i) ? 1 : 0, answer -> out.bool(answer == 1));
    }
  }

  /**
   * Replies with the next SCANDUMP cursor and chunk. At the end of the filter, writes nothing and
   * returns false.
   */
  static boolean replyChunk(ScalableFilter filter, long cursor, RespWriter out) {
    byte[] chunk = cursor == 0 ? filter.header() : filter.chunk(cursor - HEADER_CURSOR);
    if (chunk.length > 0) {
      out.array(2);
      out.integer(cursor == 0 ? HEADER_CURSOR : cursor + chunk.length);
      out.bulk(chunk);
    }
    return chunk.length > 0;
  }

  /** Returns the data argument of BF.LOADCHUNK or CF.LOADCHUNK. */
  static ByteBuffer chunk(Request request) {
    return ByteBuffer.wrap(request.bytes(3), request.offset(3), request.length(3));
  }

  /**
   * Returns the argument index of the value that follows a BF.INSERT or CF.INSERT option, failing
   * if the value is missing.
   */
  static int valueAfter(Request request, int option) {
    requireArity(request, option + 1 < request.argc());
    return option + 1;
  }
}
