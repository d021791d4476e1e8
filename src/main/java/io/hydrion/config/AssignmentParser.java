package io.hydrion.config;

import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Parses and checks the arguments of CONFIG SET, without applying them. Thread-safe. */
final class AssignmentParser {
  private static final String SYNTAX_ERROR = "ERR syntax error";
  private static final String LOADING = "LOADING Redis is loading the dataset in memory";

  private final Config config;
  private final Map<Directive<?>, Function<Object, @Nullable String>> checks =
      new ConcurrentHashMap<>();

  AssignmentParser(Config config) {
    this.config = config;
  }

  <T> void setCheck(Directive<T> directive, Function<T, @Nullable String> check) {
    checks.put(directive, value -> check.apply(directive.read(value)));
  }

  /**
   * Writes the values of name-value pairs into a copy of the current values.
   *
   * @return null, or the error reply
   */
  @Nullable String parse(
      List<String> pairs, Object[] values, boolean allowsProtected, boolean loading) {
    if (pairs.isEmpty() || pairs.size() % 2 != 0) {
      return SYNTAX_ERROR;
    }
    String refusal = checkNames(pairs, allowsProtected, loading);
    return refusal != null ? refusal : parseValues(pairs, values);
  }

  /** Rejects directives that must not be set, before any value is parsed. */
  private static @Nullable String checkNames(
      List<String> pairs, boolean allowsProtected, boolean loading) {
    Set<String> seen = new HashSet<>();
    for (int i = 0; i < pairs.size(); i += 2) {
      String name = pairs.get(i);
      Directive<?> directive = Directive.find(name);
      if (directive == null || directive.statement()) {
        return clean("ERR Unknown option or number of arguments for CONFIG SET - '" + name + "'");
      }
      if (directive.mutability() == Directive.Mutability.IMMUTABLE) {
        return failed(name, "can't set immutable config");
      } else if (directive.mutability() == Directive.Mutability.PROTECTED && !allowsProtected) {
        return failed(name, "can't set protected config");
      } else if (loading && directive.refusedWhileLoading()) {
        return LOADING;
      } else if (!seen.add(Bytes.lower(name))) {
        return failed(name, "duplicate parameter");
      } else if (directive.sensitive() && pairs.get(i + 1).equals(Settings.OVERRIDDEN)) {
        return failed(name, "that is a remark of CONFIG GET, and no password");
      }
    }
    return null;
  }

  private @Nullable String parseValues(List<String> pairs, Object[] values) {
    String fileDirective = null;
    for (int i = 0; i < pairs.size(); i += 2) {
      String name = Bytes.lower(pairs.get(i));
      Directive<?> directive = Directive.of(name);
      Object value;
      try {
        value = parse(directive, pairs.get(i + 1), values[directive.index()]);
      } catch (Kind.BadValue e) {
        return failed(name, String.valueOf(e.getMessage()));
      }
      Function<Object, @Nullable String> check = checks.get(directive);
      String refusal = directive.refusal(value);
      refusal = refusal != null || check == null ? refusal : check.apply(value);
      if (refusal != null) {
        return failed(name, refusal);
      }
      values[directive.index()] = value;
      if (KeyFiles.dependOn(directive)) {
        fileDirective = name;
      }
    }
    if (fileDirective == null) {
      return null;
    }
    String conflict = KeyFiles.conflict(values, config.values);
    return conflict == null ? null : failed(fileDirective, conflict);
  }

  static Object parse(Directive<?> directive, String text, Object current) throws Kind.BadValue {
    // In CONFIG SET, unlike in a file, every space separates arguments, and a list replaces the old
    // one.
    List<String> args =
        !directive.multiArgument()
            ? List.of(text)
            : text.isEmpty() ? List.of() : Arrays.asList(text.split(" ", -1));
    Kind kind = directive.kind();
    return kind.parse(args, kind.addsUp() ? List.of() : current);
  }

  static String failed(String name, String why) {
    return clean("ERR CONFIG SET failed (possibly related to argument '" + name + "') - " + why);
  }

  /** Replaces line breaks, since an error reply must be a single line. */
  static String clean(String text) {
    return text.replace('\r', ' ').replace('\n', ' ');
  }
}
