package io.hydrion.protocol.spec;

import java.util.ArrayList;
import java.util.List;

/** What a command may do and where it may run: the flags of COMMAND INFO, one bit each. */
public final class CommandFlags {
  public static final int WRITE = 1;
  public static final int READONLY = 1 << 1;
  public static final int DENYOOM = 1 << 2;

  /** In Redis, the command belongs to a module. */
  public static final int MODULE = 1 << 3;

  public static final int ADMIN = 1 << 4;
  public static final int PUBSUB = 1 << 5;
  public static final int NOSCRIPT = 1 << 6;
  public static final int BLOCKING = 1 << 7;
  public static final int LOADING = 1 << 8;
  public static final int STALE = 1 << 9;
  public static final int SKIP_MONITOR = 1 << 10;
  public static final int SKIP_SLOWLOG = 1 << 11;
  public static final int ASKING = 1 << 12;
  public static final int FAST = 1 << 13;
  public static final int NO_AUTH = 1 << 14;
  public static final int MAY_REPLICATE = 1 << 15;

  /**
   * The mask of the flags that mark a command as possibly modifying a value. This covers more than
   * write commands: PFCOUNT, for example, caches its result in the HyperLogLog.
   */
  public static final int CHANGES = WRITE | MAY_REPLICATE;

  public static final int NO_ASYNC_LOADING = 1 << 16;
  public static final int NO_MULTI = 1 << 17;
  public static final int MOVABLEKEYS = 1 << 18;
  public static final int ALLOW_BUSY = 1 << 19;

  /** Takes the locks of all shards: it may touch any key. Not shown by COMMAND. */
  public static final int ALL_SHARDS = 1 << 20;

  /** May only run when enable-debug-command allows it. Not shown by COMMAND. */
  public static final int PROTECTED = 1 << 21;

  /** Runs at once even inside a transaction, instead of being queued. Not shown by COMMAND. */
  public static final int NOT_QUEUED = 1 << 22;

  /** Allowed while a RESP2 client is subscribed. Not shown by COMMAND. */
  public static final int WHILE_SUBSCRIBED = 1 << 23;

  /**
   * The command takes constant time apart from copying its arguments, although it is not {@link
   * #FAST}, so it need not be timed individually. Not shown by COMMAND.
   */
  public static final int CONSTANT_TIME = 1 << 24;

  /**
   * Takes the locks of the shards for the commands queued by MULTI and for the watched keys. Not
   * shown by COMMAND.
   */
  public static final int LOCKS_QUEUED = 1 << 25;

  /** May touch keys that the call does not name, so it locks all shards. Not shown by COMMAND. */
  public static final int UNDECLARED_KEYS = 1 << 26;

  /**
   * May run for long, like scripts with loops, so it gets a thread of its own and other clients
   * need not wait. Not shown by COMMAND.
   */
  public static final int LONG = 1 << 27;

  /** Marks a command whose key arguments are optional. */
  public static final int NO_MANDATORY_KEYS = 1 << 28;

  /**
   * The command may access keys that its keys' values refer to, such as the compaction targets of a
   * time series. While any such reference on the server crosses hash slots, this implies {@link
   * #UNDECLARED_KEYS}. Not shown by COMMAND.
   */
  public static final int FOLLOWS_LINKS = 1 << 29;

  /**
   * The command's arguments are all keys, and it only returns their string values, so it is first
   * tried without locks. Not shown by COMMAND.
   */
  public static final int OPTIMISTIC_READ = 1 << 30;

  /** Flags with an empty name are not shown, such as may_replicate, which Redis hides. */
  private static final String[] NAMES = {
    "write",
    "readonly",
    "denyoom",
    "module",
    "admin",
    "pubsub",
    "noscript",
    "blocking",
    "loading",
    "stale",
    "skip_monitor",
    "skip_slowlog",
    "asking",
    "fast",
    "no_auth",
    "",
    "no_async_loading",
    "no_multi",
    "movablekeys",
    "allow_busy"
  };

  private CommandFlags() {}

  /** The names of the flags that COMMAND shows, in order. */
  public static List<String> names(int flags) {
    List<String> names = new ArrayList<>();
    for (int i = 0; i < NAMES.length; i++) {
      if (1 << i == MOVABLEKEYS && (flags & NO_MANDATORY_KEYS) != 0) {
        names.add("no_mandatory_keys");
      }
      if ((flags & 1 << i) != 0 && !NAMES[i].isEmpty()) {
        names.add(NAMES[i]);
      }
    }
    return names;
  }
}
