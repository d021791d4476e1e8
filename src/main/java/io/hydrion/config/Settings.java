package io.hydrion.config;

import static io.hydrion.config.Directives.BIND;
import static io.hydrion.config.Directives.DIR;
import static io.hydrion.config.Directives.ENABLE_PROTECTED_CONFIGS;
import static io.hydrion.config.Directives.HTTP_BIND;
import static io.hydrion.config.Directives.HTTP_PORT;
import static io.hydrion.config.Directives.IMPORT_MODE;
import static io.hydrion.config.Directives.IO_THREADS;
import static io.hydrion.config.Directives.PORT;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.util.Bytes;
import io.hydrion.util.SettingsView;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.text.Glob;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a running server, for CONFIG GET, SET and REWRITE. Any thread may read without a
 * lock; writers take one lock, under which hooks run too.
 *
 * <p>Methods for commands return null for OK, otherwise the error reply with its code.
 */
public final class Settings implements SettingsView {
  /** What CONFIG GET shows for a password of which this node has only the cluster's hash. */
  static final String OVERRIDDEN = "(overridden by the cluster)";

  private final Config config;
  private final ReentrantLock lock = new ReentrantLock();
  private final Map<Directive<?>, List<ApplyHook>> hooks = new HashMap<>();

  private final AssignmentParser parser;

  /**
   * The directives that CONFIG SET has been given, even with the value that they had, and their
   * values before that.
   */
  private final Map<Directive<?>, Object> assigned = new ConcurrentHashMap<>();

  /** The values that CONFIG REWRITE has last saved. */
  private final Map<Directive<?>, Object> rewritten = new ConcurrentHashMap<>();

  private final Map<String, Supplier<List<String>>> lineOwners = new HashMap<>();
  private final @Nullable Path temporaryDirectory;

  /** An import ends with the process. Saved, its mode would stop expiry and eviction for good. */
  private Predicate<Directive<?>> excludedFromRewrite = directive -> directive == IMPORT_MODE;

  private volatile Predicate<Directive<?>> overridden = directive -> false;
  private volatile Object[] values;
  private volatile Object[] typed;

  /** Starts with the values of a configuration. */
  public Settings(Config config) {
    this(config, null);
  }

  /**
   * Creates settings from a configuration.
   *
   * @param temporaryDirectory replaces {@code dir}, unless null
   */
  public Settings(Config config, @Nullable Path temporaryDirectory) {
    this.config = config;
    this.temporaryDirectory = temporaryDirectory;
    parser = new AssignmentParser(config);
    Object[] first = config.values.clone();
    if (temporaryDirectory != null) {
      first[DIR.index()] = temporaryDirectory.toString();
    }
    values = first;
    typed = typed(first);
  }

  /** The value of a directive. This is cheap enough for every command. */
  @SuppressWarnings("unchecked") // the array holds each value with its directive's type
  public <T> T get(Directive<T> directive) {
    return (T) typed[directive.index()];
  }

  /** The value of a directive as CONFIG GET shows it. */
  public String text(Directive<?> directive) {
    return directive.kind().format(value(directive));
  }

  @Override
  public String text(String directive) {
    return text(Directive.of(directive));
  }

  /** The value that a directive had when the server started, as CONFIG GET shows it. */
  public String initialText(Directive<?> directive) {
    return directive.kind().format(config.values[directive.index()]);
  }

  /** Returns a new map with the mutable directives that no longer have their initial value. */
  public Map<Directive<?>, String> changedAtRuntime() {
    Map<Directive<?>, String> changed = new LinkedHashMap<>();
    for (Directive<?> directive : Directive.all()) {
      if (directive.mutability() != Directive.Mutability.IMMUTABLE
          && !value(directive).equals(config.values[directive.index()])) {
        changed.put(directive, text(directive));
      }
    }
    return changed;
  }

  Object value(Directive<?> directive) {
    return values[directive.index()];
  }

