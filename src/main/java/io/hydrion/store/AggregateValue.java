package io.hydrion.store;

import io.hydrion.config.Settings;
import io.hydrion.store.arena.Arena;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.store.object.Value;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;

/**
 * A collection value. This is a flyweight: {@link #open} points it at an entry, whose value it then
 * reads and changes. An entry without a record is an empty collection, and gets a record with its
 * first element. Valid until the partition is changed by other means or its lock is released.
 */
public abstract class AggregateValue implements Value {
  /** Allocates and resizes the records that hold collection values. */
  public interface Owner {
    /**
     * Stores a record for the entry's key whose value has {@code n} bytes, keeping the first bytes
     * of the value, and the expiry.
     */
    void store(Entry entry, ValueType type, Encoding encoding, int n);

    /** The settings that limit the size of collections in the packed encoding. */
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

  /** A placeholder owner for values that are only read or freed. */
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
    entry.requireLoaded();
    AggregateValue value = partition.types().create(NO_OWNER, partition, entry);
    value.open(partition, entry);
    return value;
  }

  /** Returns the value of a copied record, reading its overflow blocks from an immutable arena. */
  static AggregateValue of(Partition partition, Entry copy, Arena blocks) {
    AggregateValue value = partition.types().create(NO_OWNER, partition, copy);
    value.overflow.build(partition, blocks, copy.valueLength);
    Buffers.copy(copy.chunk, copy.valueOffset, value.overflow.root(), 0, copy.valueLength);
    return value;
  }

  /** Points this flyweight at the value of an entry that has just been looked up. */
  public void open(Partition ofPartition, Entry ofEntry) {
    ofEntry.requireLoaded();
    // Assign only references that changed, which is rare: storing into an old-generation object
    // costs a GC write barrier.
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

  /** Updates the size histogram like {@link #grew}, given the old and the new element count. */
  protected final void resized(long from, long to) {
    partition.sizes().change(type, from, to);
  }

  /** Frees all of the value's overflow blocks, which lie outside the key's record. */
  public abstract void freeParts();

  /**
   * Moves the value's overflow blocks out of the chunks that defragmentation is evacuating.
   *
   * @return false if the cursor has paused, in which case this must be called again
   */
  public abstract boolean relocateParts(DefragCursor cursor);

  /**
   * The size in bytes of the root, the part of a LINKED value that stays in the record and points
   * to the overflow blocks.
   */
  public abstract int rootBytes();

  /**
   * Copies all elements of this value, which must have the LINKED encoding.
   *
   * @param to a value under construction
   */
  public abstract void copyTo(OverflowBlocks to);

  protected boolean isLinked() {
    return keyEntry.exists() && keyEntry.isLinked();
  }

  /** The buffer that contains the key's record. */
  protected ByteBuffer record() {
    return keyEntry.chunk;
  }

  /** Creates the value's record, or changes its length. */
  protected void resize(Encoding encoding, int n) {
    owner.store(keyEntry, type, encoding, n);
  }

  /**
   * Starts the blocks of a value for {@link #link}. If they will be large, they get an arena of
   * their own at once, so that {@link #settle} need not copy them.
   *
   * @param bytes about how large they will be
   */
  protected OverflowBlocks newBlocks(long bytes) {
    OverflowBlocks built = new OverflowBlocks(partition, keyEntry);
    if (bytes > OverflowBlocks.OWN_FROM) {
      built.build(partition, partition.newArena(), rootBytes());
      OverflowBlocks.setOwnArena(built.root(), 0, partition.addOwnArena(built.arena()));
    } else {
      built.build(partition, partition.arena(), rootBytes());
    }
    return built;
  }

  /**
   * Converts a packed or missing record to the LINKED encoding, pointing it at fully built overflow
   * blocks.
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

  /**
   * Moves a value that has grown large into its own arena, or moves one that has shrunk back into
   * the shared arena, if there is room for a copy.
   */
  protected void settle() {
    boolean isMisplaced =
        overflow.isOwn()
            ? overflow.bytes() < OverflowBlocks.OWN_UNTIL
            : overflow.bytes() > OverflowBlocks.OWN_FROM;
    if (isMisplaced && overflow.slabs().hasRoom(overflow.bytes())) {
      moveParts();
    }
  }

  private void moveParts() {
    OverflowBlocks built = newBlocks(overflow.bytes());
    copyTo(built);
    if (overflow.isOwn()) {
      int own = OverflowBlocks.ownArena(record(), keyEntry.valueOffset);
      putRoot(built);
      partition.dropOwnArena(own);
    } else {
      freeParts();
      putRoot(built);
    }
  }

  /** Frees the value's overflow blocks before its record is overwritten or deleted. */
  void release() {
    if (overflow.isOwn()) {
      partition.dropOwnArena(OverflowBlocks.ownArena(record(), keyEntry.valueOffset));
    } else {
      freeParts();
    }
  }
}
