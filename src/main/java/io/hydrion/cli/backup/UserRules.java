package io.hydrion.cli.backup;

import static java.util.Objects.requireNonNull;

import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The users of a deployment, with their rules as ACL LIST shows them. */
public final class UserRules {
  /** How a restore or import treats the source's ACL users. */
  public enum Mode {
    /** Creates only the ACL users that the target lacks. */
    ADD,
    /** Creates missing ACL users and overwrites existing ones. */
    REPLACE,
    SKIP
  }

  private final Map<String, String> byName = new TreeMap<>();

  private UserRules() {}

  /** Parses ACL LIST lines of the form {@code user name rules}. */
  static UserRules of(Stream<String> lines) {
    UserRules users = new UserRules();
    lines
        .map(line -> line.split(" ", 3))
        .filter(words -> words.length == 3)
        .forEach(words -> users.byName.put(words[1], words[2]));
    return users;
  }

  private static UserRules of(NodeClient node) throws IOException {
    return of(NodeClient.list(node.call("ACL", "LIST")).stream().map(NodeClient::text));
  }

  /**
   * Collects the ACL users of all nodes. If a user's rules differ between nodes, the first node
   * wins.
   */
  static UserRules of(List<NodeClient> nodes, Progress progress) throws IOException {
    UserRules all = new UserRules();
    Set<String> different = new TreeSet<>();
    for (NodeClient node : nodes) {
      of(node)
          .byName
          .forEach(
              (name, rules) -> {
                if (!all.byName.computeIfAbsent(name, key -> rules).equals(rules)) {
                  different.add(name);
                }
              });
    }
    if (!different.isEmpty()) {
      progress.say("Users that differ between nodes are taken from the first: " + different);
    }
    return all;
  }

  int count() {
    return byName.size();
  }

  Set<String> names() {
    return byName.keySet();
  }

  UserRules only(Predicate<String> names) {
    UserRules some = new UserRules();
    some.byName.putAll(byName);
    some.byName.keySet().removeIf(names.negate());
    return some;
  }

  /** Returns the users that are new, or have other rules than before. */
  UserRules changedSince(UserRules earlier) {
    return only(name -> !Objects.equals(byName.get(name), earlier.byName.get(name)));
  }

  /** Returns the users in ACL file format. */
  byte[] file() {
    StringBuilder text = new StringBuilder();
    byName.forEach((name, rules) -> text.append("user " + name + " " + rules + "\n"));
    return Bytes.of(text.toString());
  }

  /** Creates the ACL users on every target node, because replication does not carry users. */
  void create(Deployment target, Mode mode, Progress progress) throws IOException {
    if (mode == Mode.SKIP) {
      return;
    }
    Set<String> created = new TreeSet<>();
    Set<String> kept = new TreeSet<>();
    boolean isSaved = true;
    boolean isShared = false;
    ShardMap map = target.map();
    try (CommandRouter router = new CommandRouter(target, map)) {
      // Log in to all nodes before changing any user: our own password may change, and a cluster
      // may propagate that immediately.
      Map<NodeClient, List<String>> missing = new LinkedHashMap<>();
      for (Member node : map.nodes()) {
        if (node.hasFailed()) {
          progress.say(node.address() + " has failed, and gets no users.");
        } else {
          NodeClient client = router.client(node);
          isShared |= !map.isStandalone() && hasSecret(client);
          missing.put(client, toCreate(of(client), mode, target.user(), kept));
        }
      }
      for (Map.Entry<NodeClient, List<String>> each : missing.entrySet()) {
        for (String name : each.getValue()) {
          set(each.getKey(), name);
          created.add(name);
        }
        isSaved &=
            each.getValue().isEmpty()
                || !(each.getKey().attempt("ACL", "SAVE") instanceof ReplyError);
      }
    }
    if (!created.isEmpty()) {
      progress.say("Users created or replaced: " + created);
    }
    if (!isSaved && !isShared) {
      progress.say("They are in no ACL file: run CONFIG REWRITE on each node to save them.");
    }
    if (!kept.isEmpty()) {
      progress.say("Users that keep the target's own rules, without --users replace: " + kept);
    }
  }

  /** Whether a node has a cluster-secret, with which a cluster saves its users by itself. */
  private static boolean hasSecret(NodeClient node) throws IOException {
    List<?> pair = NodeClient.list(node.attempt("CONFIG", "GET", "cluster-secret"));
    return !pair.isEmpty() && NodeClient.bytes(pair.getLast()).length > 0;
  }

  /**
   * Returns the names of the users to create or replace. The tool's own user comes last, because it
   * may lose its permissions.
   */
  private List<String> toCreate(UserRules present, Mode mode, String own, Set<String> kept) {
    List<String> names = new ArrayList<>();
    byName.forEach(
        (name, rules) -> {
          String old = present.byName.get(name);
          if (old == null || !words(old).equals(words(rules))) {
            (old == null || mode == Mode.REPLACE ? names : kept).add(name);
          }
        });
    names.sort(Comparator.comparing(own::equals));
    return names;
  }

  /**
   * Splits ACL rules, omitting {@code alldbs} and {@code sanitize-payload}, which Valkey lists for
   * every user and which have no effect in Hydrion.
   */
  private static List<String> words(String rules) {
    return Stream.of(rules.split(" ", -1))
        .filter(word -> !word.equals("alldbs") && !word.equals("sanitize-payload"))
        .toList();
  }

  private void set(NodeClient node, String name) throws IOException {
    List<String> command = new ArrayList<>(List.of("ACL", "SETUSER", name, "reset"));
    command.addAll(words(requireNonNull(byName.get(name))));
    if (node.attempt(command.toArray()) instanceof ReplyError error) {
      throw new TransferException(
          "all data has arrived, but " + node.refusal("the user " + name, error).getMessage());
    }
  }
}
