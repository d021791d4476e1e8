package io.hydrion.protocol.spec;

import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.IntToLongFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The metadata of a command: everything except the code that runs it. COMMAND and its subcommands,
 * ACL categories, key extraction and the checks before a command runs are derived from this.
 */
public final class CommandSpec {
  private final String name;
  private final String fullName;
  private final int arity;
  private final String group;
  private final String since;
  private final int flags;
  private final String syntax;
  private final List<KeySpec> keySpecs;
  private final @Nullable KeyFinder keyFinder;
  private final @Nullable FlagFinder flagFinder;
  private final Predicate<Arguments> ignoresValues;
  private final @Nullable SizePrediction sizeAfter;
  private final ScatterPolicy scatter;
  private final ChannelAccess channels;
  private final @Nullable DatabaseSpec databases;
  private final AuditPolicy audit;
  private final @Nullable Function<Arguments, String> keyFlagFinder;
  private final List<String> categories;
  private final Set<CommandTrait> traits;
  private final List<String> tips;
  private final List<String> notes;
  private final List<Change> history;
  private final boolean syscmd;
  private final String complexity;
  private final String summary;
  private final String event;
  private final int element;
  private final @Nullable String deprecatedSince;
  private final @Nullable String replacedBy;
  private final @Nullable String variantOf;
  private final @Nullable CommandSpec parent;
  private final Map<String, CommandSpec> subcommands = new LinkedHashMap<>();
  private final int firstKey;
  private final int lastKey;
  private final int keyStep;
  private final boolean oneKey;
  private final boolean namesKeys;
  private final boolean readsUnknownKeys;
  private final boolean revealsData;
  private final boolean mayGrow;
  private int id = -1;

  /** Predicts the size of the value that a call writes. It changes nothing. */
  @FunctionalInterface
  public interface SizePrediction {
    /**
     * @param sizeBefore gives the bytes of the value whose key is at an argument index
     */
    long bytes(Arguments call, IntToLongFunction sizeBefore);
  }

  /** A version in which a command's behaviour changed, and how. */
  public record Change(String version, String what) {}

  private CommandSpec(Builder<?> b) {
    name = Bytes.lower(b.name);
    parent = b.parent;
    fullName = parent == null ? name : parent.name + "|" + name;
    arity = b.arity;
    group = b.group;
    since = b.since;
    syntax = b.syntax;
    keySpecs = List.copyOf(b.keySpecs);
    keyFinder = b.keyFinder;
    flagFinder = b.flagFinder;
    ignoresValues = b.ignoresValues;
    sizeAfter = b.sizeAfter;
    scatter = b.scatter;
    channels = b.channels;
    databases = b.databases;
    audit = b.audit;
    keyFlagFinder = b.keyFlagFinder;
    syscmd = b.syscmd;
    flags = b.flags | (movable(keySpecs) ? CommandFlags.MOVABLEKEYS : 0);
    traits = EnumSet.noneOf(CommandTrait.class);
    traits.addAll(b.traits);
    tips = List.copyOf(b.tips);
    notes = List.copyOf(b.notes);
    history = List.copyOf(b.history);
    complexity = b.complexity;
    summary = b.summary;
    event = b.event;
    element = b.element;
    deprecatedSince = b.deprecatedSince;
    replacedBy = b.replacedBy;
    variantOf = b.variantOf;
    categories = categories(b.categories, flags);
    int first = 0;
    int last = 0;
    int step = 0;
    for (KeySpec spec : keySpecs) {
      if (spec.isPlainRange()) {
        int end = spec.last() >= 0 ? spec.beginIndex() + spec.last() : spec.last();
        if (first == 0) {
          first = spec.beginIndex();
          last = end;
          step = spec.step();
        } else if (last == spec.beginIndex() - 1 && last > 0) {
          last = end;
        }
      }
    }
    firstKey = first;
    lastKey = last;
    keyStep = step;
    namesKeys = keySpecs.stream().anyMatch(KeySpec::isKey);
    readsUnknownKeys =
        keySpecs.stream()
            .anyMatch(
                spec -> spec.begin() == KeySpec.Begin.UNKNOWN && spec.flags().contains("ACCESS"));
    revealsData =
        (namesKeys
                || has(CommandFlags.READONLY | CommandFlags.WRITE | CommandFlags.UNDECLARED_KEYS)
                || has(CommandTrait.READS_STORES)
                || has(CommandTrait.READS_FUNCTIONS))
            && !has(CommandFlags.PUBSUB)
            && !has(CommandTrait.MONITORING);
    mayGrow =
        has(CommandFlags.DENYOOM)
            || has(CommandTrait.GROWS_WITHOUT_DENYOOM)
            || (has(CommandFlags.WRITE)
                && keySpecs.stream().anyMatch(spec -> spec.flags().matches(".*(INSERT|UPDATE).*")));
    oneKey =
        first == 1
            && last == 1
            && keySpecs.size() == 1
            && keySpecs.get(0).isKey()
            && (flags & CommandFlags.UNDECLARED_KEYS) == 0;
    validate();
  }

