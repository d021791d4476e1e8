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
 * The external programs that tests may start. A test that requests one fails if the program is
 * missing, or if the test is untagged, since untagged tests must run on any machine.
 */
public enum Program {
  REDIS_SERVER("redis-server", null),
  REDIS_CLI("redis-cli", null),
  REDIS_BENCHMARK("redis-benchmark", null),
  REDIS_CHECK_AOF("redis-check-aof", null),
  VALKEY_SERVER("valkey-server", null),
  /**
   * The system's redis-server rather than the downloaded reference version. On Debian 12, this is
   * 7.0.15.
   */
  SYSTEM_REDIS("redis-server", "redis-server"),
  SYSTEM_REDIS_CLI("redis-cli", "redis-tools"),
  CHROMIUM("chromium", "chromium"),
  CHROMEDRIVER("chromedriver", "chromium-driver"),
  GXX("g++", "g++"),
  HAPROXY("haproxy", "haproxy"),
  KILL("kill", "procps"),
  LUA("lua5.1", "lua5.1"),
  NODE("node", "nodejs"),
  OPENSSL("openssl", "openssl"),
  INITDB("initdb", "postgresql"),
  POSTGRES("postgres", "postgresql"),
  PSQL("psql", "postgresql-client"),
  /** The Python that sees Debian's packages, whichever comes first on the PATH. */
  DEBIAN_PYTHON("/usr/bin/python3", "python3"),
  SETPRIV("setpriv", "util-linux"),
  SH("sh", "dash");

  private final String file;

  /**
   * The Debian package that provides the program on the PATH, or null if {@code
   * src/test/compat/reference} downloads it.
   */
  private final @Nullable String debianPackage;

  Program(String file, @Nullable String debianPackage) {
    this.file = file;
    this.debianPackage = debianPackage;
  }

  /**
   * Returns the folder into which {@code src/test/compat/reference} downloads the reference
   * servers. It may not exist.
   */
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

  /**
   * Prepares a shell that runs a script, such as a documentation example, with the given programs
   * on its PATH.
   */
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
    // Debian installs daemons in folders that are not on a user's PATH.
    String searched =
        System.getenv().getOrDefault("PATH", "")
            + File.pathSeparator
            + "/usr/sbin"
            + File.pathSeparator
            + "/usr/lib/postgresql/15/bin";
    Stream<Path> folders =
        debianPackage == null
            ? Stream.of(referenceFolder().resolve("bin"))
            : Arrays.stream(searched.split(File.pathSeparator)).map(Path::of);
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
