package io.hydrion.command;

import io.hydrion.execution.Request;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.SyntaxParser;
import io.hydrion.util.Bytes;
import java.util.Comparator;
import java.util.Objects;

/** The HELP subcommands. */
public final class Help {
  private Help() {}

  /**
   * Handles the HELP subcommand of a container command, listing the syntax and summary of each
   * subcommand.
   */
  public static void subcommands(Request request, RespWriter out) {
    CommandSpec container = Objects.requireNonNull(request.command().parent());
    StringBuilder lines = new StringBuilder();
    container.subcommands().values().stream()
        .filter(each -> each != request.command() && !each.isSystem())
        .sorted(Comparator.comparing(CommandSpec::name))
        .forEach(
            each -> {
              String call = Bytes.upper(each.name()) + ' ' + SyntaxParser.plain(each.syntax());
              lines.append(call.strip()).append("\n    ").append(each.summary()).append('\n');
            });
    reply(out, Bytes.upper(container.name()), lines.toString());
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
