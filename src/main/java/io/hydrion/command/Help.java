package io.hydrion.command;

import io.hydrion.execution.CommandHandler;
import io.hydrion.protocol.RespWriter;

/** The replies of the HELP subcommands. */
public final class Help {
  private Help() {}

  /** A handler that does {@link #reply}. */
  public static CommandHandler of(String container, String lines) {
    return (request, out) -> reply(out, container, lines);
  }

  /**
   * Replies with the subcommands of a container.
   *
   * @param lines each subcommand's syntax, followed by a description indented by four spaces; HELP
   *     itself is added
   */
  public static void reply(RespWriter out, String container, String lines) {
    String[] all = lines.stripTrailing().split("\n");
    out.array(all.length + 3L);
    out.simple(container + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
    for (String line : all) {
      out.simple(line);
    }
    out.simple("HELP");
    out.simple("    Shows this text.");
  }
}
