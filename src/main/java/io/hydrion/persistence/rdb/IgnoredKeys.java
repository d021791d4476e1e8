package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.RdbString;

/** Ignores the content of an RDB file. */
public class IgnoredKeys implements RdbFileSink {
  @Override
  public ValueSink beginKey(
      int database, RdbString key, long expireAt, long idleSeconds, int frequency) {
    return IgnoredValue.INSTANCE;
  }

  @Override
  public void endKey() {}

  @Override
  public void dropKey() {}

  @Override
  public void function(RdbString code) {}
}
