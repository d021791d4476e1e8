package io.hydrion.execution;

import static io.hydrion.config.Directives.LAZYFREE_LAZY_EVICTION;
import static io.hydrion.config.Directives.LAZYFREE_LAZY_EXPIRE;
import static io.hydrion.config.Directives.LAZYFREE_LAZY_SERVER_DEL;

import io.hydrion.config.Settings;
import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.change.ChangeOrigin;
import io.hydrion.execution.change.KeyChange.Reason;
import io.hydrion.execution.change.KeyspaceEventCollector;
import io.hydrion.execution.change.PendingChanges;
import io.hydrion.execution.session.BlockedClients;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Stores;
import io.hydrion.store.ValueType;
import io.hydrion.store.hash.HashValue;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Reports the changes that a command makes in its {@link Database}: to keyspace notifications, key
 * listeners, blocked clients and the statistics. Belongs to a worker.
 */
public final class KeySignals implements ChangeOrigin {
  private static final int LAZILY_FREED_MIN = 64;

  private final Request request;
  private final Database db;
  private final Worker worker;
  private final Settings settings;
  private final ServerFlags flags;
  private final Stores stores;
  private final PendingChanges keyChanges;
  private final KeyspaceEventCollector events;
  private final BlockedClients waiters;

  KeySignals(Request request, Database db) {
    this.request = request;
    this.db = db;
    worker = request.worker();
    ServerContext context = worker.context();
    settings = context.settings();
    flags = context.flags();
    stores = context.keyspace().stores();
    keyChanges = worker.keyChanges();
    events = worker.events();
    waiters = context.waiters();
  }

  /** Signals a change of a value, with the keyspace event declared in the command's spec. */
  public void changedValue(Entry entry) {
    changed(entry, eventClass(entry.type()), request.command().event());
  }

  /**
   * Signals the given number of changes to a value, with the keyspace event declared in the
   * command's spec.
   */
  public void changedValue(Entry entry, long changes) {
    worker.stats().dirty += changes - 1;
    changedValue(entry);
  }

  /** Signals a change of a key. */
  public void changed(Entry entry, int eventClass, String event) {
    worker.stats().dirty++;
    signalChange(entry, eventClass, event);
  }

  /** Signals a change to watching and listening clients, without counting another change. */
  public void signalChange(Entry entry, int eventClass, String event) {
    written(entry);
    signal(entry, Reason.WRITE, eventClass, event);
  }

  /**
   * Updates the memory accounting of an object that was modified in place, and signals the change.
   */
  public void changedObject(Entry entry) {
    db.partition(entry).recountObject(entry);
    changedValue(entry);
    ready(entry);
  }

  /**
   * Signals a change of a collection's elements with an event of its type, and removes the key if
   * the collection has become empty.
   */
  public void changedElements(Entry entry, AggregateValue value, String event) {
    changedElements(entry, value, event, 1);
  }

  /**
   * Signals the given number of changes to a collection's elements, and removes the key if the
   * collection has become empty.
   */
  public void changedElements(Entry entry, AggregateValue value, String event, long changes) {
    changedElements(entry, event, changes);
    if (value.isEmpty()) {
      deleteEmptied(entry);
    }
  }

  void changedElements(Entry entry, String event, long changes) {
    worker.stats().dirty += changes;
    signalChange(entry, eventClass(entry.type()), event);
  }

  /** Signals the removal of all elements of a collection, and removes its key. */
  public void removedElements(Entry entry, AggregateValue value, String event) {
    changedElements(entry, event, value.size());
    deleteEmptied(entry);
  }

  private void deleteEmptied(Entry entry) {
    signal(entry, Reason.DELETE, KeyspaceEvents.GENERIC, "del");
    db.partition(entry).delete(entry);
  }

  /**
   * Records the hash field at an argument index as changed, for the notification that {@link
   * #changedFields} sends.
   */
  public void changesField(int argument) {
    if (flags.notifiesFields()) {
      events.changed.add(
          request.buffer(argument), request.offset(argument), request.length(argument));
    }
  }

