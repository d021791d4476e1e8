package io.hydrion.execution;

import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Copies;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.LargeArgument;
import io.hydrion.protocol.RespDecoder;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The arguments of a {@link Request}. They are read in place from the receive buffer, without
 * copying.
 */
public abstract sealed class RequestArguments implements Arguments permits Request {
  /**
   * The largest receive array whose ByteBuffer view is cached between commands. Most commands
   * arrive in the same small array.
   */
  private static final int VIEW_KEPT_MAX = 64 * 1024;

  byte[] bytes = Bytes.EMPTY;
  int[] offsets = {};
  int[] lengths = {};
  int first;
  int argc;
  @Nullable Detached detached;

  /** A ByteBuffer view of the argument bytes, which is the form that the store accepts. */
  private ByteBuffer view = Buffers.EMPTY;

  private byte[] viewed = Bytes.EMPTY;
  private long redacted;

  /** Throws a {@link NoMemoryException} if a text of this many bytes is too long to be copied. */
  abstract void checkText(int length);

  /**
   * Points at {@code n} arguments in an array. Their offsets and lengths start at index {@code at}.
   */
  final void pointAt(byte[] a, int[] argOffsets, int[] argLengths, int at, int n) {
    if (bytes != a) {
      bytes = a;
    }
    if (offsets != argOffsets) {
      offsets = argOffsets;
    }
    if (lengths != argLengths) {
      lengths = argLengths;
    }
    forgetDetached();
    first = at;
    argc = n;
    redacted = 0;
  }

  final void clearArguments() {
    bytes = Bytes.EMPTY;
    forgetDetached();
    if (viewed.length > VIEW_KEPT_MAX) {
      viewed = Bytes.EMPTY;
      view = Buffers.EMPTY;
    }
  }

  /**
   * Attaches the large arguments that the decoder holds outside the receive buffer. The command
   * must be alone in its batch.
   */
  public void pointDetached(RespDecoder decoder) {
    detached = new Detached(decoder);
    for (int i = 1; i < argc; i++) {
      if (largeArgument(i) != null) {
        offsets[first + i] = 0;
      }
    }
  }

  /**
   * Drops the references to detached large arguments, which are about to be released, and frees any
   * copies of them.
   */
  public void forgetDetached() {
    if (detached != null) {
      detached.copies.values().forEach(BufferPool::release);
      detached = null;
    }
  }

  /** The number of arguments, including the command's name. */
  @Override
  public int argc() {
    return argc;
  }

  /**
   * {@inheritDoc}
   *
   * @throws NoMemoryException when work-memory has too little left to copy a large argument to the
   *     heap
   */
  @Override
  public byte[] bytes(int i) {
    return detached == null ? bytes : detached.bytes(first + i, bytes);
  }

  @Override
  public ByteBuffer buffer(int i) {
    LargeArgument large = largeArgument(i);
    if (large != null) {
      return large.bytes();
    } else if (viewed != bytes) {
      viewed = bytes;
      view = ByteBuffer.wrap(bytes);
    }
    return view;
  }

  /**
   * Returns argument {@code i} if it is a large one held in its own native memory span, or null
   * otherwise.
   */
  public @Nullable LargeArgument largeArgument(int i) {
    return detached == null ? null : detached.decoder.detached(first + i);
  }

  /** The large arguments of a command, which are held outside the receive buffer. */
  static final class Detached {
    final RespDecoder decoder;
    private final Map<Integer, byte[]> copies = new HashMap<>();

    Detached(RespDecoder decoder) {
      this.decoder = decoder;
    }

    byte[] bytes(int position, byte[] otherwise) {
      LargeArgument large = decoder.detached(position);
      if (large == null) {
        return otherwise;
      }
      return copies.computeIfAbsent(position, any -> copy(large.bytes()));
    }

    private static byte[] copy(ByteBuffer argument) {
      byte[] copy = BufferPool.tryTakeTight(argument.capacity());
      if (copy == null) {
        throw NoMemoryException.forWork(argument.capacity());
      }
      argument.get(0, copy, 0, argument.capacity());
      return copy;
    }
  }

