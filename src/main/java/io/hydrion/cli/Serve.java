package io.hydrion.cli;

import static io.hydrion.config.Directives.LOGLEVEL;
import static io.hydrion.config.Directives.PIDFILE;
import static io.hydrion.config.Directives.SHUTDOWN_ON_SIGINT;
import static io.hydrion.config.Directives.SHUTDOWN_ON_SIGTERM;
import static io.hydrion.config.Directives.SUPERVISED;
import static java.util.Objects.requireNonNull;

import io.hydrion.config.Config;
import io.hydrion.config.ConfigException;
import io.hydrion.config.FilesInUse;
import io.hydrion.config.Settings;
import io.hydrion.config.ShutdownOption;
import io.hydrion.engine.Server;
import io.hydrion.engine.ServerLog;
import io.hydrion.memory.HeapTrimmer;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.tool.Tool;
import io.hydrion.util.Version;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.io.PidFile;
import io.hydrion.util.io.Systemd;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.logging.log4j.LogManager;
import org.jline.utils.Signals;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;

/** Runs a server until it is told to stop. */
@Command(
    name = "server",
    aliases = "serve",
    customSynopsis = "hydrion server [/path/to/hydrion.conf] [options] [-]",
    description = {
      "Runs a server.",
      "Every directive of the configuration file is an option, --directive value, and an"
          + " environment variable, HYDRION_DIRECTIVE. A file whose name ends in .yaml, .yml or"
          + " .json holds the same keys in that format. With - more configuration is read from"
          + " standard input.",
      "With serve, --port is the HTTP port, 8080 without a configuration file, and options may be"
          + " written as --directive=value."
    },
    footer = {
      "Examples:",
      "  hydrion server conf/hydrion.conf",
      "  hydrion server --port 7777 --maxmemory 1gb --maxmemory-policy allkeys-adaptive",
      "  echo 'maxmemory 128mb' | hydrion server -",
      "  hydrion server --dev     (a small server for a developer's machine)"
    })
final class Serve extends Tool {
  private final PrintStream err;
  private final InputStream in;
  private final List<String> args;
  private final Map<String, String> environment;

  Serve(
      PrintStream out,
      PrintStream err,
      InputStream in,
      List<String> args,
      Map<String, String> environment) {
    super(out);
    this.err = err;
    this.in = in;
    this.args = args;
    this.environment = environment;
  }

  /**
   * Translates the options of {@code hydrion serve}, an alias for users who migrate from memstore,
   * into those of {@code hydrion server}.
   */
  static List<String> optionsOfServe(List<String> args, Map<String, String> environment) {
    List<String> options = new ArrayList<>();
    boolean hasFile = !args.isEmpty() && !args.getFirst().startsWith("--");
    if (!hasFile && !environment.getOrDefault("HYDRION_HTTP_PORT", "").matches("[0-9]+")) {
      options.addAll(List.of("--http-port", "8080"));
    }
    for (String arg : args) {
      for (String word : arg.startsWith("--") ? arg.split("=", 2) : new String[] {arg}) {
        options.add(word.equals("--port") ? "--http-port" : word);
      }
    }
    return options;
  }

