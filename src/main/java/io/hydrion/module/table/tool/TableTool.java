package io.hydrion.module.table.tool;

import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.format.CsvOptions;
import io.hydrion.module.table.format.LoadOptions;
import io.hydrion.tool.ConnectionOptions;
import io.hydrion.tool.Tool;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Loads a file of any size into a table. */
@Command(
    name = "table",
    sortOptions = false,
    description = {
      "Loads a CSV, JSON Lines, Parquet or Arrow file of any size into a table.",
      "What the options leave open is inferred from the whole file."
    })
public final class TableTool extends Tool {
  private enum Action {
    LOAD
  }

  @Parameters(index = "0", paramLabel = "load", description = "the action")
  // This field is never read, because "load" is the only action that the command line accepts.
  @SuppressWarnings({"UnusedVariable", "FieldCanBeLocal"})
  private Action action = Action.LOAD;

  @Parameters(index = "1", paramLabel = "FILE", description = "- for standard input")
  private Path file = FileLoad.STANDARD_INPUT;

  @Parameters(
      index = "2",
      arity = "0..1",
      paramLabel = "KEY",
      description = "default: the file's name without its extension")
  private @Nullable String key;

  @Option(names = "--replace", description = "replace the rows of an existing table")
  private boolean replaces;

  @Option(names = "--append", description = "add to the rows of an existing table")
  private boolean appends;

  @Option(names = "--format", description = "csv, jsonl, parquet or arrow")
  private LoadOptions.@Nullable Format format;

  @Option(names = "--delimiter", description = "a character, or tab")
  private @Nullable String delimiter;

  @Option(names = "--quote", description = "a character, or none; default: \"")
  private @Nullable String quote;

  @Option(names = "--header", negatable = true, description = "the first line has the names")
  private @Nullable Boolean hasHeader;

  @Option(names = "--skip", paramLabel = "LINES", description = "lines before the table")
  private @Nullable Long skippedLines;

  @Option(names = "--null", paramLabel = "TEXT", description = "a text that means NULL")
  private List<String> nulls = new ArrayList<>();

  @Option(names = "--date-format", paramLabel = "PATTERN", description = "such as %%d/%%m/%%Y")
  private @Nullable String dateFormat;

  @Option(names = "--decimal", paramLabel = "MARK", description = "the decimal mark: . or ,")
  private @Nullable String decimalMark;

  @Option(names = "--encoding", description = "such as windows-1252; default: UTF-8")
  private @Nullable String encoding;

  @Option(names = "--pad", description = "fields that a line lacks at its end are NULL")
  private boolean pads;

  @Option(names = "--trim", description = "remove the spaces around values")
  private boolean trims;

  @Option(names = "--strict", description = "keep rows without values; only plain numbers")
  private boolean isStrict;

  @Option(names = "--type", paramLabel = "COLUMN=TYPE", description = "such as zip=TEXT")
  private Map<String, String> types = new LinkedHashMap<>();

  @Option(names = "-n", description = "a database's number or a store's name")
  private String database = FileLoad.DEFAULT_DATABASE;

  @Mixin private ConnectionOptions server = new ConnectionOptions();

  private final PrintStream err;
  private final InputStream in;

  public TableTool(PrintStream out, PrintStream err, InputStream in) {
    super(out);
    this.err = err;
    this.in = in;
  }

  @Override
  protected @Nullable String validate() {
    if (replaces && appends) {
      return "--replace and --append exclude each other";
    }
    return key == null && file.equals(FileLoad.STANDARD_INPUT)
        ? "standard input needs a KEY"
        : server.validate();
  }

  @Override
  protected int run() {
    return load().run(out, err, in);
  }

  FileLoad load() {
    TableUpload.Mode mode =
        replaces
            ? TableUpload.Mode.REPLACE
            : appends ? TableUpload.Mode.APPEND : TableUpload.Mode.CREATE;
    return new FileLoad(server, database, file, key, mode, this::options);
  }

  private LoadOptions options() {
    Map<String, Type> parsed = new LinkedHashMap<>();
    types.forEach((column, type) -> parsed.put(column, Type.parse(type)));
    Set<CsvOptions.Flag> flags = EnumSet.noneOf(CsvOptions.Flag.class);
    if (pads) {
      flags.add(CsvOptions.Flag.PAD);
    }
    if (trims) {
      flags.add(CsvOptions.Flag.TRIM);
    }
    if (isStrict) {
      flags.add(CsvOptions.Flag.STRICT);
    }
    return new LoadOptions(
        format,
        encoding == null ? null : LoadOptions.encoding(encoding),
        new CsvOptions(
            delimiter, quote, hasHeader, skippedLines, nulls, dateFormat, decimalMark, flags),
        parsed,
        LoadOptions.Syntax.TOOL);
  }
}
