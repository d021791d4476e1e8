package io.hydrion.script;

import io.hydrion.script.lua.LuaString;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** What {@link ScriptAnalysis} needs to know about the functions available to scripts. */
final class LibraryFacts {
  private static final Set<String> LIBRARIES =
      Set.of(
          "bit",
          "cjson",
          "cmsgpack",
          "coroutine",
          "math",
          "os",
          "redis",
          "string",
          "struct",
          "table");

  private static final Set<String> GLOBAL_FUNCTIONS =
      Set.of(
          "assert",
          "error",
          "ipairs",
          "next",
          "pairs",
          "pcall",
          "select",
          "tonumber",
          "tostring",
          "type",
          "unpack",
          "xpcall");

  /** Members of {@code redis} that touch no key, excluding constants. */
  private static final Set<String> REDIS_FUNCTIONS =
      Set.of(
          "acl_check_cmd",
          "error_reply",
          "log",
          "register_function",
          "replicate_commands",
          "set_repl",
          "setresp",
          "sha1hex",
          "status_reply");

  private static final Set<String> CONSTANTS = Set.of("cjson.null", "math.huge", "math.pi");

  /**
   * The library functions that can safely be given the KEYS table, because they neither modify nor
   * return it.
   */
  private static final Set<String> READERS =
      Set.of(
          "cjson.encode", "cmsgpack.pack", "next", "table.concat", "table.getn", "type", "unpack");

  /** The cost of each function in steps. Unlisted functions may be slow or call unknown code. */
  private static final Map<String, Long> STEPS = new HashMap<>();

  private static final int PATTERN_MAX = 100;

  /**
   * The largest result of {@code string.rep}, in bytes, for which a script still counts as bounded.
   */
  private static final int REPEATED_MAX = 10_000;

  static {
    put(
        1,
        "assert error ipairs next pairs pcall select tonumber tostring type xpcall",
        "bit.arshift bit.band bit.bnot bit.bor bit.bswap bit.bxor bit.lshift bit.rol bit.ror",
        "bit.rshift bit.tobit bit.tohex",
        "math.abs math.ceil math.exp math.floor math.fmod math.log math.log10 math.max math.min",
        "math.modf math.pow math.random math.randomseed math.sqrt",
        "os.clock",
        "redis.error_reply redis.log redis.replicate_commands redis.set_repl redis.setresp",
        "redis.acl_check_cmd redis.status_reply",
        "string.byte string.char string.format string.len",
        "table.getn table.insert table.remove");
    put(
        FunctionCost.LINEAR_STEPS,
        "unpack redis.sha1hex",
        "cjson.decode cmsgpack.unpack struct.unpack",
        "string.find string.gmatch string.lower string.match string.rep",
        "string.reverse string.sub string.upper",
        "table.maxn table.sort");
    put(FunctionCost.DOUBLING_STEPS, "string.gsub");
    put( // serializing a table is costly, because it may hold the same long string many times
        4 * FunctionCost.DOUBLING_STEPS, "cjson.encode cmsgpack.pack struct.pack table.concat");
  }

  private LibraryFacts() {}

  private static void put(long steps, String... lists) {
    for (String list : lists) {
      for (String name : list.split(" ")) {
        STEPS.put(name, steps);
      }
    }
  }

  /** The value of a global, or null if it is unknown. */
  static @Nullable AbstractValue global(String name) {
    if (name.equals("KEYS")) {
      return AbstractValue.Kind.KEYS;
    } else if (name.equals("ARGV")) {
      return AbstractValue.Kind.ARGV;
    } else if (name.equals("server")) { // "server" is Valkey's name for the redis table
      return new AbstractValue.Library("redis");
    } else if (LIBRARIES.contains(name)) {
      return new AbstractValue.Library(name);
    }
    return GLOBAL_FUNCTIONS.contains(name) ? new AbstractValue.LibraryFunction(name) : null;
  }

  /** The value of a library's member, or null if it is unknown. */
  static @Nullable AbstractValue member(String library, String member) {
    String name = library + "." + member;
    if (library.equals("redis")) {
      if (member.equals("call") || member.equals("pcall")) {
        return AbstractValue.Kind.COMMAND_CALL;
      } else if (member.startsWith("LOG_")
          || member.startsWith("REPL_")
          || member.startsWith("REDIS_VERSION")) {
        return AbstractValue.Kind.ANY;
      } else if (!REDIS_FUNCTIONS.contains(member)) {
        return null;
      }
    }
    return CONSTANTS.contains(name)
        ? AbstractValue.Kind.ANY
        : new AbstractValue.LibraryFunction(name);
  }

