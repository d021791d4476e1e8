package io.hydrion.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static picocli.CommandLine.Model.UsageMessageSpec.SECTION_KEY_COMMAND_LIST;

import io.hydrion.config.ConfigException;
import io.hydrion.config.DirectiveManual;
import io.hydrion.module.event.tool.Stress;
import io.hydrion.module.table.tool.GpuTool;
import io.hydrion.module.table.tool.TableTool;
import io.hydrion.tool.Tool;
import io.hydrion.util.Version;
import io.hydrion.util.text.Spelling;
import io.netty.util.internal.logging.InternalLoggerFactory;
import io.netty.util.internal.logging.JdkLoggerFactory;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.UnmatchedArgumentException;

/** The entry point that the {@code hydrion} launcher script starts. */
@Command(name = "hydrion", scope = ScopeType.INHERIT, exitCodeOnInvalidInput = 1)
@SuppressWarnings("UnusedVariable") // picocli reads the option fields by reflection
public final class Main {
  /*
   * `hydrion server` starts without picocli, which would add 0.17 s of CPU to a start of 0.88 s.
   */

  @Option(names = "--help", usageHelp = true, scope = ScopeType.INHERIT, description = "shows this")
  private boolean isHelp;

  @Option(
      names = {"-v", "--version"},
      versionHelp = true,
      scope = ScopeType.INHERIT,
      description = "shows the version")
  private boolean isVersion;

  /** The help text of a command that the launcher script runs itself. */
  @Command(
      name = "build",
      description = {
        "Builds the jars of this checkout, and starts no server.",
        "Except on Windows, it also prepares the start-up cache. 'build cluster' adds the cache for"
            + " the nodes of a cluster, and 'build gpu' builds the library that a GPU needs."
      })
  private static final class Build {}

  private Main() {}

  public static void main(String[] args) {
    List<String> words = withHelpAsOption(List.of(args));
    String problem = ProcessArguments.check(words, System.getenv(), ProcessArguments.charset());
    if (problem != null) {
      System.err.println(problem);
      System.exit(1);
    }
    Locale.setDefault(Locale.US); // for libraries, such as the dates of Log4j
    List<String> options = words.subList(1, words.size());
    // The launcher script uses the hidden "train" command to build the JVM's startup cache.
    if (words.getFirst().equals("train") && options.size() == 2) {
      System.exit(Training.run(System.out, Path.of(options.get(1)), options.get(0).equals("node")));
    }
    if (Boolean.getBoolean("hydrion.dev")) { // the launcher has acted on --dev
      options = options.stream().filter(option -> !option.equals("--dev")).toList();
    }
    if (words.getFirst().equals("serve")) {
      options = Serve.optionsOfServe(options, System.getenv());
    }
    Serve serve = new Serve(System.out, System.err, System.in, options, System.getenv());
    // Bypass picocli when starting a server, because loading it takes 0.2 s. Server options are
    // directives, which Config parses.
    if (List.of("server", "serve").contains(words.getFirst())
        && words.stream().noneMatch(List.of("-h", "--help", "-v", "--version")::contains)) {
      System.exit(serve.run());
    }
    try {
      System.exit(runTool(serve, words));
    } catch (ConfigException e) { // the file with the tools' default password is unusable
      System.err.println(e.getMessage());
      System.exit(1);
    }
  }

  /** Reading the options of all tools, or starting Log4j, would take longer than most commands. */
  private static int runTool(Serve serve, List<String> words) {
    String name = words.getFirst();
    if (!List.of("demo", "stress").contains(name)) { // their servers and clients write a log
      InternalLoggerFactory.setDefaultFactory(JdkLoggerFactory.INSTANCE);
    }
    Tool[] tools = tools(serve);
    for (Tool tool : tools) {
      if (name(tool).equals(name) && !(tool instanceof Serve || tool instanceof Completion)) {
        return execute(commandLine(tool.out(), tool), words);
      }
    }
    return execute(fullCommandLine(tools), words);
  }

  private static String name(Tool tool) {
    return tool.getClass().getAnnotation(Command.class).name();
  }

