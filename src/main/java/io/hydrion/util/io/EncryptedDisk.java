package io.hydrion.util.io;

import static io.hydrion.util.io.CipherFrame.LENGTH_MAX;
import static io.hydrion.util.io.EncryptionKeys.HEADER;
import static java.util.Objects.requireNonNull;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import javax.crypto.Cipher;
import javax.crypto.SecretKey;
import org.jspecify.annotations.Nullable;

/**
 * Encrypts all files of another disk. A file is a header (see {@link EncryptionKeys}) followed by
 * {@link CipherFrame}s; each write appends new frames, and no byte is ever overwritten.
 *
 * <p>A frame that fails authentication is treated as a torn write at the end of the file if it
 * looks like one and no later frame records that it had been synced. Otherwise reading throws an
 * {@link EncryptionException}.
 */
public final class EncryptedDisk implements Disk {
  /*
   * Logs sync after a few bytes, so frames vary in size. With fixed-size blocks, each sync would
   * rewrite the last block and endanger acknowledged writes. AES-CTR or XTS in place would detect
   * no tampering, and CTR would repeat its key stream after a truncation. Plaintext files are not
   * accepted beside encrypted ones, since they could be forged.
   */

  /**
   * The file name suffix of the temporary copy that {@link #migrate} writes while re-encrypting a
   * file.
   */
  public static final String COPY_SUFFIX = ".encrypting";

  /** The number of encrypted frames read or written at a time during sequential I/O. */
  private static final int BATCH = 16;

  /** The number of encrypted frames read at a time when seeking within a file. */
  private static final int PROBE = 3;

  private final Disk disk;
  private final EncryptionKeys keys;
  private final boolean endsAtDamage;

  public EncryptedDisk(Disk disk, EncryptionKeys keys) {
    this(disk, keys, false);
  }

  private EncryptedDisk(Disk disk, EncryptionKeys keys, boolean endsAtDamage) {
    this.disk = disk;
    this.keys = keys;
    this.endsAtDamage = endsAtDamage;
  }

  /**
   * Returns a view for repair tools, in which {@link #open} treats corruption as a torn write that
   * ends the file.
   */
  public EncryptedDisk endingAtDamage() {
    return new EncryptedDisk(disk, keys, true);
  }

  public EncryptionKeys keys() {
    return keys;
  }

  // ---- identifying a file's encryption key

  /** Whether a file of a plain disk is encrypted. */
  public static boolean isEncrypted(Disk disk, Path file) throws IOException {
    try (RandomInput in = disk.openRandom(file)) {
      return EncryptionKeys.isEncrypted(start(in));
    }
  }

  private static byte[] start(RandomInput in) throws IOException {
    byte[] start = new byte[HEADER];
    return Arrays.copyOf(start, FrameReader.readFully(in, 0, start, HEADER));
  }

  /** Refuses an encrypted file that has lost its header: a migration would encrypt it again. */
  public void requireHeaderOrPlaintext(Path file) throws IOException {
    byte[] start = new byte[BATCH * CipherFrame.SIZE_MAX];
    try (RandomInput in = disk.openRandom(file)) {
      start = Arrays.copyOf(start, FrameReader.readFully(in, 0, start, start.length));
    }
    if (!EncryptionKeys.isEncrypted(start) && CipherFrame.occursIn(ByteBuffer.wrap(start))) {
      throw new EncryptionException(
          file + " is encrypted, but its header is damaged. Restore it from a backup.");
    }
  }

  /** Whether a file is too short to contain a complete encryption header. */
  public boolean isHeadless(Path file) throws IOException {
    return disk.size(file) < HEADER;
  }

  /**
   * Whether a file is encrypted with the current (first) master key, or has no data.
   *
   * @throws EncryptionException if it is unencrypted or uses an unknown key
   */
  public boolean isCurrent(Path file) throws IOException {
    try (RandomInput in = disk.openRandom(file)) {
      byte[] start = start(in);
      return EncryptionKeys.isBlank(start, in.size()) || keys.indexOf(start, file) == 0;
    }
  }

