package io.hydrion.persistence.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.persistence.aof.AofDirectory;
import io.hydrion.persistence.wal.WalDirectory;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.testing.TestKeys;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.time.Clock;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * A model server that stores only numbered records on a faulty disk. The records reported as
 * durable are compared with those found after a restart. Its snapshot is just the record count.
 */
public final class LogModel {
  static final Path DIR = Path.of("/data").toAbsolutePath();
  private static final int CAPACITY = 700;
  private static final int SEGMENT = 3000;

  /** A clock that advances only when the test changes it. */
  public static final class TestClock implements Clock {
    public long nanos = 1;

    @Override
    public long millis() {
      return nanos / 1_000_000;
    }

    @Override
    public long micros() {
      return nanos / 1000;
    }

    @Override
    public long nanos() {
      return nanos;
    }
  }

  private final Random random;
  private final boolean isWal;
  private final TestClock clock = new TestClock();
  final List<byte[]> records = new ArrayList<>();
  final List<Long> ends = new ArrayList<>();
  SimulatedDisk disk;
  boolean isEncrypted;
  AppendLog log;
  LogDirectory directory;

  /**
   * The number of records reported to survive a power cut ({@code synced}) and a process kill
   * ({@code written}).
   */
  int synced;

  int written;
  private LogRewrite rewrite;
  private int rewriteCount;
  private int rewrites;

  LogModel(Random random, boolean isWal) {
    this.random = random;
    this.isWal = isWal;
    disk = new SimulatedDisk(random);
  }

  public static LogDirectory directory(Disk disk, boolean isWal) {
    return isWal
        ? new WalDirectory(disk, DIR.resolve("wal"), 1, SEGMENT)
        : new AofDirectory(disk, DIR, "appendonlydir", "appendonly.aof", true);
  }

  public static byte[] snapshot(int count) {
    return Bytes.of("REDIS" + count + "\n");
  }

  public static byte[] command(String... words) {
    StringBuilder text = new StringBuilder("*" + words.length + "\r\n");
    for (String word : words) {
      text.append('$').append(word.length()).append("\r\n").append(word).append("\r\n");
    }
    return Bytes.of(text.toString());
  }

  // ---- server startup

  /** Collects the records and messages found while loading the append log. */
  public static final class Found implements LogSink {
    int first;
    final List<byte[]> records = new ArrayList<>();
    final List<String> notes = new ArrayList<>();

    @Override
    public long snapshot(Disk.Input in, String name) throws IOException {
      ByteArrayOutputStream all = new ByteArrayOutputStream();
      byte[] b = new byte[64];
      for (int n = in.read(b, 0, 64); n >= 0; n = in.read(b, 0, 64)) {
        all.write(b, 0, n);
      }
      String text = Bytes.string(all.toByteArray());
      int end = text.indexOf('\n');
      first = Integer.parseInt(text.substring(5, end));
      return end + 1;
    }

    @Override
    public void record(byte[] a, int off, int len) {
      records.add(Bytes.copy(a, off, len));
    }

    @Override
    public void logMessage(String text) {
      notes.add(text);
    }

    int count() {
      return first + records.size();
    }
  }

  void start(int atLeast) throws IOException {
    log = null;
    directory = directory(TestKeys.encryptedIf(isEncrypted, disk), isWal);
    Found found = new Found();
    directory.load(found, LogDirectory.LoadOptions.DEFAULT);
    assertThat(found.count())
        .describedAs("records found from %s on; %s", found.first, found.notes)
        .isBetween(atLeast, records.size());
    for (int i = found.first; i < found.count(); i++) {
      byte[] expected = records.get(i);
      assertThat(found.records.get(i - found.first)).isEqualTo(withoutMulti(expected));
    }
    records.subList(found.count(), records.size()).clear();
    AppendLog started = new AppendLog(directory, clock, policy(), CAPACITY);
    started.timestamps(random.nextInt(4) == 0);
    started.resume(out -> out.write(snapshot(0), 0, snapshot(0).length));
    log = started;
    ends.clear();
    records.forEach(record -> ends.add(log.appendedPosition()));
    synced = records.size();
    written = records.size();
    rewrite = null;
  }

