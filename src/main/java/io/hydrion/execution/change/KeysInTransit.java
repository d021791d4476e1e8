package io.hydrion.execution.change;

import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.util.ByteKey;
import it.unimi.dsi.fastutil.ints.IntOpenHashSet;
import it.unimi.dsi.fastutil.ints.IntSet;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;

/**
 * The keys that MIGRATE is sending to another server without holding their locks. Such a key still
 * belongs to this server, even if it is deleted, and no second MIGRATE may send it. Thread-safe; a
 * key is claimed and looked up under the lock of its shard.
 */
public final class KeysInTransit {
  private final KeyListeners listeners;
  private final Map<DatabaseKey, Claim> claims = new ConcurrentHashMap<>();

  public KeysInTransit(KeyListeners listeners) {
    this.listeners = listeners;
  }

  /** Returns the claim that covers a key, or null if the key is not in transit. */
  public @Nullable Claim claimOf(int database, Entry key) {
    return claims.isEmpty()
        ? null
        : claims.get(new DatabaseKey(database, new ByteKey(key.copyKey())));
  }

  /** Returns a claim without keys, which the caller must release. */
  public Claim newClaim(int database) {
    return new Claim(database);
  }

  /** The keys of one transfer, and which of them have been written or removed since. */
  public final class Claim implements KeyListener {
    private final int database;
    private final Set<ByteKey> keys = new HashSet<>();
    private final IntSet hashes = new IntOpenHashSet();
    private final Set<ByteKey> changed = ConcurrentHashMap.newKeySet();
    private final CountDownLatch released = new CountDownLatch(1);
    private volatile boolean isReplaced;

    private Claim(int database) {
      this.database = database;
    }

    /** Adds a key that no other claim covers. All keys are added before {@link #listen}. */
    public void add(Entry key) {
      ByteKey name = new ByteKey(key.copyKey());
      keys.add(name);
      hashes.add(key.hash());
      claims.put(new DatabaseKey(database, name), this);
    }

    /** Begins to record changes. The caller has held the keys' locks since it added them. */
    public void listen() {
      listeners.add(this);
    }

    /** Whether a key has been written, even with the same value, or removed before its expiry. */
    public boolean hasChanged(byte[] key) {
      return isReplaced || changed.contains(new ByteKey(key));
    }

    /** Ends the claim. A further call has no effect. */
    public void release() {
      listeners.remove(this);
      keys.forEach(key -> claims.remove(new DatabaseKey(database, key), this));
      released.countDown();
    }

    /** Waits for the end of the claim. Returns false if the thread is interrupted first. */
    public boolean awaitRelease() {
      try {
        released.await();
        return true;
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return false;
      }
    }

    @Override
    public boolean wants(int ofDatabase, Entry key, String event) {
      return ofDatabase == database && hashes.contains(key.hash());
    }

    @Override
    public void keyChanged(KeyChange change, ChangeOrigin origin) {
      if (change.database() == database
          && change.reason() != KeyChange.Reason.EXPIRY
          && keys.contains(change.key())) {
        changed.add(change.key());
      }
    }

    @Override
    public void partitionReplaced(
        int shard,
        int ofDatabase,
        @Nullable Partition before,
        @Nullable Partition after,
        ChangeOrigin origin) {
      if (ofDatabase == database) {
        isReplaced = true;
      }
    }
  }
}
