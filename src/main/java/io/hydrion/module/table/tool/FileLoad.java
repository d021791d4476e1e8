package io.hydrion.module.table.tool;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.format.ByteSource;
import io.hydrion.module.table.format.CsvOptions;
import io.hydrion.module.table.format.LoadOptions;
import io.hydrion.module.table.tool.TableUpload.Mode;
import io.hydrion.tool.ConnectionOptions;
import io.hydrion.tool.ShellSession;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.text.Printable;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One run of {@code hydrion table load}.
 *
 * @param file {@code -} for standard input
 * @param key null for the file's name without its extension
 * @param options may throw {@link TableException}
 */
public record FileLoad(
    ConnectionOptions server,
    String database,
    Path file,
    @Nullable String key,
    Mode mode,
    Supplier<LoadOptions> options) {
  static final String DEFAULT_DATABASE = "0";
  static final Path STANDARD_INPUT = Path.of("-");

  private static final LoadOptions INFERRED =
      new LoadOptions(null, null, CsvOptions.NONE, Map.of(), LoadOptions.Syntax.TOOL);

  /**
   * Reads the usual command lines, which have no options but {@code -h}, {@code -p}, {@code
   * --append} and {@code --replace}. {@link TableTool} reads all, but needs picocli, whose classes
   * are too old for the JVM's startup cache: loading them takes as long as loading 2 million rows.
   *
   * @param words all arguments of {@code hydrion}
   * @return null for any other command line, also an invalid one
   */
  public static @Nullable FileLoad tryParse(List<String> words) {
    if (!words.getFirst().equals("table")) {
      return null;
    }
    ConnectionOptions server = new ConnectionOptions();
    Mode mode = Mode.CREATE;
    List<String> operands = new ArrayList<>();
    Set<String> given = new HashSet<>();
    for (int i = 1; i < words.size(); i++) {
      String word = words.get(i);
      String next = i + 1 < words.size() ? words.get(i + 1) : "-";
      if (!word.startsWith("-")) {
        operands.add(word);
      } else if (word.equals("-h") && given.add(word) && !next.startsWith("-")) {
        server.host = words.get(++i);
      } else if (word.equals("-p") && given.add(word) && next.matches("[1-9]\\d{0,4}")) {
        server.port = Integer.parseInt(words.get(++i));
      } else if (mode == Mode.CREATE && (word.equals("--append") || word.equals("--replace"))) {
        mode = word.equals("--append") ? Mode.APPEND : Mode.REPLACE;
      } else {
        return null;
      }
    }
    int count = operands.size();
    if (count < 2
        || count > 3
        || !operands.getFirst().equals("load")
        || server.validate() != null) {
      return null;
    }
    try {
      String key = count == 3 ? operands.getLast() : null;
      return new FileLoad(
          server, DEFAULT_DATABASE, Path.of(operands.get(1)), key, mode, () -> INFERRED);
    } catch (InvalidPathException e) {
      return null;
    }
  }

  /** Loads the file, prints the result, and returns the exit status. */
  public int run(PrintStream out, PrintStream err, InputStream in) {
    String name =
        key != null
            ? key
            : String.valueOf(file.getFileName()).replaceFirst("(?<=.)\\.[^.]*(\\.gz)?$", "");
    try (ShellSession session = server.open(database);
        LocalFiles files = new LocalFiles(err)) {
      TableUpload upload = new TableUpload(session, name, files);
      // A file is read more than once, so a pipe is first copied.
      ByteSource source =
          file.equals(STANDARD_INPUT)
              ? files.copy(in)
              : Files.isRegularFile(file)
                  ? files.open(file)
                  : files.copy(Files.newInputStream(file));
      for (Column column : upload.run(source, options.get(), mode).columns()) {
        // printf would write each space by itself.
        out.println(String.format("%-30s %s", Printable.line(column.name()), column.type()));
      }
      out.println(upload.rows() + " rows loaded into " + name);
      upload.notes().forEach(note -> out.println(Printable.line(note)));
      return 0;
    } catch (IOException e) {
      err.println(OsErrors.textWithFile(e));
    } catch (UncheckedIOException e) {
      err.println(OsErrors.textWithFile(Objects.requireNonNull(e.getCause())));
    } catch (TableException | NoMemoryException e) {
      err.println(Printable.line(String.valueOf(e.getMessage())));
    }
    return 1;
  }
}
