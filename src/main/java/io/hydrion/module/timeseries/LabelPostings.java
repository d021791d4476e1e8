package io.hydrion.module.timeseries;

import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.Consumer;

/** An inverted index from labels to the keys of series. Not thread-safe. */
public final class LabelPostings {
  /*
   * Most values of labels belong to a few series, for which a set of their own would take more than
   * the series. So all postings are in one tree, by the hash of name and value.
   */

  /** An entry of the map, the key's object, and the header of its array. */
  private static final int KEY_BYTES = 80;

  /** A posting and its node. */
  private static final int POSTING_BYTES = 64;

  private static final ByteKey FIRST_KEY = new ByteKey(Bytes.EMPTY);

  private record Posting(long term, ByteKey key) implements Comparable<Posting> {
    @Override
    public int compareTo(Posting other) {
      return term != other.term
          ? Long.compare(term, other.term)
          : Arrays.compare(key.bytes(), other.key.bytes());
    }
  }

  private final NavigableSet<Posting> postings = new TreeSet<>();
  private Map<ByteKey, Labels> labelsByKey = new HashMap<>();
  private int sizeMax;
  private long bytes;

  /** The hash of a label. */
  static long term(String name, String value) {
    return SeededHash.of(Bytes.of(name + '=' + value));
  }

  /** The heap that it takes, without the labels themselves. */
  public long bytes() {
    return bytes;
  }

  public boolean contains(ByteKey key) {
    return !labelsByKey.isEmpty() && labelsByKey.containsKey(key);
  }

  /** Sets the labels of a key; none removes it. */
  public void put(ByteKey key, Labels labels) {
    if (labelsByKey.getOrDefault(key, Labels.NONE).equals(labels)) {
      return;
    }
    Labels old = labelsByKey.remove(key);
    if (old != null) {
      bytes -= change(key, old, postings::remove);
    }
    if (!labels.isEmpty()) {
      labelsByKey.put(key, labels);
      bytes += change(key, labels, postings::add);
    }
    sizeMax = Math.max(sizeMax, labelsByKey.size());
    if (labelsByKey.size() < sizeMax / 4) { // a HashMap never shrinks
      labelsByKey = new HashMap<>(labelsByKey);
      sizeMax = labelsByKey.size();
    }
  }

  private static long change(ByteKey key, Labels labels, Consumer<Posting> action) {
    Map<String, String> map = labels.toMap();
    map.forEach((name, value) -> action.accept(new Posting(term(name, value), key)));
    return KEY_BYTES + key.bytes().length + (long) POSTING_BYTES * map.size();
  }

  /**
   * The keys that may match a filter: those of its most selective matcher.
   *
   * @param terms as {@link LabelConditions#terms} returns them; at least one list
   */
  public List<ByteKey> candidates(List<long[]> terms) {
    // The lists are read side by side, until the shortest ends.
    List<Scan> scans = terms.stream().map(Scan::new).toList();
    while (true) {
      for (Scan scan : scans) {
        if (!scan.advance()) {
          return scan.found;
        }
      }
    }
  }

  /** Collects the keys that have one of some terms. */
  private final class Scan {
    final List<ByteKey> found = new ArrayList<>();
    private final long[] terms;
    private int at = -1;
    private Iterator<Posting> rest = Collections.emptyIterator();

    Scan(long[] terms) {
      this.terms = terms;
    }

    boolean advance() {
      while (true) {
        Posting next = rest.hasNext() ? rest.next() : null;
        if (next != null && next.term == terms[at]) {
          found.add(next.key);
          return true;
        } else if (++at == terms.length) {
          return false;
        }
        rest = postings.tailSet(new Posting(terms[at], FIRST_KEY), true).iterator();
      }
    }
  }
}