  /** Returns a file's encryption key, or null if the file has no data. */
  private @Nullable SecretKey keyOf(RandomInput in, Path file) throws IOException {
    byte[] start = start(in);
    return EncryptionKeys.isBlank(start, in.size()) ? null : keys.keyOf(start, file);
  }

  /**
   * Atomically re-encrypts a file with the current (first) master key, if it is plaintext or uses
   * an older key. The file must not be open.
   *
   * @return false if no change was needed
   */
  public boolean migrate(Path file) throws IOException {
    boolean isPlain;
    try (RandomInput in = disk.openRandom(file)) {
      byte[] start = start(in);
      isPlain = !EncryptionKeys.isEncrypted(start) && !EncryptionKeys.isBlank(start, in.size());
    }
    if (!isPlain && isCurrent(file)) {
      return false;
    }
    Path copy = file.resolveSibling(file.getFileName() + COPY_SUFFIX);
    disk.delete(copy);
    try (Input in = isPlain ? disk.open(file) : open(file);
        FrameOutput out = begin(disk.create(copy), copy)) {
      byte[] buffer = new byte[BATCH * LENGTH_MAX];
      for (int n; (n = in.read(buffer, 0, buffer.length)) > 0; ) {
        out.write(buffer, 0, n);
      }
      out.sync();
      out.writeEmptyFrame(); // marks the data as synced, so damage cannot pass for a torn write
      if (in.isTorn()) {
        out.out.write(new byte[1], 0, 1); // a stray byte makes the copy end in a torn write too
      }
      out.sync();
    } catch (IOException e) {
      disk.delete(copy);
      throw e;
    }
    disk.rename(copy, file);
    disk.syncDirectory(requireNonNull(file.toAbsolutePath().getParent()));
    return true;
  }

  // ---- writing

  @Override
  public Output create(Path file) throws IOException {
    Output out = disk.create(file);
    try {
      return begin(out, file);
    } catch (IOException e) {
      try {
        disk.delete(file);
      } catch (IOException again) {
        e.addSuppressed(again);
      }
      throw e;
    }
  }

  /** Writes the header of a blank file, and syncs it: no crash leaves frames without a header. */
  private FrameOutput begin(Output out, Path file) throws IOException {
    try {
      if (out.size() > 0) {
        out.truncate(0);
      }
      byte[] header = keys.newHeader();
      out.write(header, 0, HEADER);
      out.sync();
      return new FrameOutput(out, file, keys.keyOf(header, file), HEADER, 0);
    } catch (IOException e) {
      throw closed(out, e);
    }
  }

  private static IOException closed(Closeable file, IOException failure) {
    try {
      file.close();
    } catch (IOException again) {
      failure.addSuppressed(again);
    }
    return failure;
  }

  @Override
  public Output append(Path file) throws IOException {
    Output out = disk.append(file);
    try (RandomInput in = disk.openRandom(file)) {
      SecretKey key = keyOf(in, file);
      if (key == null) {
        return begin(out, file);
      }
      FrameReader frames = new FrameReader(in, file, key, in.size(), BATCH);
      frames.seekEnd();
      FrameOutput resumed = new FrameOutput(out, file, key, frames.frame().next(), frames.end());
      resumed.cutTail();
      return resumed;
    } catch (IOException e) {
      throw closed(out, e);
    }
  }

  @Override
  public void truncate(Path file, long size) throws IOException {
    SecretKey key;
    try (RandomInput in = disk.openRandom(file)) {
      key = keyOf(in, file);
    }
    if (key != null) {
      try (FrameOutput out = new FrameOutput(disk.append(file), file, key, HEADER, 0)) {
        out.cutAt(size);
      }
    }
  }

  /**
   * Writes a file as encrypted frames. The bytes of a write beyond {@code kept} are discarded,
   * because encrypted data is never overwritten.
   */
  private final class FrameOutput implements Output {
    private final Output out;
    private final Path file;
    private final SecretKey key;
    private final Cipher cipher = EncryptionKeys.newCipher();

    /**
     * The AES-GCM nonce: a counter with a random start, which never goes back, even when the file
     * is truncated.
     */
    private final byte[] nonce = EncryptionKeys.randomBytes(EncryptionKeys.NONCE);