  @Override
  protected int run() {
    Config config;
    Settings settings;
    try {
      config = Config.load(args, environment, in);
      settings = new Settings(config);
      FilesInUse.checkStart(settings); // check for file conflicts before opening the server log

    } catch (ConfigException e) {
      err.println(e.report("Hydrion " + Version.text()));
      return 1;
    }
    ServerLog.start(settings);
    Logger log = LoggerFactory.getLogger(Serve.class);
    long pid = ProcessHandle.current().pid();
    log.info("Hydrion {} is starting, Java {}, pid {}", Version.text(), Runtime.version(), pid);
    config.warnings().forEach(LoggerFactory.getLogger(Config.class)::warn);
    try (Server server = Server.listen(settings)) {
      PidFile pidFile = writePid(settings, log);
      handleSignals(server, log);
      HeapTrimmer.start();
      settings.addListener(() -> ServerLog.setLevel(settings.get(LOGLEVEL)), LOGLEVEL);
      try {
        if (server.load()) {
          log.info("Ready to accept connections");
          server.startGateway();
          notifySupervisor(settings, "STATUS=Ready to accept connections\nREADY=1\n", log);
          server.awaitStopRequest();
          notifySupervisor(settings, "STOPPING=1\n", log);
        }
      } finally {
        server.close();
        if (pidFile != null) {
          log.info("Removing the pid file.");
          pidFile.delete();
        }
      }
      log.warn("Hydrion is now ready to exit, bye bye...");
      return 0;
    } catch (ConfigException e) {
      err.println(e.report("Hydrion " + Version.text()));
      return 1;
    } catch (RdbFormatException e) {
      log.error("Fatal error loading the database file, exiting: {}", e.getMessage());
      log.error("Terminating server after rdb file reading failure.");
      return 1;
    } catch (NoMemoryException e) {
      log.error(
          "The saved data does not fit into a memory of {} bytes, exiting. Its files are unchanged."
              + " Start with more memory; a lower maxmemory applies after loading.",
          Runtime.getRuntime().maxMemory());
      return 1;
    } catch (UncheckedIOException e) {
      log.error("{}", OsErrors.textWithFile(requireNonNull(e.getCause())));
      return 1;
    } catch (IOException e) {
      log.error("{}", OsErrors.textWithFile(e));
      return 1;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return 1;
    } finally {
      LogManager.shutdown();
    }
  }

  private static void notifySupervisor(Settings settings, String state, Logger log) {
    String mode = settings.get(SUPERVISED);
    Systemd systemd = Systemd.find(mode);
    if (systemd != null) {
      try {
        systemd.send(state);
      } catch (IOException e) {
        log.warn("Cannot notify systemd at {}: {}", systemd.address(), OsErrors.text(e));
      }
    } else if (mode.equals("systemd")) {
      log.warn("'supervised systemd' has no effect, because NOTIFY_SOCKET is not set");
    } else if (mode.equals("upstart")) {
      log.warn("'supervised upstart' is not supported, and has no effect");
    }
  }

  /**
   * SIGTERM and SIGINT stop the server like SHUTDOWN, with status 0; a SIGINT during the shutdown
   * stops it at once, with status 1. SIGHUP, sent when a terminal is closed, is ignored.
   */
  private static void handleSignals(Server server, Logger log) {
    AtomicBoolean stopping = new AtomicBoolean();
    Settings settings = server.settings();
    Signals.register(
        "TERM", () -> stop(server, settings.get(SHUTDOWN_ON_SIGTERM), "SIGTERM", stopping, log));
    Signals.register(
        "INT",
        () -> {
          if (stopping.get()) {
            log.warn("You insist... exiting now.");
            LogManager.shutdown();
            server.halt();
          }
          stop(server, settings.get(SHUTDOWN_ON_SIGINT), "SIGINT", stopping, log);
        });
    Signals.register("HUP", () -> {});
  }

  private static void stop(
      Server server,
      Set<ShutdownOption> options,
      String signal,
      AtomicBoolean stopping,
      Logger log) {
    stopping.set(true);
    if (server.isLoading()) {
      log.warn("Received shutdown signal during loading, scheduling shutdown.");
    } else {
      log.warn("Received {} scheduling shutdown...", signal);
    }
    stopping.set(server.requestStop(options));
  }

  /**
   * Writes the PID file, if one is configured. As in Redis, a failure such as a full disk does not
   * stop the server.
   */
  private static @Nullable PidFile writePid(Settings settings, Logger log) {
    String file = settings.getOrNull(PIDFILE);
    if (file == null) {
      return null;
    }
    PidFile pidFile = new PidFile(settings.resolve(file));
    try {
      pidFile.write();
      return pidFile;
    } catch (IOException e) {
      log.warn("Failed to write PID file: {}", OsErrors.textWithFile(e));
      return null;
    }
  }
}
