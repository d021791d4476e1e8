package io.hydrion.cluster;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.cluster.topology.ClusterVersions;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.SharedLibraries;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.durability.LibraryFiles;
import io.hydrion.durability.Quarantine;
import io.hydrion.execution.ServerContext;
import io.hydrion.protocol.CommandError;
import io.hydrion.script.FunctionLibrary;
import io.hydrion.script.Functions;
import io.hydrion.script.InvalidScriptException;
import io.hydrion.util.text.UserData;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes the cluster's list of function libraries, and keeps this node's libraries in step with
 * it. Thread-safe.
 */
public final class ClusterLibraries {
  /*
   * The topology has only each library's name and digest, so the code may have any size. The nodes
   * save the code before the list names it, and one that has missed that fetches it later. Nothing
   * goes into the AOF or the replication stream.
   *
   * A cluster has no list until the first change, or until a node finds libraries in its files. The
   * first list is the union of what the owners of slots have loaded.
   */
  private static final Logger LOG = LoggerFactory.getLogger(ClusterLibraries.class);

  private static final int CHANGED_MAX = 10_000;

  private final Cluster cluster;
  private final ServerContext context;
  private final Functions functions;
  private final Quarantine quarantine;
  private final @Nullable LibraryFiles files;
  private final LibraryCopies copies;
  private final AtomicBoolean isChecking = new AtomicBoolean();
  private final ReentrantLock applying = new ReentrantLock();

  private volatile SharedLibraries listed = SharedLibraries.of(Map.of());
  private volatile boolean isBehind;

  /** Whether the files may differ from the list. */
  private volatile boolean hasUnsavedChanges;

  /** The libraries that have changed without a command to this node, oldest first. */
  @GuardedBy("this")
  private final SequencedSet<String> changedElsewhere = new LinkedHashSet<>();

  /**
   * @param files null if the node keeps nothing of its cluster across restarts
   */
  public ClusterLibraries(
      Cluster cluster,
      ServerContext context,
      Functions functions,
      Quarantine quarantine,
      @Nullable LibraryFiles files,
      LibraryCopies.Peers peers) {
    this.cluster = cluster;
    this.context = context;
    this.functions = functions;
    this.quarantine = quarantine;
    this.files = files;
    copies = new LibraryCopies(cluster, functions, files, context.clock(), peers);
  }

  public LibraryCopies copies() {
    return copies;
  }

  /** Whether this node has yet to apply the list, so that no function may run. */
  boolean isBehind() {
    return isBehind;
  }

  /** Returns the names of the listed libraries that this node has not loaded. */
  private Set<String> lacking() {
    Map<String, String> wanted = listed.digests();
    Set<String> names = SharedLibraries.differences(wanted, functions.digests());
    names.retainAll(wanted.keySet());
    return names;
  }

  /**
   * Describes libraries that cannot be loaded, for {@link NodeProblems}; null if there are none.
   */
  public @Nullable String problem() {
    Set<String> names = isBehind ? Set.of() : lacking();
    return names.isEmpty()
        ? null
        : "lacks the function library %s, and keeps asking the other nodes. Start those that are down, or send FUNCTION LOAD REPLACE or FUNCTION DELETE."
            .formatted(names.iterator().next());
  }

  // ---- following the list

  /** Takes note of a new topology's list, before commands can see that topology. */
  synchronized void adopt(Topology next) {
    String revision = SharedLibraries.revision(next.shared());
    if (!revision.isEmpty() && !revision.equals(listed.revision())) {
      SharedLibraries newest = SharedLibraries.of(next.shared());
      changedElsewhere.addAll(SharedLibraries.differences(listed.digests(), newest.digests()));
      while (changedElsewhere.size() > CHANGED_MAX) {
        changedElsewhere.removeFirst();
      }
      listed = newest;
      isBehind = true;
    }
  }

