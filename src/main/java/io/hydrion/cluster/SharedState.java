package io.hydrion.cluster;

import static io.hydrion.config.Directives.CLUSTER_SECRET;
import static io.hydrion.config.Directives.REQUIREPASS;

import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Directives;
import io.hydrion.config.Settings;
import io.hydrion.protocol.CommandError;
import io.hydrion.security.acl.AclRules;
import io.hydrion.security.acl.RuleException;
import io.hydrion.security.acl.Users;
import io.hydrion.util.Uninterruptibles;
import io.hydrion.util.text.Printable;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The users that all nodes share; {@link SharedSettings} has the settings. The topology has an
 * entry for each user that a command has changed, which overrides the node's own configuration. A
 * {@code requirepass} that has changed in a node's configuration replaces the shared password, as a
 * command would. Methods that change entries wait for the cluster, and return the error to reply,
 * or null. Thread-safe.
 */
public final class SharedState {
  private static final Logger LOG = LoggerFactory.getLogger(SharedState.class);

  private static final String USER = "user ";
  private static final String DELETED = "deleted";
  private static final String DEFAULT_USER = USER + "default";

  /**
   * The key for the hash of the last password that came from a configuration. During a rolling
   * restart, it keeps later nodes from undoing a change that a command has made since the first.
   */
  private static final String CONFIGURED_PASSWORD = "configured password";

  private static final String NO_PASSWORD = PasswordRecord.hash("");

  private static final long RETRY_MILLIS = 200;

  /** How many characters a change may have, so that it fits into an entry of the Raft log. */
  private static final int CHANGE_MAX = 100_000;

  private final Cluster cluster;
  private final Users users;
  private final Settings settings;

  /** The shared entries that this node has applied. Written under the monitor. */
  private volatile Map<String, String> applied = Map.of();

  /**
   * The hash of this node's newly configured password, until the cluster has it. Written under the
   * monitor.
   */
  private volatile @Nullable String newPassword;

  SharedState(Cluster cluster, Users users, Settings settings) {
    this.cluster = cluster;
    this.users = users;
    this.settings = settings;
  }

  /**
   * Whether users are shared between nodes. That requires {@code cluster-secret}, since otherwise
   * anybody who reaches the cluster bus could add a user.
   */
  boolean isOn() {
    return !settings.get(CLUSTER_SECRET).isEmpty();
  }

  /**
   * Applies the last known users, and from now on each change, also while the data is loading. The
   * server must not accept clients before this returns.
   *
   * @param last null if the node keeps nothing of its cluster across restarts
   */
  public void start(@Nullable PasswordRecord last) {
    settings.excludeFromRewrite(each -> each == Directives.USER || each == REQUIREPASS);
    settings.addOverridden(each -> each == REQUIREPASS && isPasswordOverridden());
    if (last != null) {
      checkPassword(last);
    }
    users.setMayBeOutdated(cluster.quorum()::mayHaveOldUsers);
    cluster.quorum().fetchSharedState();
    cluster.quorum().onChange(topology -> adopt());
    adopt();
  }

  /**
   * Notices a new password in the configuration. A missing one is recorded, so that the next one
   * counts as new. But it replaces no password, or a node that starts without its environment would
   * open the whole cluster.
   */
  private synchronized void checkPassword(PasswordRecord last) {
    String hash = PasswordRecord.hash(settings.get(REQUIREPASS));
    String before = last.load();
    if (before == null) {
      last.save(hash);
    } else if (!before.equals(hash) && !users.overridesRequirepass()) {
      newPassword = hash;
      Thread.startVirtualThread(() -> publishPassword(hash, last));
    }
  }

  /** Whether a command or a changed configuration has given a cluster its password. */
  public static boolean hasPassword(Topology topology) {
    return topology.shared().containsKey(DEFAULT_USER)
        || topology.shared().containsKey(CONFIGURED_PASSWORD);
  }

  private boolean hasNewPassword() {
    return newPassword != null && !newPassword.equals(NO_PASSWORD);
  }

  /** Tries until the cluster has the new password, or the server stops. */
  private void publishPassword(String hash, PasswordRecord last) {
    while (!cluster.isClosed()) {
      if (cluster.hasLease() && tryPublishPassword(hash)) {
        last.save(hash);
        return;
      }
      Uninterruptibles.run(() -> Thread.sleep(RETRY_MILLIS));
    }
  }

  private boolean tryPublishPassword(String hash) {
    Map<String, String> values = new HashMap<>(Map.of(CONFIGURED_PASSWORD, hash));
    Map<String, String> expected = new HashMap<>();
    synchronized (this) {
      if (newPassword == null) {
        return true;
      }
      // Without a shared password, each node goes on using that of its own configuration.
      if (applied.containsKey(DEFAULT_USER) && hasNewPassword()) {
        values.put(DEFAULT_USER, users.defaultUser().rules().definition());
      }
      for (String key : List.of(CONFIGURED_PASSWORD, DEFAULT_USER)) {
        expected.put(key, applied.getOrDefault(key, ""));
      }
    }
    return share(values, expected) == null;
  }

