package io.hydrion.cli.backup;

import io.hydrion.protocol.RespReader.ReplyError;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/** Prints the settings that an application would notice to be different on an import's target. */
final class SettingsReport {
  /** This limit is added up over the primaries, since source and target may differ in size. */
  private static final String MAXMEMORY = "maxmemory";

  private static final List<String> NAMES =
      List.of(
          MAXMEMORY,
          "maxmemory-policy",
          "notify-keyspace-events",
          "appendonly",
          "appendfsync",
          "save",
          "events-durability",
          "cluster-acks",
          "min-replicas-to-write",
          "min-replicas-max-lag",
          "min-replicas-sync",
          "databases",
          "timeout",
          "maxclients",
          "proto-max-bulk-len",
          "client-query-buffer-limit",
          "client-output-buffer-limit",
          "busy-reply-threshold",
          "acl-pubsub-default",
          "hll-sparse-max-bytes",
          "stream-idmp-duration",
          "stream-idmp-maxsize",
          "search-default-dialect",
          "search-timeout",
          "search-on-timeout",
          "ts-retention-policy",
          "ts-duplicate-policy",
          "bf-error-rate",
          "bf-initial-size",
          "cf-initial-size",
          "cf-max-expansions");

  private SettingsReport() {}

  static void print(CommandRouter source, CommandRouter target, Progress progress)
      throws IOException {
    Map<String, List<String>> before = read(source, progress);
    Map<String, List<String>> after = read(target, progress);
    for (String name : NAMES) {
      List<String> old = before.get(name);
      List<String> next = after.get(name);
      if (old != null && next != null && !text(name, old).equals(text(name, next))) {
        progress.say(
            "The setting %s is %s on the source, but %s on the target."
                .formatted(name, text(name, old), text(name, next)));
      }
    }
  }

  /** Returns each setting's values on all primaries that know it. */
  private static Map<String, List<String>> read(CommandRouter of, Progress progress)
      throws IOException {
    List<String> command = new ArrayList<>(List.of("CONFIG", "GET"));
    command.addAll(NAMES);
    Map<String, List<String>> values = new HashMap<>();
    for (NodeClient node : of.primaries()) {
      Object reply = node.attempt(command.toArray());
      if (reply instanceof ReplyError error) {
        progress.say(
            "Compare the settings yourself: " + node.refusal("CONFIG", error).getMessage());
        return Map.of();
      }
      List<?> words = NodeClient.list(reply);
      for (int i = 0; i + 1 < words.size(); i += 2) {
        values
            .computeIfAbsent(NodeClient.text(words.get(i)), name -> new ArrayList<>())
            .add(NodeClient.text(words.get(i + 1)));
      }
    }
    return values;
  }

  private static String text(String name, List<String> values) {
    if (!name.equals(MAXMEMORY) || !values.stream().allMatch(value -> value.matches("\\d{1,15}"))) {
      return '"' + String.join("\" or \"", new TreeSet<>(values)) + '"';
    }
    return values.contains("0")
        ? "unlimited"
        : values.stream().mapToLong(Long::parseLong).sum() + " bytes in all";
  }
}
