package io.hydrion.command.info;

import static java.util.Objects.requireNonNull;

import io.hydrion.command.NodeReplies;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import io.hydrion.util.text.QuotedWords;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The reply of INFO.SLOW: a table for each section. A value is a {@code Long}, or a string with one
 * character per byte. Used by one thread at a time.
 */
final class SlowReport {
  private static final String NODE = "node";
  private static final int CELL_MAX = 160;
  private static final Pattern PLAIN = Pattern.compile("[ -~]*");

  /** The tables of a report. A constant's lower-case name is its name in the reply. */
  enum Section {
    PAUSES("Pauses", "duration_us", "time duration_us event cause", "latency|latest"),
    COMMANDS(
        "Slow commands", "duration_us", "time duration_us user client name command", "slowlog|get"),
    USERS("Users", "cpu_us", "user commands cpu_us bytes_in bytes_out errors"),
    HOTKEYS("Hot keys", "calls", "calls cpu_us db key", "hotkeys|get"),
    BIGKEYS("Largest keys", "bytes", "bytes type db key", "keys.tree", "scan", "pttl"),

    /** What is missing from the other sections, and why. */
    NOTES("Notes", "", "note");

    private final String title;
    private final String rank;
    private final List<String> columns;

    /** The commands that show the same data. The user must be allowed to run them. */
    final List<String> needs;

    Section(String title, String rank, String columns, String... needs) {
      this.title = title;
      this.rank = rank;
      this.columns = List.of((NODE + " " + columns).split(" "));
      this.needs = List.of(needs);
    }
  }

  private final Map<Section, List<Map<String, Object>>> tables = new EnumMap<>(Section.class);
  private final int count;

  /**
   * @param count the most rows of a section
   */
  SlowReport(Collection<Section> sections, int count) {
    this.count = count;
    sections.forEach(section -> tables.put(section, new ArrayList<>()));
    tables.put(Section.NOTES, new ArrayList<>());
  }

  /** Adds a row of this node, with a value for each of the section's columns. */
  void add(Section section, Object... values) {
    Map<String, Object> row = new HashMap<>();
    for (int i = 0; i < values.length; i++) {
      row.put(section.columns.get(i + 1), values[i]);
    }
    requireNonNull(tables.get(section)).add(row);
  }

  void note(String node, String text) {
    requireNonNull(tables.get(Section.NOTES)).add(Map.of(NODE, node, "note", text));
  }

  /** Adds what a node has written with {@link #writeRows}. */
  void addAll(String node, @Nullable Object reply) {
    Map<String, Object> sections = NodeReplies.fields(reply);
    tables.forEach(
        (section, rows) -> {
          for (Object each : (List<?>) sections.getOrDefault(nameOf(section), List.of())) {
            Map<String, Object> row = NodeReplies.fields(each);
            row.replaceAll(
                (name, value) -> value instanceof byte[] text ? Bytes.string(text) : value);
            row.put(NODE, node);
            rows.add(row);
          }
        });
  }

  private static String nameOf(Section section) {
    return Bytes.lower(section.name());
  }

  private List<Map<String, Object>> top(Section section) {
    Comparator<Map<String, Object>> order =
        Comparator.comparingLong(row -> (Long) row.getOrDefault(section.rank, 0L));
    return requireNonNull(tables.get(section)).stream()
        .sorted(order.reversed())
        .limit(section == Section.NOTES ? Long.MAX_VALUE : count)
        .toList();
  }

  /** Writes a map from each section to its rows, each of which is a map. */
  void writeRows(RespWriter out) {
    out.map(tables.size());
    for (Section section : tables.keySet()) {
      List<Map<String, Object>> rows = top(section);
      out.bulk(nameOf(section));
      out.array(rows.size());
      for (Map<String, Object> row : rows) {
        out.map(section.columns.size());
        for (String column : section.columns) {
          out.bulk(column);
          Object value = row.getOrDefault(column, "");
          if (value instanceof Long number) {
            out.integer(number);
          } else {
            out.bulk(value.toString());
          }
        }
      }
    }
  }

  /** Writes the tables as text. A column without any value is left out. */
  void writeText(RespWriter out) {
    StringBuilder text = new StringBuilder();
    for (Section section : tables.keySet()) {
      List<Map<String, Object>> rows = top(section);
      if (section != Section.NOTES || !rows.isEmpty()) {
        text.append(text.isEmpty() ? "# " : "\n# ").append(section.title).append('\n');
        text.append(rows.isEmpty() ? "none\n" : table(section, rows));
      }
    }
    out.verbatim("txt", Bytes.of(text.toString()));
  }

  private static String table(Section section, List<Map<String, Object>> rows) {
    List<StringBuilder> lines = new ArrayList<>();
    for (int i = 0; i <= rows.size(); i++) {
      lines.add(new StringBuilder());
    }
    for (String column : section.columns) {
      List<String> cells = new ArrayList<>();
      rows.forEach(row -> cells.add(cell(column, row.getOrDefault(column, ""))));
      if (!cells.stream().allMatch(String::isEmpty)) {
        cells.addFirst(column.replace("_us", ""));
        int width = cells.stream().mapToInt(String::length).max().orElseThrow();
        for (int i = 0; i < cells.size(); i++) {
          lines.get(i).append(cells.get(i)).repeat(' ', width - cells.get(i).length() + 2);
        }
      }
    }
    StringBuilder text = new StringBuilder();
    lines.forEach(line -> text.append(line.toString().stripTrailing()).append('\n'));
    return text.toString();
  }

  private static String cell(String column, Object value) {
    if (!(value instanceof Long number)) {
      String text = Printable.abbreviate(value.toString(), CELL_MAX);
      return PLAIN.matcher(text).matches() ? text : QuotedWords.quote(text);
    } else if (column.equals("time")) {
      return Instant.ofEpochSecond(number).toString();
    } else if (column.endsWith("_us")) {
      return String.format(Locale.ROOT, "%.1f ms", number / 1e3);
    }
    return column.startsWith("bytes") ? MemoryStats.human(number) : number.toString();
  }
}
