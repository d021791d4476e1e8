package io.hydrion.security.acl;

import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.ChannelAccess;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Glob;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Commands, keys, channels and databases that may be used together: what Redis calls a selector. A
 * user may run a command that any of its selectors allows. Never modified once a user has it.
 */
final class AclSelector {
  /** Commands of Redis that do not exist here; rules may name them. */
  private static final Set<String> MISSING =
      Set.of("module|load", "module|loadex", "module|unload");

  private final CommandTable table;

  /** The allowed commands by ID. */
  private final BitSet commands = new BitSet();

  /** Whether the command rules start from {@code +@all} rather than {@code -@all}. */
  private boolean startsWithAll;

  private boolean hasAllCommands;
  private boolean hasAllKeys;
  private boolean hasAllChannels;
  private AllowedDatabases databases;

  /** By command ID, the first arguments that allow an otherwise forbidden command. */
  private final Map<Integer, Set<String>> firstArguments = new HashMap<>();

  private final List<KeyPattern> keys = new ArrayList<>();
  private final List<String> channels = new ArrayList<>();

  /** The rules about commands since the last {@code +@all} or {@code -@all}. */
  private final List<String> commandRules = new ArrayList<>();

  AclSelector(CommandTable table, boolean hasAllChannels, AllowedDatabases databases) {
    this.databases = databases;
    this.table = table;
    this.hasAllChannels = hasAllChannels;
  }

  AclSelector copy() {
    AclSelector copy = new AclSelector(table, hasAllChannels, databases);
    copy.commands.or(commands);
    copy.startsWithAll = startsWithAll;
    copy.hasAllCommands = hasAllCommands;
    copy.hasAllKeys = hasAllKeys;
    firstArguments.forEach((id, names) -> copy.firstArguments.put(id, new HashSet<>(names)));
    copy.keys.addAll(keys);
    copy.channels.addAll(channels);
    copy.commandRules.addAll(commandRules);
    return copy;
  }

  boolean areUnlimited() {
    return hasAllCommands && hasAllKeys && hasAllChannels && databases.areAll();
  }

  AllowedDatabases databases() {
    return databases;
  }

  boolean haveAllChannels() {
    return hasAllChannels;
  }

  /** The patterns of channels that may be used. */
  List<String> channels() {
    return channels;
  }

  // ---- rules

  /** Applies a rule of ACL SETUSER about commands, keys, channels or databases. */
  void apply(String rule) throws RuleException {
    switch (Bytes.lower(rule)) {
      case "allkeys", "~*" -> resetKeys(true);
      case "resetkeys" -> resetKeys(false);
      case "allchannels", "&*" -> resetChannels(true);
      case "resetchannels" -> resetChannels(false);
      case "allcommands", "+@all" -> resetCommands(true);
      case "nocommands", "-@all" -> resetCommands(false);
      case "alldbs" -> databases = databases.reset(true);
      case "resetdbs" -> databases = databases.reset(false);
      case String lower when lower.startsWith("db=") ->
          databases = databases.only(rule.substring(3));
      default -> {
        switch (rule.charAt(0)) {
          case '~' -> addKeys(rule.substring(1), KeyPattern.READ | KeyPattern.WRITE);
          case '%' -> addKeysWithAccess(rule);
          case '&' -> addChannels(rule.substring(1));
          case '+', '-' -> applyToCommands(rule);
          default -> throw RuleException.syntax();
        }
      }
    }
  }

  private void resetKeys(boolean all) {
    hasAllKeys = all;
    keys.clear();
  }

  private void resetChannels(boolean all) {
    hasAllChannels = all;
    channels.clear();
  }

  private void resetCommands(boolean all) {
    commands.set(0, CommandTable.CAPACITY, all);
    startsWithAll = all;
    hasAllCommands = all;
    commandRules.clear();
    firstArguments.clear();
  }

  /** Applies a key pattern rule with access flags, such as {@code %R~pattern}. */
  private void addKeysWithAccess(String rule) throws RuleException {
    requireNotAllKeys();
    int access = 0;
    int at = 1;
    for (; at < rule.length() && rule.charAt(at) != '~'; at++) {
      int one =
          switch (rule.charAt(at)) {
            case 'R', 'r' -> KeyPattern.READ;
            case 'W', 'w' -> KeyPattern.WRITE;
            default -> throw RuleException.syntax();
          };
      if ((access & one) != 0) {
        throw RuleException.syntax();
      }
      access |= one;
    }
    if (access == 0) {
      throw RuleException.syntax();
    }
    addKeys(rule.substring(Math.min(at + 1, rule.length())), access);
  }

