package io.hydrion.module.search.service;

import io.hydrion.memory.Copies;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.schema.DocumentContent;
import io.hydrion.store.Entry;
import io.hydrion.store.hash.HashValue;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;

/**
 * Gives a search index access to the hash stored at a key, hiding fields that have expired by a
 * given time.
 */
final class HashContent implements DocumentContent {
  /** The heap overhead per value in bytes, excluding its content. */
  private static final int VALUE_BYTES = 48;

  /**
   * The maximum number of fields for which a hash is scanned to find when its last field expires.
   */
  private static final int SEARCHED_MAX = 1024;

  private final HashValue hash;
  private final long now;
  private long expiresAt;

  HashContent(HashValue hash, Entry key, long now) {
    this.hash = hash;
    this.now = now;
    expiresAt = key.expireAt();
    if (key.hasFieldExpiry() && hash.size() <= SEARCHED_MAX) {
      long[] last = {0};
      hash.forEach(
          (a, field, fieldLength, value, valueLength, at) -> last[0] = Math.max(last[0], at));
      expiresAt = Math.min(expiresAt, last[0]);
    }
  }

  @Override
  public List<SearchValue> values(String path, LongConsumer memory) {
    SearchValue value = load(path, false, memory);
    return value == SearchValue.None.MISSING ? List.of() : List.of(value);
  }

  @Override
  public SearchValue load(String path, boolean showsAll, LongConsumer memory) {
    if (!hash.find(ByteBuffer.wrap(Bytes.of(path)), 0, path.length()) || hash.expireAt() <= now) {
      return SearchValue.None.MISSING;
    }
    expiresAt = Math.min(expiresAt, hash.expireAt());
    return copy(hash.bytes(), hash.valueOffset(), hash.valueLength(), memory);
  }

  @Override
  public List<SearchValue> loadAll(boolean showsAll, LongConsumer memory) {
    List<SearchValue> all = new ArrayList<>();
    hash.forEach(
        (a, field, fieldLength, value, valueLength, at) -> {
          if (at > now) {
            all.add(copy(a, field, fieldLength, memory));
            all.add(copy(a, value, valueLength, memory));
          }
        });
    return all;
  }

  static SearchValue copy(ByteBuffer from, int offset, int length, LongConsumer memory) {
    memory.accept((long) VALUE_BYTES + length);
    return new SearchValue.Text(Copies.of(from, offset, length));
  }

  @Override
  public long expiresAt() {
    return expiresAt;
  }
}