  /** The {@code user} statements of the configuration. */
  public List<UserStatement> userStatements() {
    return config.users;
  }

  /** The {@code store} statements of the configuration. */
  public List<StoreDefinition> declaredStores() {
    return config.stores;
  }

  /** The {@code rename-command} statements in order; each command occurs at most once. */
  public List<RenameCommand> renamedCommands() {
    return config.renamedCommands;
  }

  /** The absolute path of the configuration file; null when there is none. */
  public @Nullable Path file() {
    return config.file();
  }

  /** Whether the configuration that the server has started with sets a directive. */
  public boolean isExplicit(Directive<?> directive) {
    return config.origins[directive.index()] != null;
  }

  /**
   * Where the value of a directive comes from.
   *
   * @param source the source of its {@link Origin}; "default"; "cluster" if the node has it from
   *     its cluster; or "runtime" if it is no longer the value that the server has started with
   * @param location the file and line; empty: none
   */
  public record Source(
      String name, String source, String location, String defaultValue, boolean isMutable) {}

  /**
   * Implements CONFIG SOURCES: returns where each matching directive was set, including hidden
   * directives but not aliases.
   */
  public List<Source> sources(List<String> patterns) {
    List<String> pairs = get(patterns, true);
    return IntStream.range(0, pairs.size() / 2)
        .mapToObj(i -> Bytes.lower(pairs.get(2 * i)))
        .map(name -> Directive.of(name).name())
        .distinct()
        .map(name -> source(Directive.of(name)))
        .toList();
  }

  private Source source(Directive<?> directive) {
    boolean isChanged = !value(directive).equals(config.values[directive.index()]);
    String changer = overridden.test(directive) ? "cluster" : isChanged ? "runtime" : null;
    Origin origin = changer != null ? null : config.origins[directive.index()];
    return new Source(
        directive.name(),
        changer != null ? changer : origin == null ? "default" : origin.source(),
        origin == null ? "" : origin.location(),
        directive.kind().format(directive.defaultValue()),
        directive.mutability() != Directive.Mutability.IMMUTABLE);
  }

  /** Whether a port directive means any free port. Otherwise 0 disables the port, as in Redis. */
  public boolean isEphemeral(Directive<Integer> port) {
    return port == PORT ? config.ephemeralPort : port == HTTP_PORT && config.ephemeralHttpPort;
  }

  private static Object[] typed(Object[] values) {
    return Directive.all().stream().map(each -> each.read(values[each.index()])).toArray();
  }

  /** The value of a directive; null when it is empty. */
  public @Nullable String getOrNull(Directive<String> directive) {
    String text = get(directive);
    return text.isEmpty() ? null : text;
  }

  @Override
  public Path resolve(String path) {
    return get(DIR).resolve(path).normalize();
  }

  /**
   * As {@link #resolve}, for a file that the user provides or looks for, such as a certificate or a
   * socket. That is never in the temporary directory.
   */
  public Path resolveExternal(String path) {
    return isDirectoryTemporary()
        ? Path.of((String) config.values[DIR.index()]).resolve(path).normalize()
        : resolve(path);
  }

  /** Whether {@code dir} is still the temporary directory. */
  boolean isDirectoryTemporary() {
    return get(DIR).equals(temporaryDirectory);
  }

  /**
   * The addresses of the HTTP port; none when it is off. Unless {@code http-port} is set, it is off
   * whenever the TCP port for RESP is.
   */
  public List<String> httpAddresses() {
    boolean isOn =
        isExplicit(HTTP_PORT)
            ? get(HTTP_PORT) != 0 || isEphemeral(HTTP_PORT)
            : get(PORT) != 0 && !get(BIND).isEmpty();
    return isOn ? get(HTTP_BIND) : List.of();
  }

  /** Whether this is a node of a replication group: a cluster whose one shard has all keys. */
  public boolean isReplicationGroup() {
    return get(Directives.CLUSTER_SHARDS) == 1;
  }

