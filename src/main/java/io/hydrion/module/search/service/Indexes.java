package io.hydrion.module.search.service;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.execution.change.ChangeOrigin;
import io.hydrion.execution.change.CompoundWriteTracker;
import io.hydrion.execution.change.KeyChange;
import io.hydrion.execution.change.KeyListener;
import io.hydrion.execution.change.PlannedValue;
import io.hydrion.execution.context.ServerData;
import io.hydrion.execution.metrics.HealthWarning;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.module.search.schema.IndexOptions;
import io.hydrion.protocol.CommandError;
import io.hydrion.security.acl.KeyPermission;
import io.hydrion.store.Entry;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Partition;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.util.text.Printable;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages a server's search indexes, keeping them in sync with the catalog and with the keys.
 * Thread-safe.
 */
final class Indexes implements KeyListener {
  private static final Logger LOG = LoggerFactory.getLogger(Indexes.class);

  /**
   * The value of {@link Registration#retryAtBytes} for an index that is never rebuilt
   * automatically.
   */
  private static final long NEVER = Long.MAX_VALUE;

  /**
   * The maximum number of indexes that may cover one key. A write analyzes the key once per index
   * while holding the key's lock.
   */
  static final int PER_KEY_MAX = 32;

  private record Name(int database, String name) {}

  /**
   * A catalog entry, with its index or the error that explains why the index is unavailable.
   *
   * @param prefixes the index's key prefixes, none of which starts with another
   * @param retryAtBytes the free memory at which a failed index is rebuilt
   */
  record Registration(
      CatalogEntry entry,
      List<String> prefixes,
      @Nullable LiveIndex live,
      String error,
      long retryAtBytes) {
    /** Returns the index, or throws the recorded error if the index is unavailable. */
    LiveIndex require() {
      if (live == null) {
        throw new CommandError(error);
      }
      return live;
    }
  }

  private final ModuleContext context;
  private final ServerData data;

  private final IndexUpkeep upkeep;

  @SuppressWarnings("ThreadLocalUsage") // each server has its own writes
  private final ThreadLocal<CompoundWriteTracker> trackers =
      ThreadLocal.withInitial(CompoundWriteTracker::new);

  @GuardedBy("this")
  private final Map<Name, Registration> registrations = new LinkedHashMap<>();

  /**
   * The databases whose whole contents are being replaced, as by SWAPDB. Their search indexes are
   * rebuilt afterwards.
   */
  @GuardedBy("this")
  private final BitSet replaced = new BitSet();

  private volatile Map<Name, Registration> byNameOrAlias = Map.of();
  private volatile List<LiveIndex> all = List.of();
  private volatile IndexesByPrefix byPrefix = new IndexesByPrefix(List.of());

  Indexes(ModuleContext context) {
    this.context = context;
    data = context.data();

    upkeep = new IndexUpkeep(context, this);
    data.keyspace().catalog().addListener(this::follow);
    context.onClose(
        () -> {
          upkeep.close();
          follow(List.of());
        });
  }

  /** Returns all indexes that are built or being built. */
  List<LiveIndex> all() {
    return all;
  }

  /**
   * The index with a name or an alias in a client's database; null if there is none.
   *
   * @param writes whether the command changes the index's keys
   * @throws CommandError unless the user may access all keys that the index could cover
   */
  @Nullable Registration find(Request request, String name, boolean writes) {
    Name wanted = new Name(request.db().index(), name);
    Registration found = request.locks().readCatalog(() -> byNameOrAlias.get(wanted));
    if (found != null) {
      requireAccess(request, found.prefixes, writes);
    }
    return found;
  }

  /** The catalog's entries, for a command that only reads them. */
  static List<CatalogEntry> catalog(Request request) {
    return request.locks().readCatalog(request.keyspace().catalog()::entries);
  }