  private void requireNotAllKeys() throws RuleException {
    if (hasAllKeys) {
      throw RuleException.of(
          "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not"
              + " have any effect. Try 'resetkeys' to start with an empty list of patterns");
    }
  }

  private void addKeys(String pattern, int access) throws RuleException {
    requireNotAllKeys();
    if (hasSpaces(pattern)) {
      throw RuleException.syntax();
    }
    for (int i = 0; i < keys.size(); i++) {
      if (keys.get(i).text().equals(pattern)) {
        keys.set(i, keys.get(i).with(access));
        return;
      }
    }
    keys.add(new KeyPattern(pattern, access));
  }

  private void addChannels(String pattern) throws RuleException {
    if (hasAllChannels) {
      throw RuleException.of(
          "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does"
              + " not have any effect. Try 'resetchannels' to start with an empty list of"
              + " channels");
    }
    if (hasSpaces(pattern)) {
      throw RuleException.syntax();
    }
    if (!channels.contains(pattern)) {
      channels.add(pattern);
    }
  }

  /**
   * Returns whether a name or pattern contains whitespace or a zero byte, which an ACL file cannot
   * represent.
   */
  static boolean hasSpaces(String text) {
    return text.chars().anyMatch(c -> c == 0 || c == ' ' || (c >= '\t' && c <= '\r'));
  }

  private void applyToCommands(String rule) throws RuleException {
    boolean isAllowed = rule.charAt(0) == '+';
    String name = rule.substring(1);
    if (name.startsWith("@")) {
      applyToCategory(name, isAllowed);
      return;
    }
    CommandSpec command = table.findByOriginalName(name);
    int bar = name.lastIndexOf('|');
    if (command != null) {
      allow(command, isAllowed);
      table.all().stream()
          .filter(other -> command.fullName().equals(other.variantOf()))
          .forEach(variant -> allow(variant, isAllowed));
      addRule(command.fullName(), isAllowed);
    } else if (MISSING.contains(Bytes.lower(name))) {
      addRule(name, isAllowed);
    } else if (isAllowed && bar >= 0) {
      allowFirstArgument(name.substring(0, bar), name.substring(bar + 1));
      addRule(name, true);
    } else {
      throw RuleException.unknownName();
    }
  }

  private void applyToCategory(String name, boolean isAllowed) throws RuleException {
    String category = Bytes.lower(name.substring(1));
    if (!CommandSpec.CATEGORIES.contains(category)) {
      throw RuleException.unknownName();
    }
    addRule(name, isAllowed);
    for (CommandSpec command : table.all()) {
      if (command.categories().contains(category)) {
        allow(command, isAllowed);
      }
    }
  }

  /** Allows or forbids a command and its subcommands. */
  private void allow(CommandSpec command, boolean isAllowed) {
    hasAllCommands &= isAllowed;
    commands.set(command.id(), isAllowed);
    firstArguments.remove(command.id());
    for (CommandSpec sub : command.subcommands().values()) {
      commands.set(sub.id(), isAllowed);
    }
  }

  private void allowFirstArgument(String name, String argument) throws RuleException {
    CommandSpec command = table.findByOriginalName(name);
    if (command == null) {
      throw RuleException.unknownName();
    } else if (command.parent() != null) {
      throw RuleException.of("Allowing first-arg of a subcommand is not supported");
    } else if (argument.isEmpty() || hasSpaces(argument)) {
      throw RuleException.syntax();
    } else if (!command.subcommands().isEmpty()) {
      throw RuleException.unknownName();
    }
    firstArguments.computeIfAbsent(command.id(), id -> new HashSet<>()).add(Bytes.lower(argument));
  }

  /** Adds a rule at the end, in place of older ones about the same command or its subcommands. */
  private void addRule(String name, boolean isAllowed) {
    String lower = Bytes.lower(name);
    commandRules.removeIf(
        rule -> rule.substring(1).equals(lower) || rule.startsWith(lower + "|", 1));
    commandRules.add((isAllowed ? "+" : "-") + lower);
  }

