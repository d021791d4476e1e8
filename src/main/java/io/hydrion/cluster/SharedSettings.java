package io.hydrion.cluster;

import static io.hydrion.config.Directives.IP_ALLOW;
import static io.hydrion.config.Directives.IP_DENY;
import static io.hydrion.config.Directives.NOTIFY_KEYSPACE_EVENTS;
import static io.hydrion.config.Directives.REQUIREPASS;
import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.hydrion.cluster.topology.ClusterVersions;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.config.Directive;
import io.hydrion.config.Directive.Scope;
import io.hydrion.config.Settings;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.Session;
import io.hydrion.protocol.CommandError;
import io.hydrion.store.Keyspace;
import io.hydrion.store.ShardBusyException;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The settings that commands have changed for all nodes. Like the users of {@link SharedState},
 * they are entries of the topology, which each node applies and saves. Thread-safe.
 */
public final class SharedSettings {
  /*
   * An entry lists the configured values that it has replaced, so a node needs no record of its own
   * to tell that its configuration is newer. That also works on a new host. An edit on one node
   * never changes another, which may be a witness or have more memory. Once all nodes have newer
   * configurations, the entry is emptied, or it would return with an old configuration.
   */
  private static final Logger LOG = LoggerFactory.getLogger(SharedSettings.class);

  private static final List<Directive<?>> SETTINGS =
      Directive.all().stream().filter(SharedSettings::isSetting).toList();

  private static final List<Directive<?>> COMPARED =
      Directive.all().stream()
          .filter(each -> !each.sensitive() && each.scope() != Scope.NODE)
          .toList();

  private static final long TIDY_MILLIS = 2000;

  /** A change waits about a second for running scripts, since topology updates wait meanwhile. */
  private static final int LOCK_ATTEMPTS = 200;

  private static final long LOCK_PAUSE_NANOS = 5_000_000;

  private final Cluster cluster;
  private final SharedState users;
  private final ServerContext context;
  private final Settings settings;

  /** The entries that this node has last seen. Written under the monitor. */
  private volatile Map<String, String> seen = Map.of();

  /** The shared values that override this node's configuration. Written under the monitor. */
  private final Map<Directive<?>, String> adopted = new ConcurrentHashMap<>();

  /** Why this node could not apply some of them. Written under the monitor. */
  private final Map<Directive<?>, String> failures = new ConcurrentHashMap<>();

  private final AtomicBoolean isTidying = new AtomicBoolean();
  private volatile LibraryCopies.@Nullable Peers peers;
  private volatile Runnable closeDenied = () -> {};

  SharedSettings(Cluster cluster, SharedState users, ServerContext context) {
    this.cluster = cluster;
    this.users = users;
    this.context = context;
    settings = context.settings();
  }

  /** Whether a directive's value can be an entry. A password is shared as the hash in a user. */
  static boolean isSetting(Directive<?> directive) {
    return !directive.sensitive()
        && (directive.scope() == Scope.SHARED || directive.scope() == Scope.ALWAYS_SHARED);
  }

  /**
   * Applies the last known settings, and from now on each change, also while the data is loading.
   *
   * @param others carries the questions of a {@link SettingsSurvey}
   * @param closeDeniedClients closes the clients that {@code ip-allow} or {@code ip-deny} exclude
   */
  public void start(LibraryCopies.Peers others, Runnable closeDeniedClients) {
    peers = others;
    closeDenied = closeDeniedClients;
    settings.excludeFromRewrite(each -> adopted.containsKey(each) || isAlwaysShared(each));
    settings.addOverridden(
        each -> adopted.containsKey(each) && settings.chosenText(each).equals(adopted.get(each)));
    cluster.quorum().onChange(topology -> adopt());
    adopt();
    context.timers().every(TIDY_MILLIS, this::checkObsolete);
  }

  // ---- commands

