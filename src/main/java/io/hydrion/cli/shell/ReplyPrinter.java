package io.hydrion.cli.shell;

import static io.hydrion.tool.ShellSession.word;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import io.hydrion.util.text.QuotedWords;
import java.io.BufferedOutputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.jline.utils.AttributedString;

/**
 * Prints replies as redis-cli does. In raw mode, each value's bytes are printed on one line. In
 * readable mode, terminal control characters are escaped and query results are shown as tables.
 */
public final class ReplyPrinter {
  /** The maximum column width in a result table. Longer cells do not widen their column. */
  private static final int WIDTH_MAX = 60;

  private static final Pattern REPORT =
      Pattern.compile(
          "(INFO|INFO\\.SLOW|LOLWUT|TABLE\\.EXPLAIN) .*|(CLIENT|CLUSTER)"
              + " (INFO|LIST|NODES|MOVES|PROBLEMS)|(MEMORY|LATENCY) (DOCTOR|GRAPH|MALLOC-STATS)");
  private static final Pattern QUERY = Pattern.compile("TABLE\\.((QUERY|SQL)(_RO)?|CURSOR)");
  private static final Pattern NUMERIC = Pattern.compile("([IF]\\d|DECIMAL|NUMERIC).*");
  private static final Pattern UNPRINTABLE = Pattern.compile("[\\p{C}\\p{Zl}\\p{Zp}\\x{fffd}]");

  /** The output format for replies. */
  public enum Style {
    READABLE,
    RAW,
    /** One line for each reply, with quoted strings and flattened arrays. */
    CSV
  }

  private final PrintStream destination;
  private final PrintStream out;
  private final PrintStream err;
  private final Style style;

  public ReplyPrinter(PrintStream out, PrintStream err, Style style) {
    destination = out;
    this.out = new PrintStream(new BufferedOutputStream(out), false, UTF_8);
    this.err = err;
    this.style = style;
  }

  /** Whether the output is still being read; false after a write error such as a broken pipe. */
  boolean isRead() {
    return !destination.checkError();
  }

  void error(String message) {
    err.println("(error) " + Printable.line(message));
  }

  void line(String text) {
    out.println(Printable.line(text));
    out.flush();
  }

  /** Prints the reply to a command. */
  public void print(List<String> command, Object reply) {
    if (style == Style.CSV) {
      csv(reply);
      out.println();
    } else if (reply instanceof ReplyError error) {
      error(error.message());
    } else if (style == Style.RAW) {
      raw(reply);
    } else if (reply instanceof byte[] text
        && REPORT.matcher(word(command, 0) + " " + word(command, 1)).matches()) {
      new String(text, UTF_8).lines().map(Printable::line).forEach(out::println);
    } else if (!(asksForRows(command) && reply instanceof List<?> parts && table(parts))) {
      nested(reply, 0);
    }
    out.flush();
  }

  private void csv(Object reply) {
    switch (reply) {
      case List<?> items -> {
        for (int i = 0; i < items.size(); i++) {
          out.print(i == 0 ? "" : ",");
          csv(items.get(i));
        }
      }
      case byte[] bytes -> out.print(QuotedWords.quote(Bytes.string(bytes)));
      case String line -> csv(Bytes.utf8(line));
      case Long number -> out.print(number);
      case ReplyError error -> {
        out.print("ERROR,");
        csv(error.message());
      }
      default -> out.print("NULL");
    }
  }

  private void raw(Object reply) {
    switch (reply) {
      case List<?> items when !items.isEmpty() -> items.forEach(this::raw);
      case byte[] bytes -> {
        out.writeBytes(bytes);
        out.println();
      }
      case String line -> out.println(line);
      case Long number -> out.println(number);
      case ReplyError error -> out.println(error.message());
      default -> out.println();
    }
  }