  /** Records that fields of a hash have expired and been removed, if there are any. */
  public void expiredFields(Entry entry, HashValue fields) {
    if (fields.expired() > 0) {
      changedFields(entry, fields, 0, "", null);
    }
  }

  /**
   * Signals the expiry of hash fields, if any, and then the changes recorded by {@link
   * #changesField}. Removes the key if the hash has become empty.
   *
   * @param also a second keyspace event for the same changes
   */
  public void changedFields(
      Entry entry, HashValue fields, int changes, String event, @Nullable String also) {
    int expired = fields.expired();
    if (expired > 0) {
      worker.stats().expiredFields += expired;
      written(entry);
      record(entry, Reason.FIELD_EXPIRY, "hexpired");
      events.add(db.index(), entry, "hexpired", events.expired);
    }
    if (changes > 0) {
      worker.stats().dirty += changes;
      written(entry);
      record(entry, Reason.WRITE, event);
      events.add(db.index(), entry, event, events.changed);
      if (also != null) {
        events.add(db.index(), entry, also, events.changed);
      }
    }
    if (expired + changes > 0 && fields.isEmpty()) {
      signal(entry, Reason.DELETE, KeyspaceEvents.GENERIC, "del");
      if (entry.exists()) {
        db.partition(entry).delete(entry);
      }
    }
  }

  /**
   * Signals a change of a stream's groups with an event (empty: none); it does not invalidate
   * WATCH.
   */
  public void changedGroups(Entry entry, String event) {
    worker.stats().dirty++;
    renew(entry);
    record(entry, Reason.METADATA, event);
    if (!event.isEmpty()) {
      notifyEvent(entry, KeyspaceEvents.STREAM, event);
    }
  }

  /** Signals a change that, as in Redis, neither fails a WATCH nor publishes an event. */
  public void invalidate(Entry entry) {
    record(entry, Reason.METADATA, "");
  }

  /** Signals a change that fails a WATCH, but publishes no event. */
  public void changedSilently(Entry entry) {
    record(entry, Reason.WRITE, "");
  }

  /**
   * Publishes the keyspace events for overwriting a value of type {@code old}. Does nothing if
   * {@code old} is null.
   */
  public void overwritten(Entry entry, @Nullable ValueType old) {
    if (old != null) {
      notifyEvent(entry, KeyspaceEvents.OVERWRITTEN, "overwritten");
      if (old != entry.type()) {
        notifyEvent(entry, KeyspaceEvents.TYPE_CHANGED, "type_changed");
      }
    }
  }

  void stored(Entry entry, @Nullable ValueType old) {
    if (old == null) {
      notifyEvent(entry, KeyspaceEvents.NEW, "new");
    } else if (old != ValueType.OBJECT || !entry.isObject()) {
      overwritten(entry, old);
    }
    changedValue(entry);
  }

  void replaced(Entry entry) {
    wakeReaders(entry);
    countLazyFree(entry, settings.get(LAZYFREE_LAZY_SERVER_DEL));
  }

  /** Counts an expired key and publishes its event; the caller removes it. */
  public void expired(Entry entry) {
    wakeReaders(entry);
    countLazyFree(entry, settings.get(LAZYFREE_LAZY_EXPIRE));
    worker.stats().expiredKeys++;
    worker.effects().deleted(db.index(), entry, LAZYFREE_LAZY_EXPIRE);
    signal(entry, Reason.EXPIRY, KeyspaceEvents.EXPIRED, "expired");
  }

  /** Records that a key has migrated to another cluster node. The caller removes the key. */
  public void moved(Entry entry) {
    wakeReaders(entry);
    countLazyFree(entry, settings.get(LAZYFREE_LAZY_SERVER_DEL));
    worker.effects().deleted(db.index(), entry, LAZYFREE_LAZY_SERVER_DEL);
    record(entry, Reason.SLOT_MOVE, "");
  }

