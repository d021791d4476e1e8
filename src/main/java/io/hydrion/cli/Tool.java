package io.hydrion.cli;

import static java.util.Objects.requireNonNull;

import java.io.PrintStream;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** A subcommand; its options are annotated fields. */
public abstract class Tool implements Callable<Integer> {
  final PrintStream out;

  @Spec private @Nullable CommandSpec spec;

  Tool(PrintStream out) {
    this.out = out;
  }

  /** Runs the tool with these arguments, and returns the exit status. */
  public final int run(List<String> args) {
    Stream<String> name = Stream.of(getClass().getAnnotation(Command.class).name());
    return Main.commandLine(out, this)
        .execute(Stream.concat(name, args.stream()).toArray(String[]::new));
  }

  @Override
  public final Integer call() {
    String problem = validate();
    if (problem != null) {
      throw new CommandLine.ParameterException(spec().commandLine(), problem);
    }
    int status = run();
    out.flush();
    return status;
  }

  final CommandSpec spec() {
    return requireNonNull(spec);
  }

  /** What is wrong with the options; null: nothing. */
  @Nullable String validate() {
    return null;
  }

  /** Does what the options say, and returns the exit status. */
  abstract int run();
}
