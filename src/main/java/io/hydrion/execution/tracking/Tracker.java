package io.hydrion.execution.tracking;

import io.hydrion.execution.pubsub.MessageSender;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.TrackingState;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.security.acl.AclRules;
import io.hydrion.security.acl.User;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * One connection's client-side caching state: its CLIENT TRACKING options and its pending
 * invalidations. Only its own commands change the options; any thread may report changed keys.
 */
public final class Tracker implements TrackingState {
  /** The memory overhead of a BCAST prefix, excluding the prefix bytes. */
  private static final int PREFIX_BYTES = 360;

  private static final int UNTRACKED_MAX = 1024;

  /** The tracking mode, which determines the keys that a client gets invalidations for. */
  public enum Mode {
    OFF,
    /** Tracks all keys that the client reads. */
    DEFAULT,
    /** Tracks only keys read right after CLIENT CACHING YES. */
    OPTIN,
    /** Tracks all keys read, except right after CLIENT CACHING NO. */
    OPTOUT,
    /** Tracks all keys that match the client's prefixes. */
    BCAST
  }

  /** Which nodes' changes a client gets invalidations for. */
  public enum Scope {
    /** Changes to this server's keys only. */
    SERVER,
    /** Changes on all cluster nodes. Used for clients of the proxy port. */
    CLUSTER,
    /**
     * Changes that originate on this server. Used for another node, which relays them to its own
     * clients.
     */
    RELAY
  }

  /**
   * The options of CLIENT TRACKING.
   *
   * @param isNoLoop whether the client's own changes are left out
   * @param redirect the connection that gets the invalidations; null: its own
   */
  public record Options(Mode mode, Scope scope, boolean isNoLoop, @Nullable Session redirect) {
    public static final Options OFF = new Options(Mode.OFF, Scope.SERVER, false, null);
  }

  private record PrefixTopic(Tracker tracker, Object prefix) {}

  private record RelayTopic(int database, long writer) {}

  final Session session;
  final InvalidationQueue queue;
  private final long writerId;
  private final NavigableSet<byte[]> prefixes = new TreeSet<>(Arrays::compareUnsigned);
  private volatile long prefixBytes;
  private volatile Options options = Options.OFF;
  private volatile boolean isRedirectBroken;
  private volatile boolean hasUsedReplica;

  /** The ACL rules under which the client has filled its cache. */
  private volatile @Nullable AclRules cachedUnder;

  /** Whether CLIENT CACHING is in force, and whether the command that it applies to has run. */
  private volatile boolean hasCaching;

  private boolean isCachingUsed;

  /** Keys that the running command reads, and that are invalidated as soon as it has replied. */
  private final List<byte[]> untracked = new ArrayList<>();

  Tracker(Session session, InvalidationQueue.Account account, long writerId) {
    this.session = session;
    this.writerId = writerId;
    queue = new InvalidationQueue(session, account);
  }

  /**
   * Returns a session's tracker, or null if it has never enabled tracking or been a REDIRECT
   * target.
   */
  public static @Nullable Tracker of(Session session) {
    return (Tracker) session.tracking();
  }

  public static Options optionsOf(Session session) {
    Tracker tracker = of(session);
    return tracker != null ? tracker.options : Options.OFF;
  }

  /** The reply of CLIENT GETREDIR: -1 without tracking, 0 without a redirection. */
  public static long redirectOf(Session session) {
    Options options = optionsOf(session);
    return options.mode == Mode.OFF ? -1 : options.redirect == null ? 0 : options.redirect.id();
  }

  /**
   * Returns the cluster-wide ID that tags the writes of a NOLOOP client, or 0 for other clients.
   */
  public static long writerId(Session session) {
    Tracker tracker = of(session);
    return tracker != null && tracker.options.isNoLoop
        ? tracker.writerId
        : session.cluster().forwardedWriter();
  }

  Options options() {
    return options;
  }

  void setOptions(Options value) {
    if (options.mode == Mode.OFF) {
      cachedUnder = rules();
    }
    options = value;
    isRedirectBroken = false;
    if (value.mode == Mode.OFF) {
      hasCaching = false;
      prefixes.clear();
      prefixBytes = 0;
    }
  }

  public boolean isRedirectBroken() {
    return isRedirectBroken;
  }

  /** Returns the client's sorted BCAST prefixes. Only the client's own commands may call this. */
  public NavigableSet<byte[]> prefixes() {
    return Collections.unmodifiableNavigableSet(prefixes);
  }

  synchronized void addPrefix(byte[] prefix) {
    if (prefixes.add(prefix)) {
      prefixBytes += PREFIX_BYTES + prefix.length;
    }
  }

  @Override
  public long prefixBytes() {
    return prefixBytes;
  }

  // ---- the client's commands

  /** Applies CLIENT CACHING to the next command or transaction. */
  public void setCaching() {
    hasCaching = true;
  }

  public boolean hasCaching() {
    return hasCaching;
  }

  /** Whether the client may cache what its running command reads. */
  boolean cachesReads() {
    return switch (options.mode) {
      case OFF -> false;
      case DEFAULT, BCAST -> true;
      case OPTIN -> hasCaching;
      case OPTOUT -> !hasCaching;
    };
  }

