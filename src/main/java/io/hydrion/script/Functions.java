package io.hydrion.script;

import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.script.FunctionLibrary.Function;
import io.hydrion.util.Bytes;
import io.hydrion.util.Scheduler;
import io.hydrion.util.text.UserData;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The function libraries that FCALL runs. A thread that changes or lists them, or runs a function,
 * holds the locks of all shards; other threads only read. Thread-safe.
 *
 * <p>In a sharded cluster they come from the cluster's list: once {@link #follow} has been called,
 * files and the replication stream no longer change them.
 */
public final class Functions {
  /*
   * All functions share one Lua state, as in Redis: a library may keep values in local variables
   * from one call to the next. The state is created for the first library, and discarded with all
   * its contents when all libraries are replaced.
   */
  private static final Logger LOG = LoggerFactory.getLogger(Functions.class);

  static final String BAD_NAME =
      "Library names can only contain letters, numbers, or underscores(_) and must be at least one"
          + " character long";

  /** What happens to existing libraries when others are restored. */
  public enum Policy {
    FLUSH,
    APPEND,
    REPLACE
  }

  /** A command's change of the libraries, which has no other effect than its result. */
  @FunctionalInterface
  public interface Edit<T> {
    T apply(Functions libraries) throws InvalidScriptException;
  }

  /** The heap size of a function's name and metadata. */
  private static final int ENTRY_BYTES = 150;

  private final Scripts scripts;
  private final Scheduler timers;
  private final CommandTable commands;
  private volatile State state = new State();

  /** Gets the code of restored libraries while these follow a cluster's list; otherwise null. */
  private volatile @Nullable Consumer<byte[]> offers;

  /** The state that FUNCTION FLUSH discards. */
  private static final class State {
    final Map<String, FunctionLibrary> libraries = new ConcurrentSkipListMap<>();

    /** The registered functions, keyed by lower-case name. */
    final Map<String, Function> functions = new ConcurrentHashMap<>();

    /** The {@linkplain Function#owner owners} of the registered functions' data. */
    final Set<Object> owners = ConcurrentHashMap.newKeySet();

    /** The libraries of each {@linkplain Functions#reserve reservation}, by its holder. */
    final Map<Object, List<FunctionLibrary>> reserved = new HashMap<>();

    volatile long codeBytes;
    volatile @Nullable LuaHost host;
    @Nullable FunctionLoader loader;

    private static String key(String function) {
      return Bytes.lower(function);
    }

    @Nullable Function function(String name) {
      return functions.get(key(name));
    }

    /** Adds all of the libraries or none, replacing existing ones with the same names. */
    void add(Collection<FunctionLibrary> added) throws InvalidScriptException {
      List<FunctionLibrary> replaced = new ArrayList<>();
      for (FunctionLibrary library : added) {
        FunctionLibrary old = remove(library.name());
        if (old != null) {
          replaced.add(old);
        }
      }
      Set<String> taken = new HashSet<>();
      for (FunctionLibrary library : added) {
        for (String name : library.functions().keySet()) {
          if (functions.containsKey(key(name)) || !taken.add(key(name))) {
            replaced.forEach(this::put);
            throw new InvalidScriptException("Function " + name + " already exists");
          }
        }
      }
      added.forEach(this::put);
    }

    /** Stops counting the data of libraries that were deleted or replaced, or failed to load. */
    void forgetUnusedData() {
      LuaHost current = host;
      if (current != null) {
        Set<Object> waiting =
            reserved.values().stream()
                .flatMap(List::stream)
                .flatMap(library -> library.functions().values().stream())
                .map(Function::owner)
                .collect(Collectors.toSet());
        current.lua().forgetOwners(owner -> !owners.contains(owner) && !waiting.contains(owner));
      }
    }

    /** Adds a reserved library, and returns false if none has this code. */
    boolean addReserved(byte[] code) throws InvalidScriptException {
      for (List<FunctionLibrary> waiting : reserved.values()) {
        for (int i = 0; i < waiting.size(); i++) {
          if (Arrays.equals(waiting.get(i).code(), code)) {
            add(List.of(waiting.remove(i)));
            return true;
          }
        }
      }
      return false;
    }

    private void put(FunctionLibrary library) {
      libraries.put(library.name(), library);
      library.functions().forEach((name, function) -> functions.put(key(name), function));
      library.functions().values().forEach(function -> owners.add(function.owner()));
      codeBytes += library.memory();
    }

    @Nullable FunctionLibrary remove(String name) {
      FunctionLibrary library = libraries.remove(name);
      if (library != null) {
        library.functions().keySet().forEach(function -> functions.remove(key(function)));
        library.functions().values().forEach(function -> owners.remove(function.owner()));
        codeBytes -= library.memory();
      }
      return library;
    }
  }

  Functions(Scripts scripts, Scheduler timers, CommandTable commands) {
    this.commands = commands;
    this.scripts = scripts;
    this.timers = timers;
  }

