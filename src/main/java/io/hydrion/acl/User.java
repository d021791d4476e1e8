package io.hydrion.acl;

import io.hydrion.commandspec.Arguments;
import io.hydrion.commandspec.CommandSpec;
import org.jspecify.annotations.Nullable;

/** A user, whose rights may change at any time. Thread-safe. */
public final class User {
  private final String name;
  private volatile AclRules rights;

  User(String name, AclRules rights) {
    this.name = name;
    this.rights = rights;
  }

  /** The name, with one character per byte. */
  public String name() {
    return name;
  }

  public AclRules rights() {
    return rights;
  }

  void setRights(AclRules value) {
    rights = value;
  }

  /** Whether some command, key or channel is refused. */
  public boolean isLimited() {
    return !rights.areUnlimited();
  }

  /** Why the user may not run a command; null when it may. */
  public @Nullable Denial check(CommandSpec command, Arguments q) {
    return rights.check(command, q);
  }

  /** Whether the user may run a command that reads keys whose names are not among its arguments. */
  public boolean mayReadAnyKey(CommandSpec command, Arguments q) {
    return rights.allowReadingAnyKey(command, q);
  }

  @Override
  public String toString() {
    return "user " + name + " " + rights;
  }
}
