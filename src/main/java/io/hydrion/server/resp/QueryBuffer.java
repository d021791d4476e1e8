package io.hydrion.server.resp;

import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Transaction;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.WorkMemory;
import io.hydrion.memory.WorkMemory.Decision;
import io.hydrion.protocol.LargeArgument;
import io.hydrion.protocol.RespDecoder;
import io.hydrion.util.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds the input that a client has sent and that has not run yet: an array, plus a memory span for
 * each large argument. Stops reading from the socket while a large request waits for {@link
 * WorkMemory}. A transaction counts as one request. Confined to the connection's event loop.
 */
final class QueryBuffer {
  private static final Logger LOG = LoggerFactory.getLogger(QueryBuffer.class);

  /** An empty query buffer keeps its array only if the array is shorter than this. */
  private static final int KEPT_MAX = 32 * 1024;

  private static final int LENGTH_MIN = 1024;
  private static final int LENGTH_MAX = Integer.MAX_VALUE - 128;

  private final ServerContext context;
  private final Session session;
  private final RespDecoder decoder;
  private final Channel channel;
  private final Runnable updateReading;
  private final ReadAllocator reads;
  private byte[] array = Bytes.EMPTY;
  private int from;
  private int to;

  /** The large argument being received. Null if there is none, or if it is being discarded. */
  private @Nullable LargeArgument argument;

  private int missingBytes;

  /** The length of the current command's large arguments. */
  private long detachedBytes;

  /** This client's admission control state for work-memory. Null until its first large request. */
  private WorkMemory.@Nullable Admission admission;

  /**
   * The size that the request may reach, excluding large arguments, before it must ask for more
   * memory.
   */
  private long admittedBytes;

  /** The transaction to which the large request belongs, or null if there is none. */
  private @Nullable Transaction transaction;

  private boolean isLarge;
  private boolean isWaiting;

  /**
   * @param updateReading runs on the event loop when a request begins or ends a wait for memory
   */
  QueryBuffer(ServerContext context, Session session, Channel channel, Runnable updateReading) {
    this.context = context;
    this.session = session;
    this.channel = channel;
    this.updateReading = updateReading;
    decoder = session.decoder();
    reads = ReadAllocator.install(channel, this);
  }

  byte[] array() {
    return array;
  }

  int from() {
    return from;
  }

  int to() {
    return to;
  }

  /** The number of unprocessed bytes in the query buffer's array. */
  int length() {
    return to - from;
  }

  /** The number of unprocessed bytes, including the received parts of large arguments. */
  long receivedBytes() {
    return length() + Math.max(0, detachedBytes - missingBytes);
  }

  /** Whether reading from the socket is paused until there is memory for the request. */
  boolean isWaiting() {
    return isWaiting;
  }

  int awaitedLength() {
    return decoder.awaitedLength();
  }

  /** Whether the next bytes belong to a large argument. */
  boolean isInArgument() {
    return missingBytes > 0;
  }

  // ---- receiving

  /**
   * Returns the unfilled part of the current large argument, so that the socket can read directly
   * into it. Returns null if the read needs a separate buffer.
   */
  @Nullable ByteBuf lendArgument() {
    LargeArgument large = argument;
    if (large == null || !SpanByteBuf.canWrap(large.span()) || session.output().isEncrypted()) {
      return null;
    }
    int at = large.offset() + large.bytes().capacity() - missingBytes;
    int length = Math.min(missingBytes, ReadAllocator.CYCLE_BYTES_MAX) + LargeArgument.TAIL_BYTES;
    return new SpanByteBuf(large.span(), large.span().buffer().slice(at, length), () -> {}).clear();
  }

  /** Consumes the leading bytes of a socket read that belong to the current large argument. */
  void fillArgument(ByteBuf read) {
    int count = Math.min(missingBytes, read.readableBytes());
    if (argument == null || read instanceof SpanByteBuf) {
      read.skipBytes(count);
    } else {
      read.readBytes(argument.bytes().slice(argument.bytes().capacity() - missingBytes, count));
    }
    missingBytes -= count;
    if (missingBytes == 0) {
      argument = null;
    }
  }

  /**
   * Appends input to the query buffer. Returns false if the client was closed for lack of memory.
   */
  boolean append(ByteBuf read) {
    assert channel.eventLoop().inEventLoop();
    int count = read.readableBytes();
    if (array.length - to < count && !grow(count)) {
      return false;
    }
    read.getBytes(read.readerIndex(), array, to, count);
    to += count;
    return true;
  }

  /**
   * Records the size of a socket read after its commands have run.
   *
   * @return whether the buffer is idle: it is empty, and no large request is under way or expected
   */
  boolean endRead(int count, boolean wasInArgument) {
    if (isLarge) {
      session.buffers().receivedBytes += count;
    }
    return reads.record(count, wasInArgument || isInArgument()) && !isLarge && length() == 0;
  }

  /** Drops the bytes before an offset in the array: their commands have run. */
  void consume(int upTo) {
    assert channel.eventLoop().inEventLoop();
    boolean hasRun = upTo > from;
    from = upTo;
    if (from == to) {
      from = 0;
      to = 0;
      if (array.length >= KEPT_MAX) {
        replace(Bytes.EMPTY);
      }
    }
    if (hasRun && isLarge) {
      if (array.length > KEPT_MAX && length() < KEPT_MAX && !decoder.isWithinCommand()) {
        // The next command may wait for long, and a client that idles on a large buffer is evicted.
        replace(BufferPool.take(length()));
      }
      detachedBytes = 0;
      count();
      if (session.memory().queuedBytes() == 0) {
        endRequest();
      }
    }
  }

