package io.hydrion.cli;

import io.hydrion.util.Version;
import java.io.PrintStream;
import java.util.function.IntSupplier;

/** Handles the common options of the programs in this package. */
final class Usage {
  private Usage() {}

  /**
   * Handles the usual options or runs the program's task, and returns the exit status.
   *
   * @param argument empty when there is none, or more than one
   * @param task handles an argument that is none of the usual options
   */
  static int run(PrintStream out, String usage, String program, String argument, IntSupplier task) {
    int status =
        switch (argument) {
          case "" -> {
            out.print(usage);
            yield 1;
          }
          case "-h", "--help" -> {
            out.print(usage);
            yield 0;
          }
          case "-v", "--version" -> {
            out.print("hydrion " + program + " " + Version.text() + "\n");
            yield 0;
          }
          default -> task.getAsInt();
        };
    out.flush();
    return status;
  }
}
