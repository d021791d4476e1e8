package io.hydrion.cli;

import io.hydrion.cli.shell.BulkPipe;
import io.hydrion.cli.shell.KeySurvey;
import io.hydrion.cli.shell.LatencyProbe;
import io.hydrion.cli.shell.Prompt;
import io.hydrion.cli.shell.ReplyPrinter;
import io.hydrion.cli.shell.ReplyPrinter.Style;
import io.hydrion.cli.shell.Shell;
import io.hydrion.tool.ConnectionOptions;
import io.hydrion.tool.ShellSession;
import io.hydrion.tool.Tool;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code hydrion cli} command, which runs a {@link Shell}. */
@Command(
    name = "cli",
    sortOptions = false,
    description = {
      "Runs commands on a server: the one given, those on standard input, or those typed at a"
          + " prompt.",
      "It follows the redirects of a cluster. The exit status is 1 after an error."
    })
public final class ShellTool extends Tool {
  @Option(names = "-n", description = "a database's number or a store's name")
  private String database = "0";

  @Mixin private ConnectionOptions server = new ConnectionOptions();

  @Option(names = "-x", description = "read the last argument from standard input")
  private boolean readsArgument;

  @Option(
      names = "--raw",
      negatable = true,
      description = "print values as they are; default unless the output is a terminal")
  private @Nullable Boolean isRaw;

  @Option(names = "--csv", description = "print each reply as a line of comma-separated values")
  private boolean isCsv;

  @Option(
      names = "--pipe",
      description = "send standard input, as RESP or lines, without waiting for each reply")
  private boolean isPipe;

  @Option(
      names = "--pipe-timeout",
      paramLabel = "SECONDS",
      description = "the longest wait for a reply after the input; 0: no limit; default: 30")
  private int pipeTimeoutSeconds = 30;

  @Option(names = "--scan", description = "list the keys, with SCAN")
  private boolean listsKeys;

  @Option(names = "--bigkeys", description = "find the key with the most elements of each type")
  private boolean findsBigKeys;

  @Option(names = "--pattern", description = "the keys for --scan and --bigkeys; default: *")
  private @Nullable String pattern;

  @Option(names = "--count", description = "the COUNT of their SCAN; default: 100")
  private @Nullable Integer count;

  @Option(
      names = "--latency",
      description = "time PING: on a terminal until Ctrl-C, otherwise for a second")
  private boolean measuresLatency;

  @Option(
      names = "-i",
      paramLabel = "SECONDS",
      description = "the pause after each SCAN, or how long --latency measures")
  private @Nullable Double intervalSeconds;

  @Option(names = "-c", description = "no effect: redirects are always followed")
  private boolean unusedFollowsRedirects;

  @Option(names = "-e", description = "no effect: an error always gives the exit status 1")
  private boolean unusedReportsErrors;

  @Option(names = "--history", paramLabel = "FILE", description = "default: ~/.hydrion_history")
  private Path history = Path.of(System.getProperty("user.home"), ".hydrion_history");

  @Parameters(paramLabel = "WORD", description = "a command and its arguments")
  private List<String> command = new ArrayList<>();

  private final PrintStream err;
  private final InputStream in;

  public ShellTool(PrintStream out, PrintStream err, InputStream in) {
    super(out);
    this.err = err;
    this.in = in;
  }

  @Override
  protected @Nullable String validate() {
    // U+FFFD replaces invalid UTF-8.
    if (command.stream().anyMatch(word -> word.contains("\ufffd"))) {
      return "an argument is not UTF-8: pass it with -x, or quoted as \"\\xff\" on standard input";
    }
    boolean scans = listsKeys || findsBigKeys;
    if (Stream.of(listsKeys, findsBigKeys, measuresLatency, isPipe || !command.isEmpty())
            .filter(is -> is)
            .count()
        > 1) {
      return "give only one of --scan, --bigkeys, --latency, --pipe and a command";
    }
    if (!scans && (pattern != null || count != null)) {
      return "--pattern and --count need --scan or --bigkeys";
    }
    if (intervalSeconds != null && !((scans || measuresLatency) && intervalSeconds >= 0)) {
      return "-i needs --scan, --bigkeys or --latency, and must not be negative";
    }
    if (isPipe && !command.isEmpty()) {
      return "--pipe takes its commands from standard input";
    }
    if (pipeTimeoutSeconds < 0) {
      return "--pipe-timeout must not be negative";
    }
    return readsArgument && command.isEmpty() ? "-x needs a command" : server.validate();
  }

  @Override
  // Since Java 25, System.console() is null without a terminal.
  @SuppressWarnings("SystemConsoleNull")
  protected int run() {
    boolean isInteractive = System.console() != null;
    // The launcher script sets this property.
    boolean isWatched = isInteractive || Boolean.getBoolean("hydrion.terminal");
    ReplyPrinter printer = new ReplyPrinter(out, err, style(isWatched));
    try (ShellSession session = server.open(database)) {
      if (isPipe) {
        return new BulkPipe(session.connect(), printer, pipeTimeoutSeconds).run(in) ? 0 : 1;
      } else if (measuresLatency) {
        LatencyProbe.run(session.connect(), out, style(isWatched), interval(1));
        return 0;
      } else if (listsKeys || findsBigKeys) {
        scan(session, printer);
        return 0;
      }
      Shell shell = new Shell(session, printer);
      if (command.isEmpty() && isInteractive) {
        Prompt.run(shell, history);
        return 0;
      }
      List<String> words = new ArrayList<>(command.stream().map(ShellSession::bytes).toList());
      if (readsArgument) {
        words.add(Bytes.string(in.readAllBytes()));
      }
      return (words.isEmpty() ? shell.runLines(in) : shell.run(words)) == Shell.Outcome.DONE
          ? 0
          : 1;
    } catch (IOException e) {
      err.println(OsErrors.textWithFile(e));
      return 1;
    }
  }

  private void scan(ShellSession session, ReplyPrinter printer) throws IOException {
    KeySurvey scan =
        new KeySurvey(
            session.connect(),
            printer,
            ShellSession.bytes(Objects.requireNonNullElse(pattern, "*")),
            Objects.requireNonNullElse(count, 100),
            interval(0));
    if (listsKeys) {
      scan.printKeys();
    } else {
      scan.printBiggest();
    }
  }

  private Duration interval(double defaultSeconds) {
    return Duration.ofNanos(
        (long) (1e9 * Objects.requireNonNullElse(intervalSeconds, defaultSeconds)));
  }

  private Style style(boolean isWatched) {
    if (isCsv) {
      return Style.CSV;
    }
    return Objects.requireNonNullElse(isRaw, !isWatched) ? Style.RAW : Style.READABLE;
  }
}
