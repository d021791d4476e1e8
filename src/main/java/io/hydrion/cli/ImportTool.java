package io.hydrion.cli;

import io.hydrion.cli.backup.Deployment;
import io.hydrion.cli.backup.ExitHook;
import io.hydrion.cli.backup.LiveImport;
import io.hydrion.cli.backup.Progress;
import io.hydrion.cli.backup.SentinelOptions;
import io.hydrion.cli.backup.UserRules;
import io.hydrion.tool.ConnectionOptions;
import io.hydrion.tool.TlsOptions;
import io.hydrion.tool.Tool;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.text.Printable;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code hydrion import} command, which runs a {@link LiveImport}. */
@Command(
    name = "import",
    sortOptions = false,
    description =
        "Copies a running Redis, Valkey or Hydrion into an empty server, group or cluster, and"
            + " follows and compares its writes. It ends after Enter.")
public final class ImportTool extends Tool {
  private static final Pattern ADDRESS = Pattern.compile(".+:\\d{1,5}");

  @Option(
      names = "--from",
      paramLabel = "HOST:PORT",
      required = true,
      description = "any node or Sentinel of the source")
  private String from = "";

  @Option(names = "--from-user", paramLabel = "USER", description = "an ACL user of the source")
  private @Nullable String fromUser;

  @Option(
      names = "--from-password",
      paramLabel = "PASSWORD",
      description = "default: $REDISCLI_AUTH")
  private @Nullable String fromPassword = System.getenv("REDISCLI_AUTH");

  @Option(
      names = "--from-primary-name",
      paramLabel = "NAME",
      description = "which primary, if the Sentinel watches several")
  private @Nullable String fromPrimaryName;

  @Option(
      names = "--from-sentinel-password",
      paramLabel = "PASSWORD",
      description = "the Sentinel's password, if it has its own")
  private @Nullable String fromSentinelPassword;

  @Option(names = "--from-tls", description = "as --tls, for the source")
  private boolean fromTls;

  @Option(names = "--from-cacert", paramLabel = "FILE", description = "as --cacert")
  private @Nullable Path fromAuthority;

  @Option(names = "--from-cert", paramLabel = "FILE", description = "as --cert")
  private @Nullable Path fromCertificate;

  @Option(names = "--from-key", paramLabel = "FILE", description = "as --key")
  private @Nullable Path fromKey;

  @Mixin private ConnectionOptions server = new ConnectionOptions();

  @Option(names = "--users", paramLabel = "add|replace|skip", description = RestoreTool.USERS)
  private UserRules.Mode users = UserRules.Mode.ADD;

  @Option(
      names = "--idle-seconds",
      paramLabel = "N",
      description = "also end when the source has had no writes for this long")
  private int idleSeconds;

  @Option(
      names = "--switch",
      description = "at the end, pause the source's writes for good, and run the COMMAND")
  private boolean switches;

  @Option(
      names = "--skip-consumer-groups",
      description = "leave the consumer groups of events behind, as a sharded target requires")
  private boolean skipsGroups;

  @Option(
      names = "--spool-dir",
      paramLabel = "FOLDER",
      description = "where data waits for the target; default: the folder for temporary files")
  private Path spoolDirectory = Path.of(System.getProperty("java.io.tmpdir"));

  @Parameters(
      paramLabel = "COMMAND",
      description = "after --, the program and arguments that point the clients at the target")
  private List<String> command = new ArrayList<>();

  private final InputStream in;

  public ImportTool(PrintStream out, InputStream in) {
    super(out);
    this.in = in;
  }

  private TlsOptions sourceTls() {
    return new TlsOptions(fromTls, fromAuthority, fromCertificate, fromKey);
  }

  @Override
  protected @Nullable String validate() {
    if (!ADDRESS.matcher(from).matches()) {
      return "--from needs HOST:PORT";
    } else if (!command.isEmpty() && !switches) {
      return "a COMMAND needs --switch";
    } else if (!Files.isDirectory(spoolDirectory)) {
      return "--spool-dir needs a folder that exists";
    }
    String problem = sourceTls().validate();
    return problem == null ? server.validate() : problem.replace("--", "--from-");
  }

  @Override
  protected int run() {
    int colon = from.lastIndexOf(':');
    try {
      Deployment source =
          new Deployment(
              sourceTls().network(),
              from.substring(0, colon),
              Integer.parseInt(from.substring(colon + 1)),
              fromUser,
              fromPassword,
              new SentinelOptions(fromPrimaryName, fromSentinelPassword));
      run(
          new LiveImport(
              source,
              Deployment.of(server),
              new LiveImport.Options(
                  users, idleSeconds, switches, command, skipsGroups, spoolDirectory),
              new Progress(out::println, Clock.system())));
      return 0;
    } catch (IOException e) {
      out.println("The import has failed: " + Printable.line(OsErrors.textWithFile(e)));
      return 1;
    }
  }

  private void run(LiveImport running) throws IOException {
    Thread keyboard = Thread.ofPlatform().daemon().start(() -> awaitEnter(running));
    try (ExitHook unused = new ExitHook(running::close)) {
      running.run();
    } finally {
      keyboard.interrupt();
    }
  }

  private void awaitEnter(LiveImport running) {
    try {
      for (int c; (c = in.read()) >= 0; ) {
        if (c == '\n') {
          running.finish();
        }
      }
    } catch (IOException e) {
      // Treat a read error like the end of standard input: now only --idle-seconds can finish the
      // import.
    }
  }
}
