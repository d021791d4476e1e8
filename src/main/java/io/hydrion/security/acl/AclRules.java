package io.hydrion.security.acl;

import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.QuotedWords;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A user's credentials and ACL permissions. Never modified after being assigned to the user. */
public final class AclRules {
  private static final String NO_HASH =
      "The password hash must be exactly 64 characters and contain only lowercase hexadecimal"
          + " characters";

  private final CommandTable table;
  private final BooleanSupplier startsWithAllChannels;
  private final ToIntFunction<String> numberOfStore;
  private boolean isEnabled;
  private boolean needsNoPassword;
  private boolean skipsSanitizing;

  /** The SHA-256 of each password, as 64 hexadecimal digits. */
  private final List<String> passwords = new ArrayList<>();

  private AclSelector root;
  private final List<AclSelector> selectors = new ArrayList<>();

  /**
   * The permissions of a new user: none.
   *
   * @param startsWithAllChannels whether new users may use all channels ({@code
   *     acl-pubsub-default})
   */
  AclRules(
      CommandTable table,
      BooleanSupplier startsWithAllChannels,
      ToIntFunction<String> numberOfStore) {
    this.numberOfStore = numberOfStore;
    this.table = table;
    this.startsWithAllChannels = startsWithAllChannels;
    root = newSelector();
  }

  private AclSelector newSelector() {
    return new AclSelector(
        table, startsWithAllChannels.getAsBoolean(), AllowedDatabases.all(numberOfStore));
  }

  /** Returns a modifiable copy of these ACL rules. */
  AclRules copy() {
    AclRules copy = new AclRules(table, startsWithAllChannels, numberOfStore);
    copy.isEnabled = isEnabled;
    copy.needsNoPassword = needsNoPassword;
    copy.skipsSanitizing = skipsSanitizing;
    copy.passwords.addAll(passwords);
    copy.root = root.copy();
    selectors.forEach(selector -> copy.selectors.add(selector.copy()));
    return copy;
  }

  // ---- rules

  /**
   * Joins selectors that are spread over several arguments.
   *
   * @throws RuleException when a parenthesis is not closed; its message can be sent to the client
   *     as is
   */
  static List<String> joinSelectors(List<String> rules) throws RuleException {
    List<String> joined = new ArrayList<>();
    StringBuilder selector = new StringBuilder();
    String opening = "";
    for (String rule : rules) {
      if (selector.isEmpty() && (!rule.startsWith("(") || rule.endsWith(")"))) {
        joined.add(rule);
        continue;
      }
      if (selector.isEmpty()) {
        opening = rule;
      } else {
        selector.append(' ');
      }
      selector.append(rule);
      if (rule.endsWith(")")) {
        joined.add(selector.toString());
        selector.setLength(0);
      }
    }
    if (!selector.isEmpty()) {
      throw RuleException.of(
          "Unmatched parenthesis in acl selector starting at '" + opening + "'.");
    }
    return joined;
  }

  /** Applies a rule of ACL SETUSER, with one character per byte. */
  void apply(String rule) throws RuleException {
    if (rule.isEmpty()) {
      return;
    }
    switch (Bytes.lower(rule)) {
      case "on" -> isEnabled = true;
      case "off" -> isEnabled = false;
      case "skip-sanitize-payload" -> skipsSanitizing = true;
      case "sanitize-payload" -> skipsSanitizing = false;
      case "nopass" -> resetPasswords(true);
      case "resetpass" -> resetPasswords(false);
      case "clearselectors" -> selectors.clear();
      case "reset" -> reset();
      default -> {
        switch (rule.charAt(0)) {
          case '>' -> addPassword(hash(Bytes.of(rule.substring(1))));
          case '#' -> addPassword(requireHash(rule.substring(1)));
          case '<' -> removePassword(hash(Bytes.of(rule.substring(1))));
          case '!' -> removePassword(requireHash(rule.substring(1)));
          default -> {
            if (rule.startsWith("(") && rule.endsWith(")")) {
              selectors.add(selector(rule.substring(1, rule.length() - 1)));
            } else {
              root.apply(rule);
            }
          }
        }
      }
    }
  }

  private void reset() {
    resetPasswords(false);
    isEnabled = false;
    skipsSanitizing = false;
    selectors.clear();
    root = newSelector();
  }

  private AclSelector selector(String rules) throws RuleException {
    AclSelector selector = newSelector();
    List<String> words = QuotedWords.split(rules);
    for (String rule : words == null ? List.<String>of() : words) {
      if (rule.isEmpty()) {
        throw RuleException.syntax();
      }
      selector.apply(rule);
    }
    return selector;
  }

  /**
   * Formats a selector as one rule. Within its parentheses, quotes have a meaning, and a word that
   * ends in a parenthesis would close it. Such words are therefore quoted.
   */
  private static String inParentheses(AclSelector selector) {
    return Stream.of(selector.toString().split(" ", -1))
        .map(
            word ->
                word.contains("\"") || word.contains("'") || word.endsWith(")")
                    ? QuotedWords.quote(word)
                    : word)
        .collect(Collectors.joining(" ", "(", ")"));
  }

  // ---- passwords

  private void resetPasswords(boolean none) {
    needsNoPassword = none;
    passwords.clear();
  }

  private void addPassword(String hash) {
    needsNoPassword = false;
    if (!passwords.contains(hash)) {
      passwords.add(hash);
    }
  }

  private void removePassword(String hash) throws RuleException {
    if (!passwords.remove(hash)) {
      throw RuleException.of("The password you are trying to remove from the user does not exist");
    }
  }

