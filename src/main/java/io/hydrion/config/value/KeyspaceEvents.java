package io.hydrion.config.value;

/**
 * The classes of keyspace notifications: bits with the values that Redis and its modules use, and
 * the letters of {@code notify-keyspace-events}.
 */
public final class KeyspaceEvents {
  /** K: publish under {@code __keyspace@db__:key}. */
  public static final int KEYSPACE = 1;

  /** E: publish under {@code __keyevent@db__:event}. */
  public static final int KEYEVENT = 1 << 1;

  public static final int GENERIC = 1 << 2;
  public static final int STRING = 1 << 3;
  public static final int LIST = 1 << 4;
  public static final int SET = 1 << 5;
  public static final int HASH = 1 << 6;
  public static final int ZSET = 1 << 7;
  public static final int EXPIRED = 1 << 8;
  public static final int EVICTED = 1 << 9;
  public static final int STREAM = 1 << 10;

  /** Flag {@code m}: events for lookups of missing keys. Not part of {@link #ALL}. */
  public static final int KEY_MISS = 1 << 11;

  public static final int MODULE = 1 << 13;

  /** Flag {@code n}: events for newly created keys. Not part of {@link #ALL}. */
  public static final int NEW = 1 << 14;

  /** Flag {@code o}: events for overwritten values. Not part of {@link #ALL}. */
  public static final int OVERWRITTEN = 1 << 15;

  /** Flag {@code c}: events for values overwritten with another type. Not part of {@link #ALL}. */
  public static final int TYPE_CHANGED = 1 << 16;

  public static final int ARRAY = 1 << 23;

  // The following flags select the channels for notifications that name the changed hash fields.

  /** Flag {@code S}: publishes hash field events on {@code __subkeyspace@db__:key}. */
  public static final int SUBKEYSPACE = 1 << 19;

  /** Flag {@code T}: publishes hash field events on {@code __subkeyevent@db__:event}. */
  public static final int SUBKEYEVENT = 1 << 20;

  /**
   * Flag {@code I}: publishes hash field events on a channel named {@code
   * __subkeyspaceitem@db__:key}, followed by a newline and the field.
   */
  public static final int SUBKEYSPACEITEM = 1 << 21;

  /** Flag {@code V}: publishes hash field events on {@code __subkeyspaceevent@db__:event|key}. */
  public static final int SUBKEYSPACEEVENT = 1 << 22;

  /** All flags that publish the names of changed hash fields. */
  public static final int SUBKEYS = SUBKEYSPACE | SUBKEYEVENT | SUBKEYSPACEITEM | SUBKEYSPACEEVENT;

  /** Flag {@code A}: every event class except KEY_MISS, NEW, OVERWRITTEN and TYPE_CHANGED. */
  public static final int ALL =
      GENERIC | STRING | LIST | SET | HASH | ZSET | EXPIRED | EVICTED | STREAM | MODULE | ARRAY;

  private static final String CLASS_LETTERS = "g$lshzxetdanoc";
  private static final int[] CLASSES = {
    GENERIC,
    STRING,
    LIST,
    SET,
    HASH,
    ZSET,
    EXPIRED,
    EVICTED,
    STREAM,
    MODULE,
    ARRAY,
    NEW,
    OVERWRITTEN,
    TYPE_CHANGED
  };
  private static final String OTHER_LETTERS = "KEmSTIV";
  private static final int[] OTHERS = {
    KEYSPACE, KEYEVENT, KEY_MISS, SUBKEYSPACE, SUBKEYEVENT, SUBKEYSPACEITEM, SUBKEYSPACEEVENT
  };

  private KeyspaceEvents() {}

  /** Parses notify-keyspace-events letters into bits. Returns -1 if a letter is unknown. */
  public static int parse(String letters) {
    int bits = 0;
    for (int i = 0; i < letters.length(); i++) {
      char letter = letters.charAt(i);
      int cls = CLASS_LETTERS.indexOf(letter);
      int other = OTHER_LETTERS.indexOf(letter);
      if (letter == 'A') {
        bits |= ALL;
      } else if (cls >= 0) {
        bits |= CLASSES[cls];
      } else if (other >= 0) {
        bits |= OTHERS[other];
      } else {
        return -1;
      }
    }
    return bits;
  }

  /** Formats bits as notify-keyspace-events letters, in Redis's order. */
  public static String format(int bits) {
    StringBuilder out = new StringBuilder();
    if ((bits & ALL) == ALL) {
      out.append('A');
      // Like Redis, omit the flags n, o and c when printing A, although A does not include them.
    } else {
      appendLetters(out, bits, CLASS_LETTERS, CLASSES);
    }
    appendLetters(out, bits, OTHER_LETTERS, OTHERS);
    return out.toString();
  }

  private static void appendLetters(StringBuilder out, int bits, String letters, int[] values) {
    for (int i = 0; i < values.length; i++) {
      if ((bits & values[i]) != 0) {
        out.append(letters.charAt(i));
      }
    }
  }
}
