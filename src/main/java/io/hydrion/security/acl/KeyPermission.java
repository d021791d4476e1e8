package io.hydrion.security.acl;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The keys on which a user may run one command, in one database. Every command that finds keys by
 * itself asks this. One selector has to allow the command, the database and the key together.
 * Immutable.
 */
public final class KeyPermission {
  /** That of a user who may do everything. */
  public static final KeyPermission ALL = new KeyPermission(null, 0);

  /** Those that allow the command and the database; null if nothing is restricted. */
  private final @Nullable List<AclSelector> selectors;

  private final int access;

  KeyPermission(@Nullable List<AclSelector> selectors, int access) {
    this.selectors = selectors;
    this.access = access;
  }

  /** Whether it includes the key in a range of an array. */
  public boolean allows(byte[] key, int offset, int length) {
    return selectors == null
        || selectors.stream()
            .anyMatch(
                selector -> selector.allowsKeys(access, keys -> keys.matches(key, offset, length)));
  }

  /** Whether it includes all keys that begin with a prefix, which has one character per byte. */
  public boolean allowsPrefix(String prefix) {
    return selectors == null
        || selectors.stream()
            .anyMatch(
                selector -> selector.allowsKeys(access, keys -> keys.matchesAllAfter(prefix)));
  }

  /** Whether it includes every key. */
  public boolean allowsAll() {
    return allowsPrefix("");
  }
}