  private static String requireHash(String text) throws RuleException {
    if (!text.matches("[0-9a-f]{64}")) {
      throw RuleException.of(NO_HASH);
    }
    return text;
  }

  static String hash(byte[] password) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(password));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every Java platform has SHA-256", e);
    }
  }

  /** Whether the user may log in with this password. */
  boolean accept(byte[] password) {
    if (!isEnabled || needsNoPassword) {
      return isEnabled;
    }
    byte[] given = Bytes.of(hash(password));
    boolean isRight = false;
    // Compare against every password, so that timing reveals nothing.
    for (String wanted : passwords) {
      isRight |= MessageDigest.isEqual(given, Bytes.of(wanted));
    }
    return isRight;
  }

  public boolean isEnabled() {
    return isEnabled;
  }

  public boolean needsNoPassword() {
    return needsNoPassword;
  }

  public List<String> passwords() {
    return passwords;
  }

  // ---- checks

  boolean areUnlimited() {
    return root.areUnlimited() || selectors.stream().anyMatch(AclSelector::areUnlimited);
  }

  /** Why a command may not run; null when it may. */
  @Nullable Denial check(CommandSpec command, Arguments arguments, int database) {
    Denial denial = root.check(command, arguments, database);
    for (int i = 0; denial != null && i < selectors.size(); i++) {
      Denial other = selectors.get(i).check(command, arguments, database);
      denial = other == null || other.precedes(denial) ? other : denial;
    }
    return denial;
  }

  /**
   * Returns the permission for keys that a command accesses without naming them in its arguments:
   * for reading, and also for writing if {@code writes} is set.
   */
  KeyPermission keys(CommandSpec command, Arguments arguments, int database, boolean writes) {
    return new KeyPermission(
        all().stream().filter(each -> each.check(command, arguments, database) == null).toList(),
        writes ? KeyPattern.READ | KeyPattern.WRITE : KeyPattern.READ);
  }

  /** Whether one selector allows both a database and some access to a key, by any command. */
  public boolean allowKey(int database, byte[] key) {
    Predicate<AclSelector> allows =
        selector ->
            selector.databases().has(database)
                && selector.allowsKeys(0, keys -> keys.matches(key, 0, key.length));
    return allows.test(root) || selectors.stream().anyMatch(allows);
  }

  /** Returns whether any ACL selector's allowed databases satisfy the predicate. */
  boolean anyDatabases(Predicate<AllowedDatabases> test) {
    return test.test(root.databases())
        || selectors.stream().anyMatch(selector -> test.test(selector.databases()));
  }

  /** Whether some selector may not use all databases. */
  public boolean limitDatabases() {
    return anyDatabases(databases -> !databases.areAll());
  }

  /** Whether one selector allows both a channel and the database whose notifications it carries. */
  boolean allowMessage(byte[] channel) {
    return !limitDatabases()
        || all().stream()
            .anyMatch(
                p ->
                    p.databases().hasChannel(channel, 0, channel.length)
                        && (p.haveAllChannels()
                            || AclSelector.allowsChannel(
                                p.channels(), Bytes.string(channel), false)));
  }

  private List<AclSelector> all() {
    List<AclSelector> all = new ArrayList<>();
    all.add(root);
    all.addAll(selectors);
    return all;
  }

  /** The patterns of channels that may be used; null: all channels. */
  @Nullable List<String> channels() {
    List<String> channels = new ArrayList<>();
    for (AclSelector permissions : all()) {
      if (permissions.haveAllChannels()) {
        return null;
      }
      channels.addAll(permissions.channels());
    }
    return channels;
  }

  // ---- formatting as ACL rules

  /**
   * The commands, keys, channels and databases that an ACL selector allows, each in ACL rule
   * syntax.
   */
  public record Description(String commands, String keys, String channels, String databases) {
    private static Description of(AclSelector of) {
      return new Description(
          of.describeCommands(),
          of.describeKeys(),
          of.describeChannels(),
          of.databases().toString());
    }
  }

  /** Describes the root selector: the ACL rules outside parentheses. */
  public Description describeRoot() {
    return Description.of(root);
  }

  public List<Description> describeSelectors() {
    return selectors.stream().map(Description::of).toList();
  }

  /** The rules that are flags, such as {@code on}. */
  public List<String> flags() {
    List<String> flags = new ArrayList<>();
    flags.add(isEnabled ? "on" : "off");
    if (needsNoPassword) {
      flags.add("nopass");
    }
    flags.add(skipsSanitizing ? "skip-sanitize-payload" : "sanitize-payload");
    return flags;
  }

  /** The rules that give these permissions to a new user on another node, one in each line. */
  public String definition() {
    List<String> rules = new ArrayList<>(flags());
    passwords.forEach(hash -> rules.add("#" + hash));
    rules.add(permissions());
    return String.join("\n", rules);
  }

  /** Returns the user's ACL rules, one per line, without passwords and login flags. */
  public String permissions() {
    StringBuilder rules = new StringBuilder(root.toString().replace(' ', '\n'));
    selectors.forEach(selector -> rules.append('\n').append(inParentheses(selector)));
    return rules.toString();
  }

  /**
   * Returns the space-separated ACL rules that recreate this user's flags, passwords and
   * permissions.
   */
  @Override
  public String toString() {
    List<String> parts = new ArrayList<>(flags());
    passwords.forEach(hash -> parts.add("#" + hash));
    parts.add(root.toString());
    selectors.forEach(selector -> parts.add(inParentheses(selector)));
    return String.join(" ", parts);
  }
}
