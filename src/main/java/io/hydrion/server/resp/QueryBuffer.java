package io.hydrion.server.resp;

import io.hydrion.execution.Worker;
import io.hydrion.execution.eviction.LargeRequests;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.server.Backend;
import io.hydrion.session.ClientMemory;
import io.hydrion.session.Session;
import io.hydrion.util.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * What a client has sent and has not been run yet. It stops reading from the socket while {@link
 * LargeRequests} has no memory for the request. Belongs to the connection's event loop.
 */
final class QueryBuffer implements LargeRequests.Sender {
  private static final Logger LOG = LogManager.getLogger(QueryBuffer.class);

  /** A shorter array is kept when it is empty. */
  private static final int KEPT_MAX = 32 * 1024;

  private static final int LENGTH_MIN = 1024;
  private static final int LENGTH_MAX = Integer.MAX_VALUE - 128;

  private final Backend backend;
  private final Worker worker;
  private final Session session;
  private final Channel channel;
  private final Runnable readOn;
  private final ReadAllocator reads;
  private byte[] array = Bytes.EMPTY;
  private int from;
  private int to;

  /** How much of a dropped argument is still to come. */
  private long skippedBytes;

  /** Whether {@link LargeRequests} may know of the current request. */
  private boolean hasAsked;

  private boolean isWaiting;

  /** Whether it has waited for so long that it need not ask again. */
  private boolean isExempt;

  /** How much has arrived since the request was last found not to have stalled. */
  private int progressBytes;