  // ---- memory

  /** Asks for the memory that the incomplete request needs next, once the input has been parsed. */
  void prepare() {
    assert channel.eventLoop().inEventLoop();
    if (isWaiting || isInArgument() || session.isClosing()) {
      return;
    }
    if (isLarge && session.transaction() != transaction) {
      endRequest(); // in a pipeline, the next transaction may already have queued commands
    }
    long held = (decoder.isWithinCommand() ? length() : 0) + session.memory().queuedBytes();
    if (awaitsLargeArgument()) {
      ask(decoder.hasDropped() ? 0 : awaitedLength());
    } else if (held > Math.max(admittedBytes, WorkMemory.LARGE_BYTES)) {
      admittedBytes = held + held / 2;
      ask(held / 2);
    } else if (isLarge && held == 0 && !decoder.hasDetached()) {
      endRequest();
    }
  }

  private boolean awaitsLargeArgument() {
    int length = awaitedLength();
    return length >= WorkMemory.LARGE_BYTES && length() - decoder.awaitedOffset() < length;
  }

  private void ask(long bytes) {
    WorkMemory.Admission place = admission;
    if (place == null) {
      place = context.budget().work().admission(Part.CLIENTS, this::resume);
      admission = place;
    }
    isLarge = true;
    transaction = session.transaction();
    session.buffers().hasLargeRequest = true;
    // Release the request's previous memory reservation, because that memory has been allocated by
    // now and counts as client memory.
    place.granted().add(-place.granted().bytes());
    proceed(
        bytes == 0 ? Decision.REFUSED : place.request(bytes, session.memory().namesBytes()), place);
  }

  private void resume(Decision decision) {
    session
        .output()
        .execute(
            () -> {
              if (isWaiting && admission != null) {
                proceed(decision, admission);
                updateReading.run();
              }
            });
  }

  private void proceed(Decision decision, WorkMemory.Admission place) {
    assert channel.eventLoop().inEventLoop();
    isWaiting = decision == Decision.WAITING;
    session.buffers().awaitsInput = !isWaiting;
    if (isWaiting) {
      updateReading.run();
    } else if (awaitsLargeArgument()) {
      // Release the memory reservation for the large argument. Its buffer is allocated next and
      // charged as client memory, so it would otherwise be counted twice.
      place.granted().add(-place.granted().bytes());
      beginArgument(decision == Decision.ADMITTED);
    } else if (decision == Decision.REFUSED) {
      // Close the client, because the refused request cannot be separated from the input that
      // follows it.
      context.clientMemory().countEvicted();
      LOG.warn(
          "Closing client {}: work-memory has too little left for its request", session.address());
      session.output().send(Bytes.of("-" + NoMemoryException.WORK_ERROR + "\r\n"));
      session.output().close(true);
    }
  }

  /** Moves the incomplete argument to a span, or drops it, so that its command gets an error. */
  private void beginArgument(boolean isAdmitted) {
    int length = awaitedLength();
    int start = from + decoder.awaitedOffset();
    argument =
        isAdmitted
            ? LargeArgument.tryAllocate(context.keyspace().slabs(), decoder.awaitedOffset(), length)
            : null;
    if (argument != null) {
      argument.bytes().put(0, array, start, to - start);
      detachedBytes += length;
    }
    decoder.detach(argument);
    missingBytes = length - (to - start);
    to = start;
    count();
  }

  private void endRequest() {
    if (admission != null) {
      transaction = null;
      boolean wasWaiting = isWaiting;
      isLarge = false;
      session.buffers().hasLargeRequest = false;
      isWaiting = false;
      admittedBytes = 0;
      session.buffers().awaitsInput = false;
      admission.end();
      if (wasWaiting) {
        session.output().execute(updateReading);
      }
    }
  }

  /** Releases everything: the connection has ended. */
  void close() {
    assert channel.eventLoop().inEventLoop();
    from = to;
    detachedBytes = 0;
    missingBytes = 0;
    argument = null;
    isWaiting = false;
    replace(Bytes.EMPTY);
    decoder.releaseDetached();
    if (admission != null) {
      admission.end();
    }
  }

  private void count() {
    session.buffers().queryCapacity = array.length + detachedBytes;
    context.clientMemory().update(session);
  }

  /** Moves the buffered bytes to the start of the target array, which may be the current array. */
  private void replace(byte[] target) {
    System.arraycopy(array, from, target, 0, length());
    if (target != array) {
      BufferPool.release(array);
      array = target;
      session.buffers().queryCapacity = array.length + detachedBytes;
    }
    to -= from;
    from = 0;
  }

  private boolean grow(int more) {
    if (array.length - length() >= more && from >= length()) {
      replace(array);
      return true;
    }
    long needed = (long) length() + more;
    // Do not size the array for a large argument, most of which is read into its own span.
    long wanted =
        awaitedLength() >= WorkMemory.LARGE_BYTES
            ? needed + needed / 4
            : decoder.bufferLength(0, needed);
    int size = Math.clamp(wanted, LENGTH_MIN, LENGTH_MAX);
    session.buffers().queryCapacity = size + detachedBytes;
    context.clientMemory().update(session);
    byte[] larger = session.isCutOff() || size < needed ? null : BufferPool.tryTake(size);
    if (larger != null) {
      replace(larger);
    } else {
      context.clientMemory().evict(session, "there is no memory for its query buffer");
    }
    return larger != null;
  }
}
