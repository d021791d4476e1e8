package io.hydrion.config;

import static io.hydrion.config.Directives.CLUSTER_ACKS;
import static io.hydrion.config.Directives.CLUSTER_DATABASES;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_FILE;
import static io.hydrion.config.Directives.CLUSTER_FILE_NODE;
import static io.hydrion.config.Directives.CLUSTER_SHARDS;
import static io.hydrion.config.Directives.CLUSTER_WITNESS;
import static io.hydrion.config.Directives.DATABASES;
import static io.hydrion.config.Directives.DIR;
import static io.hydrion.config.Directives.LOGFILE;
import static io.hydrion.config.Directives.LOG_FORMAT;
import static io.hydrion.config.Directives.REPLICAOF;
import static io.hydrion.config.Directives.SENTINEL_PORT;
import static io.hydrion.config.Directives.SHARDS;
import static io.hydrion.config.Directives.SHARDS_MAX;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.util.ByteOrderMark;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.text.ConfigText;
import io.hydrion.util.text.FileGlob;
import io.hydrion.util.text.Glob;
import io.hydrion.util.text.Spelling;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessMode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Applies configuration statements in order of precedence. An instance loads one configuration
 * only.
 */
final class ConfigLoader {
  static final String FILE = "configuration file";
  static final String STDIN = "standard input";

  private static final int INCLUDE_DEPTH_MAX = 32;

  /** Characters that come with text from a web page: invisible ones, and typographic quotes. */
  private static final Pattern PASTED = Pattern.compile("[\\p{Zs}\\p{Cf}\\p{Pi}\\p{Pf}&&[^ ]]");

  private final Object[] values = new Object[Directive.all().size()];
  private final @Nullable Origin[] origins = new Origin[values.length];
  private final Set<String> statementsWarnedOf = new HashSet<>();
  private final List<String> warnings = new ArrayList<>();
  private final List<String> ignored = new ArrayList<>();
  private final Map<String, RenameCommand> renames = new LinkedHashMap<>();
  private final Map<String, UserStatement> users = new LinkedHashMap<>();
  private final Map<String, StoreDefinition> stores = new LinkedHashMap<>();
  private boolean savePointsGiven;
  private int includeDepth;

  private final Path baseDirectory;

  /** Whether the configuration is only checked, so that no file or directory may be created. */
  private final boolean isDryRun;

  ConfigLoader(Path baseDirectory, boolean isDryRun) {
    this.baseDirectory = baseDirectory;
    this.isDryRun = isDryRun;
    for (Directive<?> directive : Directive.all()) {
      values[directive.index()] = directive.defaultValue();
    }
    values[DIR.index()] = ListKinds.WorkingDirectory.realPath(baseDirectory.toAbsolutePath());
  }

  /** Reads a file in the syntax that its extension indicates. */
  void file(String path, @Nullable Origin includedAt) {
    byte[] content;
    try {
      content = Files.readAllBytes(Path.of(path));
    } catch (IOException e) {
      throw new ConfigException(
          "Fatal error, can't open config file '" + path + "': " + OsErrors.text(e),
          includedAt,
          includedAt == null ? null : "include");
    }
    if (ConfigParser.isStructured(path)) {
      StructuredParser.parse(ByteOrderMark.toUtf8(content), path, this::apply);
    } else {
      ConfigParser.parse(content, FILE, path, this::apply);
    }
  }

  /** The value of a directive after the statements so far. */
  <T> T get(Directive<T> directive) {
    return directive.read(values[directive.index()]);
  }

  boolean isGiven(Directive<?> directive) {
    return origins[directive.index()] != null;
  }

  void stdin(InputStream in) {
    try {
      ConfigParser.parse(in.readAllBytes(), STDIN, null, this::apply);
    } catch (IOException e) {
      throw new ConfigException("Fatal error, can't read standard input: " + OsErrors.text(e));
    }
  }

  void environment(Map<String, String> variables) {
    // Save points of the environment replace a file's; those of flags are added, as in Redis.
    if (variables.containsKey("HYDRION_SAVE")) {
      savePointsGiven = false;
    }
    EnvironmentParser.forEach(variables, this::apply, warnings::add);
  }

  void arguments(CommandLine line) {
    line.forEach(this::apply);
  }

