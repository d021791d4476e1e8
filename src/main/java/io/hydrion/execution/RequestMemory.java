package io.hydrion.execution;

import io.hydrion.execution.session.Transaction;
import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.Reservation;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.memory.SlabAllocator.Promise;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.Entry;
import io.hydrion.store.list.ListValue;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.ints.IntOpenHashSet;
import it.unimi.dsi.fastutil.ints.IntSet;
import java.nio.ByteBuffer;
import java.util.Set;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Admits a command for the memory that it will take, and owns its {@link Budget}. What it stores
 * and logs after that does not fail.
 */
public final class RequestMemory {
  /**
   * The bytes that a command may use without a reservation. The total is bounded, since each thread
   * runs one command at a time.
   */
  private static final int UNRESERVED_MAX = 256 * 1024;

  /**
   * Requests up to this size may wait for background work without reserving memory, since they are
   * no larger than a client's fixed overhead.
   */
  private static final int WAITING_FREE = 4096;

  /**
   * The steps that a command may spend before it counts as costly: about a millisecond of work, and
   * more in proportion to the size of its request.
   */
  private static final long STEPS_FREE = 1 << 17;

  private static final long STEPS_PER_BYTE = 16;
  private static final long STEPS_PER_ARGUMENT = 256;

  /** About the most that an index or a collection takes for an argument, beside its bytes. */
  private static final int BYTES_PER_ARGUMENT = 24;

  private static final Set<String> COLLECTIONS =
      Set.of("hash", "list", "set", "sorted-set", "geo", "stream", "array");

  private final Request request;
  private final Worker worker;
  private final SlabAllocator slabs;
  private final Budget budget;
  private @Nullable Promise promise;

  /** Whether this is an EXEC whose commands have been admitted together. */
  private boolean isAdmittedWhole;

  private @Nullable IntSet keyHashes;
  private boolean isBudgetUsed;
  private @Nullable AtomicTimeLimit timeLimit;
  private long handedOverBytes;
  private byte[] scratch = Bytes.EMPTY;

  RequestMemory(Request request) {
    this.request = request;
    worker = request.worker();
    ServerContext context = worker.context();
    slabs = context.keyspace().slabs();
    Reservation reservation = context.budget().work().reservation(MemoryBudget.Part.COMMANDS);
    budget = new Budget(reservation, UNRESERVED_MAX, context.clock());
  }

  Budget budget() {
    if (!isBudgetUsed) {
      isBudgetUsed = true;
      budget.setMandatory(request.isReplaying() || (worker.isNested() && request.isWrite()));
    }
    return budget;
  }

  /**
   * Returns the command's budget for work that may be much larger than its request. In a
   * transaction or script, the budget then enforces the {@link AtomicTimeLimit}, so the command may
   * use it only where a failure leaves its keys and its log record consistent.
   */
  public Budget timedBudget() {
    if (timeLimit == null && isTimed()) {
      long freeSteps =
          STEPS_FREE + STEPS_PER_BYTE * request.byteCount() + STEPS_PER_ARGUMENT * request.argc();
      timeLimit = new AtomicTimeLimit(worker, budget, freeSteps);
      budget.setSupervisor(timeLimit);
    }
    return budget();
  }

  /**
   * Announces work that cannot be interrupted once it has begun. This does nothing outside a
   * transaction or script.
   *
   * @throws CommandError if the work is costly, and the {@link AtomicTimeLimit} is used up
   */
  public void expectSteps(long steps) {
    if (isTimed()) {
      timedBudget().spend(steps);
    }
  }

  /** A command that has succeeded on another server must also succeed here, however slowly. */
  private boolean isTimed() {
    return worker.isNested() && !request.isCopying();
  }

  /**
   * Copies a range of bytes to the start of a scratch array, which is valid until the next call.
   *
   * @throws NoMemoryException when there is no memory for it
   */
  public byte[] scratchCopy(ByteBuffer from, int offset, int length) {
    if (scratch.length < length) {
      scratch =
          budget().grow(scratch, Math.max(length, 2 * Math.min(scratch.length, UNRESERVED_MAX)));
    }
    Buffers.copy(from, offset, scratch, 0, length);
    return scratch;
  }

