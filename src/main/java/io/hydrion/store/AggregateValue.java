package io.hydrion.store;

import io.hydrion.config.Settings;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.store.object.Value;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;

/**
 * A value with several elements. A flyweight: {@link #open} points it at an entry, whose value it
 * reads and changes; an entry without a record is an empty value, and gets a record with its first
 * element. Valid until the partition is changed in another way or its lock is released.
 */
public abstract class AggregateValue implements Value {
  /** Creates records for values. */
  public interface Owner {
    /**
     * Stores a record for the entry's key whose value has {@code n} bytes, keeping the first bytes
     * of the value, and the expiry.
     */
    void store(Entry entry, ValueType type, Encoding encoding, int n);

    /** The limits of packed values. */
    Settings limits();
  }

  protected final ValueType type;
  protected final Owner owner;
  protected Partition partition;
  protected Entry keyEntry;
  protected OverflowBlocks overflow;

  public AggregateValue(ValueType type, Owner owner, Partition partition, Entry entry) {
    this.type = type;
    this.owner = owner;
    this.partition = partition;
    this.keyEntry = entry;
    overflow = new OverflowBlocks(partition, entry);
  }

  /** For values that are only read or freed. */
  private static final Owner NO_OWNER =
      new Owner() {
        @Override
        public void store(Entry entry, ValueType type, Encoding encoding, int n) {
          throw new IllegalStateException();
        }

        @Override
        public Settings limits() {
          throw new IllegalStateException();
        }
      };

  /** The value of an entry, for reading, copying or freeing, not for changing. */
  public static AggregateValue of(Partition partition, Entry entry) {
    AggregateValue value = partition.types().create(NO_OWNER, partition, entry);
    value.open(partition, entry);
    return value;
  }

  /** The value of a copied record, whose blocks are in an arena that does not change. */
  static AggregateValue of(Partition partition, Entry copy, Arena blocks) {
    AggregateValue value = partition.types().create(NO_OWNER, partition, copy);
    value.overflow.build(partition, blocks, copy.valueLength);
    Buffers.copy(copy.chunk, copy.valueOffset, value.overflow.root(), 0, copy.valueLength);
    return value;
  }

  /** Points at the value of an entry that has just been looked up. */
  public void open(Partition ofPartition, Entry ofEntry) {
    // Storing a reference into an old object costs a write barrier, and most stay the same.
    if (partition != ofPartition) {
      partition = ofPartition;
    }
    if (keyEntry != ofEntry) {
      keyEntry = ofEntry;
    }
    if (isLinked()) {
      overflow.open(partition, keyEntry);
    }
  }

  /** The entry passed to the last {@link #open}. */
  public final Entry entry() {
    return keyEntry;
  }

  /** How many elements there are. */
  public abstract long size();

  public boolean isEmpty() {
    return size() == 0;
  }

  /** Records that the number of elements has grown, or shrunk, by this many. */
  protected final void grew(long elements) {
    long now = size();
    resized(now - elements, now);
  }

  /** As {@link #grew}, for a caller that knows both numbers. */
  protected final void resized(long from, long to) {
    partition.sizes().change(type, from, to);
  }

  /** Frees all blocks outside the record. */
  public abstract void freeParts();

  /**
   * Moves the blocks outside the record out of chunks that are being evacuated.
   *
   * @return false when the cursor has paused, and this has to be called again
   */
  public abstract boolean relocateParts(DefragCursor cursor);

  /** The length of the record's value when it is a root, in bytes. */
  public abstract int rootBytes();

  /**
   * Copies all elements of this value, which is linked.
   *
   * @param to a value under construction
   * @throws NoMemoryException when there is no memory; everything copied has been freed then
   */
  public abstract void copyTo(OverflowBlocks to);

  /** Frees what {@link #copyTo} has built. */
  public abstract void freeBuilt(OverflowBlocks built);

  protected boolean isLinked() {
    return keyEntry.exists() && keyEntry.isLinked();
  }

  /** The array that contains the record. */
  protected ByteBuffer record() {
    return keyEntry.chunk;
  }

  /** Creates the value's record, or changes its length. */
  protected void resize(Encoding encoding, int n) {
    owner.store(keyEntry, type, encoding, n);
  }

  /**
   * Turns the record, which is packed or missing, into the root of completed blocks.
   *
   * @throws NoMemoryException when there is no memory; the caller must then free the blocks
   */
  protected void link(OverflowBlocks built) {
    resize(Encoding.LINKED, rootBytes());
    putRoot(built);
  }

  private void putRoot(OverflowBlocks built) {
    ByteBuffer root = built.root();
    Buffers.copy(root, 0, record(), keyEntry.valueOffset, root.capacity());
    overflow.open(partition, keyEntry);
  }

  /** Moves a value that has grown to an arena of its own, or one that has shrunk out of it. */
  protected void settle() {
    if (overflow.isOwn()
        ? overflow.bytes() < OverflowBlocks.OWN_UNTIL
        : overflow.bytes() > OverflowBlocks.OWN_FROM) {
      try {
        moveParts();
      } catch (NoMemoryException full) { // it stays where it is
      }
    }
  }

  private void moveParts() {
    OverflowBlocks built = new OverflowBlocks(partition, keyEntry);
    if (overflow.isOwn()) {
      int own = OverflowBlocks.ownArena(record(), keyEntry.valueOffset);
      built.build(partition, partition.arena(), rootBytes());
      copyTo(built);
      putRoot(built);
      partition.dropOwnArena(own);
    } else {
      built.build(partition, partition.newArena(), rootBytes());
      copyTo(built);
      freeParts();
      OverflowBlocks.setOwnArena(built.root(), 0, partition.addOwnArena(built.arena()));
      putRoot(built);
    }
  }

  /** Frees everything outside the record, which is about to be overwritten or deleted. */
  void release() {
    if (overflow.isOwn()) {
      partition.dropOwnArena(OverflowBlocks.ownArena(record(), keyEntry.valueOffset));
    } else {
      freeParts();
    }
  }
}
