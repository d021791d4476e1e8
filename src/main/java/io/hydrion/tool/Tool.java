package io.hydrion.tool;

import static java.util.Objects.requireNonNull;

import java.io.InterruptedIOException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/**
 * The base class of the {@code hydrion} subcommands. Options are declared as fields with picocli
 * annotations.
 */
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

  /** Returns an error message if the options are invalid, or null. */
  protected @Nullable String validate() {
    return null;
  }

  public static void sleep(long millis) throws InterruptedIOException {
    sleep(Duration.ofMillis(millis));
  }

  /** Sleeps, and reports an interruption as a tool's connection does. */
  public static void sleep(Duration time) throws InterruptedIOException {
    try {
      Thread.sleep(time);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    }
  }

  /** Runs the tool and returns its exit status. */
  protected abstract int run();
}