    private final ReentrantLock syncLock = new ReentrantLock();
    private ByteBuffer buffer = ByteBuffer.allocate(0);
    private volatile long position;
    private volatile long size;
    private volatile long synced = HEADER;

    /** Whether a failed write may have left partial data beyond the current file position. */
    private boolean hasTail;

    /**
     * A remembered fsync failure. The operating system reports it only once, possibly to an
     * internal sync that the caller does not see.
     */
    private @Nullable IOException syncFailure;

    FrameOutput(Output out, Path file, SecretKey key, long position, long size) {
      this.out = out;
      this.file = file;
      this.key = key;
      this.position = position;
      this.size = size;
    }

    @Override
    public void write(byte[] a, int off, int len, int kept) throws IOException {
      if (kept > 0) {
        writeFrames(a, off, kept);
      }
    }

    void writeEmptyFrame() throws IOException {
      writeFrames(new byte[0], 0, 0);
    }

    private void writeFrames(byte[] a, int off, int len) throws IOException {
      if (hasTail) {
        cutTail();
      }
      int needed = Math.min(BATCH, len / LENGTH_MAX + 1) * CipherFrame.SIZE_MAX;
      buffer = buffer.capacity() < needed ? ByteBuffer.allocate(needed) : buffer.clear();
      hasTail = true;
      long at = position;
      int done = 0;
      do {
        CipherFrame frame =
            new CipherFrame(at, size + done, Math.min(len - done, LENGTH_MAX), synced);
        for (int i = nonce.length - 1; i >= 0 && ++nonce[i] == 0; i--) {}
        frame.seal(cipher, key, nonce, a, off + done, buffer);
        at = frame.next();
        done += frame.length();
        if (done == len || buffer.remaining() < CipherFrame.SIZE_MAX) {
          out.write(buffer.array(), 0, buffer.position());
          buffer.clear();
        }
      } while (done < len);
      hasTail = false;
      advance(at, size + len);
    }

    private void advance(long newPosition, long newSize) {
      position = newPosition;
      size = newSize;
    }

    @Override
    public void sync() throws IOException {
      syncLock.lock();
      try {
        if (syncFailure != null) {
          throw new IOException(syncFailure.getMessage(), syncFailure);
        }
        long upTo = position;
        out.sync();
        synced = upTo;
      } catch (IOException e) {
        syncFailure = syncFailure == null ? e : syncFailure;
        throw e;
      } finally {
        syncLock.unlock();
      }
    }

    @Override
    public void truncate(long newSize) throws IOException {
      if (newSize != size) {
        cutAt(newSize);
      } else if (hasTail) {
        cutTail();
      }
    }

    /**
     * Durably truncates the file at the current position, so that a crash cannot mix the old tail
     * with new frames.
     */
    void cutTail() throws IOException {
      hasTail = true;
      out.truncate(position);
      sync();
      hasTail = false;
    }

    void cutAt(long newSize) throws IOException {
      CipherFrame last = null;
      if (newSize > 0) {
        try (RandomInput in = disk.openRandom(file)) {
          FrameReader frames = new FrameReader(in, file, key, in.size(), PROBE);
          if (!frames.seek(newSize - 1)) {
            throw new EncryptionException(file + " has no " + newSize + " valid bytes to keep");
          }
          last = frames.frame();
        }
      }
      advance(last == null ? HEADER : last.next(), newSize);
      hasTail = true;
      disk.truncate(file, position); // truncate and fsync at once, as synced frames may be cut off
      cutTail();
      if (last != null && last.end() > newSize) {
        writeEmptyFrame();
        sync();
      }
    }

    @Override
    public long size() {
      return size;
    }

    @Override
    public void close() throws IOException {
      out.close();
    }
  }

  // ---- reading

  /**
   * Opens an encrypted file for reading. If its torn tail has a gap, the reported size includes the
   * unreadable data after the gap.
   */
  @Override
  public Input open(Path file) throws IOException {
    RandomInput in = disk.openRandom(file);
    try {
      SecretKey key = keyOf(in, file);
      return new FrameInput(in, file, key);
    } catch (IOException e) {
      throw closed(in, e);
    }
  }