  /** Returns whether the name matches neither an index nor an alias in the client's database. */
  boolean isUnknown(Request request, String name) {
    return !byNameOrAlias.containsKey(new Name(request.db().index(), name));
  }

  /**
   * Checks the prefixes of a new index.
   *
   * @throws CommandError if some key would then be in more than {@link #PER_KEY_MAX} indexes
   */
  synchronized void checkOverlap(int database, String name, List<String> prefixes) {
    List<String> all = new ArrayList<>(withoutNested(prefixes));
    registrations.values().stream()
        .filter(each -> each.entry.database() == database && !each.entry.name().equals(name))
        .forEach(each -> all.addAll(each.prefixes));
    all.sort(null);
    Deque<String> enclosing = new ArrayDeque<>();
    for (String prefix : all) {
      while (!enclosing.isEmpty() && !prefix.startsWith(enclosing.getLast())) {
        enclosing.removeLast();
      }
      enclosing.add(prefix);
      if (enclosing.size() > PER_KEY_MAX && prefixes.stream().anyMatch(prefix::startsWith)) {
        throw new CommandError(
            "A key may be in at most " + PER_KEY_MAX + " indexes; give them different prefixes");
      }
    }
  }

  /** Removes key prefixes that are already covered by a shorter prefix in the list. */
  private static List<String> withoutNested(List<String> prefixes) {
    List<String> outer = new ArrayList<>();
    for (String prefix : prefixes.stream().sorted().toList()) {
      if (outer.isEmpty() || !prefix.startsWith(outer.getLast())) {
        outer.add(prefix);
      }
    }
    return outer;
  }

  static void requireAccess(Request request, List<String> prefixes, boolean writes) {
    KeyPermission permission = Authorization.keys(request, writes);
    for (String prefix : prefixes) {
      Authorization.requirePrefix(
          permission, prefix, "User does not have the required permissions to query the index");
    }
  }

  @Nullable HealthWarning warning() {
    return byNameOrAlias.values().stream()
        .filter(each -> each.live == null && !each.error.equals(DocumentRemoval.UNDER_WAY))
        .findAny()
        .map(
            each ->
                HealthWarning.warning(
                    "search-index",
                    "The index "
                        + Printable.line(each.entry.name() + " answers no queries: " + each.error),
                    "Give the server more memory if that is the cause; otherwise drop and recreate"
                        + " the index."))
        .orElse(null);
  }

  // ---- applying catalog changes

  private synchronized void follow(List<CatalogEntry> entries) {
    Map<Name, Registration> old = new HashMap<>(registrations);
    registrations.clear();
    List<Registration> gone = new ArrayList<>();
    for (CatalogEntry entry : IndexCatalog.indexes(entries)) {
      Registration before = old.remove(nameOf(entry));
      Registration next =
          before == null ? open(entry, !context.isLoading()) : change(before, entry);
      registrations.put(nameOf(entry), next);
      if (before != null && before.live != next.live) {
        gone.add(before);
      }
    }
    gone.addAll(old.values());
    publish(gone);
  }

  private static Name nameOf(CatalogEntry entry) {
    return new Name(entry.database(), entry.name());
  }

  /**
   * Creates the index for a catalog entry. SKIPINITIALSCAN applies only to a new index and not to a
   * rebuild, because the skipped keys are not recorded.
   */
  private Registration open(CatalogEntry entry, boolean isNew) {
    try {
      IndexDefinition definition = IndexDefinition.of(entry.commands());
      LiveIndex live =
          new LiveIndex(
              data, entry, definition, key -> countCovering(entry.database(), key), this::fail);
      if (!isNew || !definition.options().flags().contains(IndexOptions.Flag.SKIPINITIALSCAN)) {
        live.rescan(0);
      }
      return new Registration(
          entry, withoutNested(definition.options().prefixes()), live, "", NEVER);
    } catch (CommandError e) {
      LOG.warn(
          "The index {} cannot be built: {}",
          Printable.line(entry.database() + " " + entry.name()),
          Printable.line(e.getMessage()));
      return new Registration(
          entry, List.of(""), null, "ERR The index cannot be built: " + e.getMessage(), NEVER);
    }
  }

