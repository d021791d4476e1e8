package io.hydrion.acl;

import io.hydrion.commandspec.Arguments;
import io.hydrion.commandspec.CommandSpec;
import org.jspecify.annotations.Nullable;

/** A user, whose permissions may change at any time. Thread-safe. */
public final class User {
  private final String name;
  private volatile AclRules rules;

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

  /** Whether some command, key or channel is refused. */
  public boolean isLimited() {
    return !rules.areUnlimited();
  }

  /** Why the user may not run a command; null when it may. */
  public @Nullable Denial check(CommandSpec command, Arguments arguments) {
    return rules.check(command, arguments);
  }

  /**
   * Whether the user may run a command that reads, or also writes, keys whose names are not among
   * its arguments.
   */
  public boolean mayAccessAnyKey(CommandSpec command, Arguments arguments, boolean writes) {
    return rules.allowAnyKey(command, arguments, writes);
  }

  @Override
  public String toString() {
    return "user " + name + " " + rules;
  }
}
