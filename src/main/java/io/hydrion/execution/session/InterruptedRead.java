package io.hydrion.execution.session;

import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import java.util.Base64;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A blocked read that another node has forwarded, and may send again after an error. The error
 * carries the command with arguments such as XREAD's {@code $} resolved, because resolving them a
 * second time would skip what has been added meanwhile.
 *
 * @param error the error as a client would get it
 * @param command the resolved command, in RESP
 */
public record InterruptedRead(String error, OwnedBytes command) {
  private static final String SEPARATOR = " RESUME ";

  /** Returns the text of the error that ends a client's wait. */
  public static String errorFor(BlockedClient waiter, String error) {
    if (waiter.session.peer() != Session.Peer.NODE
        || !waiter.command.command().has(CommandFlags.READONLY)
        || !mayBeResent(error)) {
      return error;
    }
    RespWriter command = new RespWriter();
    waiter.command.writeTo(command);
    return error + SEPARATOR + Base64.getEncoder().encodeToString(command.toBytes());
  }

  /** Parses a text of {@link #errorFor}, and returns null if it has no command. */
  public static @Nullable InterruptedRead parse(String text) {
    int at = mayBeResent(text) ? text.lastIndexOf(SEPARATOR) : -1;
    if (at < 0) {
      return null;
    }
    byte[] command = Base64.getDecoder().decode(text.substring(at + SEPARATOR.length()));
    return new InterruptedRead(text.substring(0, at), OwnedBytes.wrap(command));
  }

  private static boolean mayBeResent(String error) {
    return Stream.of("MOVED ", "CLUSTERDOWN ", "UNBLOCKED ").anyMatch(error::startsWith);
  }
}