  /** Whether this is a node of a cluster whose clients must follow the rules of Redis Cluster. */
  public boolean isSharded() {
    return get(Directives.CLUSTER_ENABLED) && !isReplicationGroup();
  }

  /** How many threads run commands; by default one for each core. */
  public int ioThreads() {
    int threads = get(IO_THREADS);
    return threads > 0 ? threads : Runtime.getRuntime().availableProcessors();
  }

  /**
   * Returns how many event loops serve clients on the same machine: half of the I/O threads, or all
   * if io-threads is set explicitly.
   */
  public int localIoThreads() {
    return get(IO_THREADS) > 0 ? ioThreads() : Math.ceilDiv(ioThreads(), 2);
  }

  /**
   * CONFIG GET: alternating names and values for every directive that matches a pattern, once each.
   * For a pattern without wildcards the reply has the name as requested; hidden directives are only
   * found that way.
   */
  public List<String> get(List<String> patterns) {
    return get(patterns, false);
  }

  private List<String> get(List<String> patterns, boolean withHidden) {
    Map<String, List<String>> matches = new LinkedHashMap<>();
    Object[] now = values;
    for (String pattern : patterns) {
      if (Glob.isPattern(pattern)) {
        getMatching(Bytes.lower(pattern), withHidden, now, matches);
      } else {
        Directive<?> directive = Directive.find(pattern);
        if (directive != null && !directive.statement()) {
          addMatch(pattern, directive, now, matches);
        }
      }
    }
    return matches.values().stream().flatMap(List::stream).toList();
  }

  private void getMatching(
      String pattern, boolean withHidden, Object[] now, Map<String, List<String>> matches) {
    for (Directive<?> directive : Directive.all()) {
      if ((directive.hidden() && !withHidden) || directive.statement()) {
        continue;
      }
      if (Glob.matches(pattern, directive.name())) {
        addMatch(directive.name(), directive, now, matches);
      }
      String alias = directive.alias();
      if (alias != null && Glob.matches(pattern, alias)) {
        addMatch(alias, directive, now, matches);
      }
    }
  }

  private void addMatch(
      String name, Directive<?> directive, Object[] now, Map<String, List<String>> matches) {
    String text =
        directive.sensitive() && overridden.test(directive)
            ? OVERRIDDEN
            : directive.kind().format(now[directive.index()]);
    matches.putIfAbsent(Bytes.lower(name), List.of(name, text));
  }

  /** CONFIG SET from within the process, with the permissions of a local client. */
  public @Nullable String set(String... pairs) {
    return set(Arrays.asList(pairs), true, false);
  }

  /**
   * CONFIG SET: sets all of the pairs or none.
   *
   * @param pairs name, value, name, value
   * @param localClient whether the client came through loopback or a Unix socket
   * @param loading whether the server is loading its dataset
   * @return null, or the error reply
   */
  public @Nullable String set(List<String> pairs, boolean localClient, boolean loading) {
    lock.lock();
    try {
      Object[] before = values;
      Object[] after = before.clone();
      String refusal = parser.parse(pairs, after, allowsProtected(localClient), loading);
      refusal = refusal != null ? refusal : assign(pairs, after);
      for (int i = 0; refusal == null && i < pairs.size(); i += 2) {
        Directive<?> directive = Directive.of(pairs.get(i));
        assigned.putIfAbsent(directive, before[directive.index()]);
      }
      return refusal;
    } finally {
      lock.unlock();
    }
  }

  /** The value that a directive had before its first CONFIG SET, as an argument for that. */
  public String textBeforeSet(Directive<?> directive) {
    return directive.kind().formatPortably(assigned.getOrDefault(directive, value(directive)));
  }

  /** Lets a directive count as never set, if it has the value of {@link #textBeforeSet} again. */
  public void forgetSet(Directive<?> directive) {
    assigned.remove(directive, value(directive));
  }

