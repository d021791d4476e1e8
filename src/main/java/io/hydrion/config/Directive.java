package io.hydrion.config;

import io.hydrion.config.value.OutputBufferLimits;
import io.hydrion.util.Bytes;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.ServiceLoader;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A directive of redis.conf, as {@link Directives} or a module declares it. Immutable.
 *
 * @param <T> the type of its value
 */
public final class Directive<T> {

  /** When a directive's value may be changed. */
  public enum Mutability {
    /** The directive can be changed by CONFIG SET. */
    MUTABLE,
    /** The directive can only be set at startup. */
    IMMUTABLE,
    /**
     * The directive can be changed by CONFIG SET if {@code enable-protected-configs} permits the
     * client.
     */
    PROTECTED
  }

  /** Which nodes of a cluster a directive's value is meant for. */
  public enum Scope {
    /** The value is particular to a node, such as an address or a file. */
    NODE,
    /** The value is set on each node, but should be the same on all of them. */
    UNIFORM,
    /** As {@link #SHARED}, but a node that starts later has its own configuration again. */
    SHARED_UNTIL_RESTART,
    /** CONFIG SET changes all nodes, unless it is sent to a node's own port. */
    SHARED,
    /** As {@link #SHARED}; with a {@code cluster-secret}, also on a node's own port. */
    ALWAYS_SHARED
  }

  /** How far Hydrion implements a directive. */
  public enum Support {
    /** The directive has the same effect as in Redis. */
    SUPPORTED,
    /** The directive is stored and shown by CONFIG GET, but currently has no effect. */
    STORED,
    /**
     * The directive belongs to an unimplemented feature. It is stored and shown, with a warning
     * unless it has the default value.
     */
    ACCEPTED,
    /**
     * The directive belongs to an unimplemented feature that its user would rely on, such as a
     * safeguard. Any value but the default fails startup and is refused by CONFIG SET.
     */
    REFUSED
  }

  /** A service that adds directives to those of the core. */
  public interface Provider {
    List<Directive<?>> directives();
  }

  private final String name;
  private final Kind kind;

  private @Nullable String alias;
  private Mutability mutability = Mutability.MUTABLE;
  private String refusalReason = "";
  private Support support = Support.SUPPORTED;
  private @Nullable Scope scope;
  private boolean sensitive;
  private boolean hidden;
  private boolean reapplied;
  private boolean isWrittenFile;
  private boolean notWhileLoading;

  /** This directive's index in the table of all directives. Set when the table is built. */
  private int index = -1;

  private final Object defaultValue;
  private final Function<Object, T> reader;

  Directive(String name, Kind kind, String defaultText, Function<Object, T> reader) {
    this.reader = reader;
    this.name = name;
    this.kind = kind;
    defaultValue = parseDefault(defaultText);
  }

  Directive<T> alias(String otherName) {
    alias = otherName;
    return this;
  }

  /**
   * Adds choices that Redis 8.0 lacks. They are left out of the error for an invalid choice, so
   * that it still matches Redis.
   */
  Directive<T> alsoAccepts(String... choices) {
    ((Kind.Choice) kind).add(choices);
    return this;
  }

  public Directive<T> immutable() {
    mutability = Mutability.IMMUTABLE;
    return this;
  }

  Directive<T> guarded() {
    mutability = Mutability.PROTECTED;
    return this;
  }

  public Directive<T> perNode() {
    scope = Scope.NODE;
    return this;
  }

  Directive<T> uniform() {
    scope = Scope.UNIFORM;
    return this;
  }

  Directive<T> sharedUntilRestart() {
    scope = Scope.SHARED_UNTIL_RESTART;
    return this;
  }

  Directive<T> alwaysShared() {
    scope = Scope.ALWAYS_SHARED;
    return this;
  }

  Directive<T> stored() {
    support = Support.STORED;
    return this;
  }

  Directive<T> accepted() {
    support = Support.ACCEPTED;
    return this;
  }

  Directive<T> refused() {
    return refused("is a security setting that Hydrion cannot honour");
  }

  /** Refuses all values but the default, with an error in which the reason follows the name. */
  Directive<T> refused(String reason) {
    refusalReason = reason;
    support = Support.REFUSED;
    return this;
  }

  Directive<T> sensitiveValue() {
    sensitive = true;
    return this;
  }

  public Directive<T> hiddenName() {
    hidden = true;
    return this;
  }

  /**
   * Makes CONFIG SET run the hooks even for an unchanged value, since the value names a file whose
   * content may have changed.
   */
  Directive<T> reappliedAlways() {
    reapplied = true;
    return this;
  }

  /**
   * Marks the directive as naming a file or directory that the server writes, replaces or deletes.
   */
  Directive<T> writtenFile() {
    isWrittenFile = true;
    return this;
  }

  Directive<T> notWhileLoading() {
    notWhileLoading = true;
    return this;
  }

  /** The directive with this name or alias, in any case; null when there is none. */
  public static @Nullable Directive<?> find(String name) {
    return Index.BY_NAME.get(Bytes.lower(name));
  }