  /**
   * Checks that the command can wait for {@linkplain Suspension#await work}, during which it is
   * kept as a copy.
   *
   * @throws NoMemoryException when it is large, and work-memory is used up
   */
  public void reserveToWait() {
    if (!request.suspension().isRetry() && request.byteCount() > WAITING_FREE) {
      budget().reserve(request.byteCount());
      budget.requireReservation();
    }
  }

  /**
   * Returns and resets the number of bytes that the handler had reserved when it started background
   * work.
   */
  long takeHandedOver() {
    long taken = handedOverBytes;
    handedOverBytes = 0;
    return taken;
  }

  /** Releases all memory reserved by the command, after its handler has returned. */
  void release() {
    isAdmittedWhole = false;
    keyHashes = null;
    if (promise != null) {
      promise.close();
      promise = null;
    }
    if (isBudgetUsed) {
      isBudgetUsed = false;
      handedOverBytes = request.suspension().work() == null ? 0 : budget.bytes();
      scratch = Bytes.EMPTY;
      budget.releaseAll();
      budget.limitSteps(Long.MAX_VALUE);
      if (timeLimit != null) {
        timeLimit.end();
        timeLimit = null;
        budget.setSupervisor(null);
      }
    }
  }

  // ---- admission

  /** Returns about the most memory that storing a command's arguments takes. */
  static long storedBytes(long bytes, int arguments) {
    return bytes + bytes / 8 + (long) BYTES_PER_ARGUMENT * arguments;
  }

  /**
   * Admits a command before its handler runs.
   *
   * @throws NoMemoryException if it is refused
   */
  void admit() {
    CommandSpec command = request.command();
    boolean grows = command.has(CommandFlags.DENYOOM);
    if (grows
        ? worker.isNested() || slabs.isFull()
        : command.mayGrow()
            && (slabs.isFull() || command.has(CommandTrait.GROWS_WITHOUT_DENYOOM))) {
      checkDataLimit();
    }
    long bytes = storedBytes(request.byteCount(), request.argc());
    if (worker.isCalledByScript()) {
      checkRunaway(bytes);
      request.db().requireFit(grows ? request.byteCount() : 0);
    } else if (worker.isNested()) {
      return;
    }
    if (bytes > SlabAllocator.SMALL_MAX) {
      checkLengths();
      if (grows && !request.suspension().isRetry()) {
        admitLarge(bytes);
      }
    }
  }

  private void admitLarge(long bytes) {
    // A single string keeps its argument's memory, or else is tried as one allocation.
    boolean isOneString =
        request.command().hasOneKey() && request.command().group().equals("string");
    // A NO_MULTI command logs something other than its arguments, and asks for that itself.
    boolean isLogged = !request.hasFlag(CommandFlags.NO_MULTI);
    if (isLogged && !request.isReplaying()) {
      // The record shares large arguments, but a restart has to hold it beside the stored value.
      worker.effects().requireRoom(request.respLength());
    }
    long logged = isLogged ? worker.effects().bytesFor(request) : 0;
    promise = slabs.promise((isOneString ? 0 : bytes) + logged);
  }

  /** Stops a script whose log record or whose messages have used up the memory. */
  private void checkRunaway(long bytes) {
    if (request.hasFlag(CommandFlags.WRITE | CommandFlags.MAY_REPLICATE)) {
      worker.effects().requireRoom(bytes);
    }
    if (worker.changes().isFull() && !request.isReplaying()) {
      throw NoMemoryException.forWork(0);
    }
  }

  /**
   * Admits all commands of a transaction that may add to the data. Call this for its EXEC.
   *
   * @param storedBytes about the most that they store
   * @throws NoMemoryException if the transaction is refused
   */
  void admitTransaction(Transaction transaction, long storedBytes) {
    if (slabs.isFull()) {
      throw NoMemoryException.forData(storedBytes);
    }
    Effects effects = worker.effects();
    long logged = effects.isKept() ? transaction.bytes() : 0;
    if (request.isReplaying()) {
      // The primary has stored it, so an estimate must not refuse it. If its log record does not
      // fit, rewriting the log costs less than a full sync.
      if (!effects.hasRoom(storedBytes + logged)) {
        effects.dropRecord();
      }
    } else if (storedBytes + transaction.bytes() > SlabAllocator.SMALL_MAX) {
      effects.requireRoom(logged);
      // The queued commands are on the heap, which shares the memory. The keys that were evicted
      // for the transaction make up for that, by leaving space within the slabs.
      long beside = Math.max(Effects.margin(logged), transaction.memory() - slabs.idleBytes());
      promise = slabs.promise(storedBytes + logged + beside);
    }
    isAdmittedWhole = true;
  }