  /**
   * Called before each command. Sends pending invalidations, so that they precede the command's
   * reply.
   */
  public void beginCommand(MessageSender sender) {
    // Reset CLIENT CACHING only now, because the previous command may have run, and ended its
    // transaction, on another thread.
    if (hasCaching && isCachingUsed && !session.isInTransaction()) {
      hasCaching = false;
    }
    if (session.cluster().readsFromReplicas()) {
      hasUsedReplica = true;
    }
    invalidateIfRulesChanged();
    drainTo(sender);
  }

  /**
   * Called after each command, whether or not it has replied.
   *
   * @param command the top-level command rather than the subcommand, or null if unknown
   */
  public void endCommand(MessageSender sender, @Nullable CommandSpec command) {
    isCachingUsed = !session.isPostponed() && (command == null || !command.name().equals("client"));
    if (!session.awaitsReply()) {
      release();
      drainTo(sender);
    }
  }

  private void drainTo(MessageSender sender) {
    if (!queue.isEmpty()) {
      queue.drainTo(bytes -> sender.deliver(session, OwnedBytes.wrap(bytes), () -> true));
    }
  }

  @Override
  public void beforeMessage() {
    queue.moveToOutput();
  }

  @Override
  public void resume() {
    release();
    queue.wake();
  }

  /**
   * Invalidates a key right after the current command's reply. Call this only on the thread that
   * runs that command.
   */
  void invalidateAfterReply(byte[] key) {
    if (untracked.size() <= UNTRACKED_MAX) {
      untracked.add(key);
    }
  }

  private void release() {
    queue.setHeld(false);
    if (untracked.size() > UNTRACKED_MAX) {
      invalidateAll(Cause.NOW);
    } else if (!untracked.isEmpty()) {
      untracked.forEach(key -> invalidate(key, Cause.NOW));
    }
    untracked.clear();
  }

  // ---- changes

  boolean hears(Cause.Kind kind) {
    return switch (options.scope) {
      case SERVER -> kind != Cause.Kind.REMOTE;
      case CLUSTER -> kind != Cause.Kind.COPY || hasUsedReplica;
      case RELAY -> kind == Cause.Kind.LOCAL;
    };
  }

  /** Whether this client made the change itself, so that NOLOOP suppresses the invalidation. */
  boolean hasWritten(Cause cause) {
    return cause.writer() == writerId;
  }

  /** Whether the user's ACL permissions allow the client to see a key's name. */
  boolean maySee(int database, byte[] key) {
    User user = session.isLimited() ? session.auth().account() : null;
    if (user != null) {
      AclRules rules = user.rules();
      // Skip the ACL check for a truncated key name. It cannot be matched, and is never sent to the
      // client.
      if (key.length <= Tracking.NAME_MAX && !rules.allowKey(database, key)) {
        invalidateIfRulesChanged();
        return false;
      }
    }
    return true;
  }

  private @Nullable AclRules rules() {
    User user = session.auth().account();
    return user != null ? user.rules() : null;
  }

  /**
   * Invalidates the client's whole cache if its ACL rules have changed. The old rules may have
   * suppressed invalidations, and the new ones may suppress those of cached keys.
   */
  private void invalidateIfRulesChanged() {
    if (options.mode != Mode.OFF
        && options.scope != Scope.RELAY
        && !Objects.equals(rules(), cachedUnder)) {
      synchronized (this) {
        AclRules current = rules();
        if (!Objects.equals(current, cachedUnder)) {
          invalidateAll(Cause.NOW);
          // Record the new ACL rules only after queuing the invalidation. Otherwise a reply could
          // overtake it.
          cachedUnder = current;
        }
      }
    }
  }

  /**
   * Sends invalidations left queued by a slow or failed command, and checks for changed ACL rules.
   */
  void tick(long tick) {
    Session target = options.redirect;
    Tracker receiver = target != null ? of(target) : this;
    if (receiver != null) {
      receiver.queue.wakeIfOverdue(tick);
    }
    invalidateIfRulesChanged();
  }

  void invalidate(byte[] key, Cause.AfterCommand afterCommand) {
    InvalidationQueue to = receiver(afterCommand);
    if (to != null) {
      to.add(new Invalidation.Keys(List.of(key)), key.length, afterCommand);
    }
  }

  void invalidateAll(Cause.AfterCommand afterCommand) {
    InvalidationQueue to = receiver(afterCommand);
    if (to != null) {
      to.add(Invalidation.ALL, 0, afterCommand);
    }
  }

  /** Queues an invalidation for a changed key that matches one of the client's prefixes. */
  void broadcast(byte[] prefix, int database, byte[] key, Cause cause) {
    if (options.scope == Scope.RELAY) {
      queue.addToBatch(
          new RelayTopic(database, cause.writer()),
          key,
          keys -> new Invalidation.Relayed(keys, database, cause.writer()),
          cause.afterCommand());
    } else {
      InvalidationQueue to = receiver(cause.afterCommand());
      if (to != null) {
        to.addToBatch(
            new PrefixTopic(this, prefix), key, Invalidation.Keys::new, cause.afterCommand());
      }
    }
  }

  /**
   * Returns the queue that receives this client's invalidations, or null if there is none. Notifies
   * the client if its REDIRECT target is gone.
   */
  private @Nullable InvalidationQueue receiver(Cause.AfterCommand afterCommand) {
    Session target = options.redirect;
    if (target == null) {
      return session.isResp3() ? queue : null;
    }
    Tracker other = !target.isClosing() ? of(target) : null;
    if (other != null) {
      return other.queue;
    }
    isRedirectBroken = true;
    queue.add(new Invalidation.BrokenRedirect(target.id()), 0, afterCommand);
    return null;
  }
}