  private int countCovering(int database, byte[] key) {
    int count = 0;
    for (IndexesByPrefix.Match match = byPrefix.find(database, key, 0, key.length);
        match != null;
        match = match.outer()) {
      count++;
    }
    return count;
  }

  private Registration change(Registration before, CatalogEntry entry) {
    if (before.entry.equals(entry)) {
      return before;
    }
    List<List<String>> had = IndexCatalog.withoutAliases(before.entry);
    List<List<String>> has = IndexCatalog.withoutAliases(entry);
    if (before.live == null || has.size() < had.size() || !has.subList(0, had.size()).equals(had)) {
      return open(entry, false);
    } else if (has.size() > had.size()) {
      try {
        before.live.extend(
            IndexDefinition.of(has), has.stream().skip(had.size()).anyMatch(Indexes::needsScan));
      } catch (CommandError e) {
        return open(entry, false);
      }
    }
    return new Registration(entry, before.prefixes, before.live, "", NEVER);
  }

  private static boolean needsScan(List<String> words) {
    return words.getFirst().equals("FT.ALTER") && !words.get(2).equalsIgnoreCase("SKIPINITIALSCAN");
  }

  /**
   * Makes the current set of indexes visible to commands, and then closes the indexes that were
   * removed or replaced.
   */
  @GuardedBy("this")
  private void publish(List<Registration> gone) {
    Map<Name, Registration> names = new HashMap<>(registrations);
    for (Registration each : registrations.values()) {
      IndexCatalog.aliases(each.entry)
          .forEach(alias -> names.putIfAbsent(new Name(each.entry.database(), alias), each));
    }
    boolean wasListening = !all.isEmpty();
    List<LiveIndex> lives =
        registrations.values().stream().flatMap(each -> Stream.ofNullable(each.live)).toList();
    if (!wasListening && !lives.isEmpty()) {
      data.keyListeners().add(this);
    } else if (wasListening && lives.isEmpty()) {
      data.keyListeners().remove(this);
      replaced.clear();
    }
    byPrefix = new IndexesByPrefix(registrations.values());
    all = lives;
    byNameOrAlias = names;
    gone.stream()
        .flatMap(each -> Stream.ofNullable(each.live))
        .forEach(live -> live.index().close());
    if (!lives.isEmpty()) {
      upkeep.wake();
    }
  }

  // ---- failed and suspended indexes

  /** Closes an index that has failed to index a key, or has run out of memory. */
  void fail(LiveIndex live, Throwable cause) {
    boolean lacksMemory = cause instanceof NoMemoryException || cause instanceof OutOfMemoryError;
    String error =
        lacksMemory
            ? "OOM there is not enough memory for the index"
            : "ERR The index has failed, see the server's log";
    long needed = live.index().size().total();
    long free = Math.max(0, freeBytes(live.database()));
    long retryAt = lacksMemory ? free + needed + needed / 2 + (1 << 20) : NEVER;
    if (suspend(live, error, retryAt) != null) {
      LOG.error("The index {} has failed", Printable.line(live.name()), cause);
    }
  }

  /** Returns the bytes that a database may still take, within its own limit and the server's. */
  private long freeBytes(int database) {
    long free = data.budget().limit() - data.budget().data();
    NamedStore store = data.keyspace().stores().of(database);
    return store == null || !store.isLimited()
        ? free
        : Math.min(free, store.options().maxmemory() - store.memory());
  }

  /**
   * Closes an index, so that its queries get the given error. Returns its new registration, or null
   * if the index was already closed.
   */
  synchronized @Nullable Registration suspend(LiveIndex live, String error, long retryAtBytes) {
    Registration before = registrations.get(new Name(live.database(), live.name()));
    if (before == null || before.live != live) {
      return null;
    }
    Registration next = new Registration(before.entry, before.prefixes, null, error, retryAtBytes);
    registrations.put(nameOf(before.entry), next);
    publish(List.of(before));
    return next;
  }