  private final class FrameInput implements Input {
    private final RandomInput in;
    private final long size;
    private final long synced;

    /** The reader of the file's encrypted frames, or null once the end has been reached. */
    private @Nullable FrameReader frames;

    private long offset;
    private boolean isTorn;

    FrameInput(RandomInput in, Path file, @Nullable SecretKey key) throws IOException {
      this.in = in;
      if (key == null) {
        size = 0;
        synced = 0;
        return;
      }
      FrameReader tail = new FrameReader(in, file, key, in.size(), PROBE);
      tail.seekLast();
      size = tail.end();
      synced = tail.frame().synced();
      finish(tail);
      frames = new FrameReader(in, file, key, in.size(), BATCH);
    }

    private void finish(FrameReader at) throws IOException {
      if (!endsAtDamage) {
        at.requireEnd(synced);
      }
      isTorn = at.frame().next() < in.size();
    }

    @Override
    public int read(byte[] into, int off, int len) throws IOException {
      int done = 0;
      for (FrameReader at = frames; at != null && done < len; at = frames) {
        if (offset < at.end()) {
          int n = at.copy(offset, into, off + done, len - done);
          offset += n;
          done += n;
        } else if (!at.next()) {
          finish(at);
          frames = null;
        }
      }
      return done == 0 && len > 0 ? -1 : done;
    }

    @Override
    public boolean isTorn() {
      return isTorn;
    }

    @Override
    public long size() {
      return size;
    }

    @Override
    public void close() {
      in.close();
    }
  }

  @Override
  public RandomInput openRandom(Path file) throws IOException {
    RandomInput in = disk.openRandom(file);
    try {
      return new RandomFrameInput(in, file);
    } catch (IOException e) {
      throw closed(in, e);
    }
  }

  private final class RandomFrameInput implements RandomInput {
    private final RandomInput in;
    private final Path file;

    /**
     * The file's encryption key, or null if its header is incomplete, in which case nothing is
     * writing to it.
     */
    private final @Nullable SecretKey key;

    /** The cursor of the last read: the next one often continues there. */
    private final AtomicReference<@Nullable FrameReader> idle = new AtomicReference<>();

    RandomFrameInput(RandomInput in, Path file) throws IOException {
      this.in = in;
      this.file = file;
      byte[] start = start(in);
      boolean isHeadless = start.length < HEADER && EncryptionKeys.isBlank(start, start.length);
      key = isHeadless ? null : keys.keyOf(start, file);
    }

    @Override
    public int read(long at, byte[] into, int off, int len) throws IOException {
      if (key == null) {
        return -1;
      }
      FrameReader frames = idle.getAndSet(null);
      if (frames == null) {
        frames = new FrameReader(in, file, key, Long.MAX_VALUE, PROBE);
      }
      frames.refresh();
      int done = 0;
      if (frames.seek(at)) {
        do {
          done += frames.copy(at + done, into, off + done, len - done);
        } while (done < len && frames.next());
      } else {
        frames.requireEnd(0);
        done = -1;
      }
      idle.set(frames);
      return done;
    }

    @Override
    public long size() throws IOException {
      if (key == null) {
        return 0;
      }
      FrameReader tail = new FrameReader(in, file, key, in.size(), PROBE);
      tail.seekLast();
      return tail.end();
    }

    @Override
    public void close() {
      in.close();
    }
  }

  // ---- directory operations

  @Override
  public boolean exists(Path file) throws IOException {
    return disk.exists(file);
  }

  @Override
  public List<String> list(Path directory) throws IOException {
    return disk.list(directory);
  }

  @Override
  public void createDirectory(Path directory) throws IOException {
    disk.createDirectory(directory);
  }

  @Override
  public void rename(Path from, Path to) throws IOException {
    disk.rename(from, to);
  }

  @Override
  public void delete(Path file) throws IOException {
    disk.delete(file);
  }

  @Override
  public Disk onFileSystem() {
    return new EncryptedDisk(disk.onFileSystem(), keys);
  }

  @Override
  public void syncDirectory(Path directory) throws IOException {
    disk.syncDirectory(directory);
  }

  @Override
  public Closeable lock(Path file) throws IOException {
    return disk.lock(file);
  }
}
