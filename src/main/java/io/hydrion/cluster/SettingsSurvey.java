package io.hydrion.cluster;

import io.hydrion.cluster.topology.Node;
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
   * The question has the arguments of CONFIG SET. An answer has the error, which is empty if there
   * is none, and then pairs of a directive's name and a configured value.
   */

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
    byte[] question = Bytes.of(SharedSetting.join(pairs));
    List<Node> nodes = List.copyOf(cluster.quorum().lastKnown().nodes());
    Map<Node, CompletableFuture<byte[]>> asked = new LinkedHashMap<>();
    for (Node node : nodes) {
      if (node.id().equals(cluster.id())) {
        asked.put(node, CompletableFuture.completedFuture(answer(settings, question)));
      } else if (!node.hasFailed()) {
        asked.put(node, peers.ask(node.id(), question, WAIT_MILLIS));
      }
    }
    Map<Node, List<String>> answers = new LinkedHashMap<>();
    asked.forEach(
        (node, reply) -> {
          byte[] bytes = reply.exceptionally(failure -> Bytes.EMPTY).join();
          List<String> words = SharedSetting.split(Bytes.string(bytes));
          if (!words.isEmpty()) {
            answers.put(node, words);
          }
        });
    return new SettingsSurvey(answers, answers.size() == nodes.size());
  }

  /** Returns this node's answer to a question. Does not block. */
  public static byte[] answer(Settings settings, byte[] question) {
    List<String> pairs = SharedSetting.split(Bytes.string(question));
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
    return Bytes.of(SharedSetting.join(words));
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
