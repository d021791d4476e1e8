package io.hydrion.security.acl;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The keys on which a user may run one command, in one database. Commands check this for keys that
 * are not among their arguments. One selector has to allow the command, the database and the key
 * together. Immutable.
 */
public final class KeyPermission {
  /** The key permission of an unrestricted user. */
  public static final KeyPermission ALL = new KeyPermission(null, 0);

  /**
   * The ACL selectors that allow the command and the database; null if the user is unrestricted.
   */
  private final @Nullable List<AclSelector> selectors;

  private final int access;

  KeyPermission(@Nullable List<AclSelector> selectors, int access) {
    this.selectors = selectors;
    this.access = access;
  }

  /** Returns whether the user may access the key in the given array range. */
  public boolean allows(byte[] key, int offset, int length) {
    return selectors == null
        || selectors.stream()
            .anyMatch(
                selector -> selector.allowsKeys(access, keys -> keys.matches(key, offset, length)));
  }

  /**
   * Returns whether the user may access all keys with a prefix, given with one character per byte.
   */
  public boolean allowsPrefix(String prefix) {
    return selectors == null
        || selectors.stream()
            .anyMatch(
                selector -> selector.allowsKeys(access, keys -> keys.matchesAllAfter(prefix)));
  }

  /** Returns whether the user may access every key. */
  public boolean allowsAll() {
    return allowsPrefix("");
  }
}
