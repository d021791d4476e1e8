package io.hydrion.execution.session;

import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import java.util.Arrays;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The reply to a blocked read that another node has forwarded, and may send again: an array of the
 * error and the command. Arguments such as XREAD's {@code $} are resolved in it, because resolving
 * them a second time would skip what has been added meanwhile. No reply of a blocking command
 * itself is an array that begins with an error.
 *
 * @param error the reply as a client would get it
 * @param command the resolved command, in RESP
 */
public record InterruptedRead(OwnedBytes error, OwnedBytes command) {
  /** The cluster version from which on all nodes understand this reply. */
  public static final int VERSION = 2;

  private static final byte[] START = {'*', '2', '\r', '\n', '-'};

  /** Writes the reply that ends a wait with an error, which is that error for most clients. */
  public static void write(BlockedClient waiter, String error, int clusterVersion, RespWriter out) {
    if (clusterVersion >= VERSION
        && waiter.session.peer() == Session.Peer.NODE
        && waiter.command.command().has(CommandFlags.READONLY)
        && Stream.of("MOVED ", "CLUSTERDOWN ", "UNBLOCKED ").anyMatch(error::startsWith)) {
      out.array(2);
      out.error(error);
      waiter.command.writeTo(out);
    } else {
      out.error(error);
    }
  }

  /** Parses the reply to a blocking command, and returns null if it is another one. */
  public static @Nullable InterruptedRead parse(OwnedBytes reply) {
    byte[] a = reply.array();
    if (!Arrays.equals(a, 0, Math.min(reply.length(), START.length), START, 0, START.length)) {
      return null;
    }
    int error = START.length - 1;
    int command = Replies.end(a, error, reply.length());
    return new InterruptedRead(
        OwnedBytes.wrap(Arrays.copyOfRange(a, error, command)),
        OwnedBytes.wrap(Arrays.copyOfRange(a, command, reply.length())));
  }
}
