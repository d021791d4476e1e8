package io.hydrion.cli;

import io.hydrion.tool.Tool;
import java.io.PrintStream;
import picocli.AutoComplete;
import picocli.CommandLine.Command;

/** Prints the bash and zsh completion script for all command-line tools. */
@Command(
    name = "completion",
    description = "Prints the completion for bash and zsh: source <(hydrion completion)")
final class Completion extends Tool {
  Completion(PrintStream out) {
    super(out);
  }

  @Override
  protected int run() {
    out.print(AutoComplete.bash("hydrion", spec().root().commandLine()));
    return 0;
  }
}
