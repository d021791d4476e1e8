package io.hydrion.cli;

import java.io.PrintStream;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Option;

/** A program whose options are annotated fields. */
public abstract class OptionsProgram {
  final PrintStream out;

  @Option(
      names = {"-h", "--help"},
      usageHelp = true,
      order = 1, // after those of the program
      description = "shows this")
  private boolean isHelp;

  OptionsProgram(PrintStream out) {
    this.out = out;
  }

  /** Runs the program with these arguments, and returns the exit status. */
  public final int run(List<String> args) {
    CommandLine line = new CommandLine(this);
    try {
      line.parseArgs(args.toArray(String[]::new));
      String mistake = isHelp ? null : validate();
      if (mistake != null) {
        throw new CommandLine.ParameterException(line, mistake);
      }
    } catch (CommandLine.ParameterException e) {
      out.println(e.getMessage());
      line.usage(out);
      return 1;
    }
    if (isHelp) {
      line.usage(out);
      return 0;
    }
    return run();
  }

  /** What is wrong with the options; null: nothing. */
  abstract @Nullable String validate();

  /** Does what the options say, and returns the exit status. */
  abstract int run();
}
