package io.hydrion.server.resp;

import static java.util.Objects.requireNonNull;

import io.hydrion.util.ThreadConfinement;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.unix.Socket;
import io.netty.util.ReferenceCountUtil;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * One buffer for reads and one for replies, which the connections of an event loop share, so that a
 * short request allocates no buffer. They are allocated at first use. Confined to the event loop.
 */
final class SharedBuffers {
  private static final int REPLY_BYTES = 128 * 1024;

  private @Nullable ByteBuf input;
  private final ThreadConfinement confinement = new ThreadConfinement();
  private @Nullable ByteBuf replies;
  private int repliesEnd;

  /**
   * Reads from a socket without blocking. The result is valid until the next call, and is empty if
   * there is no input, or the input has ended.
   */
  ByteBuf receive(Socket socket) throws IOException {
    int most = ReadAllocator.SMALL_BYTES;
    if (input == null) {
      input = allocate(most);
    }
    int count;
    if (input.hasMemoryAddress()) {
      count = socket.recvAddress(input.memoryAddress(), 0, most);
    } else {
      ByteBuffer range = input.internalNioBuffer(0, most);
      count = socket.recv(range, range.position(), range.limit());
    }
    return input.setIndex(0, Math.max(0, count));
  }

  private static ByteBuf allocate(int bytes) {
    return PooledByteBufAllocator.DEFAULT.directBuffer(bytes, bytes);
  }

  /** Returns the offset at which the next reply will be stored. */
  int repliesEnd() {
    return repliesEnd;
  }

  /** Whether the replies should be sent now, so that those of the next batch find space. */
  boolean hasManyReplies() {
    return repliesEnd >= REPLY_BYTES / 2;
  }

  /** Appends the start of an array to the replies. Returns false if it does not fit. */
  boolean tryAppend(byte[] bytes, int length) {
    assert confinement.holds();
    if (length > REPLY_BYTES - repliesEnd) {
      return false;
    }
    if (replies == null) {
      replies = allocate(REPLY_BYTES);
    }
    replies.setBytes(repliesEnd, bytes, 0, length);
    repliesEnd += length;
    return true;
  }

  /** Sends a range of the replies without blocking, and returns how many bytes the socket took. */
  int send(Socket socket, int from, int length) throws IOException {
    ByteBuf all = requireNonNull(replies);
    if (all.hasMemoryAddress()) {
      return socket.sendAddress(all.memoryAddress(), from, from + length);
    }
    ByteBuffer range = all.internalNioBuffer(from, length);
    return socket.send(range, range.position(), range.limit());
  }

  /** Copies a range of the replies into a buffer that the caller owns. */
  ByteBuf copy(int from, int length) {
    return requireNonNull(replies).copy(from, length);
  }

  /** Frees the replies from an offset on. No connection may still refer to them. */
  void truncate(int end) {
    assert confinement.holds();
    repliesEnd = end;
  }

  void close() {
    ReferenceCountUtil.release(input);
    ReferenceCountUtil.release(replies);
  }
}
