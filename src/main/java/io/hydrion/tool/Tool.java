package io.hydrion.tool;

import static java.util.Objects.requireNonNull;

import java.io.PrintStream;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** A subcommand; its options are annotated fields. */
public abstract class Tool implements Callable<Integer> {
  protected final PrintStream out;

  @Spec private @Nullable CommandSpec spec;

  protected Tool(PrintStream out) {
    this.out = out;
  }

  public final PrintStream out() {
    return out;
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

  protected final CommandSpec spec() {
    return requireNonNull(spec);
  }

  /** What is wrong with the options; null: nothing. */
  protected @Nullable String validate() {
    return null;
  }

  /** Does what the options say, and returns the exit status. */
  protected abstract int run();
}
