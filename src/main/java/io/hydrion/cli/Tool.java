package io.hydrion.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.hydrion.util.Version;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** A subcommand other than {@code server}; its options are annotated fields. */
abstract class Tool implements Callable<Integer> {
  final PrintStream out;

  @Spec private @Nullable CommandSpec spec;

  @Option(
      names = {"-h", "--help"},
      usageHelp = true,
      order = 1,
      description = "shows this")
  private boolean isHelp;

  @Option(
      names = {"-v", "--version"},
      versionHelp = true,
      order = 2,
      description = "shows the version")
  private boolean isVersion;

  Tool(PrintStream out) {
    this.out = out;
  }

  /** Runs the tool with these arguments, and returns the exit status. */
  public final int run(List<String> args) {
    CommandLine line = new CommandLine(this).setExpandAtFiles(false);
    line.getCommandSpec()
        .version(line.getCommandName() + " " + Version.text())
        .exitCodeOnInvalidInput(1);
    PrintWriter writer = new PrintWriter(out, true, UTF_8);
    return line.setOut(writer).setErr(writer).execute(args.toArray(String[]::new));
  }

  @Override
  public final Integer call() {
    String mistake = validate();
    if (mistake != null) {
      throw new CommandLine.ParameterException(requireNonNull(spec).commandLine(), mistake);
    }
    int status = run();
    out.flush();
    return status;
  }

  /** What is wrong with the options; null: nothing. */
  @Nullable String validate() {
    return null;
  }

  /** Does what the options say, and returns the exit status. */
  abstract int run();
}
