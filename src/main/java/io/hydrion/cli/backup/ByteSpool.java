package io.hydrion.cli.backup;

import io.hydrion.util.io.Disk;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.GeneralSecurityException;
import java.util.ArrayDeque;
import java.util.Deque;
import javax.crypto.Cipher;
import javax.crypto.KeyGenerator;
import javax.crypto.SecretKey;
import javax.crypto.spec.IvParameterSpec;

/**
 * A queue of bytes in temporary files, so that its writer never waits for its reader. Each file is
 * deleted once it has been read, or when the process ends. The bytes are encrypted with a key that
 * is only in memory, since the servers may encrypt their own files. Thread-safe.
 */
final class ByteSpool implements Disk.Input {
  private final Path directory;
  private final int fileBytes;
  private final Cipher encryption;
  private final Cipher decryption;
  private final Deque<FileChannel> files = new ArrayDeque<>();
  private long written;
  private long read;
  private boolean hasEnded;
  private boolean isClosed;

  ByteSpool(Path directory) {
    this(directory, 64 << 20);
  }

  ByteSpool(Path directory, int fileBytes) {
    this.directory = directory;
    this.fileBytes = fileBytes;
    try {
      SecretKey key = KeyGenerator.getInstance("AES").generateKey();
      encryption = cipher(key);
      decryption = cipher(key);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Counter mode decrypts as it encrypts. The key is new, so the counter may start at 0. */
  private static Cipher cipher(SecretKey key) throws GeneralSecurityException {
    Cipher cipher = Cipher.getInstance("AES/CTR/NoPadding");
    cipher.init(Cipher.ENCRYPT_MODE, key, new IvParameterSpec(new byte[cipher.getBlockSize()]));
    return cipher;
  }

  synchronized void write(byte[] a, int off, int len) throws IOException {
    requireOpen();
    try {
      for (int at = off; at < off + len; ) {
        if (written % fileBytes == 0) {
          files.add(newFile());
        }
        int n = (int) Math.min(off + len - at, fileBytes - written % fileBytes);
        ByteBuffer part = ByteBuffer.wrap(encryption.update(a, at, n));
        while (part.hasRemaining()) {
          files.getLast().write(part);
        }
        at += n;
        written += n;
      }
    } catch (IOException e) {
      throw new TransferException(
          "cannot buffer the source's data in %s: %s. Name another folder with --spool-dir"
              .formatted(directory, OsErrors.text(e)),
          e);
    }
    notifyAll();
  }

  private FileChannel newFile() throws IOException {
    return FileChannel.open(
        Files.createTempFile(directory, "hydrion-import", null),
        StandardOpenOption.READ,
        StandardOpenOption.WRITE,
        StandardOpenOption.DELETE_ON_CLOSE);
  }

  /** Tells the reader that no more bytes will be written. */
  synchronized void end() {
    hasEnded = true;
    notifyAll();
  }

  /** Waits until a read would not block; returns false after the timeout, or earlier. */
  @SuppressWarnings("WaitNotInLoop") // the callers loop
  synchronized boolean await(long timeoutMillis) throws IOException {
    requireOpen();
    if (read == written && !hasEnded) {
      try {
        wait(timeoutMillis);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException("interrupted");
      }
      requireOpen();
    }
    return read < written || hasEnded;
  }

  @Override
  public synchronized int read(byte[] into, int off, int len) throws IOException {
    while (!await(0)) {
      // a timeout of 0 never runs out, so the wake-up was spurious
    }
    if (read == written || len == 0) {
      return len == 0 ? 0 : -1;
    }
    int most = (int) Math.min(len, written - read);
    int n = files.getFirst().read(ByteBuffer.wrap(into, off, most), read % fileBytes);
    System.arraycopy(decryption.update(into, off, n), 0, into, off, n);
    read += n;
    if (read % fileBytes == 0) {
      files.removeFirst().close();
    }
    return n;
  }

  private void requireOpen() throws ClosedChannelException {
    if (isClosed) {
      throw new ClosedChannelException();
    }
  }

  /** The size is unknown while the writer goes on. */
  @Override
  public long size() {
    return Long.MAX_VALUE;
  }

  @Override
  public synchronized void close() {
    isClosed = true;
    notifyAll();
    while (!files.isEmpty()) {
      try {
        files.removeFirst().close();
      } catch (IOException e) {
        // Nobody reads the file any more, and the system deletes it when the process ends.
      }
    }
  }
}