  private static boolean movable(List<KeySpec> specs) {
    return specs.stream().anyMatch(spec -> !spec.isPlainRange());
  }

  private static List<String> categories(List<String> own, int flags) {
    List<String> all = new ArrayList<>(own);
    if ((flags & CommandFlags.WRITE) != 0) {
      all.add("write");
    }
    boolean scripting = all.contains("scripting");
    if ((flags & CommandFlags.READONLY) != 0 && !scripting) {
      all.add("read");
    }
    if ((flags & CommandFlags.ADMIN) != 0) {
      all.add("admin");
      all.add("dangerous");
    }
    if ((flags & CommandFlags.PUBSUB) != 0) {
      all.add("pubsub");
    }
    if ((flags & CommandFlags.BLOCKING) != 0) {
      all.add("blocking");
    }
    all.add((flags & CommandFlags.FAST) != 0 ? "fast" : "slow");
    List<String> order = new ArrayList<>();
    for (String category : CATEGORIES) {
      if (all.contains(category)) {
        order.add(category);
      }
    }
    return Collections.unmodifiableList(order);
  }

  /** All ACL categories, in the order in which COMMAND INFO shows them. */
  public static final List<String> CATEGORIES =
      List.of(
          "keyspace",
          "read",
          "write",
          "set",
          "sortedset",
          "list",
          "hash",
          "string",
          "bitmap",
          "hyperloglog",
          "geo",
          "stream",
          "array",
          "pubsub",
          "admin",
          "fast",
          "slow",
          "blocking",
          "dangerous",
          "connection",
          "transaction",
          "scripting",
          "json",
          "bloom",
          "cuckoo",
          "cms",
          "topk",
          "tdigest",
          "search",
          "timeseries");

  private void validate() {
    check(arity != 0, "arity 0");
    check(!summary.isEmpty(), "no summary");
    check(
        (flags & (CommandFlags.WRITE | CommandFlags.READONLY))
            != (CommandFlags.WRITE | CommandFlags.READONLY),
        "both");
    check(
        (flags & CommandFlags.DENYOOM) == 0 || (flags & CommandFlags.WRITE) != 0,
        "denyoom without write");
  }

  private void check(boolean holds, String what) {
    if (!holds) {
      throw new IllegalStateException("bad row of command " + fullName + ": " + what);
    }
  }

  /**
   * Returns the command's name in lower case, without the parent command's name if it is a
   * subcommand.
   */
  public String name() {
    return name;
  }

  /** The name in lower case; a subcommand's is {@code container|name}. */
  public String fullName() {
    return fullName;
  }

  /** The number of arguments, including the name; negative: the minimum number. */
  public int arity() {
    return arity;
  }

  public boolean accepts(int argc) {
    return arity > 0 ? argc == arity : argc >= -arity;
  }

  public String group() {
    return group;
  }

  public String since() {
    return since;
  }

  /** The bits of {@link CommandFlags}. */
  public int flags() {
    return flags;
  }

  /** Returns the command flags for an invocation with these arguments. */
  public int flags(Arguments arguments) {
    return flagFinder == null ? flags : flagFinder.flags(arguments);
  }

  public boolean has(int flag) {
    return (flags & flag) != 0;
  }

  /** The syntax after the name, in the language of {@link SyntaxParser}. */
  public String syntax() {
    return syntax;
  }

