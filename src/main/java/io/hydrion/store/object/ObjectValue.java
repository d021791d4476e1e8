package io.hydrion.store.object;

import io.hydrion.util.ByteKey;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A value that is a Java object. Its methods are called under the lock of its key's shard, except
 * on what {@link #capture} returns. After changing an object, call {@code Database.changedObject},
 * so that its new size counts. The defaults suit immutable objects.
 */
public interface ObjectValue extends Value {
  ObjectType type();

  /** The heap that it takes, in bytes; this counts towards maxmemory. */
  long bytes();

  /**
   * Writes what {@link ObjectType.Loader#load} reads. Snapshots, DUMP, slot migration and rewrites
   * of the append log all use this.
   */
  void save(ModuleOutput out) throws IOException;

  /**
   * As above, for a type whose format includes the name of its key, or its {@link #links}.
   *
   * @param hasLinks false for DUMP, whose payload may be restored under any name
   */
  default void save(ModuleOutput out, byte[] key, boolean hasLinks) throws IOException {
    save(out);
  }

  /**
   * The other keys of its database that commands on it may use. A link counts only while the value
   * of that key links back, so deleting or replacing either key needs no lock but its own.
   */
  default List<ByteKey> links() {
    return List.of();
  }

  /** Gives one of its {@link #links} another name; null removes it. */
  default void relink(ByteKey from, @Nullable ByteKey to) {}

  /** Whether it links to a key outside a slot. */
  default boolean linksBeyond(int slot) {
    for (ByteKey link : links()) {
      if (Slots.of(link.bytes(), 0, link.bytes().length) != slot) {
        return true;
      }
    }
    return false;
  }

  /** An object with the same content that changes independently, for COPY. */
  default ObjectValue copy() {
    return this;
  }

  /** Whether Redis can hold such a value, but cannot COPY it. A copy is then logged as RESTORE. */
  default boolean isCopiedByRestore() {
    return false;
  }

  /**
   * The content as it is now, for a snapshot to save on another thread while this one changes. Only
   * large objects are asked. If the heap is too full for that, this throws a {@code
   * NoMemoryException}, and the object is saved under the lock.
   */
  default ObjectValue capture() {
    return copy();
  }

  /** Called on what {@link #capture} has returned, once nobody reads it any more. */
  default void endCapture() {}

  /**
   * The heap that {@link #capture} allocates or may keep alive, in bytes. Snapshots limit the sum.
   */
  default long captureBytes() {
    return 0;
  }

  /** Writes bytes for DEBUG DIGEST, which are the same for equal content, whatever its history. */
  default void digest(OutputStream out) throws IOException {
    save(ModuleOutput.to(out));
  }

  /** Releases what the collector cannot, once the key no longer has this object. */
  default void free() {}
}
