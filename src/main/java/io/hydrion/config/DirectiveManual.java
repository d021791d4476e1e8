package io.hydrion.config;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;

/**
 * The directives with their meanings, for {@code --help}, {@code conf/hydrion.conf} and the
 * reference. A running server never loads it.
 *
 * <p>Types and defaults come from the declarations, and meanings from {@code directives.txt}. There
 * {@code # Title} begins a section, and {@code ## name [arguments] [= default]} an entry; the
 * optional parts supply what the declaration does not. The next line is the meaning, whose first
 * sentence must make sense alone. Indented lines may follow.
 */
public final class DirectiveManual {
  /** Directives of one topic. */
  public record Section(String title, List<Entry> entries) {}

  /**
   * The manual's entry for one directive.
   *
   * @param defaults the arguments of each line that sets the default; empty for a statement
   * @param details lines to show verbatim, such as examples
   */
  public record Entry(
      Directive<?> directive,
      String type,
      List<String> defaults,
      String meaning,
      List<String> details) {}

  private DirectiveManual() {}

  /** All directives that have an effect. */
  public static List<Section> sections() {
    List<Section> sections = new ArrayList<>();
    for (String block : text().split("\n\n", -1)) {
      List<String> lines = block.lines().toList();
      if (block.startsWith("# ")) {
        sections.add(new Section(block.substring(2), new ArrayList<>()));
      } else {
        sections.getLast().entries().add(entry(lines));
      }
    }
    return sections;
  }

  /** Returns the {@code --help} text, which lists each directive as a command-line option. */
  public static String help() {
    StringBuilder out = new StringBuilder();
    for (Section section : sections()) {
      out.append('\n').append(section.title()).append(":\n");
      for (Entry entry : section.entries()) {
        String option = entry.directive().name();
        option += entry.defaults().size() == 1 ? " " + entry.defaults().getFirst() : "";
        String sentence = entry.meaning().split("(?<=\\.) ", 2)[0].replace("`", "");
        out.append("  --%-34s %s\n".formatted(option, sentence));
      }
    }
    return out.append("\nThe values are the defaults. conf/hydrion.conf says more.\n\n").toString();
  }

  private static String text() {
    try (InputStream in = DirectiveManual.class.getResourceAsStream("directives.txt")) {
      return new String(requireNonNull(in).readAllBytes(), UTF_8).replace("\r", "");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Entry entry(List<String> lines) {
    String[] head = lines.getFirst().substring("## ".length()).split(" = ", 2);
    String[] words = head[0].split(" ", 2);
    Directive<?> directive = Directive.of(words[0]);
    return new Entry(
        directive,
        words.length > 1 ? words[1] : directive.kind().type(),
        head.length > 1 ? List.of(head[1]) : defaults(directive),
        lines.get(1),
        lines.stream().skip(2).map(line -> line.substring(4)).toList());
  }

  /** The default as CONFIG REWRITE would write it, which has units. */
  private static List<String> defaults(Directive<?> directive) {
    List<String> lines = new ArrayList<>();
    Kind.RewriteSink sink =
        new Kind.RewriteSink() {
          @Override
          public void line(String name, String line, boolean force) {
            lines.add(line.substring(name.length() + 1).strip());
          }

          @Override
          public void drop(String name) {}
        };
    Object value = directive.defaultValue();
    directive.kind().rewrite(directive.name(), value, value, sink);
    if (lines.isEmpty() && !directive.statement()) {
      lines.add(directive.defaultText());
    }
    return lines.stream().map(line -> line.isEmpty() ? "\"\"" : line).toList();
  }
}
