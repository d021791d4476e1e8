package io.hydrion.protocol.spec;

import java.util.List;

/** Key finders for commands whose key specs do not fully describe their keys. */
public final class KeyFinders {
  private static final List<String> SQL_CHANGES =
      List.of(
          "create view",
          "create or replace view",
          "drop view",
          "insert",
          "update",
          "delete",
          "create",
          "truncate",
          "drop");

  private KeyFinders() {}

  /**
   * Reports the source key of SORT and the destination of its last STORE option, but not the keys
   * derived from BY and GET patterns.
   */
  public static boolean sort(Arguments arguments, KeyFinder.Keys to) {
    int stored = -1;
    for (int i = 2; i < arguments.argc(); i++) {
      if (arguments.is(i, "limit")) {
        i += 2;
      } else if (arguments.is(i, "get") || arguments.is(i, "by")) {
        i++;
      } else if (arguments.is(i, "store") && i + 1 < arguments.argc()) {
        stored = ++i;
      }
    }
    to.key(1, "RO ACCESS");
    if (stored > 0) {
      to.key(stored, "OW UPDATE");
    }
    return true;
  }

  /**
   * Returns the finder for a GEORADIUS command whose options begin at argument {@code from}. It
   * reports the source, and the destinations of the last STORE and the last STOREDIST option.
   */
  public static KeyFinder geoRadius(int from) {
    return (arguments, to) -> {
      int stored = 0;
      int distances = 0;
      for (int i = from; i + 1 < arguments.argc(); i++) {
        if (arguments.is(i, "store")) {
          stored = ++i;
        } else if (arguments.is(i, "storedist")) {
          distances = ++i;
        }
      }
      to.key(1, "RO ACCESS");
      if (stored > 0) {
        to.key(stored, "OW UPDATE");
      }
      if (distances > 0) {
        to.key(distances, "OW UPDATE");
      }
      return true;
    };
  }

  /** Reports the streams of XREADGROUP, whose group or consumer may itself be named STREAMS. */
  public static boolean readGroup(Arguments arguments, KeyFinder.Keys to) {
    for (int i = 1; i < arguments.argc(); i++) {
      if (arguments.is(i, "group")) {
        i += 2;
      } else if (i > 3 && arguments.is(i, "streams")) { // it cannot precede the GROUP option
        int streams = (arguments.argc() - i - 1) / 2;
        for (int k = 1; k <= streams; k++) {
          to.key(i + k, "RO ACCESS");
        }
        return streams > 0;
      }
    }
    return true;
  }

  /**
   * Reports the key of a SET command and its access flags. The key counts as read only with the GET
   * option or a condition on the old value, such as IFEQ.
   */
  public static boolean set(Arguments arguments, KeyFinder.Keys to) {
    boolean reads = false;
    for (int i = 3; i < arguments.argc(); i++) {
      reads |=
          arguments.is(i, "get")
              || arguments.is(i, "ifeq")
              || arguments.is(i, "ifne")
              || arguments.is(i, "ifdeq")
              || arguments.is(i, "ifdne");
    }
    to.key(1, reads ? "RW ACCESS UPDATE" : "OW UPDATE");
    return true;
  }

  /**
   * Reports the key of a BITFIELD command and its access flags. The key counts as written unless
   * all operations are GET.
   */
  public static boolean bitfield(Arguments arguments, KeyFinder.Keys to) {
    int i = 2;
    while (i + 1 < arguments.argc()
        && (arguments.is(i, "overflow") || (arguments.is(i, "get") && i + 2 < arguments.argc()))) {
      i += arguments.is(i, "get") ? 3 : 2;
    }
    to.key(1, i < arguments.argc() ? "RW ACCESS UPDATE" : "RO ACCESS");
    return true;
  }

  /** Reports the keys that TABLE.QUERY reads, and the destination key after INTO, if any. */
  public static boolean into(Arguments arguments, KeyFinder.Keys to) {
    int into = intoAt(arguments);
    for (int i = 2; i < into; i++) {
      to.key(i, "RO ACCESS");
    }
    if (into > 0 && into + 1 < arguments.argc() && arguments.is(into, "into")) {
      to.key(into + 1, "OW UPDATE");
    }
    return into > 0;
  }