  /** The length from the first byte of the name to the last byte of the last argument. */
  public int byteCount() {
    if (detached != null) {
      return (int) Math.min(respLength(), Integer.MAX_VALUE);
    }
    int last = first + argc - 1;
    return argc == 0 ? 0 : offsets[last] + lengths[last] - offsets[first];
  }

  /** Writes the command as an array of bulk strings, which is how clients send it. */
  public void writeTo(RespWriter out) {
    out.array(argc);
    for (int i = 0; i < argc; i++) {
      out.bulk(buffer(i), offset(i), length(i));
    }
  }

  /** The length of what {@link #writeTo} writes. */
  public long respLength() {
    long sum = bulkHeader(argc);
    for (int i = 0; i < argc; i++) {
      sum += bulkHeader(length(i)) + length(i) + 2;
    }
    return sum;
  }

  private static int bulkHeader(int number) {
    return Bytes.decimalLength(number) + 3;
  }

  @Override
  public int offset(int i) {
    return offsets[first + i];
  }

  @Override
  public int length(int i) {
    return lengths[first + i];
  }

  /** Whether an argument is this lower-case word, ignoring case. */
  @Override
  public boolean is(int i, String word) {
    return length(i) == word.length()
        && Bytes.equalIgnoreCase(bytes(i), offset(i), length(i), word);
  }

  /** An argument as a Latin-1 string. */
  public String text(int i) {
    checkText(length(i));
    return Bytes.string(bytes(i), offset(i), length(i));
  }

  /** An argument up to its first zero byte, which is what Redis shows in most errors. */
  public String textUpToNul(int i) {
    int end = offset(i) + length(i);
    int zero = Bytes.indexOf(bytes(i), offset(i), end, '\0');
    checkText(length(i));
    return Bytes.string(bytes(i), offset(i), (zero < 0 ? end : zero) - offset(i));
  }

  /** At most this many bytes of an argument, as a Latin-1 string. */
  public String text(int i, int most) {
    return Buffers.string(buffer(i), offset(i), Math.min(length(i), most));
  }

  /** An argument as text; null if it is not valid UTF-8. */
  public @Nullable String utf8(int i) {
    checkText(length(i));
    String text = new String(bytes(i), offset(i), length(i), StandardCharsets.UTF_8);
    return Arrays.equals(Bytes.utf8(text), copy(i)) ? text : null;
  }

  public byte[] copy(int i) {
    return Copies.of(buffer(i), offset(i), length(i));
  }

  /** Whether an argument is a signed 64-bit integer in canonical decimal form. */
  @Override
  public boolean isLong(int i) {
    return length(i) <= Bytes.LONG_TEXT_MAX && Bytes.isLong(bytes(i), offset(i), length(i));
  }

  /** The value of an argument for which {@link #isLong} holds. */
  @Override
  public long longAt(int i) {
    return Bytes.parseLong(bytes(i), offset(i), length(i));
  }

  /**
   * An argument as a signed 64-bit integer.
   *
   * @throws CommandError when it is none
   */
  public long integer(int i) {
    return integer(i, Errors.NOT_INTEGER);
  }

  /**
   * Parses an argument as a signed 64-bit integer, and fails with the given error message if it is
   * not one.
   */
  public long integer(int i, String error) {
    if (!isLong(i)) {
      throw new CommandError(error);
    }
    return longAt(i);
  }

  /** Hides an argument (among the first 64) from SLOWLOG and MONITOR because it is secret. */
  public void redact(int i) {
    if (i < Long.SIZE) {
      redacted |= 1L << i;
    }
  }

  /** The arguments hidden by {@link #redact}, one bit each. */
  long redacted() {
    return redacted;
  }

  void setRedacted(long arguments) {
    redacted = arguments;
  }

  @Override
  public boolean isRedacted(int i) {
    return i < Long.SIZE && (redacted & 1L << i) != 0;
  }
}
