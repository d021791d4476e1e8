package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.util.ByteRanges;

/** A sink that discards the RDB value it receives. */
public class IgnoredValue implements ValueSink {
  public static final IgnoredValue INSTANCE = new IgnoredValue();

  /** Allows subclasses that handle one value type and ignore the others. */
  protected IgnoredValue() {}

  @Override
  public void string(RdbString value) {}

  @Override
  public void listElement(RdbString element) {}

  @Override
  public void setMember(RdbString member) {}

  @Override
  public void sortedSetMember(RdbString member, double score) {}

  @Override
  public void hashField(RdbString field, RdbString value, long expireAt) {}

  @Override
  public void arrayElement(long index, RdbString element) {}

  @Override
  public void arrayNext(long index) {}

  @Override
  public void streamEntry(long ms, long seq, ByteRanges words, int count) {}

  @Override
  public void stream(StreamState state) {}

  @Override
  public void streamGroup(RdbString name, long lastMs, long lastSeq, long entriesRead) {}

  @Override
  public void streamConsumer(RdbString name, long seenAt, long activeAt) {}

  @Override
  public void streamPending(long ms, long seq, long deliveredAt, long deliveries) {}

  @Override
  public void streamReleased(long ms, long seq, long deliveries) {}

  @Override
  public void idempotencySettings(int seconds, int sizeMax) {}

  @Override
  public void idempotentId(byte[] producer, RdbString mark, long ms, long seq) {}

  @Override
  public void idempotencyCounts(long added, long duplicates) {}
}
