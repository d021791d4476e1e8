package io.hydrion.execution.context;

import io.hydrion.execution.change.KeyListeners;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.persistence.log.Journal;
import io.hydrion.store.Keyspace;

/**
 * A server's keys, the memory that they use, and the notifications of their changes. Thread-safe.
 */
public interface ServerData {
  Keyspace keyspace();

  MemoryBudget budget();

  /**
   * Counts more or fewer bytes of an index on a database's keys, towards the limits of both the
   * server and the store.
   */
  default void addIndexBytes(int database, long delta) {
    budget().addIndexBytes(delta);
    keyspace().stores().addSecondaryIndexBytes(database, delta);
  }

  KeyListeners keyListeners();

  Journal journal();

  /** Whether the server may expire and evict keys now. A replica, for example, may not. */
  boolean expiresKeys();

  /** Asks for background eviction, after memory use has grown outside a command. */
  void evictSoon();
}
