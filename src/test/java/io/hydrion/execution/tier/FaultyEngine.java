package io.hydrion.execution.tier;

import io.hydrion.store.tier.RocksProvider;
import io.hydrion.store.tier.StorageEngine;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * A RocksDB storage engine with injectable faults. It is discovered in the same way as a plug-in.
 */
public final class FaultyEngine implements StorageEngine {
  /** The engines that have been opened, by directory. */
  static final Map<Path, FaultyEngine> OPENED = new ConcurrentHashMap<>();

  /** The names of the threads that have read single entries. */
  final Set<String> readers = ConcurrentHashMap.newKeySet();

  /** A one-shot hook that runs after the engine has read an entry and before it returns it. */
  final AtomicReference<@Nullable Runnable> afterRead = new AtomicReference<>();

  volatile boolean failsWrites;
  volatile boolean damagesReads;
  volatile boolean isBehind;

  private final StorageEngine engine;

  private FaultyEngine(StorageEngine engine) {
    this.engine = engine;
  }

  /** Registers the fault-injecting storage engine under the name {@code faulty}. */
  public static final class Provider implements StorageEngine.Provider {
    @Override
    public String name() {
      return "faulty";
    }

    @Override
    public StorageEngine open(Path directory, long memoryBytes) throws IOException {
      FaultyEngine opened = new FaultyEngine(new RocksProvider().open(directory, memoryBytes));
      OPENED.put(directory, opened);
      return opened;
    }
  }

  private record Reads(FaultyEngine of, Reader reader) implements Snapshot {
    @Override
    public byte @Nullable [] get(byte[] key) throws IOException {
      of.readers.add(Thread.currentThread().getName());
      byte[] value = reader.get(key);
      Runnable step = of.afterRead.getAndSet(null);
      if (step != null) {
        step.run();
      }
      return value == null ? null : damaged(value);
    }

    private byte[] damaged(byte[] value) {
      value[value.length / 2] ^= (byte) (of.damagesReads ? 1 : 0);
      return value;
    }

    @Override
    public List<Map.Entry<byte[], byte[]>> scan(byte[] from, byte[] below, int limit)
        throws IOException {
      List<Map.Entry<byte[], byte[]>> found = reader.scan(from, below, limit);
      found.forEach(entry -> damaged(entry.getValue()));
      return found;
    }

    @Override
    public List<byte[]> salvageKeys(byte[] from, byte[] below, int limit) throws IOException {
      return reader.salvageKeys(from, below, limit);
    }

    @Override
    public void close() {
      ((Snapshot) reader).close();
    }
  }

  @Override
  public Reader current() {
    return new Reads(this, engine.current());
  }

  @Override
  public Snapshot snapshot() throws IOException {
    return new Reads(this, engine.snapshot());
  }

  private StorageEngine writable() throws IOException {
    if (failsWrites) {
      throw new IOException("No space left on device");
    }
    return engine;
  }

  @Override
  public void put(byte[] key, byte[] value) throws IOException {
    writable().put(key, value);
  }

  @Override
  public void delete(byte[] key) throws IOException {
    writable().delete(key);
  }

  @Override
  public void deleteRange(byte[] from, byte[] below) throws IOException {
    writable().deleteRange(from, below);
  }

  @Override
  public boolean isBehind() {
    return isBehind;
  }

  @Override
  public long memory() {
    return engine.memory();
  }

  @Override
  public void close() throws IOException {
    OPENED.values().remove(this);
    engine.close();
  }
}
