package io.hydrion.commandspec;

/** Key finders for rows whose key specs do not say all. */
public final class KeyFinders {
  private KeyFinders() {}

  /**
   * The key that SORT reads, and the one after its last STORE; not the keys derived from BY and
   * GET.
   */
  public static boolean sort(Arguments q, KeyFinder.Keys to) {
    int stored = -1;
    for (int i = 2; i < q.argc(); i++) {
      if (q.is(i, "limit")) {
        i += 2;
      } else if (q.is(i, "get") || q.is(i, "by")) {
        i++;
      } else if (q.is(i, "store") && i + 1 < q.argc()) {
        stored = i + 1;
      }
    }
    to.key(1, "RO ACCESS");
    if (stored > 0) {
      to.key(stored, "OW UPDATE");
    }
    return true;
  }

  /** The key of SET, which reads it only with GET or a condition on the old value. */
  public static boolean set(Arguments q, KeyFinder.Keys to) {
    boolean reads = false;
    for (int i = 3; i < q.argc(); i++) {
      reads |=
          q.is(i, "get")
              || q.is(i, "ifeq")
              || q.is(i, "ifne")
              || q.is(i, "ifdeq")
              || q.is(i, "ifdne");
    }
    to.key(1, reads ? "RW ACCESS UPDATE" : "OW UPDATE");
    return true;
  }

  /** The key of BITFIELD, which writes it unless all operations are GET. */
  public static boolean bitfield(Arguments q, KeyFinder.Keys to) {
    int i = 2;
    while (i + 1 < q.argc() && (q.is(i, "overflow") || (q.is(i, "get") && i + 2 < q.argc()))) {
      i += q.is(i, "get") ? 3 : 2;
    }
    to.key(1, i < q.argc() ? "RW ACCESS UPDATE" : "RO ACCESS");
    return true;
  }

  /** The key that GEORADIUS reads, and the one after its last STORE or STOREDIST. */
  public static boolean stored(Arguments q, KeyFinder.Keys to) {
    int stored = -1;
    for (int i = 5; i < q.argc() - 1; i++) {
      if (q.is(i, "store") || q.is(i, "storedist")) {
        stored = ++i;
      }
    }
    to.key(1, "RO ACCESS");
    if (stored > 0) {
      to.key(stored, "OW UPDATE");
    }
    return true;
  }

  /** The keys that TABLE.QUERY reads, and the one behind an INTO that follows them. */
  public static boolean into(Arguments q, KeyFinder.Keys to) {
    int into = intoAt(q);
    for (int i = 2; i < into; i++) {
      to.key(i, "RO ACCESS");
    }
    if (into > 0 && into + 1 < q.argc() && q.is(into, "into")) {
      to.key(into + 1, "OW UPDATE");
    }
    return into > 0;
  }

  /** Whether a TABLE.QUERY writes its result into a key. */
  public static boolean hasInto(Arguments q) {
    int into = intoAt(q);
    return into > 0 && into < q.argc() && q.is(into, "into");
  }

  /** The position behind as many keys as argument 1 says; 0: there are not as many. */
  private static int intoAt(Arguments q) {
    boolean isNumber = q.argc() > 2 && q.isLong(1);
    long keys = isNumber ? q.longAt(1) : 0;
    return keys < 1 || keys > q.argc() - 2 ? 0 : (int) keys + 2;
  }

  /** The single key of MIGRATE, or those after KEYS, which requires the single key to be empty. */
  public static boolean migrate(Arguments q, KeyFinder.Keys to) {
    int first = 3;
    int end = 4;
    for (int i = 6; i < q.argc() - 1; i++) {
      if (q.is(i, "keys")) {
        if (!q.is(3, "")) {
          return false;
        }
        first = i + 1;
        end = q.argc();
        break;
      }
      if (q.is(i, "auth")) {
        i++;
      } else if (q.is(i, "auth2")) {
        i += 2;
      }
    }
    for (int i = first; i < end; i++) {
      to.key(i, "RW ACCESS DELETE");
    }
    return true;
  }
}
