package io.hydrion.reference;

import static io.hydrion.reference.Page.quoted;

import io.hydrion.config.Directive;
import io.hydrion.config.Directive.Support;
import io.hydrion.config.DirectiveManual;
import io.hydrion.config.DirectiveManual.Entry;
import io.hydrion.config.DirectiveManual.Section;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Generates the reference page of the directives, and the example configuration file. */
final class ConfigurationPages {
  private static final int WIDTH = 84;

  private static final String SOURCE = "Directives.java and directives.txt";

  private static final String INTRODUCTION =
      """
      Each directive can be set in four ways. A later one wins over an earlier one:
      ```
      maxmemory 2gb                            # in a file: hydrion server hydrion.conf
      HYDRION_MAXMEMORY=2gb hydrion server     # in the environment; dashes become underscores
      hydrion server --maxmemory 2gb           # as an option
      CONFIG SET maxmemory 2gb                 # while it runs; CONFIG REWRITE saves it in the file
      ```
      The file has the syntax of `redis.conf`, and that of Redis or Valkey works in its place.
      [conf/hydrion.conf](../../conf/hydrion.conf) is one to start from. A file named `.yaml`, `.yml` or `.json` has the
      directives as its keys, which may be grouped under `server`, `storage`, `persistence`, `cluster` and `logging`.
      YAML's aliases and custom tags are refused.

      In a group or a cluster, CONFIG SET on the proxy port changes the directives that are marked *shared* on all nodes.
      [The rules for settings](cluster.md#settings) explain the marks, and when a file wins. `CONFIG UNSET` undoes a CONFIG SET.

      Bytes take a unit: `kb`, `mb` and `gb` count in 1024s, and `k`, `m` and `g` in 1000s.

      `hydrion check-config FILE` checks a file. `CONFIG SOURCES *` tells where each value of a running server comes from.
      `CONFIG GET` finds most of Hydrion's own directives only by their full names.
      """;

  private static final String PREAMBLE =
      """
      # Hydrion's configuration: every directive that has an effect, with its default.
      # To change one, remove the # in front of it. The syntax is that of redis.conf.
      #
      #   hydrion check-config conf/hydrion.conf
      #   hydrion server conf/hydrion.conf --maxmemory 2gb
      #
      # Options win over variables such as HYDRION_MAXMEMORY, and those over this file.
      # CONFIG SET changes a directive while the server runs, unless it is marked [start].
      # Bytes take a unit: kb, mb and gb count in 1024s, and k, m and g in 1000s.
      #
      # In Hydrion's sources, ReferenceTest generates this file from directives.txt.

      # Only this machine can connect. Set requirepass before you change that.
      bind 127.0.0.1 -::1
      """;

  private static final String FOREIGN = "Other directives of Redis and Valkey";

  private ConfigurationPages() {}

  static String page() {
    List<Section> sections = DirectiveManual.sections();
    Page page = new Page("Configuration", SOURCE).paragraph(INTRODUCTION);
    page.contents(
        Stream.concat(sections.stream().map(Section::title), Stream.of(FOREIGN)).toList());
    for (Section section : sections) {
      page.heading(2, section.title());
      for (Entry entry : section.entries()) {
        page.heading(3, entry.directive().name()).paragraph(facts(entry));
        page.paragraph(entry.meaning());
        if (!entry.details().isEmpty()) {
          page.code("", String.join("\n", entry.details()));
        }
      }
    }
    return page.heading(2, FOREIGN)
        .paragraph(
            "All directives of Redis 8.8 and Valkey 9.1 are known. Any other stops the start.")
        .heading(3, "Refused")
        .paragraph(
            "These ask for a safeguard or data that Hydrion lacks. Any value but the default stops"
                + " the start, and CONFIG SET refuses it.")
        .paragraph(names(Support.REFUSED))
        .heading(3, "Ignored with a warning")
        .paragraph(
            "These ask for a feature that Hydrion lacks. So do other `search-*`, `ts-*`,"
                + " and Valkey's values of `log-format`.")
        .paragraph(names(Support.ACCEPTED))
        .heading(3, "Ignored")
        .paragraph("These make no difference here. Most tune the internals of Redis or Valkey.")
        .paragraph(names(Support.STORED))
        .toString();
  }

  private static String facts(Entry entry) {
    Directive<?> directive = entry.directive();
    return "Type: "
        + quoted(entry.type())
        + (entry.defaults().isEmpty() ? "" : " · Default: " + quoted(entry.defaults()))
        + " · "
        + switch (directive.mutability()) {
          case MUTABLE -> directive.statement() ? "Read at the start" : "Changes at run time";
          case IMMUTABLE -> "Read at the start";
          case PROTECTED -> "Changes at run time with `enable-protected-configs`";
        }
        + scope(directive)
        + (directive.alias() != null ? " · Also called " + quoted(directive.alias()) : "");
  }

  private static String scope(Directive<?> directive) {
    return switch (directive.scope()) {
      case NODE ->
          directive.mutability() == Directive.Mutability.IMMUTABLE || directive.statement()
              ? ""
              : " · Per node";
      case UNIFORM -> " · Same on each node";
      case SHARED_UNTIL_RESTART -> " · Shared until a restart";
      case SHARED -> " · Shared";
      case ALWAYS_SHARED -> " · Always shared";
    };
  }

  private static String names(Support support) {
    return Directive.all().stream()
        .filter(directive -> directive.support() == support)
        .map(directive -> quoted(directive.name()))
        .sorted()
        .collect(Collectors.joining(",\n"));
  }

  static String file() {
    StringBuilder out = new StringBuilder(PREAMBLE);
    for (Section section : DirectiveManual.sections()) {
      String title = "\n### " + section.title().toUpperCase(Locale.ROOT) + " ";
      out.append(title).append("#".repeat(WIDTH + 1 - title.length())).append('\n');
      section.entries().forEach(entry -> append(entry, out));
    }
    return out.toString();
  }

  private static void append(Entry entry, StringBuilder out) {
    Directive<?> directive = entry.directive();
    String text = entry.meaning().replace("`", "");
    if (entry.type().contains("|")
        && !entry.type().equals("yes | no")
        && entry.details().isEmpty()) {
      text += " One of: " + entry.type().replace(" |", ",") + ".";
    }
    if (directive.statement() || directive.mutability() == Directive.Mutability.IMMUTABLE) {
      text += " [start]";
    }
    out.append("\n#");
    int column = 1;
    for (String word : text.split(" ", -1)) {
      if (column + 1 + word.length() > WIDTH) {
        out.append("\n#");
        column = 1;
      }
      out.append(' ').append(word);
      column += 1 + word.length();
    }
    out.append('\n');
    entry.details().forEach(line -> out.append("#   " + line + "\n"));
    entry.defaults().forEach(value -> out.append("#" + directive.name() + " " + value + "\n"));
  }
}