  /**
   * Reports the source keys and any INTO key of TABLE.SQL, whose statement may also modify the
   * first key.
   */
  public static boolean sql(Arguments arguments, KeyFinder.Keys to) {
    String change = sqlChange(arguments);
    boolean changes = !change.isEmpty() && !isViewChange(change);
    return into(arguments, (i, flags) -> to.key(i, changes && i == 2 ? "RW ACCESS UPDATE" : flags));
  }

  /**
   * Returns the first keyword of a TABLE.SQL statement that modifies a table, the keywords up to
   * VIEW of one that creates or drops a view, or an empty string for any other statement.
   */
  public static String sqlChange(Arguments arguments) {
    int statement = intoAt(arguments);
    if (statement == 0 || statement == arguments.argc()) {
      return "";
    }
    byte[] a = arguments.bytes(statement);
    int end = arguments.offset(statement) + arguments.length(statement);
    int at = afterBlanks(a, arguments.offset(statement), end);
    for (String keywords : SQL_CHANGES) {
      if (startsWith(a, at, end, keywords)) {
        return keywords;
      }
    }
    return "";
  }

  /**
   * Whether a result of {@link #sqlChange} stands for a change of a view, which modifies no key.
   */
  public static boolean isViewChange(String change) {
    return change.endsWith("view");
  }

  /** Whether SQL text starts with lower-case keywords, in which a space stands for any blanks. */
  private static boolean startsWith(byte[] a, int from, int end, String keywords) {
    int at = from;
    for (int i = 0; i < keywords.length(); i++) {
      if (keywords.charAt(i) == ' ') {
        at = afterBlanks(a, at, end);
      } else if (at == end || Character.toLowerCase(a[at++] & 0xff) != keywords.charAt(i)) {
        return false;
      }
    }
    return true;
  }

  private static int afterBlanks(byte[] a, int from, int end) {
    int at = from;
    for (int next; (next = afterBlank(a, at, end)) > at; ) {
      at = next;
    }
    return at;
  }

  /**
   * Skips one whitespace character or SQL comment and returns the new position, or {@code from} if
   * there is none.
   */
  private static int afterBlank(byte[] a, int from, int end) {
    int at = from + 2;
    if (at > end) {
      return from;
    } else if (a[from] == '/' && a[from + 1] == '*') {
      while (at + 1 < end && !(a[at] == '*' && a[at + 1] == '/')) {
        at++;
      }
      return Math.min(at + 2, end);
    } else if (a[from] == a[from + 1] && (a[from] == '-' || a[from] == '/')) {
      while (at < end && a[at] != '\n' && a[at] != '\r') {
        at++;
      }
      return at;
    }
    return Character.isWhitespace(a[from]) ? from + 1 : from;
  }

  /** Whether a TABLE.QUERY writes its result into a key. */
  public static boolean hasInto(Arguments arguments) {
    int into = intoAt(arguments);
    return into > 0 && into < arguments.argc() && arguments.is(into, "into");
  }

  /**
   * Returns the argument index after the keys, whose count is argument 1, or 0 if that count is
   * invalid.
   */
  private static int intoAt(Arguments arguments) {
    boolean isNumber = arguments.argc() > 2 && arguments.isLong(1);
    long keys = isNumber ? arguments.longAt(1) : -1;
    return keys < 0 || keys > arguments.argc() - 2 ? 0 : (int) keys + 2;
  }

  /**
   * Reports the keys of a MIGRATE command: either its key argument, or the keys after the KEYS
   * option, in which case the key argument must be empty.
   */
  public static boolean migrate(Arguments arguments, KeyFinder.Keys to) {
    int first = 3;
    int end = 4;
    for (int i = 6; i < arguments.argc() - 1; i++) {
      if (arguments.is(i, "keys")) {
        if (!arguments.is(3, "")) {
          return false;
        }
        first = i + 1;
        end = arguments.argc();
        break;
      }
      if (arguments.is(i, "auth")) {
        i++;
      } else if (arguments.is(i, "auth2")) {
        i += 2;
      }
    }
    for (int i = first; i < end; i++) {
      to.key(i, "RW ACCESS DELETE");
    }
    return true;
  }
}
