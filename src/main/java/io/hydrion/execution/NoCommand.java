package io.hydrion.execution;

import io.hydrion.commandspec.CommandSpec;

/** The row used where there is no command: expiry and eviction change keys on their own. */
public final class NoCommand {
  public static final CommandSpec COMMAND =
      CommandDefinition.row("(none)", -1, "server", "1.0.0", 0, "")
          .summary("Represents changes that the server makes by itself.")
          .run((request, out) -> {})
          .command();

  private NoCommand() {}
}