  // ---- libraries

  /** All libraries, by name. */
  public Collection<FunctionLibrary> libraries() {
    return state.libraries.values();
  }

  /** How many functions there are. */
  public int count() {
    return state.functions.size();
  }

  /** The size of the libraries' source and compiled code, in bytes. */
  public long codeBytes() {
    return state.codeBytes;
  }

  /** The data that functions keep between calls, in bytes; an estimate. */
  long keptBytes() {
    LuaHost host = state.host;
    return host == null ? 0 : host.lua().retainedBytes();
  }

  /** The size of the function table and of the data that functions keep between calls, in bytes. */
  public long dataBytes() {
    LuaHost host = state.host;
    return host == null ? 0 : host.lua().heldBytes() + (long) ENTRY_BYTES * count();
  }

  /** The source of each library, for writing to files. */
  public List<byte[]> codes() {
    return state.libraries.values().stream().map(FunctionLibrary::code).toList();
  }

  /** The {@linkplain FunctionLibrary#digestOf digest} of each library, by name. */
  public Map<String, String> digests() {
    Map<String, String> digests = new TreeMap<>();
    libraries().forEach(library -> digests.put(library.name(), library.digest()));
    return digests;
  }

  /**
   * Returns a copy with the listed libraries, on which an {@link Edit} can be tried without locks.
   * A library that is not loaded here has neither code nor functions in it.
   *
   * @param listed digests by name
   */
  public Functions draft(Map<String, String> listed) {
    Functions draft = new Functions(scripts, timers, commands);
    listed.forEach(
        (name, digest) -> {
          FunctionLibrary own = state.libraries.get(name);
          draft.state.put(
              own != null && own.digest().equals(digest)
                  ? own
                  : new FunctionLibrary(name, Bytes.EMPTY, digest, Map.of(), 0));
        });
    return draft;
  }

  /**
   * Loads the libraries of a {@link #draft} beside the present ones, but leaves their functions
   * unregistered. Until {@link #release}, {@link #follow} can add them without needing memory.
   *
   * @param holder identifies the reservation, which replaces its earlier one
   * @throws CommandError if a library cannot be loaded
   */
  public void reserve(Object holder, List<FunctionLibrary> libraries) {
    State current = state;
    release(holder);
    List<FunctionLibrary> loaded = new ArrayList<>();
    current.reserved.put(holder, loaded);
    try {
      for (FunctionLibrary library : libraries) {
        loaded.add(read(current, library.code(), Set.of(), false));
      }
    } catch (InvalidScriptException e) {
      throw new CommandError("ERR " + e.getMessage());
    }
  }

  /** Drops what is left of a {@linkplain #reserve reservation}, if there is one. */
  public void release(Object holder) {
    if (state.reserved.remove(holder) != null) {
      state.forgetUnusedData();
    }
  }

  /**
   * Drops the libraries that a cluster does not list, and adds others.
   *
   * @param listed digests by name
   * @param offers gets the code of libraries that are {@linkplain #restore restored} from now on
   */
  public void follow(Map<String, String> listed, List<byte[]> added, Consumer<byte[]> offers) {
    this.offers = offers;
    State current = state;
    current.libraries.values().stream()
        .filter(library -> !library.digest().equals(listed.get(library.name())))
        .forEach(library -> current.remove(library.name()));
    current.forgetUnusedData();
    if (current.libraries.isEmpty() && current.reserved.isEmpty()) {
      state = new State();
    }
    for (byte[] code : added) {
      try {
        if (!state.addReserved(code)) {
          load(code, true, false);
        }
      } catch (InvalidScriptException e) {
        LOG.warn(
            "Cannot load a library of the cluster: {}",
            new UserData(String.valueOf(e.getMessage())));
      }
    }
  }

  /** Whether the libraries {@link #follow} a cluster's list. */
  public boolean isShared() {
    return offers != null;
  }

  /**
   * Adds a library.
   *
   * @param replaces whether it may replace a library with the same name
   * @param isLimited whether it has to be loaded within a few seconds
   * @return its name
   */
  public String load(byte[] code, boolean replaces, boolean isLimited)
      throws InvalidScriptException {
    State current = state;
    Set<String> taken = replaces ? Set.of() : current.libraries.keySet();
    try {
      FunctionLibrary library = read(current, code, taken, isLimited);
      current.add(List.of(library));
      return library.name();
    } finally {
      current.forgetUnusedData();
    }
  }

