package io.hydrion.command;

import static io.hydrion.config.Directives.PROTO_MAX_BULK_LEN;

import io.hydrion.execution.Request;
import io.hydrion.memory.Heap;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.store.NamedStore;
import io.hydrion.store.arena.StoreFullException;

/** Checks for free memory before a command that could otherwise run out of it half-way. */
public final class MemoryCheck {
  /** Requests smaller than this, in bytes, are not checked. */
  private static final int LARGE = 256 * 1024;

  /**
   * The maximum length of a string that fits into a record with its key, whatever the settings say.
   */
  private static final long LENGTH_MAX = Integer.MAX_VALUE - (1 << 20);

  /** Requests up to this size may always wait: they take no more than their clients do anyway. */
  private static final int WAITING_FREE = 4096;

  private MemoryCheck() {}

  /**
   * Checks for memory to store the arguments.
   *
   * @throws StoreFullException when there is none
   */
  public static void forArguments(Request request) {
    forBytes(2L * request.byteCount());
  }

  /**
   * Checks for this many bytes, needed until the command ends.
   *
   * @throws StoreFullException when there is none
   */
  public static void forBytes(long bytes) {
    if (bytes > 2 * LARGE && !Heap.hasRoomFor(bytes)) {
      throw StoreFullException.beforeChanges(bytes);
    }
  }

  /**
   * As {@link #forBytes}, for a value that is about to be built piece by piece: no key is evicted
   * for one that cannot fit. What another server has stored is always tried.
   */
  public static void forValue(Request request, long bytes) {
    if (request.db().wouldEmptyTheCache(bytes)) {
      throw new CommandError(Errors.OUT_OF_MEMORY);
    } else if (!request.isReplaying() && !request.session().isPrimary()) {
      forBytes(bytes + bytes / 8);
    }
  }

  /**
   * As {@link #forBytes}, for a buffer whose final size is unknown. No key is evicted once it takes
   * a quarter of the heap: it may never fit, and would empty the cache on the way.
   */
  public static void forGrowing(long bytes) {
    if (bytes <= Heap.capacity() / 4) {
      forBytes(bytes);
    } else if (!Heap.hasRoomFor(bytes)) {
      throw new StoreFullException("no room for a buffer");
    }
  }

  /** As {@link #forGrowing}, for pieces, of which only {@code newBytes} are yet to be allocated. */
  public static void forPieces(long heldBytes, long newBytes) {
    long unseen = Heap.unseenBytes(heldBytes, newBytes + LARGE);
    if (heldBytes > 2 * LARGE && !Heap.hasRoomFor(unseen)) {
      throw heldBytes <= Heap.capacity() / 4
          ? StoreFullException.beforeChanges(heldBytes + heldBytes / 4)
          : new StoreFullException("no room for a buffer");
    }
  }

  /**
   * Checks for room before a command adds to the values that are Java objects. Nobody checks small
   * ones, and the keys that are evicted for them leave their room in the slabs at first.
   */
  public static void forSmallObjects(Request request) {
    if (!request.isReplaying() && !request.session().isPrimary() && Heap.isShort()) {
      throw StoreFullException.beforeChanges(0);
    }
  }

  /**
   * Makes room for a command that is about to {@link Request#await}. It is refused while others
   * that do hold half of the heap that the keys leave, and as much as all clients may.
   */
  public static void forWaiting(Request request) {
    if (request.byteCount() <= WAITING_FREE || request.isRetry()) {
      return;
    }
    MemoryBudget budget = request.worker().context().budget();
    long waiting = budget.read(Part.WAITING);
    if (waiting <= budget.spare() / 2) {
      return;
    } else if (waiting > budget.crowdAllowance()) {
      throw new CommandError("OOM too many large commands are waiting; try again");
    } else if (!Heap.hasRoomFor(2 * LARGE)) {
      throw StoreFullException.beforeChanges(2 * LARGE);
    }
  }

  /** Refuses a value of this many bytes if its store would evict all keys for it, and then it. */
  public static void forStore(Request request, long bytes) {
    NamedStore store = request.keyspace().stores().of(request.db().index());
    if (store != null && !store.canHold(bytes) && !request.isReplaying()) {
      store.count(NamedStore.Count.REJECTED_WRITES);
      throw new CommandError(store.tooLarge());
    }
  }

  /** The most that one value may take. A larger one would evict all keys, and then itself. */
  public static long valueBytesMax(Request request) {
    return request.isReplaying() || request.session().isPrimary()
        ? Long.MAX_VALUE
        : request.worker().context().budget().limit();
  }

  /** Whether the sum of two lengths exceeds the maximum length of strings. */
  public static boolean isTooLong(Request request, long length, long more) {
    long max = Math.min(request.settings().get(PROTO_MAX_BULK_LEN), LENGTH_MAX);
    return length > max || more > max - length;
  }
}