  public List<KeySpec> keySpecs() {
    return keySpecs;
  }

  /**
   * Reports the keys of a call, in key spec order, excluding arguments such as shard channels that
   * are only routed like keys.
   *
   * @return false when the arguments are wrong and their keys are not known
   */
  public boolean keys(Arguments arguments, KeyFinder.Keys to) {
    if (keyFinder != null) {
      return keyFinder.find(arguments, to);
    }
    boolean fits = true;
    for (KeySpec spec : keySpecs) {
      fits &= !spec.isKey() || spec.positions(arguments, i -> to.key(i, spec.flags()));
    }
    return fits;
  }

  /**
   * Reports the arguments that determine cluster routing: the {@link #keys}, and non-key arguments
   * such as shard channels.
   */
  public boolean route(Arguments arguments, KeyFinder.Keys to) {
    boolean fits = keys(arguments, to);
    for (KeySpec spec : keySpecs) {
      fits &= spec.isKey() || spec.positions(arguments, i -> to.key(i, spec.flags()));
    }
    return fits;
  }

  /** The ACL categories, without the leading at sign. */
  public List<String> categories() {
    return categories;
  }

  public boolean has(CommandTrait trait) {
    return traits.contains(trait) || (parent != null && parent.has(trait));
  }

  /** Whether a call needs the current values of its keys, loaded from disk and decompressed. */
  public boolean needsValues(Arguments arguments) {
    return !ignoresValues.test(arguments);
  }

  /**
   * Whether the command can add to the data. Some that can, such as EXPIRE and RENAME, are allowed
   * beyond maxmemory.
   */
  public boolean mayGrow() {
    return mayGrow;
  }

  /** Returns null if a call stores only its arguments, or if only running it can tell. */
  public @Nullable SizePrediction sizeAfter() {
    return sizeAfter;
  }

  public ScatterPolicy scatter() {
    return scatter;
  }

  public ChannelAccess channels() {
    return channels;
  }

  /** Whether the command's {@link #channels} are shard channels, which are routed like keys. */
  public boolean usesShardChannels() {
    return channels != ChannelAccess.NONE && !keySpecs.isEmpty();
  }

  /** The databases that the command uses, or null if they follow from its flags and keys. */
  public @Nullable DatabaseSpec databases() {
    return databases;
  }

  public AuditPolicy audit() {
    return audit;
  }

  /** Returns the access flags of a key in a call, given the flags that its key spec declares. */
  public String keyFlags(Arguments arguments, String declared) {
    return keyFlagFinder == null ? declared : keyFlagFinder.apply(arguments);
  }

  public boolean hasSubcommands() {
    return !subcommands.isEmpty();
  }

  public List<String> tips() {
    return tips;
  }

  /** The notes on the key specs, if any. */
  public List<String> notes() {
    return notes;
  }

  public List<Change> history() {
    return history;
  }

  public String complexity() {
    return complexity;
  }

  public String summary() {
    return summary;
  }

  /** The keyspace event for changes that this command makes to a value. */
  public String event() {
    return event;
  }

  /**
   * Returns the index of the argument that names an element within the key's value, such as a hash
   * field, or 0 if there is none. Used to prefetch the lookups of a pipeline.
   */
  public int element() {
    return element;
  }

  /** Whether the command is meant for servers and tools, not for people. */
  public boolean isSystem() {
    return syscmd;
  }

  public @Nullable String deprecatedSince() {
    return deprecatedSince;
  }

  public @Nullable String replacedBy() {
    return replacedBy;
  }

  /** The lower-case name of the command whose work this one does under another name, or null. */
  public @Nullable String variantOf() {
    return variantOf;
  }

  public @Nullable CommandSpec parent() {
    return parent;
  }

  /** The subcommands by lower-case name, in the order of the table. */
  public Map<String, CommandSpec> subcommands() {
    return Collections.unmodifiableMap(subcommands);
  }

  /** The position of the first key; 0 when there is none at a fixed position. */
  public int firstKey() {
    return firstKey;
  }

  /** The position of the last key; negative: from the end of the arguments. */
  public int lastKey() {
    return lastKey;
  }

  public int keyStep() {
    return keyStep;
  }