  /**
   * Runs a library so that it registers its functions.
   *
   * @param taken names that it must not have
   */
  private FunctionLibrary read(State target, byte[] code, Set<String> taken, boolean isLimited)
      throws InvalidScriptException {
    Shebang shebang = Shebang.ofLibrary(code);
    String name = shebang.name();
    if (!FunctionLoader.isName(name)) {
      throw new InvalidScriptException(BAD_NAME);
    }
    if (!shebang.engine().equalsIgnoreCase("lua")) {
      throw new InvalidScriptException("Engine '" + shebang.engine() + "' not found");
    }
    if (taken.contains(name)) {
      throw new InvalidScriptException("Library '" + name + "' already exists");
    }
    FunctionLoader loader = target.loader;
    if (loader == null) {
      LuaHost host = scripts.newHost();
      loader = new FunctionLoader(host, timers, commands);
      target.loader = loader;
      target.host = host;
    }
    Map<String, Function> loaded = loader.load(shebang.rest(code), isLimited);
    return new FunctionLibrary(
        name, code, FunctionLibrary.digestOf(code), loaded, loader.loadedBytes());
  }

  /** Drops a library. */
  public void delete(String name) throws InvalidScriptException {
    if (state.remove(name) == null) {
      throw new InvalidScriptException("Library not found");
    }
    state.forgetUnusedData();
  }

  /** Drops all libraries and their state. */
  public void flush() {
    if (!isShared()) {
      state = new State();
    }
  }

  /** Adds all of the given libraries or none. */
  public void restore(List<byte[]> codes, Policy policy) throws InvalidScriptException {
    Consumer<byte[]> cluster = offers;
    if (cluster != null) {
      codes.forEach(cluster);
      return;
    }
    State target = policy == Policy.FLUSH ? new State() : state;
    try {
      restore(target, codes, policy);
    } finally {
      target.forgetUnusedData();
    }
  }

  private void restore(State target, List<byte[]> codes, Policy policy)
      throws InvalidScriptException {
    Map<String, FunctionLibrary> added = new LinkedHashMap<>();
    for (byte[] code : codes) {
      FunctionLibrary library = read(target, code, added.keySet(), false);
      added.put(library.name(), library);
    }
    for (String name : added.keySet()) {
      if (policy != Policy.REPLACE && target.libraries.containsKey(name)) {
        throw new InvalidScriptException("Library " + name + " already exists");
      }
    }
    target.add(added.values());
    state = target;
  }

  // ---- FCALL

  /**
   * The flags of a call of FCALL.
   *
   * @param base the flags of the command
   */
  public int flags(Arguments arguments, int base) {
    Function function = find(arguments);
    // Treat the call as long-running if the function is unknown or the call is in a transaction:
    // the function may be loaded or replaced before the call runs, even by that transaction.
    boolean isBounded =
        function != null
            && function.isBounded()
            && arguments instanceof Request request
            && !request.session().isInTransaction();
    return Scripts.flags(
        isBounded ? base : base | CommandFlags.LONG, function == null ? null : function.flags());
  }

  /** Whether the function that a call of FCALL names exists. */
  public boolean has(Arguments call) {
    return find(call) != null;
  }

  private @Nullable Function find(Arguments arguments) {
    return state.function(
        Bytes.string(arguments.bytes(1), arguments.offset(1), arguments.length(1)));
  }

  /**
   * Runs a function and replies with its result.
   *
   * @param isReadOnly whether writes are forbidden
   */
  public void call(Request request, RespWriter out, boolean isReadOnly) {
    scripts.feedMonitors(request);
    Function function = find(request);
    LuaHost host = state.host;
    if (function == null || host == null) {
      out.error("ERR Function not found");
      return;
    }
    int keys = Scripts.keys(request, "ERR Bad number of keys provided");
    scripts.checkRunnable(request, function.flags(), isReadOnly);
    ScriptRun run =
        scripts.newRun(host, function.name(), true, request, function.flags(), isReadOnly);
    host.lua().setOwner(function.owner());
    host.call(run, function.callback(), keys, out);
  }

  // ---- what is running

  /** Writes the FUNCTION STATS reply: the running function and the totals. */
  public void describe(Request request, RespWriter out) {
    scripts.running().inspect(request, out, this::describe);
  }

  private void describe(@Nullable ScriptRun run, RespWriter out) {
    if (run != null && !run.isFunction) {
      out.error(RunningScripts.BUSY_SCRIPT);
      return;
    }
    out.map(2);
    out.bulk("running_script");
    if (run == null) {
      out.nil();
    } else {
      out.map(3);
      out.bulk("name");
      out.bulk(run.name);
      out.bulk("command");
      out.array(run.words.length);
      for (byte[] word : run.words) {
        out.bulk(word);
      }
      out.bulk("duration_ms");
      out.integer(scripts.running().millis(run));
    }
    out.bulk("engines");
    out.map(1);
    out.bulk("LUA");
    out.map(2);
    out.bulk("libraries_count");
    out.integer(libraries().size());
    out.bulk("functions_count");
    out.integer(count());
  }

  /** Answers FUNCTION KILL, which kills the longest-running function. */
  public void kill(Request request, RespWriter out) {
    scripts.running().kill(request, out, true);
  }
}