  /**
   * Applies a statement from {@link Config.Builder}.
   *
   * @param addsSavePoints whether its save points are added to the previous ones, or replace them
   */
  void statement(SourceLine line, boolean addsSavePoints) {
    if (!addsSavePoints && line.name().equalsIgnoreCase("save")) {
      savePointsGiven = false;
    }
    apply(line);
  }

  private void apply(SourceLine line) {
    Directive<?> directive = Directive.find(line.name());
    List<String> arguments = line.arguments();
    if (directive == null) {
      applyUnknown(line);
    } else if (directive == LOG_FORMAT && NewerDirectives.isValkeysLogFormat(arguments)) {
      warnings.add(
          describe("log-format", line.origin())
              + " has a value of Valkey's and no effect: here that is logfile-format");
    } else if (directive == Directives.RDBCOMPRESSION
        && NewerDirectives.isValkeysCodec(arguments)) {
      warnings.add(
          describe("rdbcompression", line.origin())
              + " has a value of Valkey's and no effect: such files are read, but not written");
    } else if (directive.statement()) {
      applyStatement(directive, line);
    } else if (!directive.multiArgument() && arguments.size() != 1) {
      throw fault(line, "wrong number of arguments");
    } else if (directive.multiArgument()
        && arguments.size() == 1
        && !arguments.getFirst().isEmpty()) {
      List<String> words = SourceLine.wordsOf(arguments.getFirst());
      if (words == null) {
        throw fault(line, ConfigParser.UNBALANCED);
      }
      assign(directive, words, line);
    } else {
      assign(directive, arguments, line);
    }
  }

  private void assign(Directive<?> directive, List<String> arguments, SourceLine line) {
    Object current = values[directive.index()];
    if (directive.kind() instanceof ListKinds.Save) {
      current = savePointsGiven ? current : List.of();
      savePointsGiven = true;
    }
    try {
      values[directive.index()] = directive.kind().parse(arguments, current);
    } catch (Kind.BadValue e) {
      throw fault(line, String.valueOf(e.getMessage()));
    }
    origins[directive.index()] = line.origin();
  }

  private void applyUnknown(SourceLine line) {
    String name = Bytes.lower(line.name());
    if (Directives.IGNORED.contains(name) && line.words().size() == 2) {
      ignored.add(describe(name, line.origin()) + " is obsolete");
      return;
    }
    if (NewerDirectives.isOfMissingModule(name) && line.words().size() >= 2) {
      warnings.add(describe(name, line.origin()) + " is for a feature that Hydrion does not have");
      return;
    }
    if (name.indexOf('.') >= 0) {
      throw fault(
          line,
          line.words().size() < 2
              ? "Module config specified without value"
              : "Module Configuration detected without loadmodule directive or no ApplyConfig"
                  + " call: aborting");
    }
    int sign = name.indexOf('=');
    throw fault(
        line,
        "Bad directive or wrong number of arguments"
            + (sign > 0 && Directive.find(name.substring(0, sign)) != null
                ? ". Write a blank instead of '='."
                : Spelling.suggestion(name, Directive.names())));
  }

  private void applyStatement(Directive<?> directive, SourceLine line) {
    List<String> arguments = line.arguments();
    switch (directive.name()) {
      case "include" -> {
        requireArguments(line, arguments.size() == 1);
        include(arguments.getFirst(), line);
      }
      case "rename-command" -> {
        requireArguments(line, arguments.size() == 2);
        rename(arguments.get(0), arguments.get(1), line);
      }
      case "user" -> {
        requireArguments(line, !arguments.isEmpty());
        user(arguments.stream().map(ConfigText::toByteString).toList(), line);
      }
      case "store" -> {
        requireArguments(line, !arguments.isEmpty());
        try {
          StoreDefinition store = StoreDefinition.of(String.join(" ", arguments).strip());
          stores.put(store.name(), store);
        } catch (IllegalArgumentException e) {
          throw fault(line, String.valueOf(e.getMessage()));
        }
      }
      case "sentinel" -> throw fault(line, "sentinel directive while not in sentinel mode");
      default -> {
        requireArguments(line, !arguments.isEmpty());
        requireHonoured(directive, arguments, line.origin());
        if (statementsWarnedOf.add(directive.name())) {
          warnings.add(unsupported(directive, line.origin()));
        }
      }
    }
  }

  private static void requireArguments(SourceLine line, boolean met) {
    if (!met) {
      throw fault(line, "Bad directive or wrong number of arguments");
    }
  }

