package io.hydrion.security.acl;

import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandSpec;
import org.jspecify.annotations.Nullable;

/** A user, whose permissions may change at any time. Thread-safe. */
public final class User {
  private final String name;
  private volatile AclRules rules;

  /** Its part of {@link Users#memory}; guarded by the lock of {@link Users}. */
  long countedBytes;

  User(String name, AclRules rules) {
    this.name = name;
    this.rules = rules;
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
  }

  /** Whether some command, key, channel or database is refused. */
  public boolean isLimited() {
    return !rules.areUnlimited();
  }

  /** Why the user may not run a command while a database is selected; null when it may. */
  public @Nullable Denial check(CommandSpec command, Arguments arguments, int database) {
    return rules.check(command, arguments, database);
  }

  /** The part of {@link #check} that depends on which stores there are. */
  public boolean mayUseDatabases(CommandSpec command, Arguments arguments, int selected) {
    return rules.anyDatabases(databases -> databases.check(command, arguments, selected) == null);
  }

  /** Whether reports may tell the user of a database. */
  public boolean maySee(int database) {
    return rules.anyDatabases(databases -> databases.has(database));
  }

  /** False for the keyspace notifications of a database that the user may not use. */
  public boolean mayHear(byte[] channel) {
    return rules.allowMessage(channel);
  }

  /** The keys that a call may read, or also write, besides those among its arguments. */
  public KeyPermission keys(
      CommandSpec command, Arguments arguments, int database, boolean writes) {
    return isLimited() ? rules.keys(command, arguments, database, writes) : KeyPermission.ALL;
  }

  @Override
  public String toString() {
    return "user " + name + " " + rules;
  }
}
