package io.hydrion.store.tier;

import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Layers a writable storage engine over a broken one that is only read. An empty value in the upper
 * layer, a <i>whiteout</i>, hides the entry in the lower layer; {@link DiskTier} never stores empty
 * values itself.
 */
final class OverlayEngine implements StorageEngine {
  /*
   * Deleting a damaged file instead would turn its keys into silent misses, and bring older values
   * back. Without paranoid_checks, compactions would fail forever, and writers would wait without
   * an error.
   */

  private final StorageEngine upper;
  private final StorageEngine lower;

  OverlayEngine(StorageEngine upper, StorageEngine lower) {
    this.upper = upper;
    this.lower = lower;
  }

  /**
   * A merged view of the writable engine and the broken engine below it. The lower one never
   * changes, so it needs no snapshot.
   */
  private record Layers(Reader above, Reader below) implements Snapshot {
    @Override
    public byte @Nullable [] get(byte[] key) throws IOException {
      byte[] value = above.get(key);
      if (value == null) {
        return below.get(key);
      }
      return value.length == 0 ? null : value;
    }

    @Override
    public List<Map.Entry<byte[], byte[]>> scan(byte[] from, byte[] end, int limit)
        throws IOException {
      List<Map.Entry<byte[], byte[]>> found = new ArrayList<>();
      for (byte[] next = from;
          !Reader.isFull(found, limit) && Arrays.compareUnsigned(next, end) < 0; ) {
        NavigableMap<byte[], byte[]> merged = new TreeMap<>(Arrays::compareUnsigned);
        byte[] until = end; // the key up to which both storage engines have been scanned
        for (Reader layer : List.of(below, above)) {
          List<Map.Entry<byte[], byte[]>> batch = layer.scan(next, until, limit);
          batch.forEach(entry -> merged.put(entry.getKey(), entry.getValue()));
          if (Reader.isFull(batch, limit)) {
            byte[] last = batch.getLast().getKey();
            until = Arrays.copyOf(last, last.length + 1);
          }
        }
        merged.headMap(until).entrySet().stream()
            .filter(entry -> entry.getValue().length > 0)
            .limit(limit - found.size())
            .forEach(found::add);
        next = until;
      }
      return found;
    }

    @Override
    public List<byte[]> salvageKeys(byte[] from, byte[] end, int limit) throws IOException {
      NavigableSet<byte[]> keys = new TreeSet<>(Arrays::compareUnsigned);
      keys.addAll(above.salvageKeys(from, end, limit));
      keys.addAll(below.salvageKeys(from, end, limit));
      return keys.stream().limit(limit).toList();
    }

    @Override
    public void close() {
      if (above instanceof Snapshot snapshot) {
        snapshot.close();
      }
    }
  }

  @Override
  public Reader current() {
    return new Layers(upper.current(), lower.current());
  }

  @Override
  public Snapshot snapshot() throws IOException {
    return new Layers(upper.snapshot(), lower.current());
  }

  @Override
  public void put(byte[] key, byte[] value) throws IOException {
    upper.put(key, value);
  }

  @Override
  public void delete(byte[] key) throws IOException {
    if (mayBeBelow(key)) {
      upper.put(key, Bytes.EMPTY);
    } else {
      upper.delete(key);
    }
  }

  private boolean mayBeBelow(byte[] key) {
    try {
      return lower.current().get(key) != null;
    } catch (IOException damaged) {
      return true;
    }
  }

  /**
   * Deletes a range from the upper engine only. Ranges belong to dropped partitions, so the entries
   * left in the lower engine are never read again.
   */
  @Override
  public void deleteRange(byte[] from, byte[] below) throws IOException {
    upper.deleteRange(from, below);
  }

  @Override
  public void compact() throws IOException {
    upper.compact();
    throw new IOException("its damaged files keep deleted data until a restart");
  }

  @Override
  public boolean isBehind() {
    return upper.isBehind();
  }

  @Override
  public boolean isBroken() {
    return upper.isBroken();
  }

  @Override
  public long memory() {
    return upper.memory() + lower.memory();
  }

  @Override
  public void close() throws IOException {
    try (lower) {
      upper.close();
    }
  }
}
