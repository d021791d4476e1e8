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
 * One connection's client-side caching: what it has asked for, and what it has yet to be told. Its
 * own commands change it; any thread may tell it of changes.
 */
public final class Tracker implements TrackingState {
  /** What a prefix takes besides its bytes. */
  private static final int PREFIX_BYTES = 360;

  private static final int UNTRACKED_MAX = 1024;

  /** Which keys a client hears of. */
  public enum Mode {
    OFF,
    /** Those that it has read. */
    DEFAULT,
    /** Those that it has read just after CLIENT CACHING YES. */
    OPTIN,
    /** Those that it has read, except just after CLIENT CACHING NO. */
    OPTOUT,
    /** All with its prefixes. */
    BCAST
  }

  /** Whose changes a client hears of. */
  public enum Scope {
    /** Those of this server's keys. */
    SERVER,
    /** Those of all nodes: it is a client of the proxy port. */
    CLUSTER,
    /** Those that begin here: it is another node, which tells its own clients. */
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

  /** Whether CLIENT CACHING is in force, and whether its command has run. */
  private volatile boolean hasCaching;

  private boolean isCachingUsed;

  /** Keys that the running command reads, and that are invalidated as soon as it has replied. */
  private final List<byte[]> untracked = new ArrayList<>();

  Tracker(Session session, InvalidationQueue.Account account, long writerId) {
    this.session = session;
    this.writerId = writerId;
    queue = new InvalidationQueue(session, account);
  }

  /** Null if a client has never tracked keys, nor been the target of a redirection. */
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

  /** What marks the changes of a client with NOLOOP, on all nodes; 0 for other clients. */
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

  /** The prefixes in order, for the client's own commands. */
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

  /** Precedes each command, whose reply thus follows the invalidations of all earlier changes. */
  public void beginCommand(MessageSender sender) {
    // Not earlier: the last command may have run, and ended its transaction, on another thread.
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
   * Follows each command, whether or not it has replied.
   *
   * @param command its row, not that of a subcommand; null: unknown
   */
  public void endCommand(MessageSender sender, @Nullable CommandSpec command) {
    isCachingUsed =
        session.halt() != Session.Halt.POSTPONED
            && (command == null || !command.name().equals("client"));
    if (session.halt() != Session.Halt.BLOCKED) {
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
  public void resume() {
    release();
    queue.wake();
  }

  /** For the client's own thread. */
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

  /** Whether NOLOOP leaves a change out. */
  boolean hasWritten(Cause cause) {
    return cause.writer() == writerId;
  }

  /** Whether the client's user may know of a key. */
  boolean maySee(int database, byte[] key) {
    if (session.isLimited() && session.account() != null) {
      AclRules rules = session.account().rules();
      // The rules can't be applied to a name that has been cut, and it is not going to be sent.
      if (key.length <= Tracking.NAME_MAX && !rules.allowKey(database, key)) {
        invalidateIfRulesChanged();
        return false;
      }
    }
    return true;
  }

  private @Nullable AclRules rules() {
    User user = session.account();
    return user != null ? user.rules() : null;
  }

  /** The old rules may have hidden changes, and the new ones may hide those of cached keys. */
  private void invalidateIfRulesChanged() {
    if (options.mode != Mode.OFF
        && options.scope != Scope.RELAY
        && !Objects.equals(rules(), cachedUnder)) {
      synchronized (this) {
        AclRules current = rules();
        if (!Objects.equals(current, cachedUnder)) {
          invalidateAll(Cause.NOW);
          cachedUnder = current; // last, or the client's next reply could overtake the message
        }
      }
    }
  }

  /** Sends what a slow or failed command has left behind, and notices new ACL rules. */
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

  /** Tells of a changed key that has one of the client's prefixes. */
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

  /** Where an invalidation goes; null: nowhere. The client learns of a broken redirection. */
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