  /** Returns whether this is still the current registration of its index. */
  synchronized boolean has(Registration registration) {
    return registration.equals(registrations.get(nameOf(registration.entry)));
  }

  /** Rebuilds the indexes whose registrations match the predicate. */
  synchronized void reopen(Predicate<Registration> which) {
    List<Registration> gone = registrations.values().stream().filter(which).toList();
    gone.forEach(each -> registrations.put(nameOf(each.entry), open(each.entry, false)));
    if (!gone.isEmpty()) {
      publish(gone);
    }
  }

  /** Rebuilds the indexes that failed for lack of memory, if enough is free now. */
  void retry() {
    reopen(
        each ->
            each.retryAtBytes != NEVER && each.retryAtBytes <= freeBytes(each.entry.database()));
  }

  // ---- applying key changes

  @Override
  public boolean wants(int database, Entry key, String event) {
    return byPrefix.find(database, key.keyBytes(), key.keyOffset(), key.keyLength()) != null;
  }

  @Override
  public void checkWrite(int database, Entry key, PlannedValue value) {
    IndexesByPrefix.Match first =
        byPrefix.find(database, key.keyBytes(), key.keyOffset(), key.keyLength());
    if (first != null) {
      PlannedDocument.check(first, key, value, context.environment().clock().millis());
    }
  }

  /**
   * Updates the indexes that cover a changed key. While the server loads data, the indexes stay
   * empty, because one scan afterwards is cheaper.
   */
  @Override
  public void keyChanged(KeyChange change, ChangeOrigin origin) {
    byte[] key = change.key().bytes();
    IndexesByPrefix.Match first = byPrefix.find(change.database(), key, 0, key.length);
    // Expiry and eviction are not atomic with anything else.
    if (first != null && origin.isCompound() && change.reason().isRequested()) {
      trackers
          .get()
          .add(origin.compoundNumber(), new DatabaseKey(change.database(), change.key()))
          .forEach(this::markCompoundKey);
    }
    for (IndexesByPrefix.Match match = first; match != null; match = match.outer()) {
      LiveIndex live = match.live();
      IndexScan scan = context.isLoading() ? live.scan() : null;
      if (scan == null || scan.progress() != 0) {
        if (origin.isCompound()) {
          live.beginCompoundWrite(change.shard());
        }
        live.update(key, change.shard(), origin.nowMillis());
        upkeep.noteWrite(live);
        // Check the heap now: eviction runs only after the command, which may write thousands of
        // documents.
        if (data.budget().machineExcess() > data.budget().work().limit() / 2
            && Heap.isExhausted()) {
          // Close all of the key's indexes. Any left open would fill the heap again and cause more
          // garbage collections.
          for (IndexesByPrefix.Match each = first; each != null; each = each.outer()) {
            fail(each.live(), NoMemoryException.forData(0));
          }
          return;
        }
      }
    }
  }

  private void markCompoundKey(DatabaseKey changed) {
    byte[] key = changed.key().bytes();
    IndexesByPrefix.Match match = byPrefix.find(changed.database(), key, 0, key.length);
    for (; match != null; match = match.outer()) {
      match.live().markCompoundKey(key);
    }
  }

  @Override
  public synchronized void partitionReplaced(
      int shard,
      int database,
      @Nullable Partition before,
      @Nullable Partition after,
      ChangeOrigin origin) {
    replaced.set(database);
  }

  @Override
  public synchronized void keysReplaced(Replacement why, ChangeOrigin origin) {
    BitSet databases = (BitSet) replaced.clone();
    replaced.clear();
    reopen(each -> each.live != null && databases.get(each.entry.database()));
  }
}
