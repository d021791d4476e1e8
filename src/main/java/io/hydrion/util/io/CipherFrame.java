package io.hydrion.util.io;

import static io.hydrion.util.io.EncryptionKeys.NONCE;
import static io.hydrion.util.io.EncryptionKeys.TAG;

import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import javax.crypto.AEADBadTagException;
import javax.crypto.Cipher;
import javax.crypto.SecretKey;
import javax.crypto.spec.GCMParameterSpec;

/**
 * A piece of an encrypted file, sealed with AES-256-GCM. A <i>position</i> counts the bytes of the
 * file on disk, an <i>offset</i> those of its plaintext. Numbers are big-endian.
 *
 * <pre>
 *   nonce 12 bytes, length u16, ~length u16, offset u64, synced u64,
 *   ciphertext, tag 16 bytes, 1 to 16 × 0xff up to a multiple of 16 bytes
 * </pre>
 *
 * The first 32 bytes and the frame's position are associated data. An empty frame whose offset lies
 * within the frame before it ends that frame there: this is how a file is truncated without
 * rewriting bytes that stay.
 *
 * @param length the length of its plaintext
 * @param synced the position up to which the file had been synced when this was written
 */
record CipherFrame(long position, long offset, int length, long synced) {
  /**
   * The alignment of encrypted frames in bytes, so that each disk sector holds only whole cipher
   * blocks.
   */
  static final int BLOCK = 16;

  static final int LENGTH_MAX = 4096;
  private static final int HEAD = 32;
  private static final byte FILL = (byte) 0xff;
  static final int SIZE_MIN = size(0);
  static final int SIZE_MAX = size(LENGTH_MAX);

  /** How many bytes a frame takes on disk. */
  static int size(int length) {
    return (HEAD + length + TAG + BLOCK) & -BLOCK;
  }

  /** The position of the next frame. */
  long next() {
    return position + size(length);
  }

  /** The plaintext offset just past the end of this frame. */
  long end() {
    return offset + length;
  }

  /**
   * Reads the plaintext length from the frame header at a buffer index. Returns -1 if there is no
   * valid header there.
   */
  static int lengthAt(ByteBuffer bytes, int at) {
    int length = bytes.getChar(at + NONCE);
    return length <= LENGTH_MAX && bytes.getChar(at + NONCE + 2) == (char) ~length ? length : -1;
  }

  /**
   * Whether the first bytes of a file contain a plausible header of an encrypted frame at an
   * aligned position.
   */
  static boolean occursIn(ByteBuffer start) {
    for (int at = EncryptionKeys.HEADER; at + HEAD <= start.limit(); at += BLOCK) {
      CipherFrame frame = of(start, at, at);
      if (frame.length >= 0
          && Long.compareUnsigned(frame.offset, at) < 0
          && frame.synced >= EncryptionKeys.HEADER
          && frame.synced <= at) {
        return true;
      }
    }
    return false;
  }

  /** Parses the frame header at a buffer index. It is not authenticated until {@link #open}. */
  static CipherFrame of(ByteBuffer bytes, int at, long position) {
    return new CipherFrame(
        position, bytes.getLong(at + BLOCK), lengthAt(bytes, at), bytes.getLong(at + BLOCK + 8));
  }

  /** Encrypts this frame and appends it to a buffer. */
  void seal(Cipher cipher, SecretKey key, byte[] nonce, byte[] plain, int off, ByteBuffer to) {
    int at = to.position();
    to.put(nonce).putChar((char) length).putChar((char) ~length).putLong(offset).putLong(synced);
    try {
      begin(cipher, Cipher.ENCRYPT_MODE, key, to.array(), at);
      cipher.doFinal(plain, off, length, to.array(), at + HEAD);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
    Arrays.fill(to.array(), at + HEAD + length + TAG, at + size(length), FILL);
    to.position(at + size(length));
  }

  /**
   * Decrypts this frame from the given index of a byte array. Returns false if it fails
   * authentication.
   */
  boolean open(Cipher cipher, SecretKey key, byte[] bytes, int at, byte[] plain) {
    for (int i = at + HEAD + length + TAG; i < at + size(length); i++) {
      // Zeros are accepted as padding, since a write that was torn within the padding lost no data.
      if (bytes[i] != FILL && bytes[i] != 0) {
        return false;
      }
    }
    try {
      begin(cipher, Cipher.DECRYPT_MODE, key, bytes, at);
      cipher.doFinal(bytes, at + HEAD, length + TAG, plain, 0);
      return true;
    } catch (AEADBadTagException e) {
      return false;
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  private void begin(Cipher cipher, int mode, SecretKey key, byte[] bytes, int at)
      throws GeneralSecurityException {
    cipher.init(mode, key, new GCMParameterSpec(8 * TAG, bytes, at, NONCE));
    cipher.updateAAD(ByteBuffer.allocate(HEAD + 8).put(bytes, at, HEAD).putLong(position).array());
  }

  /**
   * Whether a frame that failed authentication looks like a torn write: the file ends within it, or
   * a sector or its last bytes are zeros. A single changed byte never looks like that.
   */
  static boolean looksTorn(ByteBuffer bytes, int at) {
    if (bytes.limit() - at < SIZE_MIN) {
      return true;
    }
    int length = lengthAt(bytes, at);
    int end = at + size(Math.max(0, length));
    if (end > bytes.limit() || (length >= 0 && bytes.get(end - 1) == 0)) {
      return true;
    }
    for (int i = at; i < end; i += BLOCK) {
      if (bytes.getLong(i) == 0 && bytes.getLong(i + 8) == 0) {
        return true;
      }
    }
    return false;
  }
}
