package io.hydrion.cluster;

import static java.util.Objects.requireNonNullElse;

import io.hydrion.cluster.topology.Topology;
import io.hydrion.config.Directive;
import io.hydrion.util.text.ConfigText;
import io.hydrion.util.text.QuotedWords;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The last CONFIG SET or UNSET of a directive for all nodes, as an entry of {@link
 * Topology#shared}.
 *
 * @param token differs for each command, so that a repeated one is applied again
 * @param value null after CONFIG UNSET
 * @param replaced the values that the nodes had in their configurations; null in cluster version 1,
 *     whose entries override any configuration
 */
record SharedSetting(String token, @Nullable String value, @Nullable List<String> replaced) {
  private static final String PREFIX = "setting ";

  static String key(Directive<?> directive) {
    return PREFIX + directive.name();
  }

  /** Returns a directive's entry; null if it has none, or an empty one. */
  static @Nullable SharedSetting find(Map<String, String> shared, Directive<?> directive) {
    String text = shared.get(key(directive));
    if (text == null) {
      String bare = shared.get(directive.name());
      return bare == null ? null : new SharedSetting("", bare, null);
    }
    List<String> words = split(text);
    return switch (words.size()) {
      case 0 -> null;
      case 1 -> new SharedSetting(words.getFirst(), null, List.of());
      default -> new SharedSetting(words.get(0), words.get(1), words.subList(2, words.size()));
    };
  }

  String text() {
    List<String> words = new ArrayList<>(List.of(token));
    if (value != null) {
      words.add(value);
      words.addAll(requireNonNullElse(replaced, List.of()));
    }
    return join(words);
  }

  /**
   * Whether the value holds for a node. It overrides a default, and the configurations that it has
   * replaced. Any other configuration is newer than the command, and wins.
   *
   * @param configured the node's values of the directive; none if it has the default
   */
  boolean overrides(Collection<String> configured) {
    return value != null
        && (replaced == null
            || configured.isEmpty()
            || configured.stream().anyMatch(replaced::contains));
  }

  /** Joins any texts into printable ASCII. */
  static String join(List<String> words) {
    return QuotedWords.join(words.stream().map(ConfigText::toByteString).toList());
  }

  static List<String> split(String text) {
    List<String> words = QuotedWords.split(text);
    return words == null ? List.of() : words.stream().map(ConfigText::fromByteString).toList();
  }
}