  /**
   * Turns {@code help} or no arguments into {@code --help}, and {@code help TOOL} into its help.
   */
  private static List<String> withHelpAsOption(List<String> words) {
    if (!words.isEmpty() && !words.getFirst().equals("help")) {
      return words;
    }
    boolean namesTool = words.size() > 1 && !words.get(1).startsWith("-");
    return namesTool ? List.of(words.get(1), "--help") : List.of("--help");
  }

  /** Returns the picocli command line with all tools, for generating their help text. */
  public static CommandLine commandLine() {
    return fullCommandLine(
        tools(new Serve(System.out, System.err, System.in, List.of(), Map.of())));
  }

  private static Tool[] tools(Serve serve) {
    PrintStream out = System.out;
    return new Tool[] {
      serve,
      new Demo(out),
      new ShellTool(out, System.err, System.in),
      new TableTool(out, System.err, System.in),
      new CheckConfig(out, System.getenv()),
      new CheckRdb(out),
      new CheckLog(out, System.in),
      new GpuTool(out),
      new Keygen(out),
      new Decrypt(out),
      new Stress(out),
      new BackupTool(out),
      new RestoreTool(out),
      new ImportTool(out, System.in),
      new ClusterAdmin(out),
      new Completion(out)
    };
  }

  private static CommandLine fullCommandLine(Tool[] tools) {
    CommandLine line = commandLine(System.out, tools);
    CommandLine server = requireNonNull(line.getSubcommands().get("server"));
    server.getHelpSectionMap().put(SECTION_KEY_COMMAND_LIST, help -> DirectiveManual.help());
    if (Boolean.getBoolean("hydrion.checkout")) {
      line.addSubcommand(new Build());
    }
    return line;
  }

  /** Runs one tool with these arguments, and returns the exit status. */
  public static int run(Tool tool, List<String> args) {
    Stream<String> name = Stream.of(name(tool));
    return execute(commandLine(tool.out(), tool), Stream.concat(name, args.stream()).toList());
  }

  /**
   * Executes the command line. As in redis-cli, {@code -h} specifies a host, except that it means
   * {@code --help} when it is the only option.
   */
  private static int execute(CommandLine line, List<String> words) {
    String[] args = words.toArray(String[]::new);
    if (args.length <= 2 && words.getLast().equals("-h")) {
      args[args.length - 1] = "--help";
    }
    return line.execute(args);
  }

  /** Prints what is wrong with the arguments, and what was probably meant or else the usage. */
  private static int explain(ParameterException problem) {
    CommandLine line = problem.getCommandLine();
    String suggestion = "";
    if (problem instanceof UnmatchedArgumentException unknown) {
      String word = unknown.getUnmatched().getFirst().split("=", 2)[0];
      Set<String> names =
          word.startsWith("-")
              ? line.getCommandSpec().optionsMap().keySet()
              : line.getSubcommands().keySet();
      suggestion = Spelling.suggestion(word, names);
    }
    line.getErr().println(problem.getMessage() + suggestion);
    if (suggestion.isEmpty()) {
      line.usage(line.getErr());
    }
    return line.getCommandSpec().exitCodeOnInvalidInput();
  }

  private static CommandLine commandLine(PrintStream out, Tool... tools) {
    CommandLine line = new CommandLine(new Main());
    line.getCommandSpec()
        .version(
            "Hydrion server v=%s commit=%s java=%s bits=64"
                .formatted(Version.text(), Version.commit(), Runtime.version()));
    for (Tool tool : tools) {
      // Stop parsing options at the Redis command, whose arguments may begin with a minus sign.
      line.addSubcommand(new CommandLine(tool).setStopAtPositional(tool instanceof ShellTool));
    }
    PrintWriter writer = new PrintWriter(out, true, UTF_8);
    return line.setCaseInsensitiveEnumValuesAllowed(true)
        .setExpandAtFiles(false)
        .setParameterExceptionHandler((problem, args) -> explain(problem))
        .setOut(writer)
        .setErr(writer);
  }
}