  /** Whether a client's change of a directive is meant for all nodes. */
  public boolean isForAll(Directive<?> directive, Session author) {
    return isAlwaysShared(directive)
        || ((isSetting(directive) || directive.scope() == Scope.SHARED_UNTIL_RESTART)
            && !author.cluster().isDirect()
            && cluster.quorum().lastKnown().node(cluster.id()) != null);
  }

  private boolean isAlwaysShared(Directive<?> directive) {
    // Clients of Sentinel turn notifications on through the primary's own port.
    return users.isOn()
        && (directive.scope() == Scope.ALWAYS_SHARED
            || (directive == NOTIFY_KEYSPACE_EVENTS && settings.isReplicationGroup()));
  }

  /** The shared value that holds for this node; null if there is none. */
  public @Nullable String value(Directive<?> directive) {
    return adopted.get(directive);
  }

  private boolean hasOldNodes() {
    return cluster.quorum().lastKnown().version() < ClusterVersions.SECOND;
  }

  /**
   * Checks that directives can be changed on all nodes now.
   *
   * @throws CommandError if not
   */
  public void requireShareable(List<Directive<?>> directives, boolean isUnset) {
    for (Directive<?> each : directives) {
      String obstacle = null;
      if (each == REQUIREPASS && isUnset) {
        throw new CommandError("ERR The shared password can only be replaced, with CONFIG SET");
      } else if (!cluster.hasLease() && !isAlwaysShared(each)) {
        obstacle = "CLUSTERDOWN This node does not serve now, so it cannot change %s on all nodes";
      } else if (hasOldNodes()
          && (isUnset
              || !(isAlwaysShared(each) || (users.isOn() && each == NOTIFY_KEYSPACE_EVENTS)))) {
        obstacle = "ERR All nodes must be upgraded before one command can change %s on all of them";
      }
      if (obstacle != null) {
        throw new CommandError(
            obstacle.formatted(each) + ". On a node's own port, CONFIG SET changes that node");
      }
    }
  }

  /** Asks the running nodes about name-value pairs of settings. Blocks. */
  public SettingsSurvey survey(List<String> pairs) {
    return hasOldNodes()
        ? SettingsSurvey.NONE
        : SettingsSurvey.take(cluster, settings, requireNonNull(peers), pairs);
  }

  /** Returns the entries for directives that CONFIG SET or UNSET has just changed on this node. */
  public Map<String, String> entries(
      List<Directive<?>> directives, boolean isUnset, SettingsSurvey survey) {
    String token = Long.toHexString(context.random().nextLong());
    Map<String, String> entries = new HashMap<>();
    for (Directive<?> each : directives) {
      if (each == REQUIREPASS) {
        entries.putAll(users.passwordEntry());
      } else if (!isSetting(each)) {
        continue;
      } else if (hasOldNodes()) {
        entries.put(each.name(), settings.chosenText(each));
      } else {
        String value = isUnset ? null : settings.chosenText(each);
        entries.put(
            SharedSetting.key(each),
            new SharedSetting(token, value, survey.configured(each)).text());
      }
    }
    return entries;
  }

  /**
   * Sends {@link #entries} to all nodes, and the directives that have no entries to the running
   * ones. Blocks, and returns the error reply or null.
   */
  public @Nullable String publish(
      Map<String, String> entries, List<Directive<?>> directives, boolean isUnset) {
    String error = entries.isEmpty() ? null : users.share(entries, Map.of());
    for (Directive<?> each : directives) {
      if (error == null && each.scope() == Scope.SHARED_UNTIL_RESTART) {
        error = changeOthers(each, isUnset);
      }
    }
    return error == null
        ? null
        : error + "; repeat the command, or the new value may hold on this node only";
  }

  private @Nullable String changeOthers(Directive<?> directive, boolean isUnset) {
    List<String> words =
        isUnset
            ? List.of(directive.name())
            : List.of(directive.name(), settings.chosenText(directive));
    var answers =
        SettingsSurvey.askOthers(cluster, requireNonNull(peers), SettingsSurvey.CHANGE, words);
    for (Map.Entry<Node, List<String>> each : answers.entrySet()) {
      String error = each.getValue().isEmpty() ? "ERR No answer" : each.getValue().getFirst();
      if (!error.isEmpty()) {
        return Printable.line(error + " (on " + each.getKey().info().address() + ")");
      }
    }
    return null;
  }