  /** Returns whether the command is EVAL, FCALL or one of their variants. */
  public boolean runsScript() {
    return has(CommandFlags.UNDECLARED_KEYS) && has(CommandFlags.NO_MANDATORY_KEYS);
  }

  /** Whether the command is WATCH, the only command with keys that a transaction does not queue. */
  public boolean watchesKeys() {
    return namesKeys && has(CommandFlags.NOT_QUEUED);
  }

  /** Whether any of the command's arguments can be keys. */
  public boolean namesKeys() {
    return namesKeys;
  }

  /** Whether the command can read keys whose names it builds from patterns, as SORT does. */
  public boolean readsUnknownKeys() {
    return readsUnknownKeys;
  }

  /**
   * Whether the command's reply, even an error, can depend on replicated data: keys, indexes,
   * functions or stores. Status reports and subscriptions do not count.
   */
  public boolean revealsData() {
    return revealsData;
  }

  /** Whether the first argument is the only key that the command can touch. */
  public boolean hasOneKey() {
    return oneKey;
  }

  /** Whether the command names no keys but may scan some. */
  public boolean mayWalk() {
    return !namesKeys
        && (has(CommandFlags.READONLY | CommandFlags.WRITE) || !has(CommandFlags.FAST))
        && !has(CommandFlags.PUBSUB);
  }

  /** Whether the command takes constant time, apart from copying its arguments. */
  public boolean isConstantTime() {
    return (flags & (CommandFlags.FAST | CommandFlags.CONSTANT_TIME)) != 0;
  }

  /**
   * Returns non-zero if the command needs special checks before it runs, because it has subcommands
   * or the PROTECTED or NO_AUTH flag.
   */
  public int restrictions() {
    return (flags & (CommandFlags.PROTECTED | CommandFlags.NO_AUTH))
        | (subcommands.isEmpty() ? 0 : 1);
  }

  /** A small number that identifies the command in tables of statistics. */
  public int id() {
    return id;
  }

  void setId(int value) {
    id = value;
  }

  /** Builds a command specification. */
  public abstract static class Builder<B extends Builder<B>> {
    private final @Nullable CommandSpec parent;
    private final String name;
    private final int arity;
    private final String group;
    private final String since;
    private final int flags;
    private String syntax = "";
    private final List<KeySpec> keySpecs = new ArrayList<>();
    private List<String> categories;
    private final Set<CommandTrait> traits = EnumSet.noneOf(CommandTrait.class);
    private final List<String> tips = new ArrayList<>();
    private final List<String> notes = new ArrayList<>();
    private final List<Change> history = new ArrayList<>();
    private @Nullable KeyFinder keyFinder;
    private @Nullable FlagFinder flagFinder;
    private Predicate<Arguments> ignoresValues = arguments -> false;
    protected @Nullable SizePrediction sizeAfter;
    private ScatterPolicy scatter = ScatterPolicy.NONE;
    private ChannelAccess channels = ChannelAccess.NONE;
    private @Nullable DatabaseSpec databases;
    private AuditPolicy audit;
    private @Nullable Function<Arguments, String> keyFlagFinder;
    private boolean syscmd;
    private String complexity = "";
    private String summary = "";
    private String event;
    private int element;
    private @Nullable String deprecatedSince;
    private @Nullable String replacedBy;
    private @Nullable String variantOf;

    /**
     * @param parent the container of a subcommand
     */
    protected Builder(
        @Nullable CommandSpec parent,
        String name,
        int arity,
        String group,
        String since,
        int flags) {
      this.parent = parent;
      this.name = name;
      this.arity = arity;
      this.group = group;
      this.since = since;
      this.flags = flags;
      audit = (flags & CommandFlags.ADMIN) != 0 ? AuditPolicy.COMMAND : AuditPolicy.NONE;
      event = Bytes.lower(name);
      categories =
          List.of(
              switch (group) {
                case "generic" -> "keyspace";
                case "sorted-set" -> "sortedset";
                case "transactions" -> "transaction";
                case "pubsub" -> ""; // the pubsub ACL category is derived from the PUBSUB flag
                default -> group;
              });
    }

