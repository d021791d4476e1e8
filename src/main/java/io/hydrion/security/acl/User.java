package io.hydrion.security.acl;

import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.protocol.spec.WordArguments;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A user, whose permissions may change at any time. Thread-safe. */
public final class User {
  private final String name;
  private volatile AclRules rules;
  private volatile @Nullable User snapshot;

  /**
   * The bytes that this user contributes to {@link Users#memory}. Guarded by the lock of {@link
   * Users}.
   */
  long countedBytes;

  User(String name, AclRules rules) {
    this.name = name;
    this.rules = rules;
  }

  /** Returns a copy of this user that keeps the current permissions. */
  public User snapshot() {
    User last = snapshot;
    AclRules current = rules;
    if (last == null || last.rules != current) {
      last = new User(name, current);
      snapshot = last;
    }
    return last;
  }

  /** The name, with one character per byte. */
  public String name() {
    return name;
  }

  public AclRules rules() {
    return rules;
  }

  void setRules(AclRules value) {
    rules = value;
    snapshot = null;
  }

  /** Whether some command, key, channel or database is refused. */
  public boolean isLimited() {
    return !rules.areUnlimited();
  }

  /** Why the user may not run a command while a database is selected; null when it may. */
  public @Nullable Denial check(CommandSpec command, Arguments arguments, int database) {
    return rules.check(command, arguments, database);
  }

  /**
   * Whether the user may run a command on no keys.
   *
   * @param name its original name; {@code container|name} for a subcommand
   */
  public boolean mayRun(CommandTable commands, String name, int database) {
    CommandSpec command = commands.findByOriginalName(name);
    Arguments call = new WordArguments(List.of(name.split("\\|")));
    return command != null && check(command, call, database) == null;
  }

  /**
   * Checks only the database permissions for a command. This is the part of {@link #check} that
   * depends on which named stores exist.
   */
  public boolean mayUseDatabases(CommandSpec command, Arguments arguments, int selected) {
    return rules.anyDatabases(databases -> databases.check(command, arguments, selected) == null);
  }

  /** Returns whether a database may be shown to this user in listings and statistics. */
  public boolean maySee(int database) {
    return rules.anyDatabases(databases -> databases.has(database));
  }

  /** False for the keyspace notifications of a database that the user may not use. */
  public boolean mayReceive(byte[] channel) {
    return rules.allowMessage(channel);
  }

  /**
   * Returns the permission for keys that a command accesses without naming them in its arguments:
   * for reading, and also for writing if {@code writes} is set.
   */
  public KeyPermission keys(
      CommandSpec command, Arguments arguments, int database, boolean writes) {
    return isLimited() ? rules.keys(command, arguments, database, writes) : KeyPermission.ALL;
  }

  @Override
  public String toString() {
    return "user " + name + " " + rules;
  }
}
