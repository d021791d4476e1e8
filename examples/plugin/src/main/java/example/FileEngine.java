package example;

import io.hydrion.store.tier.StorageEngine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * {@code storage-engine files}: a file for each entry, named {@code KEY.NUMBER}, and never changed.
 * The index is in memory and a snapshot copies it, so this suits few and large values.
 */
public final class FileEngine implements StorageEngine {
  /** The class that ServiceLoader creates. */
  public static final class Factory implements Provider {
    @Override
    public String name() {
      return "files";
    }

    @Override
    public StorageEngine open(Path directory, long memoryBytes) throws IOException {
      return new FileEngine(directory);
    }
  }

  private static final int BYTES_PER_ENTRY = 128;

  private final Path directory;

  /** The number of each key's file. */
  private final TreeMap<byte[], Long> index = new TreeMap<>(Arrays::compareUnsigned);

  /**
   * Files of overwritten or deleted entries, which are kept because open snapshots may still read
   * them.
   */
  private final List<Path> obsolete = new ArrayList<>();

  private long lastNumber;
  private int snapshots;
  private boolean isClosed;

  private FileEngine(Path directory) throws IOException {
    this.directory = directory;
    try (Stream<Path> files = Files.list(directory)) {
      for (Path file : files.toList()) {
        String[] name = file.getFileName().toString().split("\\.");
        long number = Long.parseLong(name[1]);
        index.put(HexFormat.of().parseHex(name[0]), number);
        lastNumber = Math.max(lastNumber, number);
      }
    }
  }

  private Path file(byte[] key, long number) {
    return directory.resolve(HexFormat.of().formatHex(key) + "." + number);
  }

  private void checkOpen() throws IOException {
    if (isClosed) {
      throw new IOException("the engine is closed");
    }
  }

  @Override
  public Reader current() {
    return new View(index);
  }

  @Override
  public synchronized Snapshot snapshot() throws IOException {
    checkOpen();
    snapshots++;
    return new Copy();
  }

  @Override
  public synchronized void put(byte[] key, byte[] value) throws IOException {
    checkOpen();
    Path file = file(key, ++lastNumber);
    try {
      Files.write(file, value);
    } catch (IOException e) {
      obsolete.add(file);
      throw e;
    }
    retire(key, index.put(key, lastNumber));
  }

  @Override
  public synchronized void delete(byte[] key) throws IOException {
    checkOpen();
    retire(key, index.remove(key));
  }

  @Override
  public synchronized void deleteRange(byte[] from, byte[] below) throws IOException {
    checkOpen();
    for (byte[] key : List.copyOf(index.subMap(from, below).keySet())) {
      delete(key);
    }
  }

  private void retire(byte[] key, Long number) throws IOException {
    if (number != null) {
      obsolete.add(file(key, number));
    }
    compact();
  }

  @Override
  public synchronized void compact() throws IOException {
    while ((snapshots == 0 || isClosed) && !obsolete.isEmpty()) {
      Files.deleteIfExists(obsolete.getLast());
      obsolete.removeLast();
    }
  }

  @Override
  public synchronized long memory() {
    return (long) BYTES_PER_ENTRY * (index.size() * (1L + snapshots) + obsolete.size());
  }

  @Override
  public synchronized void close() throws IOException {
    isClosed = true;
    compact();
  }

  private class View implements Reader {
    private final NavigableMap<byte[], Long> numbers;

    View(NavigableMap<byte[], Long> numbers) {
      this.numbers = numbers;
    }

    @Override
    public byte[] get(byte[] key) throws IOException {
      synchronized (FileEngine.this) {
        checkOpen();
        Long number = numbers.get(key);
        return number == null ? null : Files.readAllBytes(file(key, number));
      }
    }

    @Override
    public List<Map.Entry<byte[], byte[]>> scan(byte[] from, byte[] below, int limit)
        throws IOException {
      synchronized (FileEngine.this) {
        checkOpen();
        List<Map.Entry<byte[], byte[]>> found = new ArrayList<>();
        var keys = numbers.subMap(from, below).keySet().iterator();
        while (found.size() < limit && keys.hasNext()) {
          byte[] key = keys.next();
          found.add(Map.entry(key, get(key)));
        }
        return found;
      }
    }
  }

  private final class Copy extends View implements Snapshot {
    private boolean isReleased;

    Copy() {
      super(new TreeMap<>(index));
    }

    @Override
    public void close() {
      synchronized (FileEngine.this) {
        snapshots -= isReleased ? 0 : 1;
        isReleased = true;
      }
    }
  }
}
