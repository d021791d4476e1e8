package io.hydrion.reference;

import static picocli.CommandLine.Model.UsageMessageSpec.SECTION_KEY_COMMAND_LIST;

import io.hydrion.cli.Main;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Help.Ansi;

/** Generates the reference page with the help text of each command-line tool. */
final class ToolsPage {
  private static final int WIDTH = 100;

  private ToolsPage() {}

  static String page() {
    List<CommandLine> tools =
        Main.commandLine().getSubcommands().values().stream().distinct().toList();
    Page page =
        new Page("Tools", "the tools' own help")
            .paragraph(
                """
                `hydrion TOOL --help` prints what stands here. All tools that connect to a server take the same options:
                ```
                hydrion backup today -h cache.example.com -p 6380 --user admin --tls --cacert ca.pem
                ```
                Other users of a machine can see `-a PASSWORD`, so prefer the variable `HYDRION_REQUIREPASS`.
                The options of `hydrion server` are the [directives](configuration.md).
                """)
            .table("tool", "what it does");
    for (CommandLine tool : tools) {
      String first = tool.getCommandSpec().usageMessage().description()[0];
      page.row(Page.link(title(tool), ""), first.split("(?<=\\.) ", 2)[0].replace("<", "\\<"));
    }
    for (CommandLine tool : tools) {
      // Omits the list of the server's directives.
      tool.getHelpSectionMap().remove(SECTION_KEY_COMMAND_LIST);
      page.heading(2, title(tool))
          .code("", tool.setUsageHelpWidth(WIDTH).getUsageMessage(Ansi.OFF));
    }
    return page.toString();
  }

  private static String title(CommandLine tool) {
    return "hydrion " + tool.getCommandName();
  }
}