  /** Whether a function neither changes nor returns a table that it is given. */
  static boolean onlyReads(String function) {
    return READERS.contains(function);
  }

  /**
   * Returns an approximate upper bound on a library function's cost in steps. For an unknown
   * function, the result exceeds the limit for bounded scripts.
   */
  static long steps(String function) {
    return STEPS.getOrDefault(function, FunctionCost.STEPS_MAX + 1);
  }

  /** Whether a function calls the argument at the given zero-based index. */
  static boolean calls(String function, int argument) {
    return switch (function) {
      case "pcall" -> argument == 0;
      case "xpcall" -> argument <= 1;
      case "table.sort" -> argument == 1;
      default -> false;
    };
  }

  /**
   * Returns whether the cost estimate from {@link #steps} holds when a library function is called
   * with these arguments.
   */
  static boolean isBounded(String function, List<AbstractValue> arguments) {
    return switch (function) {
      case "pcall", "xpcall" ->
          !arguments.isEmpty() && arguments.getFirst() instanceof AbstractValue.Defined;
      case "string.rep" ->
          literal(arguments, 0) instanceof LuaString text
              && literal(arguments, 1) instanceof Double count
              && text.length() * count <= REPEATED_MAX;
      case "string.find", "string.match" ->
          literal(arguments, 1) instanceof LuaString pattern && isLinear(pattern, true);
      case "string.gsub" ->
          literal(arguments, 1) instanceof LuaString pattern
              && isLinear(pattern, true)
              && literal(arguments, 2) instanceof LuaString replacement
              && replacement.length() <= 1;
      case "string.gmatch" ->
          literal(arguments, 1) instanceof LuaString pattern && isLinear(pattern, false);
      // The cost of string.format cannot be bounded if the format may contain %q, because quoting a
      // string repeatedly makes it grow exponentially.
      case "string.format" ->
          literal(arguments, 0) instanceof LuaString format
              && format.length() <= PATTERN_MAX
              && format.toString().indexOf('q') < 0;
      // table.insert and table.remove are cheap only without a position argument; with one, they
      // shift the following elements.
      case "table.insert" -> arguments.size() == 2;
      case "table.remove" -> arguments.size() == 1;
      default -> true;
    };
  }

  private static @Nullable Object literal(List<AbstractValue> arguments, int i) {
    return i < arguments.size() && arguments.get(i) instanceof AbstractValue.Literal l
        ? l.value()
        : null;
  }

  /**
   * Whether matching a Lua pattern takes linear time. After a quantifier, an unanchored pattern may
   * only close captures, and an anchored pattern may have no further quantifier.
   *
   * @param isAnchored whether {@code ^} ties the pattern to the start of the text
   */
  static boolean isLinear(LuaString pattern, boolean isAnchored) {
    int length = pattern.length();
    if (length > PATTERN_MAX) {
      return false;
    }
    boolean isTied = isAnchored && length > 0 && pattern.at(0) == '^';
    boolean repeats = false;
    for (int i = isTied ? 1 : 0; i < length; i++) {
      int c = pattern.at(i);
      boolean isQuantifier = c == '*' || c == '+' || c == '-' || c == '?';
      if (repeats && (isQuantifier || (!isTied && c != ')'))) {
        return false;
      }
      repeats |= isQuantifier;
      if (c == '%') {
        i++;
        if (i < length && (pattern.at(i) == 'b' || Character.isDigit(pattern.at(i)))) {
          // Not linear: %b scans to the closing character, and a back-reference compares a whole
          // capture.
          return false;
        }
      } else if (c == '[') {
        i = classEnd(pattern, i + 1);
      }
    }
    return true;
  }

  /** The index of the {@code ]} that closes a class, or the pattern's length if there is none. */
  private static int classEnd(LuaString pattern, int from) {
    int i = from < pattern.length() && pattern.at(from) == '^' ? from + 1 : from;
    for (int first = i; i < pattern.length(); i++) {
      if (pattern.at(i) == '%') {
        i++;
      } else if (pattern.at(i) == ']' && i > first) {
        return i;
      }
    }
    return i;
  }
}