  /**
   * @param readOn runs on the event loop when the request may go on
   */
  QueryBuffer(Backend backend, Worker worker, Session session, Channel channel, Runnable readOn) {
    this.backend = backend;
    this.worker = worker;
    this.session = session;
    this.channel = channel;
    this.readOn = readOn;
    reads = new ReadAllocator(this::isInCrowd);
    channel.config().setRecvByteBufAllocator(reads);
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

  int length() {
    return to - from;
  }

  /** Whether nothing may be read until there is memory for the request. */
  boolean isWaiting() {
    return isWaiting;
  }

  /**
   * Adds the last bytes of a read, unless it begins {@linkplain #isSkipping skipping}; false when
   * the client has been closed instead.
   */
  boolean append(ByteBuf read, int count) {
    if (array.length - to < count && !makeRoom(count)) {
      return !session.isCutOff() && dropCommand();
    }
    read.getBytes(read.writerIndex() - count, array, to, count);
    to += count;
    return true;
  }

  /** Whether an argument that has found no room is still arriving. */
  boolean isSkipping() {
    return skippedBytes > 0;
  }

  /**
   * Lets a command that has no room get an error; false when the client has been closed instead.
   */
  private boolean dropCommand() {
    long declared = session.decoder().declaredLength();
    long missing = declared - length();
    // A short one may be MULTI or SELECT, on which the commands behind it rely.
    if (declared < LargeRequests.MEDIUM_BYTES
        || missing <= 0
        || session.peer() != Session.Peer.CLIENT) {
      LOG.warn("Closing client {}: no room for its query buffer", session.address());
      session.cutOff();
      channel.close();
      return false;
    }
    skippedBytes = missing;
    from = to;
    replace(Bytes.EMPTY);
    session.buffers().queryCapacity = 0;
    return true;
  }

  /**
   * Skips the last bytes of a read. The error comes only after the whole argument: some clients
   * fail on a reply to what they are still sending.
   *
   * @return the input to go on with, which the caller releases; null until the argument has ended
   */
  @Nullable ByteBuf skip(ByteBuf read, int count) {
    skippedBytes -= count;
    if (isSkipping()) {
      return null;
    }
    int rest = (int) -skippedBytes;
    return Unpooled.wrappedBuffer(
        Unpooled.wrappedBuffer(session.decoder().dropCommand()),
        read.retainedSlice(read.writerIndex() - rest, rest));
  }

  /** Drops the bytes before an offset in the array: their commands have run. */
  void consume(int upTo) {
    boolean hasRun = upTo > from;
    from = upTo;
    if (hasRun && !isStillRunning()) {
      endRequest();
    }
    if (from == to) {
      from = 0;
      to = 0;
      if (array.length >= KEPT_MAX || isInCrowd()) {
        replace(Bytes.EMPTY);
        session.buffers().queryCapacity = 0;
      }
    }
  }

  /** Prepares the next read, after the commands of one with this many bytes have run. */
  void endRead(int count) {
    long declared = session.decoder().declaredLength();
    reads.record(count, declared, Math.min(declared + from, array.length) - to);
    if (hasAsked && (progressBytes += count) >= LargeRequests.PROGRESS_BYTES) {
      awaitProgress();
    }
    if (session.queuedBytes() > 0) { // a transaction is one request
      boolean unused = isAdmitted(Math.max(declared, length()));
    } else if (from == to && !isStillRunning()) {
      endRequest();
    }
  }

  /** Whether another thread or node has the request. The connection then ends it. */
  private boolean isStillRunning() {
    return session.isServedInBackground()
        || (hasAsked && session.cluster().heldBytes() >= LargeRequests.MEDIUM_BYTES);
  }

  /** Lets other requests have their turn, and the array if they need it. */
  void endRequest() {
    if (!hasAsked || session.queuedBytes() > 0) {
      return;
    }
    boolean isShort = backend.reclaimer().largeRequests().leave(this);
    reads.setExact(isShort);
    if (isShort && length() < array.length / 2) {
      replace(new byte[length()]);
      session.buffers().queryCapacity = length();
    }
    hasAsked = from < to;
    isExempt = false;
    awaitProgress();
  }

  /** Gives the client more time for its request, which does not count while it has to wait. */
  private void awaitProgress() {
    progressBytes = 0;
    session.buffers().stallsAtMillis =
        hasAsked && !isWaiting
            ? backend.context().clock().monotonicMillis() + LargeRequests.PATIENCE_MILLIS
            : Long.MAX_VALUE;
  }

  /** Releases everything: the connection has ended. */
  void close() {
    from = to;
    replace(Bytes.EMPTY);
    session.buffers().queryCapacity = 0;
    if (hasAsked) {
      boolean unused = backend.reclaimer().largeRequests().leave(this);
    }
  }

  /** Moves the bytes to the start of an array, which may be the same. */
  private void replace(byte[] target) {
    System.arraycopy(array, from, target, 0, length());
    if (target != array) {
      BufferPool.release(array);
      array = target;
    }
    to -= from;
    from = 0;
  }

  private boolean makeRoom(int more) {
    boolean fits = array.length - length() >= more && from >= length();
    byte[] target = fits ? array : newArray((long) length() + more);
    if (target != null) {
      replace(target);
    }
    return target != null;
  }

  /** An array for at least this many bytes; null without room, or if the client has been closed. */
  private byte @Nullable [] newArray(long needed) {
    ClientMemory clients = backend.context().clientMemory();
    int size = Math.clamp(session.decoder().bufferLength(0, needed), LENGTH_MIN, LENGTH_MAX);
    int whole = Math.clamp(session.decoder().declaredLength(), size, LENGTH_MAX);
    // Netty reads on when a waiting client hangs up. That gets only the room that there is.
    boolean hasHungUp = isWaiting && !session.output().isEncrypted();
    if (!isAdmitted(Math.max(session.decoder().declaredLength(), needed)) && !hasHungUp) {
      size = (int) Math.min(size, needed + needed / 8); // for what has been read already
      whole = size;
    }
    boolean hasTurn = !isWaiting && whole >= LargeRequests.LARGE_BYTES;
    boolean mayWait = !hasHungUp && (hasTurn || isExempt || !clients.isNearlyFull());
    boolean mayEvict = mayWait && !isExempt;
    // Nothing is allocated by a declared length, but an idle array of that length saves copies.
    byte[] larger = BufferPool.reuse(whole);
    boolean isWhole = larger != null;
    larger = isWhole ? larger : BufferPool.reuse(size);
    // No key is evicted for a request that will exceed the clients' allowance anyway.
    if (larger == null && mayEvict && whole < backend.context().budget().allowanceMax()) {
      boolean unused = backend.reclaimer().makeRoomOnHeap(worker, size);
    }
    // One that will not wait again counts in full, or its room would be promised to others too.
    boolean isReserved = isExempt || (hasAsked && whole < LargeRequests.LARGE_BYTES);
    session.buffers().queryCapacity = !isWhole && !isReserved ? size : whole;
    clients.update(session);
    if (session.isCutOff()) {
      return null;
    }
    if (larger == null) {
      larger = mayWait || Heap.hasReserveNowFor(size) ? allocate(size, mayEvict) : null;
    }
    if (larger == null && session.decoder().declaredLength() < LargeRequests.MEDIUM_BYTES) {
      larger = Heap.tryBytesAsLastResort(size);
    }
    return larger == null || larger.length < needed ? null : larger;
  }

  private byte @Nullable [] allocate(int size, boolean mayEvict) {
    byte[] taken = BufferPool.tryTake(size);
    boolean triesAgain = // short arrays are not checked in advance
        taken == null
            && mayEvict
            && size < SlabAllocator.SMALL_MAX
            && backend.reclaimer().makeRoomOnHeap(worker, SlabAllocator.SMALL_MAX);
    return triesAgain ? BufferPool.tryTake(size) : taken;
  }

  private boolean isInCrowd() {
    return backend.reclaimer().largeRequests().isCrowded() && session.peer() == Session.Peer.CLIENT;
  }

  /** Whether there is memory for a command this long; if not, nothing is read until there is. */
  private boolean isAdmitted(long commandBytes) {
    long bytes = commandBytes + session.queuedBytes();
    if (isInCrowd()) { // one with many short arguments would wait only once it holds much
      bytes =
          Math.max(
              bytes, Math.min(session.decoder().estimatedLength(), LargeRequests.LARGE_BYTES - 1));
    }
    boolean isLogin = bytes < LargeRequests.MEDIUM_BYTES && session.pendingLogin() != null;
    if (isExempt || isLogin || !backend.reclaimer().largeRequests().mayHaveToWait(bytes)) {
      return true;
    }
    boolean isFirst = !hasAsked;
    hasAsked = true;
    boolean isAdmitted = backend.reclaimer().largeRequests().admits(this, bytes);
    if (!isAdmitted || bytes >= LargeRequests.LARGE_BYTES) {
      reads.setExact(true); // it asks again when its array is full
    }
    if (!isAdmitted) {
      isWaiting = true;
      channel.config().setAutoRead(false);
    }
    if (isFirst || !isAdmitted) {
      awaitProgress();
    }
    return isAdmitted;
  }

  @Override
  public Session session() {
    return session;
  }

  @Override
  public void resume(boolean exempts) {
    session
        .output()
        .execute(
            () -> {
              isWaiting = false;
              isExempt = exempts && hasAsked;
              if (isExempt) { // it asks no more, so its room must not be promised again
                long declared = session.decoder().declaredLength();
                session.buffers().queryCapacity =
                    Math.max(session.buffers().queryCapacity, declared);
                backend.context().clientMemory().update(session);
              }
              awaitProgress();
              readOn.run();
            });
  }
}
