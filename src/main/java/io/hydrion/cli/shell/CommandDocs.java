package io.hydrion.cli.shell;

import static io.hydrion.tool.ShellSession.word;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Derives completions, hints and help from a server's reply to COMMAND DOCS. Parts of the reply
 * with an unexpected structure are ignored.
 */
final class CommandDocs {
  private static final int TEXT_MAX = 200;

  /**
   * An element of a command's syntax.
   *
   * @param tokens the keywords that it contains
   * @param isOneWord whether it matches exactly one typed argument
   */
  private record Argument(String syntax, List<String> tokens, boolean isOneWord, boolean repeats) {}

  private record Entry(String summary, List<Argument> arguments) {}

  /**
   * The documentation by upper-case command name. A subcommand's name has the form {@code CLIENT
   * LIST}.
   */
  private final SortedMap<String, Entry> entries = new TreeMap<>();

  CommandDocs(Object reply) {
    addAll(reply);
  }

  private void addAll(@Nullable Object commands) {
    map(commands)
        .forEach(
            (name, docs) -> {
              Map<String, Object> fields = map(docs);
              entries.put(
                  Bytes.upper(name).replace('|', ' '),
                  new Entry(text(fields.get("summary")), arguments(fields)));
              addAll(fields.get("subcommands"));
            });
  }

  private static List<Argument> arguments(Map<String, Object> parent) {
    return list(parent.get("arguments")).stream().map(each -> argument(map(each))).toList();
  }

  private static Argument argument(Map<String, Object> fields) {
    String type = text(fields.get("type"));
    String token = text(fields.get("token"));
    List<String> flags = list(fields.get("flags")).stream().map(CommandDocs::text).toList();
    List<Argument> children = arguments(fields);
    boolean isChoice = type.equals("oneof");
    boolean isOptional = flags.contains("optional");
    boolean repeats = flags.contains("multiple");
    String value = children.stream().map(Argument::syntax).collect(joining(isChoice ? "|" : " "));
    if (children.isEmpty() && !type.equals("pure-token")) {
      value = text(fields.getOrDefault("display_text", fields.get("name")));
    }
    String syntax = (token + " " + value).strip() + (repeats ? " ..." : "");
    List<String> tokens =
        Stream.concat(Stream.of(token), children.stream().flatMap(child -> child.tokens.stream()))
            .filter(each -> !each.isEmpty())
            .toList();
    return new Argument(
        isOptional ? "[" + syntax + "]" : isChoice ? "<" + syntax + ">" : syntax,
        tokens,
        !isOptional && !syntax.contains(" "),
        repeats);
  }

  private static Map<String, Object> map(@Nullable Object pairs) {
    List<?> items = list(pairs);
    Map<String, Object> map = new HashMap<>();
    for (int i = 0; i + 1 < items.size(); i += 2) {
      map.put(text(items.get(i)), items.get(i + 1));
    }
    return map;
  }

  private static List<?> list(@Nullable Object reply) {
    return reply instanceof List<?> items ? items : List.of();
  }

  private static String text(@Nullable Object reply) {
    String text =
        reply instanceof byte[] bytes
            ? new String(bytes, UTF_8)
            : reply instanceof String line ? line : "";
    return Printable.line(Printable.abbreviate(text, TEXT_MAX));
  }

  /** Returns the name of the command or subcommand at the start of the typed arguments. */
  private String name(List<String> words) {
    String both = word(words, 0) + " " + word(words, 1);
    return entries.containsKey(both) ? both : word(words, 0);
  }

  private Map<String, Entry> subcommands(String name) {
    return entries.subMap(name + " ", name + "!");
  }

  /** Returns the commands, subcommands or keywords that may follow the arguments typed so far. */
  List<String> completions(List<String> words) {
    if (words.isEmpty()) {
      return entries.keySet().stream().filter(name -> !name.contains(" ")).toList();
    }
    String name = name(words);
    List<String> next = new ArrayList<>();
    if (words.size() == 1) {
      subcommands(name).keySet().forEach(sub -> next.add(sub.substring(name.length() + 1)));
    }
    remaining(words).forEach(argument -> next.addAll(argument.tokens));
    return next.stream().distinct().toList();
  }

  /** Returns the syntax hint for the rest of a partly typed command. */
  String hint(List<String> words) {
    return remaining(words).stream().map(Argument::syntax).collect(joining(" "));
  }

  /**
   * Returns the syntax elements not yet typed, omitting leading arguments and options that are
   * already present.
   */
  private List<Argument> remaining(List<String> words) {
    String name = name(words);
    Entry entry = entries.get(name);
    List<Argument> rest = new ArrayList<>(entry == null ? List.of() : entry.arguments);
    int at = name.contains(" ") ? 2 : 1;
    for (; at < words.size() && !rest.isEmpty() && rest.getFirst().isOneWord; at++) {
      rest.removeFirst();
    }
    for (; at < words.size(); at++) {
      String typed = word(words, at);
      rest.removeIf(argument -> !argument.repeats && argument.tokens.contains(typed));
    }
    return rest;
  }

  /** The syntax and summary of a command, and those of its subcommands; none if it is unknown. */
  List<String> help(List<String> words) {
    String name = name(words);
    Map<String, Entry> shown = new TreeMap<>(subcommands(name));
    if (shown.isEmpty() && entries.containsKey(name)) {
      shown.put(name, entries.get(name));
    }
    List<String> lines = new ArrayList<>();
    shown.forEach(
        (each, entry) -> {
          lines.add((each + " " + hint(List.of(each.split(" ", 2)))).strip());
          lines.add("  " + entry.summary);
        });
    return lines;
  }
}
