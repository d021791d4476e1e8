package io.hydrion.command.hash;

import io.hydrion.command.RandomSelection;
import io.hydrion.execution.Request;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.hash.HashValue;
import it.unimi.dsi.fastutil.longs.LongOpenHashSet;
import java.nio.ByteBuffer;
import java.util.random.RandomGenerator;

/** Implements HRANDFIELD, which returns random fields of a hash. */
final class HashRandom {
  /**
   * If fewer than {@code 1/DRAWN_PART} of a hash's fields are requested, they are drawn at random.
   * Otherwise they are selected in one pass over all fields.
   */
  private static final int DRAWN_PART = 3;

  /**
   * In hashes with fewer fields than this, one pass over all fields is as fast as random sampling.
   */
  private static final int DRAWN_FROM = 64;

  /** The bytes needed to remember one randomly drawn field, to avoid duplicates. */
  private static final int DRAWN_BYTES = 32;

  private HashRandom() {}

  static void run(Request request, RespWriter out) {
    if (request.argc() > 2) {
      several(request, out);
      return;
    }
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.nil();
      return;
    }
    HashValue hash = request.values().hash(entry);
    if (hash.randomLive(request.random())) {
      out.bulk(hash.bytes(), hash.fieldOffset(), hash.fieldLength());
    } else {
      out.nil();
    }
    request.db().signals().expiredFields(entry, hash);
  }

  private static void several(Request request, RespWriter out) {
    long count = request.integer(2);
    if (count == Long.MIN_VALUE) {
      throw new CommandError(Errors.NOT_ABSOLUTE);
    }
    boolean values = request.argc() == 4 && request.is(3, "withvalues");
    if (request.argc() > 3 && !values) {
      throw new CommandError(Errors.SYNTAX);
    }
    if (values && Math.abs(count) > Long.MAX_VALUE / 2) {
      throw new CommandError("ERR value is out of range");
    }
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.array(0);
      return;
    }
    HashValue hash = request.values().hash(entry);
    if (count < 0) {
      repeated(request, out, hash, -count, values);
    } else {
      distinct(request, out, hash, count, values);
    }
    request.db().signals().expiredFields(entry, hash);
  }

  /**
   * Replies with random fields that may repeat. Stops if the client is disconnected because the
   * reply is too large.
   */
  private static void repeated(
      Request request, RespWriter out, HashValue hash, long count, boolean values) {
    if (RandomSelection.isTooMany(request, count)) {
      throw new CommandError(NoMemoryException.WORK_ERROR);
    }
    RandomGenerator random = request.random();
    if (!hash.randomLive(random)) {
      out.array(0);
      return;
    }
    head(out, count, values);
    replyFound(out, hash, values);
    for (long i = 1; i < count && !request.session().isCutOff(); i++) {
      boolean found = hash.randomLive(random);
      assert found;
      replyFound(out, hash, values);
    }
  }

  private static void distinct(
      Request request, RespWriter out, HashValue hash, long most, boolean values) {
    RandomGenerator random = request.random();
    hash.sweepAll();
    long live = hash.liveSize();
    long count = Math.min(most, live);
    if (live >= DRAWN_FROM && live == hash.size() && count <= live / DRAWN_PART) {
      request.budget().reserve(count * DRAWN_BYTES);
      head(out, count, values);
      LongOpenHashSet drawn = new LongOpenHashSet();
      while (drawn.size() < count) {
        hash.random(random);
        if (drawn.add(hash.place())) {
          replyFound(out, hash, values);
        }
      }
      return;
    }
    head(out, count, values);
    long now = hash.now();
    RandomSelection selection = new RandomSelection(count, live, random);
    hash.forEach(
        (a, field, fieldLength, value, length, expireAt) -> {
          if (expireAt > now && selection.takesNext()) {
            reply(out, a, field, fieldLength, value, length, values);
          }
        });
  }

  private static void head(RespWriter out, long count, boolean values) {
    out.array(values && !out.isResp3() ? 2 * count : count);
  }

  private static void replyFound(RespWriter out, HashValue hash, boolean values) {
    ByteBuffer a = hash.bytes();
    int field = hash.fieldOffset();
    reply(out, a, field, hash.fieldLength(), hash.valueOffset(), hash.valueLength(), values);
  }

  private static void reply(
      RespWriter out,
      ByteBuffer a,
      int field,
      int fieldLength,
      int value,
      int length,
      boolean values) {
    if (values && out.isResp3()) {
      out.array(2);
    }
    out.bulk(a, field, fieldLength);
    if (values) {
      out.bulk(a, value, length);
    }
  }
}