    /** Sets the command's argument syntax, in the notation of {@link SyntaxParser}. */
    public B syntax(String text) {
      syntax = text;
      return self();
    }

    /**
     * Declares that a range of argument positions holds keys. A negative last position counts from
     * the end.
     */
    public B keys(int first, int last, int step, String keyFlags) {
      return keys(KeySpec.range(first, last, step, keyFlags));
    }

    public B keys(KeySpec spec) {
      keySpecs.add(spec);
      notes.add("");
      return self();
    }

    /** Sets how to find the keys of a call when the key specs do not cover them all. */
    public B keysBy(KeyFinder finder) {
      keyFinder = finder;
      return self();
    }

    /** Sets how to find the flags of a call when they depend on its arguments. */
    public B flagsBy(FlagFinder finder) {
      flagFinder = finder;
      return self();
    }

    /** A note on the preceding key spec. */
    public B note(String text) {
      notes.set(notes.size() - 1, text);
      return self();
    }

    /**
     * Sets the command's ACL categories, replacing the default derived from its group. Categories
     * implied by the command's flags are added automatically.
     */
    public B acl(String... names) {
      categories = List.of(names);
      return self();
    }

    /** Adds a trait, which subcommands have too. */
    public B trait(CommandTrait trait) {
      traits.add(trait);
      return self();
    }

    /**
     * Declares that the command never reads the values of its keys, although it may delete or
     * replace them. They are then not loaded from disk or decompressed.
     */
    public B ignoresValues() {
      return ignoresValuesIf(arguments -> true);
    }

    /** Declares that calls with certain arguments {@linkplain #ignoresValues() ignore values}. */
    public B ignoresValuesIf(Predicate<Arguments> condition) {
      ignoresValues = condition;
      return self();
    }

    /** Declares that a cluster runs the command on several nodes, and merges their replies. */
    public B scatter(ScatterPolicy.Target target, ScatterPolicy.Merge merge) {
      scatter = new ScatterPolicy(target, merge);
      return self();
    }

    /** Declares that the command publishes or subscribes to the channels in its arguments. */
    public B channels(ChannelAccess access) {
      channels = access;
      return self();
    }

    /** Declares which databases the command uses, for ACL checks and cluster routing. */
    public B databases(DatabaseSpec spec) {
      databases = spec;
      return self();
    }

    /** Sets what the audit log records. By default, only administrative commands are recorded. */
    public B audit(AuditPolicy policy) {
      audit = policy;
      return self();
    }

    /** Sets how COMMAND GETKEYSANDFLAGS finds the access flags of a key with VARIABLE_FLAGS. */
    public B keyFlagsBy(Function<Arguments, String> finder) {
      keyFlagFinder = finder;
      return self();
    }

    public B tips(String... texts) {
      tips.addAll(List.of(texts));
      return self();
    }

    public B complexity(String text) {
      complexity = text;
      return self();
    }

    public B summary(String text) {
      summary = text;
      return self();
    }

    public B history(String version, String what) {
      history.add(new Change(version, what));
      return self();
    }

    public B deprecated(String version, String replacement) {
      deprecatedSince = version;
      replacedBy = replacement;
      return self();
    }

    /**
     * Declares that the command does the work of another one under a name that users do not know.
     * An ACL rule that names the other command then applies to this one too.
     */
    public B variantOf(String command) {
      variantOf = Bytes.lower(command);
      return self();
    }

    /** Marks a command that is meant for servers and tools, not for people. */
    public B syscmd() {
      syscmd = true;
      return self();
    }

    /** The keyspace event for changes to a value, if it is not the command's name. */
    public B event(String keyspaceEvent) {
      event = keyspaceEvent;
      return self();
    }

    /**
     * Sets the index of the argument that names an element within the key's value, such as a hash
     * field, for prefetching.
     */
    public B element(int argument) {
      element = argument;
      return self();
    }

    /** The builder itself. */
    protected abstract B self();

    /** Creates the command, and adds it to its container. */
    protected CommandSpec build() {
      CommandSpec command = new CommandSpec(this);
      if (parent != null && parent.subcommands.put(command.name, command) != null) {
        throw new IllegalStateException("two rows for " + command.fullName);
      }
      return command;
    }
  }
}
