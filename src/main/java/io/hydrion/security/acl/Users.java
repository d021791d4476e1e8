package io.hydrion.security.acl;

import static io.hydrion.config.Directives.ACLFILE;
import static io.hydrion.config.Directives.ACL_PUBSUB_DEFAULT;
import static io.hydrion.config.Directives.REQUIREPASS;
import static io.hydrion.config.Directives.USER;
import static java.util.Objects.requireNonNull;

import io.hydrion.config.ConfigException;
import io.hydrion.config.Settings;
import io.hydrion.config.UserStatement;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.AtomicFile;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.text.ConfigText;
import io.hydrion.util.text.QuotedWords;
import io.hydrion.util.text.Spelling;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Collection;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.ToIntFunction;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * All users. They come from {@code user} statements or from the file {@code aclfile}, and ACL
 * SETUSER changes them. Thread-safe.
 */
public final class Users {
  private static final Logger LOG = LoggerFactory.getLogger(Users.class);
  private static final String DEFAULT = "default";
  private static final Pattern OUTER_BLANKS = Pattern.compile("\\A[ \\t\\r]+|[ \\t\\r]+\\z");

  /** The name with which other nodes log in. No user can have it, as it contains a space. */
  public static final String NODE = "cluster node";

  private static final String OUTDATED =
      "CLUSTERDOWN This node has not heard from its cluster since it started, so its passwords may"
          + " be outdated. Try again, or log in from its own machine";

  // Estimates of the objects that a user, and each of its rules, take besides their text.
  private static final int USER_BYTES = 512;
  private static final int RULE_BYTES = 96;

  /** A listener for ACL changes that affect connected clients. */
  public interface Clients {
    /**
     * The permissions of a user have changed.
     *
     * @param channels the channel patterns to which the user's clients may stay subscribed; null if
     *     no subscription is affected
     */
    void changed(User user, @Nullable List<String> channels);

    /** A user has been removed. */
    void removed(User user);
  }

  private final Settings settings;
  private final CommandTable table;
  private final Clock clock;
  private final ToIntFunction<String> numberOfStore;
  private final AclLog log;
  private final Map<String, User> byName = new ConcurrentSkipListMap<>();
  private final User defaultUser;
  private final User node;
  private final AtomicLong memory = new AtomicLong();
  private volatile BooleanSupplier mayBeOutdated = () -> false;
  private volatile BiConsumer<String, @Nullable AclRules> onChange = (name, rules) -> {};
  private volatile Clients clients =
      new Clients() {
        @Override
        public void changed(User user, @Nullable List<String> channels) {}

        @Override
        public void removed(User user) {}
      };

  /**
   * Creates the user registry with only the default user. The caller must then call {@link #start}.
   *
   * @param numberOfStore maps a store name to its current database number, or to -1 if there is no
   *     such store
   */
  public Users(
      Settings settings, CommandTable table, Clock clock, ToIntFunction<String> numberOfStore) {
    this.numberOfStore = numberOfStore;
    this.settings = settings;
    this.clock = clock;
    this.table = table;
    log = new AclLog(settings);
    defaultUser = new User(DEFAULT, unlimited());
    byName.put(DEFAULT, defaultUser);
    node = new User("cluster-node", unlimited());
  }

  /**
   * Adds the users of the configuration, once the commands are defined.
   *
   * @throws ConfigException when a rule is wrong
   */
  public void start() {
    settings.addListener(this::applyPassword, REQUIREPASS);
    List<UserStatement> statements = settings.userStatements();
    if (!settings.get(ACLFILE).isEmpty()) {
      if (!statements.isEmpty()) {
        throw ACLFILE.error(
            "Users are defined both in the configuration and in an ACL file: use only one of them");
      }
      String errors = load();
      if (errors != null) {
        throw ACLFILE.error("Aborting startup because of ACL errors: " + errors);
      }
    }
    statements.forEach(this::add);
    settings.rewriteLines(USER, () -> settings.get(ACLFILE).isEmpty() ? lines() : List.of());
    if (overridesRequirepass()) {
      LOG.warn(
          "requirepass has no effect, because the ACL file or a 'user default' line overrides it."
              + " Set the password there.");
    }
  }

  /** Whether {@code requirepass} is set, but the default user does not need or accept it. */
  public boolean overridesRequirepass() {
    String password = settings.getOrNull(REQUIREPASS);
    return password != null
        && (isDefaultOpen() || login(DEFAULT, Bytes.of(ConfigText.toByteString(password))) == null);
  }