  private void rename(String from, String to, SourceLine line) {
    String key = Bytes.lower(from);
    if (renames.putIfAbsent(key, new RenameCommand(from, to, line.origin())) != null) {
      throw fault(line, "No such command in rename-command");
    }
  }

  private void user(List<String> arguments, SourceLine line) {
    String name = arguments.getFirst();
    List<String> rules = arguments.subList(1, arguments.size());
    if (users.putIfAbsent(name, new UserStatement(name, rules, line.origin())) != null) {
      throw fault(
          line,
          "Error in user declaration '"
              + name
              + "': Duplicate user found. A user can only be defined once in config files");
    }
  }

  /**
   * Loads the files that an include directive names. As in Redis, paths are relative to the current
   * value of {@code dir}.
   */
  private void include(String pattern, SourceLine line) {
    if (++includeDepth > INCLUDE_DEPTH_MAX) {
      throw fault(line, "include is nested more than " + INCLUDE_DEPTH_MAX + " deep");
    }
    Path base = Path.of((String) values[DIR.index()]);
    try {
      if (Glob.isPattern(pattern)) {
        for (Path path : FileGlob.files(base, pattern)) {
          file(path.toString(), line.origin());
        }
      } else {
        file(base.resolve(pattern).toString(), line.origin());
      }
    } catch (IOException | java.nio.file.InvalidPathException e) {
      throw fault(line, "Fatal error, can't open config file '" + pattern + "'");
    }
    includeDepth--;
  }

  private static ConfigException fault(SourceLine line, String message) {
    return new ConfigException(message + hint(line), line.origin(), line.name());
  }

  /** Points out a likely cause of an error that is hard to see in the statement itself. */
  private static String hint(SourceLine line) {
    Matcher pasted = PASTED.matcher(String.join(" ", line.words()));
    if (pasted.find()) {
      int character = pasted.group().codePointAt(0);
      return String.format(
          Locale.ROOT, " (the line has a %s, U+%04X)", Character.getName(character), character);
    }
    return line.arguments().contains("#") ? " (a comment needs a line of its own)" : "";
  }

  /** Makes the checks that concern several statements, and builds the configuration. */
  Config finish(@Nullable Path file, boolean ephemeralPort, boolean ephemeralHttpPort) {
    applyClusterFile();
    applyClusterShards();
    String conflict = KeyFiles.conflict(values, values);
    if (conflict != null) {
      throw new ConfigException(conflict);
    }
    checkLogFile();
    long shardsMax = (Long) values[SHARDS_MAX.index()];
    if (shardsMax > 0 && (Long) values[SHARDS.index()] > shardsMax) {
      throw SHARDS.error("shards is higher than shards-max");
    }
    if (isSet(CLUSTER_ENABLED, true) && !isSet(REPLICAOF, "")) {
      throw new ConfigException("replicaof directive not allowed in cluster mode");
    }
    if (isSet(CLUSTER_ENABLED, true) && isSet(CLUSTER_SHARDS, 0L)) {
      values[DATABASES.index()] = values[CLUSTER_DATABASES.index()];
    }
    for (Directive<?> directive : Directive.all()) {
      Origin origin = origins[directive.index()];
      if (origin == null || !asksForMore(directive)) {
        continue;
      }
      requireHonoured(directive, values[directive.index()], origin);
      if (directive.support() == Directive.Support.ACCEPTED) {
        warnings.add(unsupported(directive, origin));
      } else if (directive.support() == Directive.Support.STORED) {
        ignored.add(describe(directive.name(), origin) + " makes no difference here");
      }
    }
    return new Config(
        values,
        origins,
        file,
        ephemeralPort,
        ephemeralHttpPort,
        List.copyOf(renames.values()),
        List.copyOf(users.values()),
        List.copyOf(stores.values()),
        warnings);
  }

  private static void requireHonoured(Directive<?> directive, Object value, Origin origin) {
    String refusal = directive.refusal(value);
    if (refusal != null) {
      throw new ConfigException(refusal, origin, directive.name());
    }
  }

  /**
   * Describes the configuration statements that were ignored without a warning. The list is
   * complete after {@link #finish}.
   */
  List<String> ignored() {
    return List.copyOf(ignored);
  }

