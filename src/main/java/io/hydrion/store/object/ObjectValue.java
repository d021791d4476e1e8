package io.hydrion.store.object;

import io.hydrion.util.ByteKey;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A value that is a Java object. Its methods are called under the lock of its key's shard, except
 * on what {@link #capture} returns. After changing an object, call {@code
 * KeySignals.changedObject}, so that its new size counts. The defaults suit immutable objects.
 */
public interface ObjectValue extends Value {
  ObjectType type();

  /** The heap size of this object in bytes, which counts towards maxmemory. */
  long bytes();

  /**
   * Writes what {@link ObjectType.Loader#load} reads. Snapshots, DUMP, slot migration and rewrites
   * of the append log all use this.
   */
  void save(ModuleOutput out) throws IOException;

  /**
   * Serializes an object whose format includes its key name or its {@link #links}.
   *
   * @param hasLinks false for DUMP, whose payload may be restored under any name
   */
  default void save(ModuleOutput out, byte[] key, boolean hasLinks) throws IOException {
    save(out);
  }

  /**
   * The other keys in the same database that commands on this value may access. A link is valid
   * only while the other key's value links back, so deleting or replacing either key needs only
   * that key's lock.
   */
  default List<ByteKey> links() {
    return List.of();
  }

  /**
   * Changes one of this value's {@link #links} to another key name, or removes it if {@code to} is
   * null.
   */
  default void relink(ByteKey from, @Nullable ByteKey to) {}

  /** Whether this value links to a key outside the given slot. */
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

  /**
   * A number by which a suspended command recognizes this value when it resumes, or 0 if none does.
   * It is not {@linkplain #save saved}, but the disk tier keeps it, since the value may move to
   * disk and back while the command waits.
   */
  default long identity() {
    return 0;
  }

  /** Returns a value that has just been loaded from the disk tier with its {@link #identity}. */
  default ObjectValue withIdentity(long identity) {
    return this;
  }

  /** Whether Redis can hold such a value, but cannot COPY it. A copy is then logged as RESTORE. */
  default boolean isCopiedByRestore() {
    return false;
  }

  /**
   * Returns a point-in-time view that a snapshot can save on another thread while this object
   * changes. Called only for large objects. If the heap is too full, throws a {@code
   * NoMemoryException}, and the object is saved under the lock instead.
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

  /**
   * Releases resources that garbage collection cannot, once the key no longer holds this object.
   */
  default void free() {}
}
