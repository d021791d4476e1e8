package io.hydrion.reference;

import static io.hydrion.reference.Page.quoted;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.SyntaxParser;
import io.hydrion.reference.Examples.Example;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Generates the command reference: an index, and a page for each command group. */
final class CommandPages {
  private static final String SOURCE = "the rows of the commands and examples.txt";
  private static final int WIDTH = 100;

  /**
   * The page titles of command groups. An unlisted group uses its name as the title, and links to
   * no guide.
   */
  private static final Map<String, String> TITLES =
      Map.ofEntries(
          Map.entry("bloom", "Bloom filter"),
          Map.entry("cuckoo", "Cuckoo filter"),
          Map.entry("cms", "Count-min sketch"),
          Map.entry("generic", "Key"),
          Map.entry("hyperloglog", "HyperLogLog"),
          Map.entry("json", "JSON"),
          Map.entry("pubsub", "Pub/Sub"),
          Map.entry("sorted-set", "Sorted set"),
          Map.entry("tdigest", "t-digest"),
          Map.entry("timeseries", "Time series"),
          Map.entry("topk", "Top-k"),
          Map.entry("transactions", "Transaction"),
          Map.entry("vectorset", "Vector set"));

  private static final Map<String, String> GUIDES =
      Map.ofEntries(
          Map.entry("bloom", "guides/sketches"),
          Map.entry("cuckoo", "guides/sketches"),
          Map.entry("cms", "guides/sketches"),
          Map.entry("tdigest", "guides/sketches"),
          Map.entry("topk", "guides/sketches"),
          Map.entry("vectorset", "guides/vector-sets"),
          Map.entry("search", "guides/search"),
          Map.entry("cluster", "operate/cluster"),
          Map.entry("event", "guides/events"),
          Map.entry("json", "guides/json"),
          Map.entry("timeseries", "guides/time-series"),
          Map.entry("table", "guides/tables"));

  private final Map<String, List<CommandSpec>> groups = new TreeMap<>();
  private final Map<String, Example> examples = Examples.read();

  CommandPages() throws IOException {
    try (Hydrion server = Hydrion.start(Config.builder().set("port", "0").build())) {
      TestServers.engine(server).context().commands().all().stream()
          .filter(command -> command.subcommands().isEmpty())
          .sorted(Comparator.comparing(CommandPages::name))
          .forEach(
              each -> groups.computeIfAbsent(each.group(), any -> new ArrayList<>()).add(each));
    }
  }

  /** Returns the commands and subcommands by group, excluding container commands such as CONFIG. */
  Map<String, List<CommandSpec>> groups() {
    return groups;
  }

  /** Returns a command's display name, such as CONFIG GET. */
  static String name(CommandSpec command) {
    return command.fullName().replace('|', ' ').toUpperCase(Locale.ROOT);
  }

  private static String title(String group) {
    return TITLES.getOrDefault(
        group, group.substring(0, 1).toUpperCase(Locale.ROOT) + group.substring(1));
  }

  String index() {
    Page page =
        new Page("Commands", SOURCE)
            .paragraph(
                """
                Commands in **bold** are not in Redis 8, and have their reply and an example here. The others reply as
                Redis does; [Compatibility](compatibility.md) lists the exceptions. At the prompt of `hydrion cli`,
                `HELP command` shows the syntax of each. A command in bold refuses an option that is given twice, unless its syntax
                repeats the option or it is a stage of a table query.
                """);
    List<String> sorted = new ArrayList<>(groups.keySet());
    sorted.sort(Comparator.comparing(CommandPages::title, String.CASE_INSENSITIVE_ORDER));
    for (String group : sorted) {
      String file = "commands/" + group + ".md";
      page.heading(2, "[" + title(group) + "](" + file + ")")
          .paragraph(
              groups.get(group).stream()
                  .map(command -> link(command, file))
                  .collect(Collectors.joining(" ·\n")));
    }
    return page.toString();
  }

  private String link(CommandSpec command, String file) {
    String link = Page.link(name(command), file);
    return examples.containsKey(name(command)) ? "**" + link + "**" : link;
  }

  /** Whether some of a group's examples need a cluster. */
  boolean needsCluster(String group) {
    return groups.get(group).stream()
        .anyMatch(
            each -> {
              Example example = examples.get(name(each));
              return example != null && example.needsCluster();
            });
  }

  String page(String group, Path directory, boolean withClusters) throws IOException {
    Page page = new Page(title(group) + " commands", SOURCE);
    page.paragraph(
        "[All commands](../commands.md)"
            + (GUIDES.containsKey(group) ? " · [Guide](../../" + GUIDES.get(group) + ".md)" : ""));
    page.table("command", "what it does");
    Map<String, CommandSpec> byName = new TreeMap<>();
    for (CommandSpec command : groups.get(group)) {
      page.row(link(command, ""), command.summary());
      byName.put(name(command), command);
    }
    List<Example> own =
        examples.values().stream().filter(each -> byName.containsKey(each.command())).toList();
    byName.forEach(
        (name, command) -> {
          if (!examples.containsKey(name)) {
            describe(command, 2, page);
          }
        });
    if (!own.isEmpty()) {
      page.heading(2, "Commands that Redis 8 does not have")
          .paragraph(
              "Replies are shown as `hydrion cli` prints them."
                  + (own.stream().allMatch(Example::needsCluster)
                      ? ""
                      : " The examples build on each other, from an empty server."));
    }
    Map<Example, String> shown = Examples.run(own, directory, withClusters);
    for (Example example : own) {
      describe(byName.get(example.command()), 3, page);
      page.paragraph("**Reply:** " + example.reply());
      if (!example.script().isEmpty()) {
        page.code("console", shown.get(example));
      }
    }
    return page.toString();
  }

  private static void describe(CommandSpec command, int level, Page page) {
    String summary = command.summary();
    if (command.deprecatedSince() != null) {
      summary += " Deprecated in favour of " + command.replacedBy() + ".";
    }
    page.heading(level, name(command))
        .code("", wrapped(name(command) + " " + SyntaxParser.plain(command.syntax())))
        .paragraph(summary + (command.isSystem() ? " It is not meant for applications." : ""))
        .paragraph(
            "Complexity: "
                + command.complexity().replace("*", "\\*")
                + " · ACL: "
                + quoted(command.categories().stream().map(each -> "@" + each).toList()));
  }

  /** Wraps a long command syntax, breaking lines only before top-level brackets. */
  private static String wrapped(String syntax) {
    StringBuilder text = new StringBuilder();
    List<String> parts = new ArrayList<>();
    for (String piece : syntax.split(" (?=[\\[<])", -1)) {
      boolean isInner = !parts.isEmpty() && depth(parts.getLast()) > 0;
      parts.add(isInner ? parts.removeLast() + " " + piece : piece);
    }
    for (String part : parts) {
      int column = text.length() - text.lastIndexOf("\n");
      text.append(text.isEmpty() ? "" : column + part.length() > WIDTH ? "\n    " : " ");
      text.append(part);
    }
    return text.toString();
  }

  private static int depth(String text) {
    return text.chars().map(c -> c == '[' || c == '<' ? 1 : c == ']' || c == '>' ? -1 : 0).sum();
  }
}
