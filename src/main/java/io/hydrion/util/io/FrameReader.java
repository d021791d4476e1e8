package io.hydrion.util.io;

import static io.hydrion.util.io.CipherFrame.BLOCK;
import static io.hydrion.util.io.CipherFrame.LENGTH_MAX;
import static io.hydrion.util.io.CipherFrame.SIZE_MAX;
import static io.hydrion.util.io.CipherFrame.SIZE_MIN;
import static io.hydrion.util.io.EncryptionKeys.HEADER;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import javax.crypto.Cipher;
import javax.crypto.SecretKey;
import org.jspecify.annotations.Nullable;

/** A cursor over the {@link CipherFrame}s of a file. For one thread at a time. */
final class FrameReader {
  /** A sentinel frame that precedes the file's first frame. */
  private static final CipherFrame START = new CipherFrame(HEADER - SIZE_MIN, 0, 0, HEADER);

  /**
   * The read-ahead size: one maximal frame, plus the empty frame that may follow to mark it as
   * truncated.
   */
  private static final int SPAN = SIZE_MAX + SIZE_MIN;

  private final Disk.RandomInput in;
  private final Path file;
  private final SecretKey key;
  private final long limit;
  private final Cipher cipher = EncryptionKeys.newCipher();
  private final ByteBuffer window;
  private long windowAt;
  private boolean isWindowLast;

  private final byte[] plain = new byte[LENGTH_MAX];
  private CipherFrame frame = START;

  /** The offset at which the current frame ends, after any truncation. */
  private long end;

  /**
   * @param limit the position at which to stop reading
   * @param frames how many frames of the largest size to read at a time; at least 2
   */
  FrameReader(Disk.RandomInput in, Path file, SecretKey key, long limit, int frames) {
    this.in = in;
    this.file = file;
    this.key = key;
    this.limit = limit;
    window = ByteBuffer.allocate(frames * SIZE_MAX).limit(0);
  }

  /** The current frame. */
  CipherFrame frame() {
    return frame;
  }

  /** The plaintext offset at which the current frame ends. */
  long end() {
    return end;
  }

  /** Copies plaintext from an offset within the current frame; returns how much. */
  int copy(long offset, byte[] into, int off, int len) {
    int n = (int) Math.min(len, end - offset);
    System.arraycopy(plain, (int) (offset - frame.offset()), into, off, n);
    return n;
  }

  /**
   * Moves to the next frame. Returns false if it is missing or fails authentication; no plaintext
   * may be copied then.
   */
  boolean next() throws IOException {
    CipherFrame next = head(frame.next());
    return next != null && next.offset() == end && enter(next);
  }

  /**
   * After {@link #next} has failed, throws if the cause is corruption rather than the end of the
   * file or a torn write.
   *
   * @param synced a position up to which the file is known to have been synced
   */
  void requireEnd(long synced) throws IOException {
    long position = frame.next();
    if (position < synced || !CipherFrame.looksTorn(window, load(position))) {
      throw new EncryptionException(
          file
              + " is damaged: authentication has failed at byte "
              + position
              + ", after "
              + end
              + " bytes of data");
    }
  }

  /**
   * Moves to the file's last frame that passes authentication, even if earlier frames are damaged.
   */
  void seekLast() throws IOException {
    for (long at = (limit - SIZE_MIN) & -BLOCK; at >= HEADER; at -= BLOCK) {
      if (at < windowAt || window.limit() == 0) {
        fill(Math.max(HEADER, at + SPAN - window.capacity()));
      }
      if (enter(head(at))) {
        return;
      }
    }
    rewind();
  }

  /**
   * Moves to the last frame of the file's intact prefix, before the first missing or damaged frame.
   */
  void seekEnd() throws IOException {
    seekLast();
    long synced = frame.synced();
    // A crash can leave missing frames only in the unsynced part of the file, so start verifying
    // frames shortly before the last synced position.
    if (synced - SIZE_MAX <= HEADER || !enterFirstFrom(synced - SIZE_MAX)) {
      rewind();
    }
    while (next()) {}
    requireEnd(synced);
  }

