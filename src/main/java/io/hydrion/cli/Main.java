package io.hydrion.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.hydrion.util.Version;
import java.io.PrintStream;
import java.io.PrintWriter;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.ScopeType;

/** The program that the launcher starts. */
@Command(name = "hydrion", scope = ScopeType.INHERIT, exitCodeOnInvalidInput = 1)
public final class Main {
  @Option(
      names = {"-h", "--help"},
      usageHelp = true,
      scope = ScopeType.INHERIT,
      description = "shows this")
  private boolean isHelp;

  @Option(
      names = {"-v", "--version"},
      versionHelp = true,
      scope = ScopeType.INHERIT,
      description = "shows the version")
  private boolean isVersion;

  private Main() {}

  public static void main(String[] args) {
    CommandLine line =
        commandLine(
            System.out,
            new Serve(System.out, System.err, System.in),
            new CheckConfig(System.out, System.getenv()),
            new CheckRdb(System.out),
            new CheckLog(System.out, System.in),
            new Stress(System.out),
            new ClusterAdmin(System.out));
    // Directives look like options, and their values like anything.
    requireNonNull(line.getSubcommands().get("server"))
        .setUnmatchedOptionsArePositionalParams(true)
        .setPosixClusteredShortOptionsAllowed(false)
        .setEndOfOptionsDelimiter("\0");
    System.exit(line.execute(args.length == 0 ? new String[] {"--help"} : args));
  }

  static CommandLine commandLine(PrintStream out, Tool... tools) {
    CommandLine line = new CommandLine(new Main());
    line.getCommandSpec()
        .version("Hydrion server v=" + Version.text() + " java=" + Runtime.version() + " bits=64");
    for (Tool tool : tools) {
      line.addSubcommand(tool);
    }
    PrintWriter writer = new PrintWriter(out, true, UTF_8);
    return line.setExpandAtFiles(false).setOut(writer).setErr(writer);
  }
}
