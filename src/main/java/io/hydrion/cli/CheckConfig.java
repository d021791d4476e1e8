package io.hydrion.cli;

import static io.hydrion.config.Directives.LOG_FORMAT;

import io.hydrion.config.ConfigException;
import io.hydrion.config.DryRun;
import io.hydrion.engine.Exposure;
import io.hydrion.persistence.log.PersistenceBackends;
import io.hydrion.tool.Tool;
import io.hydrion.util.Version;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Checks a configuration file without starting a server. */
@Command(
    name = "check-config",
    description = {
      "Checks a configuration file as the server would, with the HYDRION_ variables of the"
          + " environment, but opens no port and changes no file. Lists the ports that the server"
          + " would open, the directives that it would ignore, and risks.",
      "The exit status is 0 if the configuration is valid, otherwise 1."
    })
final class CheckConfig extends Tool {
  private final Map<String, String> environment;

  @Parameters(paramLabel = "FILE")
  private String file = "";

  CheckConfig(PrintStream out, Map<String, String> environment) {
    super(out);
    this.environment = environment;
  }

  @Override
  protected int run() {
    try {
      DryRun config = DryRun.load(Path.of(file), environment);
      PersistenceBackends.named(config.settings().get(LOG_FORMAT), LOG_FORMAT::error);
      Exposure exposure = Exposure.of(config.settings());
      out.print(file + " is valid.\n");
      print("Listens", exposure.listeners());
      print("Ignored", config.ignored());
      print("Risks", exposure.risks());
      return 0;
    } catch (ConfigException e) {
      out.print(e.report("Hydrion " + Version.text()));
    } catch (IOException e) {
      out.print(OsErrors.textWithFile(e) + "\n");
    }
    return 1;
  }

  private void print(String title, List<String> lines) {
    out.print("\n" + title + (lines.isEmpty() ? ": none\n" : ":\n"));
    lines.forEach(line -> out.print("  " + line + "\n"));
  }
}