  /** Discards the buffered file data, since the file may have grown or been truncated. */
  void refresh() {
    window.limit(0);
    isWindowLast = false;
  }

  /**
   * Moves to the frame that contains a plaintext offset. Returns false, like {@link #next}, if
   * there is none.
   */
  boolean seek(long offset) throws IOException {
    if (frame.offset() > offset || !enter(head(frame.position()))) {
      rewind();
    }
    // Skip ahead in the file by the remaining number of plaintext bytes. This never passes the
    // wanted offset, because an encrypted frame is longer than its plaintext.
    while (offset - end > 2 * SIZE_MAX) {
      if (!enterFirstFrom((frame.next() + offset - end - SIZE_MAX) & -BLOCK)) {
        break;
      }
    }
    CipherFrame before = null;
    for (CipherFrame ahead = head(frame.next());
        end <= offset && ahead != null && ahead.end() <= offset;
        ahead = head(ahead.next())) {
      before = ahead;
    }
    enter(before); // skip ahead; if that frame is corrupt, advance one frame at a time instead
    while (end <= offset) {
      if (!next()) {
        return false;
      }
    }
    if (frame.offset() > offset) {
      throw new EncryptionException(file + " is damaged: its frames are out of order");
    }
    return true;
  }

  private void rewind() {
    frame = START;
    end = 0;
  }

  private boolean enterFirstFrom(long position) throws IOException {
    for (long at = position; at < position + SIZE_MAX; at += BLOCK) {
      if (enter(head(at))) {
        return true;
      }
    }
    return false;
  }

  /** Makes a frame the current one if it is authentic. */
  private boolean enter(@Nullable CipherFrame found) throws IOException {
    if (found == null) {
      return false;
    }
    int at = load(found.position());
    if (!found.equals(headAt(at, found.position()))
        || !found.open(cipher, key, window.array(), at, plain)) {
      return false;
    }
    frame = found;
    end = found.end();
    int nextAt = at + CipherFrame.size(found.length());
    CipherFrame cut = headAt(nextAt, found.next());
    if (cut != null
        && cut.length() == 0
        && cut.offset() < end
        && cut.open(cipher, key, window.array(), nextAt, new byte[0])) {
      end = cut.offset();
    }
    return true;
  }

  /**
   * Parses the header of the frame at a file position, without authenticating it. Returns null if
   * no complete frame is there.
   */
  private @Nullable CipherFrame head(long position) throws IOException {
    return position < HEADER ? null : headAt(load(position), position);
  }

  private @Nullable CipherFrame headAt(int at, long position) {
    int left = window.limit() - at;
    int length = left < SIZE_MIN ? -1 : CipherFrame.lengthAt(window, at);
    return length < 0 || left < CipherFrame.size(length)
        ? null
        : CipherFrame.of(window, at, position);
  }

  /**
   * Buffers {@link #SPAN} bytes from a file position, or the rest of the file, and returns that
   * position's index in the buffer.
   */
  private int load(long position) throws IOException {
    if (position < windowAt || (!isWindowLast && position + SPAN > windowAt + window.limit())) {
      fill(position);
    }
    return (int) Math.min(position - windowAt, window.limit());
  }

  private void fill(long position) throws IOException {
    refresh();
    int wanted = Math.clamp(limit - position, 0, window.capacity());
    windowAt = position;
    window.limit(readFully(in, position, window.array(), wanted));
    isWindowLast = window.limit() < window.capacity();
  }

  /** Reads {@code length} bytes, or fewer at the end of the file, and returns how many. */
  static int readFully(Disk.RandomInput in, long position, byte[] into, int length)
      throws IOException {
    int have = 0;
    for (int n; have < length && (n = in.read(position + have, into, have, length - have)) > 0; ) {
      have += n;
    }
    return have;
  }
}
