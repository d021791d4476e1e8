package io.hydrion.cluster;

import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The answers of the nodes to proposed settings: whether they could apply them, and which values
 * their configurations have. Immutable.
 */
public final class SettingsSurvey {
  /*
   * A question has an action and its arguments. An answer has the error, which is empty if there
   * is none, and for CHECK then pairs of a directive's name and a configured value.
   */

  /** Asks about the arguments of a CONFIG SET. */
  static final String CHECK = "check";

  /** Sets the directive whose name and value follow, or unsets it if there is no value. */
  static final String CHANGE = "change";

  /** The survey of a change that needs none. */
  public static final SettingsSurvey NONE = new SettingsSurvey(Map.of(), false);

  private static final long WAIT_MILLIS = 2000;

  private final Map<Node, List<String>> answers;

  private final boolean isComplete;

  private SettingsSurvey(Map<Node, List<String>> answers, boolean isComplete) {
    this.answers = answers;
    this.isComplete = isComplete;
  }

  /** Asks all running nodes, and blocks until they have answered or timed out. */
  static SettingsSurvey take(
      Cluster cluster, Settings settings, LibraryCopies.Peers peers, List<String> pairs) {
    Topology topology = cluster.quorum().lastKnown();
    Map<Node, List<String>> answers = new LinkedHashMap<>();
    Node self = topology.node(cluster.id());
    if (self != null) {
      answers.put(self, answer(settings, pairs));
    }
    answers.putAll(askOthers(cluster, peers, CHECK, pairs));
    answers.values().removeIf(List::isEmpty);
    return new SettingsSurvey(answers, answers.keySet().containsAll(topology.nodes()));
  }

  /** Asks the other running nodes, and blocks. The answer of a silent node is an empty list. */
  static Map<Node, List<String>> askOthers(
      Cluster cluster, LibraryCopies.Peers peers, String action, List<String> arguments) {
    byte[] question =
        Bytes.of(SharedSetting.join(Stream.concat(Stream.of(action), arguments.stream()).toList()));
    Map<Node, CompletableFuture<byte[]>> asked = new LinkedHashMap<>();
    for (Node node : cluster.quorum().lastKnown().nodes()) {
      if (!node.id().equals(cluster.id()) && !node.hasFailed()) {
        asked.put(node, peers.ask(node.id(), question, WAIT_MILLIS));
      }
    }
    Map<Node, List<String>> answers = new LinkedHashMap<>();
    asked.forEach(
        (node, reply) -> {
          byte[] bytes = reply.exceptionally(failure -> Bytes.EMPTY).join();
          answers.put(node, SharedSetting.split(Bytes.string(bytes)));
        });
    return answers;
  }

  /** Returns this node's answer to {@link #CHECK}. Does not block. */
  static List<String> answer(Settings settings, List<String> pairs) {
    List<String> words = new ArrayList<>();
    words.add(Objects.requireNonNullElse(settings.refusal(pairs, false), ""));
    for (int i = 0; i < pairs.size(); i += 2) {
      Directive<?> directive = Directive.find(pairs.get(i));
      if (directive != null && SharedSettings.isSetting(directive)) {
        Stream.of(settings.configuredText(directive), settings.rewrittenText(directive))
            .filter(Objects::nonNull)
            .forEach(value -> words.addAll(List.of(directive.name(), value)));
      }
    }
    return words;
  }

  /** The error reply if a node cannot apply the settings; otherwise null. */
  public @Nullable String refusal() {
    for (Map.Entry<Node, List<String>> each : answers.entrySet()) {
      String error = each.getValue().getFirst();
      if (!error.isEmpty()) {
        return Printable.line(
            error + " (on " + each.getKey().info().address() + "; no node was changed)");
      }
    }
    return null;
  }

  /** The different values that the configurations have for a directive. */
  List<String> configured(Directive<?> directive) {
    return answers.values().stream()
        .flatMap(answer -> configured(answer, directive).stream())
        .distinct()
        .toList();
  }

  private static List<String> configured(List<String> answer, Directive<?> directive) {
    return IntStream.iterate(1, i -> i + 1 < answer.size(), i -> i + 2)
        .filter(i -> answer.get(i).equals(directive.name()))
        .mapToObj(i -> answer.get(i + 1))
        .toList();
  }

  /** Whether every node is known to have a newer configuration than a shared setting. */
  boolean isObsolete(Directive<?> directive, SharedSetting setting) {
    return isComplete
        && answers.values().stream()
            .noneMatch(answer -> setting.overrides(configured(answer, directive)));
  }
}