  private FsyncPolicy policy() {
    return random.nextBoolean() ? FsyncPolicy.ALWAYS : FsyncPolicy.EVERYSEC;
  }

  /** Strips the MULTI and EXEC that an AOF puts around a record of several commands. */
  private byte[] withoutMulti(byte[] record) {
    String text = Bytes.string(record);
    String multi = "*1\r\n$5\r\nMULTI\r\n";
    return !isWal && text.startsWith(multi)
        ? Bytes.of(text.substring(multi.length(), text.length() - 14))
        : record;
  }

  // ---- random operations

  void step() throws IOException {
    clock.nanos += 50_000_000;
    switch (random.nextInt(20)) {
      case 0, 1, 2, 3, 4, 5, 6, 7 -> append();
      case 8, 9, 10 -> log.write();
      case 11, 12, 13 -> log.sync();
      case 14, 15 -> log.runOnce(random.nextBoolean());
      case 16 -> {
        log.policy(policy());
        whenSynced();
      }
      case 17 -> {
        clock.nanos += 200_000_000;
        log.runOnce(true);
      }
      case 18 -> beginRewrite();
      default -> endRewrite(random.nextInt(5) == 0);
    }
    recordProgress();
  }

  void append() {
    int n = random.nextInt(30) == 0 ? random.nextInt(5000) : random.nextInt(120);
    StringBuilder value = new StringBuilder();
    for (int i = 0; i < n; i++) {
      value.append((char) (random.nextInt(4) == 0 ? random.nextInt(256) : '*'));
    }
    byte[] set = command("SET", "k" + records.size(), value.toString());
    byte[] record = set;
    if (random.nextInt(4) == 0) {
      String group = Bytes.string(set) + Bytes.string(command("INCR", "x"));
      record =
          Bytes.of(
              isWal
                  ? group
                  : Bytes.string(command("MULTI")) + group + Bytes.string(command("EXEC")));
    }
    records.add(record);
    ends.add(log.append(record, 0, record.length));
  }

  /**
   * Registers an fsync callback as a connection would, and counts the records as durable when it
   * fires.
   */
  private void whenSynced() {
    int count = records.size();
    boolean isDone =
        log.whenSynced(
            log.appendedPosition(),
            new LogWaiter() {
              @Override
              public void reached(long position) {
                synced = Math.max(synced, count);
              }

              @Override
              public void failed(long position, LogFailure why) {
                assertThat(log.failure()).isNotNull();
              }
            });
    if (isDone) {
      synced = Math.max(synced, count);
    }
  }

  void beginRewrite() throws IOException {
    if (rewrite != null) {
      return;
    }
    rewrite = log.cut();
    rewriteCount = records.size();
    // As with RDB files, two snapshots of the same data may differ in size.
    byte[] bytes = Bytes.of("REDIS" + "0".repeat(++rewrites) + rewriteCount + "\n");
    try {
      disk.delete(rewrite.snapshot());
      try (Disk.Output out = TestKeys.encryptedIf(isEncrypted, disk).create(rewrite.snapshot())) {
        out.write(bytes, 0, bytes.length);
        out.sync();
      }
    } catch (IOException e) {
      rewrite.abandon();
      rewrite = null;
    }
  }

  void endRewrite(boolean abandons) {
    if (rewrite == null) {
      return;
    }
    LogRewrite ending = rewrite;
    rewrite = null;
    try {
      if (abandons) {
        ending.abandon();
      } else {
        ending.install(true);
        if (log.failure() == null) {
          synced = Math.max(synced, rewriteCount);
        }
      }
    } catch (IOException e) {
      ending.abandon();
    }
  }

  /** Records how far the append log reports to have written and synced. */
  private void recordProgress() {
    if (log.failure() != null) {
      return;
    }
    synced = Math.max(synced, countUpTo(log.syncedPosition()));
    written = Math.max(written, countUpTo(log.writtenPosition()));
    assertThat(log.syncedPosition()).isLessThanOrEqualTo(log.writtenPosition());
    assertThat(log.writtenPosition()).isLessThanOrEqualTo(log.appendedPosition());
  }

  private int countUpTo(long position) {
    int count = ends.size();
    while (count > 0 && ends.get(count - 1) > position) {
      count--;
    }
    return count;
  }
}