  /** Returns one configuration line per ACL user, with the user's name and rules. */
  private List<String> lines() {
    return byName.values().stream()
        .map(user -> QuotedWords.join(List.of(user.toString().split(" ", -1))))
        .toList();
  }

  private AclRules unlimited() {
    AclRules rules = newRules();
    applyKnown(rules, "+@all", "~*", "&*", "on", "nopass");
    return rules;
  }

  private AclRules newRules() {
    return new AclRules(
        table, () -> settings.get(ACL_PUBSUB_DEFAULT).equals("allchannels"), numberOfStore);
  }

  private static void applyKnown(AclRules rights, String... rules) {
    try {
      for (String rule : rules) {
        rights.apply(rule);
      }
    } catch (RuleException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Gives the default user the password from {@code requirepass}. */
  public synchronized void applyPassword() {
    String password = settings.getOrNull(REQUIREPASS);
    AclRules rules = defaultUser.rules().copy();
    applyKnown(rules, "resetpass");
    applyKnown(rules, password == null ? "nopass" : ">" + ConfigText.toByteString(password));
    defaultUser.setRules(rules);
    onChange.accept(DEFAULT, rules);
  }

  private void add(UserStatement statement) {
    String name = statement.name();
    if (AclSelector.hasSpaces(name)) {
      throw statement.origin().error("Spaces not allowed in ACL usernames");
    }
    AclRules rules = newRules();
    String current = "";
    try {
      for (String rule : AclRules.joinSelectors(statement.rules())) {
        current = rule;
        rules.apply(rule);
      }
    } catch (RuleException e) {
      throw statement
          .origin()
          .error("Error in user declaration '" + current + "': " + e.getMessage());
    }
    if (!rules.isEnabled()) {
      LOG.info(
          "The user '{}' is disabled (there is no 'on' modifier in the user description). Make sure"
              + " this is not a configuration error.",
          name);
    }
    if (name.equals(DEFAULT)) {
      defaultUser.setRules(rules);
    } else {
      byName.put(name, new User(name, rules));
    }
    count(name, rules);
  }

  /** About how many bytes the users take, without a default user that has not been changed. */
  public long memory() {
    return memory.get();
  }

  private synchronized void count(String name, AclRules rules) {
    User user = requireNonNull(byName.get(name));
    String text = rules.toString();
    long ruleCount = text.chars().filter(c -> c == ' ').count();
    long bytes = USER_BYTES + name.length() + 2L * text.length() + RULE_BYTES * ruleCount;
    memory.addAndGet(bytes - user.countedBytes);
    user.countedBytes = bytes;
  }

  /** Sets the listener for changes. */
  public void setClients(Clients value) {
    clients = value;
  }

  /** Sets a listener that is told the name and the rules of a user; null when it is removed. */
  public void onChange(BiConsumer<String, @Nullable AclRules> listener) {
    onChange = listener;
  }

  /** The log of denied requests. */
  public AclLog log() {
    return log;
  }

  /**
   * Whether the patterns allow a channel. A channel pattern is allowed only if it equals one of
   * them.
   */
  public static boolean allowsChannel(List<String> allowed, String name, boolean isPattern) {
    return AclSelector.allowsChannel(allowed, name, isPattern);
  }

  // ---- login

  /** The user of clients that have not logged in. */
  public User defaultUser() {
    return defaultUser;
  }

  /**
   * Returns the internal user for other cluster nodes. It can only be obtained through a {@link
   * NodeLogin}.
   */
  public User node() {
    return node;
  }

  /**
   * The password with which a client gets all permissions as the default user: {@code requirepass},
   * or empty if it needs none. Null when the default user is restricted or has another password.
   */
  public @Nullable String fullAccessPassword() {
    AclRules rules = defaultUser.rules();
    String password = rules.needsNoPassword() ? "" : settings.get(REQUIREPASS);
    return rules.areUnlimited() && rules.accept(Bytes.of(ConfigText.toByteString(password)))
        ? password
        : null;
  }

  /** Whether clients must log in before anything else. */
  public boolean needLogin() {
    AclRules rules = defaultUser.rules();
    return !rules.needsNoPassword() || !rules.isEnabled();
  }

  /** Whether the default user has no password. */
  public boolean isDefaultOpen() {
    return defaultUser.rules().needsNoPassword();
  }

  /** Sets a test of whether a cluster may have changed the users without this node's knowledge. */
  public void setMayBeOutdated(BooleanSupplier test) {
    mayBeOutdated = test;
  }

  /**
   * Returns the error for a login that cannot be checked now, or null. A client on this machine can
   * always log in, so that an operator can recover a cluster.
   */
  public @Nullable String loginRefusal(boolean isLocal) {
    return !isLocal && mayBeOutdated.getAsBoolean() ? OUTDATED : null;
  }

  /** The user with a name and a password; null when they do not match or the user is disabled. */
  public @Nullable User login(String name, byte[] password) {
    User user = byName.get(name);
    return user != null && user.rules().accept(password) ? user : null;
  }

  /**
   * The first enabled user among the names of a verified certificate. Null when there is none,
   * which is logged as a failed login unless there are no names.
   */
  public @Nullable User loginByCertificate(List<String> names, String address) {
    for (String name : names) {
      User user = byName.get(name);
      if (user != null && user.rules().isEnabled()) {
        return user;
      }
    }
    if (!names.isEmpty()) {
      refusedLogin(names.getFirst(), "TLS", "addr=" + address);
    }
    return null;
  }

  /**
   * Logs a failed login that did not come through a client connection.
   *
   * @param by the means used to log in
   * @param client a description of the client, as far as it is known
   */
  public void refusedLogin(String name, String by, String client) {
    long now = clock.millis();
    log.add(Denial.Reason.AUTH, AclLog.Context.TOPLEVEL, by, name, () -> client, now);
  }

  /** Generates a password with the given number of random hexadecimal digits. */
  public String randomPassword(int digits) {
    byte[] bytes = new byte[(digits + 1) / 2];
    new SecureRandom().nextBytes(bytes);
    return HexFormat.of().formatHex(bytes).substring(0, digits);
  }

  // ---- administration

  /** All users, by name. */
  public Collection<User> all() {
    return Collections.unmodifiableCollection(byName.values());
  }

  public @Nullable User find(String name) {
    return byName.get(name);
  }

  /**
   * Creates or changes a user; all rules are applied, or none.
   *
   * @return null, or the error without its code
   */
  public synchronized @Nullable String set(String name, List<String> rules) {
    try {
      put(name, rulesAfter(name, rules));
      return null;
    } catch (RuleException e) {
      return e.getMessage();
    }
  }

  /** The permissions that {@link #set} would give a user. */
  public AclRules rulesAfter(String name, List<String> rules) throws RuleException {
    if (AclSelector.hasSpaces(name)) {
      throw RuleException.of("Usernames can't contain spaces or null characters");
    }
    User user = byName.get(name);
    AclRules rights = user == null ? newRules() : user.rules().copy();
    for (String rule : AclRules.joinSelectors(rules)) {
      try {
        rights.apply(rule);
      } catch (RuleException e) {
        throw RuleException.of("Error in ACL SETUSER modifier '" + rule + "': " + e.getMessage());
      }
    }
    return rights;
  }

  /**
   * Replaces a user's rules with a serialized {@link AclRules#definition}. If that is invalid on
   * this node, the user gets no permissions.
   *
   * @return null on success, or the error message without its code
   */
  public synchronized @Nullable String define(String name, String definition) {
    try {
      put(name, parse(definition));
      return null;
    } catch (RuleException e) {
      put(name, newRules());
      return e.getMessage();
    }
  }

  /**
   * Creates an unregistered user for a client whose commands another node forwards. The rules are
   * in the form of {@link AclRules#permissions}; an empty string means unrestricted.
   */
  public User guest(String name, String permissions) throws RuleException {
    if (AclSelector.hasSpaces(name)) {
      throw RuleException.syntax();
    }
    return permissions.isEmpty() ? node : new User(name, parse(permissions));
  }

  /** The user of a client of {@code sentinel-port} that need not log in. That port has no data. */
  public User sentinelGuest() {
    try {
      return guest("anonymous", "&*\n+@all\n-@admin\n+role");
    } catch (RuleException e) {
      throw new IllegalStateException(e);
    }
  }

  private AclRules parse(String definition) throws RuleException {
    AclRules rules = newRules();
    for (String rule : definition.split("\n", -1)) {
      rules.apply(rule);
    }
    return rules;
  }

  private void put(String name, AclRules rules) {
    User user = byName.putIfAbsent(name, new User(name, rules));
    count(name, rules);
    onChange.accept(name, rules);
    if (user != null) {
      change(user, rules);
    }
  }

  private void change(User user, AclRules rules) {
    AclRules before = user.rules();
    user.setRules(rules);
    List<String> channels = rules.channels();
    List<String> old = before.channels();
    boolean keepsAll = channels == null || (old != null && channels.containsAll(old));
    clients.changed(user, keepsAll ? null : channels);
  }

  /** Removes a user other than the default one, with its connections; false when there is none. */
  public synchronized boolean remove(String name) {
    User user = byName.remove(name);
    if (user != null) {
      memory.addAndGet(-user.countedBytes);
      onChange.accept(name, null);
      clients.removed(user);
    }
    return user != null;
  }

  // ---- the ACL file

  private Path file() {
    return settings.resolveExternal(settings.get(ACLFILE));
  }

  /**
   * Replaces all users with those in the file; an invalid file changes nothing.
   *
   * @return null, or what is wrong
   */
  public synchronized @Nullable String load() {
    Map<String, AclRules> loaded = new TreeMap<>();
    String error = read(loaded);
    if (error == null) {
      byName.keySet().stream().filter(old -> !loaded.containsKey(old)).forEach(this::remove);
      loaded.forEach(this::put);
    }
    return error;
  }

  /**
   * Reads the users from the ACL file into an empty map. Returns an error message, or null on
   * success.
   */
  public @Nullable String read(Map<String, AclRules> loaded) {
    String name = settings.get(ACLFILE);
    List<String> lines;
    try {
      lines = ConfigText.lines(Files.readAllBytes(file()));
    } catch (IOException e) {
      return "Error loading ACLs, opening file '" + name + "': " + OsErrors.text(e);
    }
    StringBuilder errors = new StringBuilder();
    int number = 0;
    for (String line : lines) {
      number++;
      String trimmed = OUTER_BLANKS.matcher(line).replaceAll("");
      if (!trimmed.isEmpty()) {
        int before = errors.length();
        loadLine(trimmed, name + ":" + number, number, loaded, errors);
        String hint = Spelling.pastedCharacter("the line", ConfigText.fromByteString(trimmed));
        if (errors.length() > before && !hint.isEmpty()) {
          errors.append(hint.strip()).append(' ');
        }
      }
    }
    if (!errors.isEmpty()) {
      return errors
          + "WARNING: ACL errors detected, no change to the previously active ACL rules was"
          + " performed";
    }
    loaded.putIfAbsent(DEFAULT, unlimited());
    return null;
  }

  private void loadLine(
      String line, String where, int number, Map<String, AclRules> to, StringBuilder errors) {
    // As in Redis, an ACL file has no quoting: its lines are those of ACL LIST.
    List<String> words = List.of(line.split(" ", -1));
    if (words.size() < 2 || !words.getFirst().equals("user")) {
      errors.append(where).append(" should start with user keyword followed by the username. ");
      return;
    }
    String name = words.get(1);
    if (AclSelector.hasSpaces(name)) {
      errors.append("'").append(where).append(": username '").append(name);
      errors.append("' contains invalid characters. ");
      return;
    }
    AclRules rules = newRules();
    if (to.putIfAbsent(name, rules) != null) {
      errors.append("WARNING: Duplicate user '").append(name);
      errors.append("' found on line ").append(number).append(". ");
      return;
    }
    applyAll(words.subList(2, words.size()), rules, where, errors);
  }

  /** Applies the rules of a line; reports each unknown name, but only the first other error. */
  private static void applyAll(
      List<String> rules, AclRules to, String where, StringBuilder errors) {
    List<String> joined;
    try {
      joined = AclRules.joinSelectors(rules);
    } catch (RuleException e) {
      errors.append(where).append(": Unmatched parenthesis in selector definition.");
      return;
    }
    boolean isReported = false;
    for (String rule : joined) {
      try {
        to.apply(rule);
      } catch (RuleException e) {
        if (e.isUnknownName()) {
          errors.append(where).append(": Error in applying operation '").append(rule);
          errors.append("': ").append(e.getMessage()).append(". ");
        } else if (!isReported) {
          errors.append(where).append(": ").append(e.getMessage()).append(". ");
          isReported = true;
        }
      }
    }
  }

  /** Writes all users to the file. */
  public synchronized void save() throws IOException {
    StringBuilder text = new StringBuilder();
    byName.values().forEach(user -> text.append(user).append('\n'));
    AtomicFile.write(file(), Bytes.of(text.toString()));
  }
}
