package io.hydrion.execution;

import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.LargeArgument;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.arena.Arena;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;

/**
 * Writes the string values of a {@link Database}, and replies with them. Belongs to a worker; the
 * locks of the keys' shards are held.
 */
public final class StringValues {
  private final Request request;
  private final Database db;
  private final KeySignals signals;

  StringValues(Request request, Database db) {
    this.request = request;
    this.db = db;
    signals = db.signals();
  }

  /** Sets a key to a string. */
  public void set(Entry entry, byte[] value, int off, int len, long expireAt) {
    ValueType old = Database.typeOf(entry);
    setQuietly(entry, value, off, len, expireAt);
    signals.overwritten(entry, old);
    signals.changedValue(entry);
  }

  /** Sets a key to a string. The caller signals the change. */
  public void setQuietly(Entry entry, byte[] value, int off, int len, long expireAt) {
    Encoding encoding =
        len <= Bytes.LONG_TEXT_MAX && Bytes.isLong(value, off, len) ? Encoding.INT : Encoding.RAW;
    store(entry, encoding, len, expireAt, false);
    Buffers.copy(value, off, entry.bytes(), entry.valueOffset(), len);
  }

  /** Sets a key to an argument of the running command. A large one is not copied. */
  public void set(Entry entry, int argument, long expireAt) {
    int length = request.length(argument);
    LargeArgument large = length < Arena.SHARED_MIN ? null : request.largeArgument(argument);
    if (large == null) {
      set(entry, request.bytes(argument), request.offset(argument), length, expireAt);
      return;
    }
    ValueType old = Database.typeOf(entry);
    db.partition(entry)
        .largeStrings()
        .offering(
            large.span(),
            large.offset(),
            length,
            () -> store(entry, Encoding.RAW, length, expireAt, false));
    if (entry.bytes() != large.span().buffer() || entry.valueOffset() != large.offset()) {
      Buffers.copy(large.bytes(), 0, entry.bytes(), entry.valueOffset(), length);
    }
    signals.overwritten(entry, old);
    signals.changedValue(entry);
  }

  /** Replies with a range of a key's string. A large one is sent from where it is stored. */
  public void reply(Entry entry, int from, int length, RespWriter out) {
    entry.requireLoaded();
    if (length < Arena.SHARED_MIN) {
      out.bulk(entry.bytes(), entry.valueOffset() + from, length);
    } else {
      out.bulk(
          entry.bytes(),
          entry.valueOffset() + from,
          length,
          db.partition(entry).largeStrings().shareableSpan(entry));
    }
  }

  /** Replies with the whole string value of a key. */
  public void reply(Entry entry, RespWriter out) {
    reply(entry, 0, entry.valueLength(), out);
  }

  /**
   * Sets a key to a string of the given length, which the caller writes, and signals the change.
   * The old value is lost.
   */
  public void create(Entry entry, int length, Encoding encoding, long expireAt) {
    ValueType old = Database.typeOf(entry);
    store(entry, encoding, length, expireAt, false);
    signals.overwritten(entry, old);
    signals.changedValue(entry);
  }

  /**
   * Changes the length of a key's string, keeping its first bytes; the caller writes the rest.
   * Signals the change.
   */
  public void resize(Entry entry, int length, Encoding encoding) {
    resizeQuietly(entry, length, encoding);
    signals.changedValue(entry);
  }

  /** As {@link #resize}, but the caller signals the change, if there is one. */
  public void resizeQuietly(Entry entry, int length, Encoding encoding) {
    if (db.wouldEmptyTheCache(length) && (!entry.exists() || length > entry.valueLength())) {
      throw new CommandError(Errors.OUT_OF_MEMORY);
    }
    store(entry, encoding, length, entry.exists() ? entry.expireAt() : Partition.NEVER, true);
  }

  /** Sets a key to a string with a media type. */
  public void setTyped(
      Entry entry, ByteBuffer value, int off, int len, byte[] contentType, long expireAt) {
    ValueType old = Database.typeOf(entry);
    db.partition(entry).storeTyped(entry, len, contentType, expireAt, db.beforeStore(entry), false);
    Buffers.copy(value, off, entry.bytes(), entry.valueOffset(), len);
    signals.stored(entry, old);
  }

  /** Sets a key to a number in decimal; the expiry stays. */
  public void setInteger(Entry entry, long value) {
    int length = Bytes.decimalLength(value);
    store(entry, Encoding.INT, length, entry.exists() ? entry.expireAt() : Partition.NEVER, false);
    Buffers.putDecimal(entry.bytes(), entry.valueOffset(), value);
    signals.changedValue(entry);
  }

  private void store(Entry entry, Encoding encoding, int length, long expireAt, boolean keep) {
    db.store(entry, ValueType.STRING, encoding, length, expireAt, keep);
  }
}
