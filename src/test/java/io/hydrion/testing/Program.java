package io.hydrion.testing;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The programs other than Java that tests start. A test that asks for one fails if the program is
 * missing, and also if the test is in the first tier, which must run on any machine.
 */
public enum Program {
  REDIS_SERVER("redis-server", null),
  REDIS_CLI("redis-cli", null),
  REDIS_CHECK_AOF("redis-check-aof", null),
  VALKEY_SERVER("valkey-server", null),
  /** The system's Redis instead of the reference: 7.0.15 on Debian 12. */
  SYSTEM_REDIS("redis-server", "redis-server"),
  CHROMIUM("chromium", "chromium"),
  CHROMEDRIVER("chromedriver", "chromium-driver"),
  GXX("g++", "g++"),
  KILL("kill", "procps"),
  LUA("lua5.1", "lua5.1"),
  OPENSSL("openssl", "openssl"),
  SH("sh", "dash");

  private final String file;

  /** Of a program on the PATH; null for one that {@code src/test/compat/reference} fetches. */
  private final @Nullable String debianPackage;

  Program(String file, @Nullable String debianPackage) {
    this.file = file;
    this.debianPackage = debianPackage;
  }

  /** The folder of {@code src/test/compat/reference}, whether or not it is there. */
  public static Path referenceFolder() {
    Map<String, String> environment = System.getenv();
    String folder = environment.get("HYDRION_REFERENCE");
    if (folder != null) {
      return Path.of(folder);
    }
    String cache = environment.get("XDG_CACHE_HOME");
    Path root = cache == null ? Path.of(System.getProperty("user.home"), ".cache") : Path.of(cache);
    return root.resolve("hydrion").resolve("reference");
  }

  /** A shell that runs a script with the programs that it names, such as an example in the docs. */
  public static ProcessBuilder shell(String script, Program... used) {
    ProcessBuilder shell = SH.command("-c", script);
    for (Program program : used) {
      String folder = program.path().getParent().toString();
      shell.environment().merge("PATH", folder, (old, own) -> own + File.pathSeparator + old);
    }
    return shell;
  }

  public ProcessBuilder command(String... arguments) {
    return command(List.of(arguments));
  }

  public ProcessBuilder command(List<String> arguments) {
    List<String> command = new ArrayList<>(List.of(path().toString()));
    command.addAll(arguments);
    return new ProcessBuilder(command);
  }

  public Path path() {
    FirstTierGuard.requireOtherTier(file);
    Stream<Path> folders =
        debianPackage == null
            ? Stream.of(referenceFolder().resolve("bin"))
            : Arrays.stream(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator))
                .map(Path::of);
    String remedy =
        debianPackage == null
            ? "src/test/compat/reference fetches it into " + referenceFolder()
            : "Debian's package " + debianPackage + " has it";
    return folders
        .map(folder -> folder.resolve(file))
        .filter(Files::isExecutable)
        .findFirst()
        .orElseThrow(() -> new AssertionError(file + " is missing; " + remedy));
  }
}