  /** Whether the password that is in effect has come from the cluster. */
  private boolean isPasswordOverridden() {
    return applied.containsKey(DEFAULT_USER)
        && (settings.get(REQUIREPASS).isEmpty()
            ? !users.isDefaultOpen()
            : users.overridesRequirepass());
  }

  /** Applies the shared users that have changed in the topology. */
  synchronized void adopt() {
    Map<String, String> before = applied;
    applied = cluster.quorum().lastKnown().shared();
    if (isOn() && !cluster.isClosed()) {
      applied.forEach(
          (key, value) -> {
            if (!value.equals(before.get(key))) {
              apply(key, value);
            }
          });
      adoptPassword(before.get(DEFAULT_USER));
    }
  }

  /** Keeps a newly configured password in effect on this node until the cluster has it. */
  private void adoptPassword(@Nullable String userBefore) {
    String user = applied.get(DEFAULT_USER);
    if (newPassword != null && newPassword.equals(applied.get(CONFIGURED_PASSWORD))) {
      newPassword = null;
      if (user != null) {
        apply(DEFAULT_USER, user);
      }
    }
    if (user != null && !user.equals(userBefore) && isPasswordOverridden()) {
      if (hasNewPassword()) {
        users.applyPassword();
      } else if (settings.isExplicit(REQUIREPASS)) {
        LOG.warn(
            "The requirepass of this node's configuration has no effect, because a command has"
                + " changed it for the whole cluster. CONFIG SET changes it again.");
      }
    }
  }

  private void apply(String key, String value) {
    String error = null;
    if (key.startsWith(USER) && value.equals(DELETED)) {
      users.remove(key.substring(USER.length()));
    } else if (key.startsWith(USER)) {
      error = users.define(key.substring(USER.length()), value);
    }
    if (error != null) {
      LOG.error("Cannot apply '{}' of the cluster: {}", key, Printable.withoutQuotes(error));
    }
  }

  /** Commits entries, and waits until the running nodes have applied and saved them. */
  @Nullable String share(Map<String, String> values, Map<String, String> expected) {
    String error = share(cluster, new TopologyChange.Share(values, expected));
    if (error == null) {
      cluster.quorum().saveEverywhere();
    }
    return error;
  }

  /**
   * Commits a change to the shared state, unless it is too large for a Raft entry. Returns an error
   * reply, or null on success.
   */
  static @Nullable String share(Cluster cluster, TopologyChange.Share change) {
    return Topology.sharedBytes(change.values()) + Topology.sharedBytes(change.expected())
            > CHANGE_MAX
        ? "ERR The change is too large for the cluster"
        : cluster.change(change);
  }

  /** Creates or changes a user on all nodes (ACL SETUSER). */
  public @Nullable String setUser(String name, List<String> rules) {
    try {
      cluster.revise("users", (topology, token) -> userChange(name, rules));
    } catch (CommandError e) {
      return e.getMessage();
    }
    cluster.quorum().saveEverywhere();
    return null;
  }

  private synchronized TopologyChange.Share userChange(String name, List<String> rules) {
    String key = USER + name;
    try {
      return new TopologyChange.Share(
          Map.of(key, users.rulesAfter(name, rules).definition()),
          Map.of(key, applied.getOrDefault(key, "")));
    } catch (RuleException e) {
      throw new CommandError("ERR " + e.getMessage());
    }
  }

  /** Deletes users on all nodes (ACL DELUSER). */
  public @Nullable String deleteUsers(List<String> names) {
    Map<String, String> values = new HashMap<>();
    names.forEach(name -> values.put(USER + name, DELETED));
    return share(values, Map.of());
  }

  /** Replaces the users on all nodes by those of this node's file (ACL LOAD). */
  public @Nullable String loadUsers() {
    Map<String, AclRules> loaded = new HashMap<>();
    String error = users.read(loaded);
    if (error != null) {
      return "ERR " + error;
    }
    Map<String, String> values = new HashMap<>();
    users.all().forEach(user -> values.put(USER + user.name(), DELETED));
    loaded.forEach((name, rules) -> values.put(USER + name, rules.definition()));
    return share(values, Map.of());
  }

  /** Returns the entry for the password that CONFIG SET has just set on this node. */
  Map<String, String> passwordEntry() {
    // An unchanged setting runs no hook, but another node may have changed the password.
    users.applyPassword();
    return Map.of(DEFAULT_USER, users.defaultUser().rules().definition());
  }
}