  /** Answers another node's question; see {@link SettingsSurvey}. Does not block. */
  public CompletableFuture<byte[]> answer(byte[] question) {
    List<String> words = SharedSetting.split(Bytes.string(question));
    List<String> arguments = words.subList(1, words.size());
    CompletableFuture<List<String>> answer =
        words.getFirst().equals(SettingsSurvey.CHANGE)
            ? CompletableFuture.supplyAsync(
                () -> {
                  List<String> error = new ArrayList<>();
                  betweenCommands(() -> error.add(requireNonNullElse(change(arguments), "")));
                  return error;
                },
                Thread::startVirtualThread)
            : CompletableFuture.completedFuture(SettingsSurvey.answer(settings, arguments));
    return answer.thenApply(all -> Bytes.of(SharedSetting.join(all)));
  }

  /** Runs {@link SettingsSurvey#CHANGE}, and returns the error or null. */
  private @Nullable String change(List<String> arguments) {
    Directive<?> directive = Directive.find(arguments.getFirst());
    if (directive == null || directive.scope() != Scope.SHARED_UNTIL_RESTART) {
      return "ERR Another node cannot change " + arguments.getFirst();
    }
    boolean isUnset = arguments.size() == 1;
    String value = isUnset ? settings.textBeforeSet(directive) : arguments.get(1);
    String error = settings.set(directive.name(), value);
    if (error == null) {
      if (isUnset) {
        settings.forgetSet(directive);
      }
      context.audit().changed("config-changed", directive.name());
    }
    return error;
  }

  // ---- applying entries

  /** Applies the entries that have changed in the topology. */
  synchronized void adopt() {
    Map<String, String> before = seen;
    Map<String, String> now = cluster.quorum().lastKnown().shared();
    if (peers == null || cluster.isClosed() || now.equals(before)) {
      return;
    }
    seen = now;
    Map<Directive<?>, String> changes = new LinkedHashMap<>();
    for (Directive<?> directive : SETTINGS) {
      SharedSetting setting = SharedSetting.find(now, directive);
      if (setting == null) {
        // The value stays in effect, because a recovery drops all entries for a moment.
        adopted.remove(directive);
        failures.remove(directive);
      } else if (!setting.equals(SharedSetting.find(before, directive))) {
        plan(directive, setting, changes);
      }
    }
    if (!changes.isEmpty()) {
      betweenCommands(() -> apply(changes));
    }
    if (changes.containsKey(IP_ALLOW) || changes.containsKey(IP_DENY)) {
      closeDenied.run();
    }
  }

  private boolean overridesOwn(Directive<?> directive, SharedSetting setting) {
    return setting.overrides(Stream.ofNullable(settings.configuredText(directive)).toList());
  }

  /** Adds the value that a new entry gives a directive, unless the node has it already. */
  private void plan(Directive<?> directive, SharedSetting setting, Map<Directive<?>, String> to) {
    boolean wasAdopted = adopted.remove(directive) != null;
    failures.remove(directive);
    String value = setting.value();
    if (value != null && overridesOwn(directive, setting)) {
      adopted.put(directive, value);
      if (settings.isExplicit(directive) && !value.equals(settings.configuredText(directive))) {
        LOG.warn(
            "The {} of this node's configuration has no effect, because a command has changed it"
                + " for the whole cluster. CONFIG UNSET undoes that.",
            directive);
      }
      if (!value.equals(settings.chosenText(directive))) {
        to.put(directive, value);
      }
      return;
    } else if (value != null) {
      LOG.info("The {} of this node's configuration is newer than the shared one", directive);
    }
    String own = settings.textBeforeSet(directive);
    if ((value == null || wasAdopted) && !own.equals(settings.chosenText(directive))) {
      to.put(directive, own);
    }
  }