  /** Keeps the code from a snapshot, such as a test's checkpoint, if this node lacks it. */
  private void offer(byte[] code) {
    String digest = FunctionLibrary.digestOf(code);
    if (listed.digests().containsValue(digest) && !functions.digests().containsValue(digest)) {
      copies.hold(digest, code);
      synchronized (this) {
        listed = new SharedLibraries(listed.digests(), listed.revision());
        isBehind = true;
      }
      check();
    }
  }

  /** Starts a background update if the libraries or their files differ from the list. */
  void check() {
    boolean hasWork =
        isBehind || hasUnsavedChanges || copies.holdsAny() || problem() != null || needsFirstList();
    if (hasWork && !cluster.isClosed() && isChecking.compareAndSet(false, true)) {
      Thread.ofPlatform().daemon().name("hydrion-libraries").start(this::update);
    }
  }

  private boolean needsFirstList() {
    Topology topology = cluster.view().topology();
    return functions.count() > 0
        && topology.version() >= ClusterVersions.SECOND
        && SharedLibraries.revision(topology.shared()).isEmpty()
        && cluster.isUp();
  }

  private void update() {
    try {
      if (needsFirstList()) {
        change(draft -> true, false);
      }
      apply();
      // Without a lease the list may be an old one, as a voter finds them in its log.
      SharedLibraries current = listed;
      if (!isBehind
          && cluster.quorum().hasLease()
          && current
              .revision()
              .equals(SharedLibraries.revision(cluster.quorum().topology().shared()))) {
        hasUnsavedChanges = true;
        copies.retain(Set.copyOf(current.digests().values()));
        hasUnsavedChanges = listed != current;
      }
    } catch (IOException | CommandError e) {
      LOG.debug("The function libraries are not up to date yet: {}", e.getMessage());
      return;
    } finally {
      isChecking.set(false);
    }
    if (isBehind) {
      check();
    }
  }

  /** Loads the listed libraries whose code can be found, and drops all others. */
  private void apply() throws IOException {
    applying.lock();
    try {
      SharedLibraries next = listed;
      List<byte[]> codes =
          lacking().stream()
              .map(next.digests()::get)
              .filter(Objects::nonNull)
              .map(copies::find)
              .filter(Objects::nonNull)
              .toList();
      if (isBehind || !codes.isEmpty()) {
        quarantineOwn(next);
        underAllLocks(() -> functions.follow(next.digests(), codes, this::offer));
        hasUnsavedChanges = true;
        synchronized (this) {
          isBehind = listed != next;
        }
      }
    } finally {
      applying.unlock();
    }
  }

  private void underAllLocks(Runnable task) {
    context.keyspace().underLocks(context.keyspace().allShards(), task);
  }

  /** Saves libraries from before this node's first list, if that list drops any of them. */
  private void quarantineOwn(SharedLibraries first) throws IOException {
    if (files != null && !functions.isShared() && !files.areShared()) {
      if (!first.digests().entrySet().containsAll(functions.digests().entrySet())) {
        quarantine.save("functions", new BitSet(), nothing -> {}, cluster::isClosed);
      }
      try {
        files.markShared();
      } catch (IOException e) {
        LOG.debug("The next start may quarantine outdated libraries", e);
      }
    }
  }

  // ---- changing the list

  /**
   * Applies an edit to the cluster's latest libraries, commits the result, and waits until this
   * node has it. The edit runs again after a conflict.
   *
   * @param mayBeRepeat whether the client may be sending this command to each node, as in Redis
   * @throws CommandError if the edit fails, or the change cannot be committed
   */
  public <T> T change(Functions.Edit<T> edit, boolean mayBeRepeat) {
    cluster.requireCurrent();
    Change<T> change = new Change<>(edit, mayBeRepeat);
    try {
      cluster.revise("functions", change);
      synchronized (this) {
        changedElsewhere.removeAll(change.changed);
      }
      apply();
    } catch (IOException e) {
      LOG.debug("The function libraries are not up to date yet: {}", e.getMessage());
    } finally {
      underAllLocks(() -> functions.release(change));
    }
    return Objects.requireNonNull(change.result);
  }