  /**
   * The value that an operator has given a directive, in a form that means the same on any machine.
   * What the server has made of it, as by {@link #update}, does not count.
   */
  public String chosenText(Directive<?> directive) {
    Object[] source = assigned.containsKey(directive) ? values : config.values;
    return directive.kind().formatPortably(source[directive.index()]);
  }

  /** The value that the server has started with, as {@link #chosenText}; null for a default. */
  public @Nullable String configuredText(Directive<?> directive) {
    return isExplicit(directive)
        ? directive.kind().formatPortably(config.values[directive.index()])
        : null;
  }

  /** The other value that CONFIG REWRITE has saved since the start; null if there is none. */
  public @Nullable String rewrittenText(Directive<?> directive) {
    Object value = rewritten.get(directive);
    return value == null || value.equals(config.values[directive.index()])
        ? null
        : directive.kind().formatPortably(value);
  }

  /**
   * Sets a directive like CONFIG SET, unless the configuration or CONFIG SET has set it before.
   *
   * @return null, or the error reply
   */
  public @Nullable String setUnlessSet(Directive<?> directive, String value) {
    lock.lock();
    try {
      if (isExplicit(directive) || assigned.containsKey(directive)) {
        return null;
      }
      String error = set(directive.name(), value);
      assigned.remove(directive); // no operator has chosen this value
      return error;
    } finally {
      lock.unlock();
    }
  }

  /** Returns the error with which CONFIG SET would fail before it runs any hook. Does not block. */
  public @Nullable String refusal(List<String> pairs, boolean localClient) {
    return parser.parse(pairs, values.clone(), allowsProtected(localClient), false);
  }

  private boolean allowsProtected(boolean localClient) {
    return get(ENABLE_PROTECTED_CONFIGS).allows(localClient);
  }

  /** Publishes the new values, and runs the hooks of those that have changed. */
  private @Nullable String assign(List<String> pairs, Object[] after) {
    Object[] before = values;
    Map<ApplyHook, String> toRun = new LinkedHashMap<>();
    for (int i = 0; i < pairs.size(); i += 2) {
      String name = Bytes.lower(pairs.get(i));
      Directive<?> directive = Directive.of(name);
      if (directive.reapplied() || !after[directive.index()].equals(before[directive.index()])) {
        for (ApplyHook hook : hooks.getOrDefault(directive, List.of())) {
          toRun.putIfAbsent(hook, name);
        }
      }
    }
    publish(after);
    return runHooks(toRun, before);
  }

  /**
   * Runs the hooks that apply changed settings, in order. If one refuses, restores the old values
   * and reruns the hooks called so far.
   */
  private @Nullable String runHooks(Map<ApplyHook, String> toRun, Object[] before) {
    List<ApplyHook> done = new ArrayList<>();
    for (Map.Entry<ApplyHook, String> entry : toRun.entrySet()) {
      done.add(entry.getKey());
      String refusal = run(entry.getKey());
      if (refusal != null) {
        publish(before);
        done.forEach(this::run);
        return AssignmentParser.failed(entry.getValue(), refusal);
      }
    }
    return null;
  }

  private @Nullable String run(ApplyHook hook) {
    try {
      return hook.apply(this);
    } catch (RuntimeException e) {
      return "internal error: " + e;
    }
  }

  private void publish(Object[] newValues) {
    assert lock.isHeldByCurrentThread();
    values = newValues;
    typed = typed(newValues);
  }

  /**
   * Makes CONFIG SET refuse values that this server cannot run with, before it changes anything.
   *
   * @param check returns the reason, or null; it must not block
   */
  public <T> void setCheck(Directive<T> directive, Function<T, @Nullable String> check) {
    parser.setCheck(directive, check);
  }