  private void nested(Object reply, int indent) {
    switch (reply) {
      case List<?> items when items.isEmpty() -> out.println("(empty array)");
      case List<?> items -> {
        int width = Integer.toString(items.size()).length();
        for (int i = 0; i < items.size(); i++) {
          String number = Integer.toString(i + 1);
          out.print(" ".repeat((i == 0 ? 0 : indent) + width - number.length()) + number + ") ");
          nested(items.get(i), indent + width + 2);
        }
      }
      case byte[] bytes -> out.println(quoted(bytes));
      case String line -> out.println(Printable.line(line));
      case Long number -> out.println("(integer) " + number);
      case ReplyError error -> out.println("(error) " + Printable.line(error.message()));
      default -> out.println("(nil)");
    }
  }

  /** Quotes a value so that it can be typed at the prompt. Printable UTF-8 is not escaped. */
  private static String quoted(byte[] bytes) {
    String text = new String(bytes, UTF_8);
    return UNPRINTABLE.matcher(text).find()
        ? QuotedWords.quote(Bytes.string(bytes))
        : '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
  }

  private static boolean asksForRows(List<String> command) {
    return QUERY.matcher(word(command, 0)).matches()
        && IntStream.range(1, command.size())
            .noneMatch(
                i -> word(command, i).equals("FORMAT") && word(command, i + 1).equals("COLUMNS"));
  }

  /**
   * Prints a query result (column names, types, rows and an optional cursor) as a table. Returns
   * false if the reply has a different structure.
   */
  private boolean table(List<?> parts) {
    if (parts.size() == 2
        && parts.get(0) instanceof List<?> page
        && page.size() == 3
        && parts.get(1) instanceof Long cursor
        && table(page)) {
      out.println("cursor " + cursor);
      return true;
    }
    if (!(parts.size() == 3
        && parts.get(0) instanceof List<?> names
        && parts.get(1) instanceof List<?> types
        && parts.get(2) instanceof List<?> rows
        && isRow(names, names.size())
        && isRow(types, names.size())
        && rows.stream().allMatch(row -> isRow(row, names.size())))) {
      return false;
    }
    int[] widths = new int[names.size()];
    widen(widths, names);
    rows.forEach(row -> widen(widths, (List<?>) row));
    rule(widths, "┌", "┬", "┐");
    row(widths, types, names);
    rule(widths, "├", "┼", "┤");
    rows.forEach(row -> row(widths, types, (List<?>) row));
    rule(widths, "└", "┴", "┘");
    out.println(rows.size() == 1 ? "1 row" : rows.size() + " rows");
    return true;
  }

  private static boolean isRow(Object row, int size) {
    return row instanceof List<?> cells
        && cells.size() == size
        && cells.stream().noneMatch(cell -> cell instanceof List || cell instanceof ReplyError);
  }

  private static void widen(int[] widths, List<?> row) {
    for (int i = 0; i < widths.length; i++) {
      widths[i] = Math.clamp(width(cell(row.get(i))), widths[i], WIDTH_MAX);
    }
  }

  private void rule(int[] widths, String left, String between, String right) {
    for (int i = 0; i < widths.length; i++) {
      out.print((i == 0 ? left : between) + "─".repeat(widths[i] + 2));
    }
    out.println(right);
  }

  private void row(int[] widths, List<?> types, List<?> row) {
    for (int i = 0; i < widths.length; i++) {
      String cell = cell(row.get(i));
      String padding = " ".repeat(Math.max(0, widths[i] - width(cell)));
      boolean isNumber = NUMERIC.matcher(cell(types.get(i))).matches();
      out.print("│ " + (isNumber ? padding + cell : cell + padding) + " ");
    }
    out.println("│");
  }

  private static String cell(Object value) {
    return switch (value) {
      case byte[] bytes -> {
        String text = new String(bytes, UTF_8);
        yield UNPRINTABLE.matcher(text).find() ? quoted(bytes) : text;
      }
      case String line -> cell(Bytes.utf8(line));
      case Long number -> number.toString();
      default -> "NULL";
    };
  }

  private static int width(String text) {
    return new AttributedString(text).columnLength();
  }
}