  /** All directives in the table's order. */
  public static List<Directive<?>> all() {
    return Index.ALL;
  }

  /** All names and aliases, in the table's order. */
  static List<String> names() {
    return all().stream()
        .flatMap(row -> Stream.concat(Stream.of(row.name), Stream.ofNullable(row.alias)))
        .toList();
  }

  /** The values of a class's public fields, which must all be static directives. */
  public static List<Directive<?>> declaredIn(Class<?> holder) {
    List<Directive<?>> rows = new ArrayList<>();
    try {
      for (Field field : holder.getFields()) {
        rows.add((Directive<?>) field.get(null));
      }
    } catch (IllegalAccessException e) {
      throw new IllegalArgumentException(holder + " is not public", e);
    }
    return rows;
  }

  /** The directive with this name, which must exist. */
  static Directive<?> of(String name) {
    Directive<?> directive = find(name);
    if (directive == null) {
      throw new IllegalArgumentException("no directive is called " + name);
    }
    return directive;
  }

  public String name() {
    return name;
  }

  /** A second, usually older name, which CONFIG GET accepts too. */
  public @Nullable String alias() {
    return alias;
  }

  public Mutability mutability() {
    return mutability;
  }

  public Support support() {
    return support;
  }

  /**
   * Unless its declaration says otherwise, a directive is shared if it has an effect, is no secret,
   * and any administrator can change it at runtime.
   */
  public Scope scope() {
    if (scope != null) {
      return scope;
    }
    return mutability == Mutability.MUTABLE
            && support == Support.SUPPORTED
            && !sensitive
            && !statement()
        ? Scope.SHARED
        : Scope.NODE;
  }

  /** Whether to keep the value out of the slow log, MONITOR and logs. */
  public boolean sensitive() {
    return sensitive;
  }

  /** Whether CONFIG GET shows this directive only when asked for its exact name. */
  public boolean hidden() {
    return hidden;
  }

  /** Whether this directive takes several arguments, or one that is split at spaces. */
  public boolean multiArgument() {
    return kind.multiArgument();
  }

  /**
   * Whether this is a configuration file statement, such as {@code include}, rather than a setting
   * with a value.
   */
  public boolean statement() {
    return kind instanceof Kind.Statement;
  }

  /** The default as CONFIG GET shows it; empty for {@code dir}, which has none. */
  public String defaultText() {
    return kind.format(defaultValue());
  }

  @Override
  public String toString() {
    return name;
  }

  Kind kind() {
    return kind;
  }

  int index() {
    return index;
  }

  boolean isWrittenFile() {
    return isWrittenFile;
  }

  boolean reapplied() {
    return reapplied;
  }

  boolean refusedWhileLoading() {
    return notWhileLoading;
  }

  Object defaultValue() {
    return defaultValue;
  }

  /**
   * Returns why the server must not run with this parsed value, or null if the value is acceptable.
   */
  @Nullable String refusal(Object value) {
    return support == Support.REFUSED && !value.equals(defaultValue)
        ? "'" + name + "' " + refusalReason
        : null;
  }

  /**
   * Converts a value from the form that its {@link Kind} stores to this directive's declared type.
   */
  T read(Object value) {
    return reader.apply(value);
  }

  private Object parseDefault(String defaultText) {
    if (kind instanceof Kind.Statement || kind instanceof ListKinds.WorkingDirectory) {
      return "";
    } else if (kind instanceof ListKinds.OutputBuffers) {
      return OutputBufferLimits.DEFAULT;
    }
    try {
      List<String> args =
          kind.multiArgument() ? Arrays.asList(defaultText.split(" ", -1)) : List.of(defaultText);
      return kind.parse(args, List.of());
    } catch (Kind.BadValue e) {
      throw new IllegalStateException("bad default of " + name, e);
    }
  }

  /** The complete table, validated: an invalid row prevents the server from starting. */
  private static final class Index {
    static final List<Directive<?>> ALL = collect();
    static final Map<String, Directive<?>> BY_NAME = build();

    private static List<Directive<?>> collect() {
      List<Directive<?>> rows = new ArrayList<>(declaredIn(Directives.class));
      rows.addAll(NewerDirectives.ALL);
      ServiceLoader.load(Provider.class, Directive.class.getClassLoader())
          .forEach(provider -> rows.addAll(provider.directives()));
      for (int i = 0; i < rows.size(); i++) {
        rows.get(i).index = i;
      }
      return List.copyOf(rows);
    }

    private static Map<String, Directive<?>> build() {
      Map<String, Directive<?>> byName = new HashMap<>();
      for (Directive<?> row : ALL) {
        put(byName, row.name, row);
        if (row.alias != null) {
          put(byName, row.alias, row);
        }
      }
      return Map.copyOf(byName);
    }

    private static void put(Map<String, Directive<?>> byName, String key, Directive<?> row) {
      if (byName.put(key, row) != null) {
        throw new IllegalStateException("two directives are called " + key);
      }
    }
  }

  /** An error in this directive's value, with which the server cannot start. */
  public ConfigException error(String message) {
    return new ConfigException(message, null, name());
  }
}
