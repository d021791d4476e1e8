package io.hydrion.module.event.store;

import java.util.BitSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** One store's view of the stores across which streams are partitioned. Thread-safe. */
public interface StorePeers {
  /** Whether an event stream belongs to this store. */
  boolean owns(byte[] stream);

  /** Whether this store may also read the stream and append to it just now. */
  boolean serves(byte[] stream);

  /** Whether a purge may erase the record of a stream's deletion. */
  default boolean mayForget(byte[] stream) {
    return true;
  }

  /**
   * Whether this node is in a replication group, and is not its primary. The primary's store then
   * decides which event has which position. This one may be empty, or have events that were lost.
   */
  default boolean defersToPrimary() {
    return false;
  }

  /** Drops the copies of streams that have moved to other stores, if that is safe now. Blocks. */
  default void dropMovedStreams() {}

  /** A number that changes when streams change owners. */
  long layout();

  /** Calls {@link StoreReplication#answer} at the owner of an event stream. */
  CompletableFuture<byte[]> askOwner(byte[] stream, byte[] question);

  /** Calls {@link StoreReplication#answer} at all stores that own streams. */
  List<CompletableFuture<byte[]>> askAll(byte[] question);

  /** The hash slot of an event stream. */
  int slot(byte[] stream);

  /** The slots whose streams this store {@link #serves}; the caller owns the set. */
  BitSet servedSlots();

  /** A name that no other store has, not even a replica of this one. */
  String name();

  /** The names of all stores that own streams. */
  List<String> owners();

  /** Calls {@link StoreReplication#answer} on the named store. */
  CompletableFuture<byte[]> ask(String store, byte[] question);
}
