package io.hydrion.module.search.service;

import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Finds the indexes that cover a key by binary search among their prefixes. Immutable. */
final class IndexesByPrefix {
  /**
   * A key prefix, with the search index that covers it.
   *
   * @param outer the next entry whose prefix is a prefix of this one; null if there is none
   */
  record Match(ByteKey prefix, LiveIndex live, @Nullable Match outer) {
    private boolean covers(int database, byte[] key, int from, int length) {
      int n = prefix.bytes().length;
      return n <= length && compareTo(database, key, from, n) == 0;
    }

    private int compareTo(int database, byte[] key, int from, int length) {
      byte[] bytes = prefix.bytes();
      int order = live.database() - database;
      for (int i = 0; order == 0 && i < Math.min(bytes.length, length); i++) {
        order = Byte.compareUnsigned(bytes[i], key[from + i]);
      }
      return order != 0 ? order : bytes.length - length;
    }
  }

  /** The key prefixes of all indexes, sorted by database and then by prefix. */
  private final Match[] sorted;

  IndexesByPrefix(Collection<Indexes.Registration> registrations) {
    List<Match> all = new ArrayList<>();
    for (Indexes.Registration each : registrations) {
      LiveIndex live = each.live();
      if (live != null) {
        each.prefixes()
            .forEach(prefix -> all.add(new Match(new ByteKey(Bytes.of(prefix)), live, null)));
      }
    }
    all.sort(
        (a, b) -> a.compareTo(b.live.database(), b.prefix.bytes(), 0, b.prefix.bytes().length));
    sorted = all.toArray(Match[]::new);
    for (int i = 1; i < sorted.length; i++) {
      Match next = sorted[i];
      byte[] prefix = next.prefix.bytes();
      sorted[i] =
          new Match(
              next.prefix,
              next.live,
              covering(sorted[i - 1], next.live.database(), prefix, 0, prefix.length));
    }
  }

  /** The first index that covers a key, or null. {@link Match#outer} leads to all others. */
  @Nullable Match find(int database, byte[] key, int from, int length) {
    int low = 0;
    for (int high = sorted.length; low < high; ) {
      int middle = (low + high) >>> 1;
      if (sorted[middle].compareTo(database, key, from, length) <= 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    // Start from the last index prefix that sorts at or before the key. Every index prefix that
    // matches the key is a prefix of that one.
    return low == 0 ? null : covering(sorted[low - 1], database, key, from, length);
  }

  private static @Nullable Match covering(
      Match first, int database, byte[] key, int from, int length) {
    Match match = first;
    while (match != null && !match.covers(database, key, from, length)) {
      match = match.outer;
    }
    return match;
  }
}
