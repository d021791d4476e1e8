package io.hydrion.event.store;

import java.util.List;
import java.util.concurrent.CompletableFuture;

/** One store's view of the stores across which streams are partitioned. Thread-safe. */
public interface StorePeers {
  /** Whether a stream belongs to this store. */
  boolean owns(byte[] stream);

  /** Whether this store may also read the stream and append to it just now. */
  boolean serves(byte[] stream);

  /** A number that changes when streams change owners. */
  long layout();

  /** Calls {@link EventStore#answer} at the owner of a stream. */
  CompletableFuture<byte[]> askOwner(byte[] stream, byte[] question);

  /** Calls {@link EventStore#answer} at all stores that own streams. */
  List<CompletableFuture<byte[]>> askAll(byte[] question);
}