  /**
   * Registers a hook to run when CONFIG SET changes the directive. A hook registered for several
   * directives runs once, however many of them change.
   */
  public void onChange(Directive<?> directive, ApplyHook hook) {
    lock.lock();
    try {
      hooks.computeIfAbsent(directive, key -> new ArrayList<>()).add(hook);
    } finally {
      lock.unlock();
    }
  }

  /** Runs a task now and whenever CONFIG SET changes one of these directives. */
  public void addListener(Runnable task, Directive<?>... directives) {
    ApplyHook hook =
        s -> {
          task.run();
          return null;
        };
    for (Directive<?> directive : directives) {
      onChange(directive, hook);
    }
    task.run();
  }

  /**
   * Records a value that the server has determined itself, such as its actual port; runs no hook.
   *
   * @throws IllegalArgumentException when the value is invalid
   */
  public void update(Directive<?> directive, String value) {
    lock.lock();
    try {
      Object[] after = values.clone();
      after[directive.index()] = AssignmentParser.parse(directive, value, after[directive.index()]);
      publish(after);
    } catch (Kind.BadValue e) {
      throw new IllegalArgumentException(directive + " " + value + ": " + e.getMessage(), e);
    } finally {
      lock.unlock();
    }
  }

  /**
   * Supplies the lines that CONFIG REWRITE writes for a statement, such as {@code user}; lines of
   * other statements stay as they are.
   *
   * @param lines returns whole lines, starting with the directive's name
   */
  public void rewriteLines(Directive<?> statement, Supplier<List<String>> lines) {
    lock.lock();
    try {
      lineOwners.put(statement.name(), lines);
    } finally {
      lock.unlock();
    }
  }

  /**
   * Keeps CONFIG REWRITE from saving the current values of the matching directives, because they
   * are the state of a cluster. The file keeps what the server has started with.
   */
  public void excludeFromRewrite(Predicate<Directive<?>> directives) {
    lock.lock();
    try {
      excludedFromRewrite = excludedFromRewrite.or(directives);
    } finally {
      lock.unlock();
    }
  }

  /**
   * Adds a test for directives whose value in effect has come from the cluster, which CONFIG GET
   * and CONFIG SOURCES then report. It must not block.
   */
  public synchronized void addOverridden(Predicate<Directive<?>> directives) {
    overridden = overridden.or(directives);
  }

  /** The value that CONFIG REWRITE saves; null if the directive's lines stay as they are. */
  @Nullable Object valueToSave(Directive<?> directive) {
    if (!excludedFromRewrite.test(directive)) {
      return value(directive);
    }
    // An option or a variable is saved as usual, so that the file is enough for the next start.
    Origin origin = config.origins[directive.index()];
    return origin == null || origin.file() != null || directive.statement()
        ? null
        : config.values[directive.index()];
  }

  /**
   * CONFIG REWRITE: replaces the values in the configuration file by the current ones. Comments,
   * order and statements stay; values that are neither in the file nor the default are appended.
   * The file is replaced atomically.
   *
   * @return null, or the error reply
   */
  public @Nullable String rewrite() {
    return rewrite(false);
  }

  /** Runs CONFIG REWRITE, and also writes directives that have their default value. */
  public @Nullable String rewriteAll() {
    return rewrite(true);
  }

  private @Nullable String rewrite(boolean all) {
    if (config.file() == null) {
      return "ERR The server is running without a config file";
    }
    if (ConfigParser.isStructured(config.file().toString())) {
      return "ERR Rewriting config file: only files in the syntax of redis.conf can be rewritten";
    }
    lock.lock();
    try {
      FilesInUse.checkRewrite(config.file());
      ConfigRewriter.rewrite(config.file(), this, lineOwners, all);
      for (Directive<?> directive : Directive.all()) {
        Object saved = valueToSave(directive);
        if (saved != null) {
          rewritten.put(directive, saved);
        }
      }
      return null;
    } catch (IOException e) {
      return AssignmentParser.clean("ERR Rewriting config file: " + OsErrors.text(e));
    } finally {
      lock.unlock();
    }
  }
}