  /** Applies values together, since they may depend on each other; if that fails, one by one. */
  private void apply(Map<Directive<?>, String> values) {
    List<String> pairs = new ArrayList<>();
    values.forEach((directive, value) -> pairs.addAll(List.of(directive.name(), value)));
    boolean isDone = values.size() > 1 && settings.set(pairs, true, false) == null;
    values.forEach(
        (directive, value) -> {
          String error = isDone ? null : settings.set(directive.name(), value);
          if (error != null) {
            failures.put(directive, error.substring(error.indexOf(" - ") + " - ".length()));
            LOG.error("Cannot apply the shared {}: {}", directive, failures.get(directive));
            return;
          }
          // An entry of cluster version 1 is spelled as the client sent it.
          if (adopted.replace(directive, settings.chosenText(directive)) == null) {
            settings.forgetSet(directive);
          }
          context.audit().changed("config-changed", directive.name());
        });
  }

  /** Lets running scripts and transactions end first, as CONFIG SET does, unless they take long. */
  private void betweenCommands(Runnable task) {
    Keyspace keyspace = context.keyspace();
    for (int attempt = 0; attempt < LOCK_ATTEMPTS; attempt++) {
      try {
        keyspace.locks().lockBriefly(keyspace.allShards());
      } catch (ShardBusyException busy) {
        context.clock().park(LOCK_PAUSE_NANOS);
        continue;
      }
      try {
        task.run();
        return;
      } finally {
        keyspace.locks().unlock(keyspace.allShards());
      }
    }
    task.run();
  }

  // ---- obsolete entries

  /** Lets the first running node look into the entries that its own configuration has outdated. */
  private void checkObsolete() {
    Topology topology = cluster.quorum().lastKnown();
    boolean isInCharge =
        topology.nodes().stream()
            .filter(node -> !node.hasFailed())
            .map(Node::id)
            .limit(1)
            .anyMatch(cluster.id()::equals);
    if (!isInCharge || !cluster.hasLease()) {
      return;
    }
    Map<Directive<?>, SharedSetting> outdated = new LinkedHashMap<>();
    for (Directive<?> directive : SETTINGS) {
      SharedSetting setting = SharedSetting.find(topology.shared(), directive);
      if (setting != null && setting.value() != null && !overridesOwn(directive, setting)) {
        outdated.put(directive, setting);
      }
    }
    if (!outdated.isEmpty() && isTidying.compareAndSet(false, true)) {
      Thread.startVirtualThread(() -> dropObsolete(outdated));
    }
  }

  private void dropObsolete(Map<Directive<?>, SharedSetting> outdated) {
    try {
      SettingsSurvey survey =
          survey(
              outdated.keySet().stream()
                  .flatMap(each -> Stream.of(each.name(), settings.chosenText(each)))
                  .toList());
      outdated.forEach(
          (directive, setting) -> {
            String key = SharedSetting.key(directive);
            if (survey.isObsolete(directive, setting)) {
              // After a conflict or a timeout, the next check looks again.
              cluster.change(
                  new TopologyChange.Share(Map.of(key, ""), Map.of(key, setting.text())));
            }
          });
    } finally {
      isTidying.set(false);
    }
  }

  // ---- status

  /** Describes the shared settings that this node has refused, for {@link NodeProblems}. */
  List<String> problems() {
    return SETTINGS.stream()
        .filter(
            each -> failures.containsKey(each) && !settings.chosenText(each).equals(value(each)))
        .map(
            each ->
                "cannot apply the shared %s (%s). Repeat CONFIG SET with a value that suits all nodes."
                    .formatted(each, failures.get(each)))
        .toList();
  }

  /** See {@link io.hydrion.cluster.topology.MetadataQuorum.Service#settings}. */
  public Map<String, Integer> hashes() {
    Map<String, Integer> hashes = new HashMap<>();
    for (Directive<?> directive : COMPARED) {
      String text = settings.chosenText(directive);
      if (!text.equals(directive.defaultText())) {
        hashes.put(directive.name(), text.hashCode());
      }
    }
    return hashes;
  }
}
