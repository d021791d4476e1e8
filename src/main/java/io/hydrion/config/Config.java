package io.hydrion.config;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.util.text.ConfigText;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The configuration that a server starts with: a value for every directive. Immutable.
 *
 * <p>Later sources override earlier ones: defaults, file (with standard input appended to it),
 * environment, flags, and calls of {@link Builder#set}.
 */
public final class Config {
  final Object[] values;
  final @Nullable Origin[] origins;
  private final @Nullable Path file;
  final boolean ephemeralPort;
  final boolean ephemeralHttpPort;
  final List<RenameCommand> renamedCommands;
  final List<UserStatement> users;
  final List<StoreDefinition> stores;
  private final List<String> warnings;

  Config(
      Object[] values,
      @Nullable Origin[] origins,
      @Nullable Path file,
      boolean ephemeralPort,
      boolean ephemeralHttpPort,
      List<RenameCommand> renamedCommands,
      List<UserStatement> users,
      List<StoreDefinition> stores,
      List<String> warnings) {
    this.values = values.clone();
    this.origins = origins.clone();
    this.file = file;
    this.ephemeralPort = ephemeralPort;
    this.ephemeralHttpPort = ephemeralHttpPort;
    this.renamedCommands = List.copyOf(renamedCommands);
    this.users = List.copyOf(users);
    this.stores = List.copyOf(stores);
    this.warnings = List.copyOf(warnings);
  }

  /** The default configuration. */
  public static Config defaults() {
    return builder().build();
  }

  /** Starts from the defaults. */
  public static Builder builder() {
    return new Builder();
  }

  /**
   * The configuration of a process.
   *
   * @param args the arguments after the server command: {@code [file] [-] [--directive value…]…}
   * @param environment the environment, of which {@code HYDRION_…} variables are read
   * @param stdin read only if {@code args} contains a dash
   * @throws ConfigException when a file cannot be read or a statement is invalid
   */
  public static Config load(List<String> args, Map<String, String> environment, InputStream stdin) {
    return builder().arguments(args).environment(environment).stdin(stdin).build();
  }

  /** The absolute path of the configuration file; null when there is none. */
  public @Nullable Path file() {
    return file;
  }

  /** Whether any source sets {@code dir}. */
  public boolean hasDirectory() {
    return origins[Directives.DIR.index()] != null;
  }

  /** Warnings, such as directives without effect; a server logs them when it starts. */
  public List<String> warnings() {
    return warnings;
  }

  /**
   * Collects the sources of a configuration. The order of calls matters only among {@link #set}
   * calls.
   */
  public static final class Builder {
    private final List<Consumer<ConfigLoader>> statements = new ArrayList<>();
    private List<String> arguments = List.of();
    private Map<String, String> environment = Map.of();
    private @Nullable InputStream stdin;
    private @Nullable Path file;
    private Path baseDirectory = Path.of("");
    private boolean ephemeralPort;
    private boolean ephemeralHttpPort;

    /** Whether the latest save points have come from {@link #line}. */
    private boolean hasSaveLine;

    private Builder() {}

    /** The TCP port; 0 picks a free one. */
    public Builder port(int port) {
      set("port", Integer.toString(port));
      ephemeralPort = port == 0;
      return this;
    }

    /** The port for HTTP, which an embedded server has only when asked; 0 picks a free one. */
    public Builder httpPort(int port) {
      set("http-port", Integer.toString(port));
      ephemeralHttpPort = port == 0;
      return this;
    }

    /** The addresses to listen on; those for HTTP are in {@code http-bind}. */
    public Builder bind(String... addresses) {
      return set("bind", addresses);
    }

    /** The path of an additional Unix socket to listen on. */
    public Builder unixsocket(Path path) {
      return set("unixsocket", path.toString());
    }

    /**
     * The data directory, to which relative paths refer. Without one, an embedded server keeps its
     * data in a temporary directory, which is deleted when the server is closed.
     */
    public Builder dir(Path directory) {
      return set("dir", directory.toAbsolutePath().toString());
    }

    /** The memory limit for data in bytes; 0: none. */
    public Builder maxmemory(long bytes) {
      return set("maxmemory", Long.toUnsignedString(bytes));
    }

    /** Any directive with its arguments, as in redis.conf; aliases are allowed. */
    public Builder set(String directive, String... args) {
      List<String> words = new ArrayList<>(List.of(directive));
      words.addAll(List.of(args));
      return add(words, false);
    }

    private Builder add(List<String> words, boolean isLine) {
      String directive = words.getFirst();
      boolean addsSavePoints = isLine && hasSaveLine;
      if (directive.equalsIgnoreCase("port")) {
        ephemeralPort = false;
      } else if (directive.equalsIgnoreCase("http-port")) {
        ephemeralHttpPort = false;
      } else if (directive.equalsIgnoreCase("save")) {
        hasSaveLine = isLine;
      }
      Origin origin = new Origin("builder", null, 0, String.join(" ", words));
      SourceLine line = new SourceLine(List.copyOf(words), origin);
      statements.add(loader -> loader.statement(line, addsSavePoints));
      return this;
    }

    /**
     * A line of a configuration file, with its quotes and escapes; like {@link #set}, except that
     * several {@code save} lines add up, as in a file.
     *
     * @throws ConfigException when its quotes are unbalanced
     */
    public Builder line(String line) {
      ConfigParser.parseLine(
          ConfigParser.trim(ConfigText.toByteString(line)),
          "builder",
          null,
          0,
          parsed -> add(parsed.words(), true));
      return this;
    }

    /**
     * A configuration file; {@code .yaml}, {@code .yml} and {@code .json} files have that format.
     */
    public Builder file(Path path) {
      file = path;
      return this;
    }

    /** The arguments of a server process; a file among them replaces {@link #file}. */
    public Builder arguments(List<String> args) {
      arguments = List.copyOf(args);
      return this;
    }

    /** Environment variables, of which HyperionPathConfig and all HYDRION_… are used. */
    public Builder environment(Map<String, String> variables) {
      environment = Map.copyOf(variables);
      return this;
    }

    /**
     * Sets the stream from which configuration is read when the command line contains {@code -}.
     */
    public Builder stdin(InputStream in) {
      stdin = in;
      return this;
    }

    /**
     * The base of relative paths unless {@code dir} is set; by default the process's working
     * directory. An embedded server keeps no data there.
     */
    public Builder baseDirectory(Path directory) {
      baseDirectory = directory;
      return this;
    }

    /**
     * Reads all sources.
     *
     * @throws ConfigException when a file cannot be read or a statement is invalid
     */
    public Config build() {
      return build(new ConfigLoader(baseDirectory.toAbsolutePath(), false));
    }

    Config build(ConfigLoader loader) {
      Path base = baseDirectory.toAbsolutePath();
      CommandLine line = CommandLine.parse(arguments);
      Path main = line.file() != null ? base.resolve(line.file()).normalize() : file;
      Path absolute = main == null ? null : base.resolve(main).normalize();
      if (absolute != null) {
        loader.file(absolute.toString(), null);
      }
      InputStream in = stdin;
      if (line.stdin() && in != null) {
        loader.stdin(in);
      }
      loader.environment(environment);
      loader.arguments(line);
      statements.forEach(statement -> statement.accept(loader));
      return loader.finish(absolute, ephemeralPort, ephemeralHttpPort);
    }
  }
}