  /** An edit on its way to the cluster, with the outcome of its latest attempt. */
  private final class Change<T> implements Cluster.Revision {
    private final Functions.Edit<T> edit;
    private final boolean mayBeRepeat;
    private @Nullable T result;
    private Set<String> changed = Set.of();

    Change(Functions.Edit<T> edit, boolean mayBeRepeat) {
      this.edit = edit;
      this.mayBeRepeat = mayBeRepeat;
    }

    @Override
    public TopologyChange.@Nullable Share plan(Topology topology, String token) {
      if (topology.version() < ClusterVersions.SECOND) {
        throw new CommandError(
            "ERR Functions cannot be changed until all nodes have been upgraded");
      }
      SharedLibraries shared = SharedLibraries.of(topology.shared());
      changed = Set.of();
      try {
        apply();
        Functions draft =
            shared.revision().isEmpty() ? firstList(topology) : functions.draft(shared.digests());
        result = edit.apply(draft);
        changed = SharedLibraries.differences(shared.digests(), draft.digests());
        prepare(draft);
        return shared.change(draft.digests(), token);
      } catch (InvalidScriptException e) {
        result = mayBeRepeat ? asRepeat(edit, shared.digests()) : null;
        if (result == null) {
          throw new CommandError("ERR " + e.getMessage());
        }
        return null;
      } catch (IOException e) {
        throw new CommandError("ERR " + e.getMessage());
      }
    }

    /**
     * Makes sure that this node can run a draft's new libraries, and that others have their code.
     */
    private void prepare(Functions draft) throws IOException {
      if (draft.codeBytes() > Math.max(functions.codeBytes(), context.budget().limit() / 4)) {
        throw new CommandError("OOM function libraries may take a quarter of the server's memory");
      }
      Set<String> lacking = lacking();
      List<FunctionLibrary> added =
          draft.libraries().stream()
              .filter(library -> library.code().length > 0)
              .filter(
                  library -> changed.contains(library.name()) || lacking.contains(library.name()))
              .toList();
      // The draft has a Lua state of its own. The real one is replaced only if no library stays.
      if (!changed.containsAll(functions.digests().keySet())) {
        underAllLocks(() -> functions.reserve(this, added));
      }
      for (FunctionLibrary library : added) {
        copies.spread(library);
      }
    }
  }

  /** Collects the libraries of all owners of slots. Of two that conflict, the first one stays. */
  private Functions firstList(Topology topology) throws IOException {
    List<String> nodes = new ArrayList<>(topology.slotOwners().stream().map(Node::id).toList());
    if (nodes.isEmpty()) {
      nodes.add(cluster.id());
    }
    Functions draft = functions.draft(Map.of());
    for (String node : nodes) {
      for (String digest : copies.loadedAt(node)) {
        try {
          if (!draft.digests().containsValue(digest)) {
            draft.load(copies.fetch(node, digest), false, false);
          }
        } catch (InvalidScriptException e) {
          LOG.warn(
              "A library of node {} is left out: {}",
              node,
              new UserData(String.valueOf(e.getMessage())));
        }
      }
    }
    return draft;
  }

  /**
   * Returns the result that an edit would have had before the changes that other nodes have made,
   * provided that it only repeats some of them. Otherwise returns null.
   */
  private <T> @Nullable T asRepeat(Functions.Edit<T> edit, Map<String, String> current) {
    Map<String, String> before = new HashMap<>(current);
    synchronized (this) {
      changedElsewhere.forEach(name -> before.compute(name, (key, old) -> old == null ? "" : null));
    }
    Functions draft = functions.draft(before);
    try {
      T result = edit.apply(draft);
      Set<String> changed = SharedLibraries.differences(before, draft.digests());
      if (changed.stream()
          .anyMatch(SharedLibraries.differences(current, draft.digests())::contains)) {
        return null;
      }
      synchronized (this) {
        changedElsewhere.removeAll(changed);
      }
      return result;
    } catch (InvalidScriptException e) {
      return null; // the caller reports the first error
    }
  }
}