  /**
   * Whether the command was refused for want of free memory, which eviction could supply. Call this
   * before its memory is released.
   */
  public boolean isShortOfFreeMemory(NoMemoryException refusal) {
    MemoryBudget server = worker.context().budget();
    return refusal.bytes() <= server.limit()
        && slabs.availableBytes() - budget.bytes() - 2 * refusal.bytes() < server.work().limit();
  }

  /**
   * Evicts other keys, for a command that has to finish. Its own keys must be looked up again.
   *
   * @return false if that has freed no memory
   */
  public boolean reclaim(long bytes) {
    long step = Math.max(bytes, leastReclaimed());
    return worker.context().reclaim().get().reclaimNested(request, step);
  }

  /**
   * Like {@link #reclaim}, before one of several attempts. Each step frees as much as all earlier
   * ones together, which bounds their number.
   *
   * @param evicted the result for the previous attempt, or 0
   * @return the bytes of all steps so far, or -1 if this one has freed no memory
   */
  long reclaimMore(long bytes, long evicted) {
    long step = Math.max(Math.max(bytes, evicted), leastReclaimed());
    return reclaim(step) ? evicted + step : -1;
  }

  private long leastReclaimed() {
    return worker.context().budget().limit() / 16;
  }

  /** Returns a test for the hashes of this command's keys, and of those of a nested command. */
  public IntPredicate keyHashesWith(Request nested) {
    if (keyHashes == null) {
      keyHashes = keyHashes(request);
    }
    IntPredicate own = keyHashes::contains;
    return own.or(keyHashes(nested)::contains);
  }

  private static IntSet keyHashes(Request of) {
    IntSet hashes = new IntOpenHashSet(1);
    of.route((command, key) -> hashes.add(command.key(key, new Entry()).hash()));
    return hashes;
  }

  /**
   * Refuses a key name or an element that is too long.
   *
   * @throws NoMemoryException in that case
   */
  void checkLengths() {
    if (request.byteCount() <= UNRESERVED_MAX) {
      return;
    }
    request.keys((i, flags) -> checkName(request.length(i)));
    String group = request.command().group();
    if (request.command().has(CommandFlags.DENYOOM) && COLLECTIONS.contains(group)) {
      long most = group.equals("list") ? ListValue.ELEMENT_MAX : Long.MAX_VALUE;
      for (int i = 1; i < request.argc(); i++) {
        if (request.length(i) > Math.min(most, elementLengthMax())) {
          throw NoMemoryException.forWork(request.length(i));
        }
      }
    }
  }

  /**
   * Returns the maximum length of a collection element in bytes. An element must fit into a buffer
   * when it is loaded again, even if the server is full by then.
   */
  public long elementLengthMax() {
    return request.isCopying() ? Long.MAX_VALUE : worker.context().budget().work().limit() / 2;
  }

  /**
   * Refuses a command when the dataset is too large to be loaded again. This covers commands that,
   * as in Redis, may grow the data beyond maxmemory. A margin still lets consumers drain a full
   * server. The commands of an admitted transaction may overdraw a reserve instead.
   *
   * @throws NoMemoryException if the command is refused
   */
  public void checkDataLimit() {
    MemoryBudget server = worker.context().budget();
    if (worker.request().memory().isAdmittedWhole
        ? slabs.isFull() && slabs.availableBytes() < -server.reserveBytes()
        : slabs.isFull()
            || (!request.isReplaying() && server.machineExcess() > server.capacity() / 32)) {
      throw NoMemoryException.forData(request.byteCount());
    }
  }

  /**
   * Refuses a key name, expiring hash field or option that is longer than an eighth of work-memory,
   * because such names are later copied at points where failure is not allowed.
   *
   * @throws NoMemoryException if the name is too long
   */
  public void checkName(int length) {
    if (length > Heap.UNCHECKED_MAX
        && length > worker.context().budget().work().limit() / 8
        && !request.isReplaying()) {
      throw NoMemoryException.forWork(length);
    }
  }
}