  // ---- checks

  /** Why a command may not run; null when it may. */
  @Nullable Denial check(CommandSpec command, Arguments arguments, int database) {
    if (!hasAllCommands && !command.has(CommandFlags.NO_AUTH) && !allows(command, arguments)) {
      return Denial.COMMAND;
    }
    Denial elsewhere = databases.check(command, arguments, database);
    if (elsewhere != null) {
      return elsewhere;
    }
    Denial[] denial = {null};
    if (!hasAllKeys) {
      command.keys(
          arguments,
          (position, flags) -> {
            if (denial[0] == null && !allowsKey(arguments, position, KeyPattern.accessOf(flags))) {
              denial[0] = new Denial(Denial.Reason.KEY, position);
            }
          });
    }
    return denial[0] == null && !hasAllChannels && command.has(CommandFlags.PUBSUB)
        ? checkChannels(command, arguments)
        : denial[0];
  }

  private boolean allows(CommandSpec command, Arguments arguments) {
    Set<String> first = firstArguments.get(command.id());
    return commands.get(command.id())
        || (first != null
            && arguments.argc() > 1
            && first.contains(
                Bytes.lower(
                    Bytes.string(arguments.bytes(1), arguments.offset(1), arguments.length(1)))));
  }

  /**
   * Returns whether this selector allows all keys, or has a key pattern that grants the given
   * access and satisfies the predicate.
   */
  boolean allowsKeys(int access, Predicate<KeyPattern> test) {
    return hasAllKeys || keys.stream().anyMatch(each -> each.allows(access) && test.test(each));
  }

  private boolean allowsKey(Arguments arguments, int i, int access) {
    for (KeyPattern pattern : keys) {
      if (pattern.allows(access) && matches(pattern.bytes(), arguments, i)) {
        return true;
      }
    }
    return false;
  }

  private static boolean matches(byte[] pattern, Arguments arguments, int i) {
    return Glob.matches(
        pattern, 0, pattern.length, arguments.buffer(i), arguments.offset(i), arguments.length(i));
  }

  private @Nullable Denial checkChannels(CommandSpec command, Arguments arguments) {
    boolean isPattern = command.channels() == ChannelAccess.SUBSCRIBE_PATTERNS;
    for (int i = 1; i <= command.channels().count(arguments); i++) {
      String name = Bytes.string(arguments.bytes(i), arguments.offset(i), arguments.length(i));
      if (!allowsChannel(channels, name, isPattern)) {
        return new Denial(Denial.Reason.CHANNEL, i);
      }
    }
    return null;
  }

  /**
   * Whether the patterns allow a channel. A channel pattern is allowed only if it equals one of
   * them.
   */
  static boolean allowsChannel(List<String> allowed, String name, boolean isPattern) {
    return isPattern
        ? allowed.contains(name)
        : allowed.stream().anyMatch(pattern -> Glob.matches(Bytes.of(pattern), Bytes.of(name)));
  }

  // ---- formatting as ACL rules

  /** Returns this selector's command permissions as ACL rules. */
  String describeCommands() {
    String start = startsWithAll ? "+@all" : "-@all";
    return commandRules.isEmpty() ? start : start + " " + String.join(" ", commandRules);
  }

  /** Returns this selector's key patterns as ACL rules. */
  String describeKeys() {
    return hasAllKeys ? "~*" : String.join(" ", keys.stream().map(KeyPattern::toString).toList());
  }

  /**
   * Returns this selector's channel patterns as ACL rules, without the leading {@code
   * resetchannels}.
   */
  String describeChannels() {
    return hasAllChannels
        ? "&*"
        : String.join(" ", channels.stream().map(pattern -> "&" + pattern).toList());
  }

  /** Returns the space-separated ACL rules that recreate this selector's permissions. */
  @Override
  public String toString() {
    List<String> parts = new ArrayList<>();
    if (hasAllKeys || !keys.isEmpty()) {
      parts.add(describeKeys());
    }
    if (!hasAllChannels) {
      parts.add("resetchannels");
    }
    if (hasAllChannels || !channels.isEmpty()) {
      parts.add(describeChannels());
    }
    if (!databases.areAll()) {
      parts.add(databases.toString());
    }
    parts.add(describeCommands());
    return String.join(" ", parts);
  }
}