  /** Publishes the event of a key that is being evicted; the caller removes it. */
  public void evicted(Entry entry) {
    wakeReaders(entry);
    countLazyFree(entry, settings.get(LAZYFREE_LAZY_EVICTION));
    db.count(NamedStore.Count.EVICTED_KEYS);
    worker.effects().deleted(db.index(), entry, LAZYFREE_LAZY_EVICTION);
    signal(entry, Reason.EVICTION, KeyspaceEvents.EVICTED, "evicted");
  }

  /**
   * Counts a value that is about to be removed if Redis would free it in the background, as it does
   * with values of more than 64 allocations.
   *
   * @param lazily whether Redis frees values lazily in this case
   */
  public void countLazyFree(Entry entry, boolean lazily) {
    if (lazily
        && entry.exists()
        && entry.encoding() == Encoding.LINKED
        && AggregateValue.of(db.partition(entry), entry).size() > LAZILY_FREED_MIN) {
      worker.stats().lazyFreed++;
    }
  }

  /** Signals to clients blocked on a key that they may now be served. */
  public void ready(Entry entry) {
    if (waiters.size() > 0) {
      DatabaseKey key = waiters.awaited(db.index(), entry);
      if (key != null) {
        worker.changes().addReady(key);
      }
    }
  }

  /**
   * Wakes clients that wait for new data in a stream or an object, such as a time series, that is
   * about to be replaced or removed.
   */
  void wakeReaders(Entry entry) {
    if (entry.exists() && (entry.type() == ValueType.STREAM || entry.type() == ValueType.OBJECT)) {
      ready(entry);
    }
  }

  private static int eventClass(ValueType type) {
    return switch (type) {
      case STRING -> KeyspaceEvents.STRING;
      case LIST -> KeyspaceEvents.LIST;
      case SET -> KeyspaceEvents.SET;
      case SORTED_SET -> KeyspaceEvents.ZSET;
      case HASH -> KeyspaceEvents.HASH;
      case STREAM -> KeyspaceEvents.STREAM;
      case ARRAY -> KeyspaceEvents.ARRAY;
      case OBJECT -> KeyspaceEvents.MODULE;
    };
  }

  /**
   * Resets a changed key's access bits if the eviction policy requires it. Looks the key up again,
   * because the change may have moved or removed its record.
   */
  private void renew(Entry entry) {
    if (db.policy().renewsOnChange() && entry.exists() && db.partition(entry).findInMemory(entry)) {
      entry.setAccess(db.added(entry));
    }
  }

  void written(Entry entry) {
    renew(entry);
    db.sample(entry, false, entry.exists());
    NamedStore store = stores.of(db.index());
    if (store != null && !worker.isReplaying()) {
      store.noteWrite();
    }
    if (store != null && request.command() != CommandDefinition.NONE) {
      worker.storeRules().written(request, store, entry);
    }
  }

  void signal(Entry entry, Reason change, int eventClass, String event) {
    if (change == Reason.DELETE || change == Reason.EXPIRY) {
      db.sample(entry, false, false);
    }
    record(entry, change, event);
    notifyEvent(entry, eventClass, event);
  }

  private void record(Entry entry, Reason change, String event) {
    keyChanges.add(db.index(), entry, change, event, this);
  }

  void notifyEvent(Entry entry, int eventClass, String event) {
    events.add(db.index(), entry, eventClass, event);
  }

  @Override
  public Session client() {
    return request.client();
  }

  @Override
  public boolean isReplaying() {
    return request.isReplaying();
  }

  @Override
  public boolean isCompound() {
    return !worker.locks().isForOneKey();
  }

  @Override
  public long compoundNumber() {
    return worker.locks().acquisitions();
  }

  @Override
  public long nowMillis() {
    return worker.nowMillis();
  }

  @Override
  public void beforeReply(Supplier<? extends CompletionStage<?>> task) {
    worker.changes().addTask(() -> flushAfter(task.get()));
  }

  private void flushAfter(CompletionStage<?> task) {
    Session writer = worker.current();
    if (writer != null) {
      writer.output().flushAfter(task);
    }
  }
}
