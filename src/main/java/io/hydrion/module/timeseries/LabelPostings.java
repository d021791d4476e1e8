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
   * Most label values occur in only a few series, so a separate set per value would use more memory
   * than the series themselves. All postings are therefore kept in one tree, ordered by the hash of
   * label name and value.
   */

  /**
   * The heap overhead per indexed key in bytes: the map entry, the key object and its array header.
   */
  private static final int KEY_BYTES = 80;

  /** The heap bytes per posting, including its tree node. */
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

  /** Returns the hash of a label's name and value, which is its key in the label index. */
  static long term(String name, String value) {
    return SeededHash.of(Bytes.of(name + '=' + value));
  }

  /** Returns the heap size of this index in bytes, excluding the labels themselves. */
  public long bytes() {
    return bytes;
  }

  public boolean contains(ByteKey key) {
    return !labelsByKey.isEmpty() && labelsByKey.containsKey(key);
  }

  /** Sets a key's labels. Empty labels remove the key from the index. */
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
    if (labelsByKey.size() < sizeMax / 4) { // rebuild, because a HashMap never shrinks
      labelsByKey = new HashMap<>(labelsByKey);
      sizeMax = labelsByKey.size();
    }
  }

  private static long change(ByteKey key, Labels labels, Consumer<Posting> action) {
    List<String> words = labels.words();
    for (int i = 0; i < words.size(); i += 2) {
      action.accept(new Posting(term(words.get(i), words.get(i + 1)), key));
    }
    return KEY_BYTES + key.bytes().length + (long) POSTING_BYTES * (words.size() / 2);
  }

  /**
   * Returns the candidate keys for a label filter, which are the keys that satisfy its most
   * selective condition.
   *
   * <p>A key that has several values of a label may be returned for each of them.
   *
   * @param terms as {@link LabelConditions#terms} returns them; with none, all keys are candidates
   */
  public List<ByteKey> candidates(List<long[]> terms) {
    if (terms.isEmpty()) {
      return List.copyOf(labelsByKey.keySet());
    }
    // Advance all posting lists in lockstep. The first to end is the most selective.
    List<Scan> scans = terms.stream().map(Scan::new).toList();
    while (true) {
      for (Scan scan : scans) {
        if (!scan.advance()) {
          return scan.found;
        }
      }
    }
  }

  /** Incrementally collects the keys that have any of the given label hashes. */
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