  /**
   * With {@code cluster-shards 1}, enables clustering and defaults cluster-acks to in-sync. Without
   * it, rejects cluster-witness and sentinel-port.
   */
  private void applyClusterShards() {
    if (isSet(CLUSTER_SHARDS, 1L)) {
      values[CLUSTER_ENABLED.index()] = true;
      if (origins[CLUSTER_ACKS.index()] == null) {
        values[CLUSTER_ACKS.index()] = "in-sync";
      }
    } else if (isSet(CLUSTER_WITNESS, true)) {
      throw CLUSTER_WITNESS.error("cluster-witness needs cluster-shards 1");
    } else if (!isSet(SENTINEL_PORT, 0L)) {
      throw SENTINEL_PORT.error("sentinel-port needs cluster-shards 1");
    }
  }

  /**
   * Applies this node's settings from the cluster-file, except for directives that are set
   * explicitly.
   */
  private void applyClusterFile() {
    String name = (String) values[CLUSTER_FILE.index()];
    if (name.isEmpty()) {
      return;
    }
    Path path = baseDirectory.toAbsolutePath().resolve(name).normalize();
    ClusterFile file = ClusterFile.load(path);
    String forced = (String) values[CLUSTER_FILE_NODE.index()];
    String host = forced.isEmpty() ? hostName() : forced;
    ClusterFile.Member self = file.member(host);
    if (self == null) {
      throw CLUSTER_FILE.error(path + " has no node whose Host.Name is " + host);
    }
    String seeds =
        file.members().stream()
            .map(ClusterFile.Member::address)
            .collect(java.util.stream.Collectors.joining(" "));
    Map<String, String> derived = new LinkedHashMap<>();
    derived.put("cluster-enabled", "yes");
    derived.put("port", Integer.toString(self.port()));
    derived.put("cluster-announce-ip", self.ip());
    derived.put("cluster-seeds", seeds);
    if (!self.data().isEmpty() && (!isDryRun || Files.exists(Path.of(self.data())))) {
      createDirectory(self.data());
      derived.put("dir", self.data());
    }
    Origin origin = new Origin(FILE, path.toString(), 0, host);
    derived.forEach(
        (directive, value) -> {
          if (origins[Directive.of(directive).index()] == null) {
            assign(
                Directive.of(directive),
                List.of(value),
                new SourceLine(List.of(directive, value), origin));
          }
        });
    values[CLUSTER_FILE.index()] = path.toString();
    values[CLUSTER_FILE_NODE.index()] = host;
  }

  private static String hostName() {
    try {
      return java.net.InetAddress.getLocalHost().getHostName();
    } catch (java.net.UnknownHostException e) {
      throw CLUSTER_FILE.error("set cluster-file-node: " + e.getMessage());
    }
  }

  private static void createDirectory(String path) {
    try {
      Files.createDirectories(Path.of(path));
    } catch (IOException e) {
      throw CLUSTER_FILE.error("Path.Data: " + OsErrors.text(e));
    }
  }

  private boolean isSet(Directive<?> directive, Object value) {
    return value.equals(values[directive.index()]);
  }

  /**
   * Whether a directive's value asks for an unsupported feature, rather than for what the server
   * does anyway.
   */
  private boolean asksForMore(Directive<?> directive) {
    Object value = values[directive.index()];
    return directive.kind() instanceof ListKinds.Save
        ? !ListKinds.Save.savePoints(value).isEmpty()
        : !value.equals(directive.defaultValue());
  }

  private static String unsupported(Directive<?> directive, Origin origin) {
    return describe(directive.name(), origin)
        + " is known but not supported yet: it is accepted and has no effect";
  }

  private static String describe(String directive, Origin origin) {
    String where = origin.file() != null ? origin.location() : origin.source();
    return "Directive '" + directive + "' (" + where + ")";
  }

  /** Detects a log file that cannot be written now, since later the error could not be logged. */
  private void checkLogFile() {
    String logfile = (String) values[LOGFILE.index()];
    if (logfile.isEmpty()) {
      return;
    }
    Path path = Path.of((String) values[DIR.index()]).resolve(logfile);
    try {
      if (isDryRun && !Files.exists(path)) {
        Path parent = path.resolveSibling(".");
        parent.getFileSystem().provider().checkAccess(parent, AccessMode.WRITE);
      } else {
        Files.newOutputStream(path, StandardOpenOption.CREATE, StandardOpenOption.APPEND).close();
      }
    } catch (IOException e) {
      throw new ConfigException("Can't open the log file: " + OsErrors.text(e));
    }
  }
}
