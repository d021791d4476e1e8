package io.hydrion;

import io.hydrion.protocol.Errors;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import org.jspecify.annotations.Nullable;

/**
 * Thrown when an embedded server rejects a command. The message is the error reply, followed by the
 * command and its key. The usual kinds of errors have subclasses.
 */
public sealed class CommandException extends RuntimeException {
  private static final long serialVersionUID = 1;
  private static final int SHOWN_KEY_MAX = 128;

  /** The command needs a key that does not exist, as RENAME does. A GET returns null instead. */
  public static final class KeyNotFound extends CommandException {
    private static final long serialVersionUID = 1;

    private KeyNotFound(String reply, String operation, byte @Nullable [] key) {
      super(reply, operation, key);
    }
  }

  /** The key holds a different type than the command requires (WRONGTYPE). */
  public static final class WrongType extends CommandException {
    private static final long serialVersionUID = 1;

    private WrongType(String reply, String operation, byte @Nullable [] key) {
      super(reply, operation, key);
    }
  }

  /** There is no memory for the command, and nothing to evict: OOM. */
  public static final class StorageFull extends CommandException {
    private static final long serialVersionUID = 1;

    private StorageFull(String reply, String operation, byte @Nullable [] key) {
      super(reply, operation, key);
    }
  }

  /** The command is unknown, or its arguments do not fit its syntax. */
  public static final class InvalidCommand extends CommandException {
    private static final long serialVersionUID = 1;

    private InvalidCommand(String reply, String operation, byte @Nullable [] key) {
      super(reply, operation, key);
    }
  }

  /** The key's slot is not served: CLUSTERDOWN. The command has not run. */
  public static final class ClusterDown extends CommandException {
    private static final long serialVersionUID = 1;

    private ClusterDown(String reply, String operation, byte @Nullable [] key) {
      super(reply, operation, key);
    }
  }

  private final String reply;
  private final String operation;
  private final byte @Nullable [] key;

  private CommandException(String reply, String operation, byte @Nullable [] key) {
    super(reply + " [" + Printable.line(operation + (key == null ? "" : " " + shown(key))) + "]");
    this.reply = reply;
    this.operation = operation;
    this.key = key == null ? null : key.clone();
  }

  private static String shown(byte[] key) {
    return Bytes.string(key, 0, Math.min(key.length, SHOWN_KEY_MAX));
  }

  static CommandException of(String reply, String operation, byte @Nullable [] key) {
    if (reply.startsWith(Errors.NO_SUCH_KEY)) {
      return new KeyNotFound(reply, operation, key);
    } else if (reply.startsWith("WRONGTYPE ")) {
      return new WrongType(reply, operation, key);
    } else if (reply.startsWith("OOM ")) {
      return new StorageFull(reply, operation, key);
    } else if (reply.startsWith("CLUSTERDOWN ")) {
      return new ClusterDown(reply, operation, key);
    } else if (reply.matches(
        "(?s)ERR (unknown (sub)?command|wrong number of arguments|syntax error).*")) {
      return new InvalidCommand(reply, operation, key);
    }
    return new CommandException(reply, operation, key);
  }

  /**
   * The error text that a network client would receive, beginning with its code, such as {@code
   * ERR}.
   */
  public String reply() {
    return reply;
  }

  /** The command in upper case, with its subcommand if it has one: {@code XINFO STREAM}. */
  public String operation() {
    return operation;
  }

  /** A copy of the command's first key, or null if the command has no key or is malformed. */
  public byte @Nullable [] key() {
    return key == null ? null : key.clone();
  }
}
