package io.hydrion.execution.tracking;

import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import java.util.Collection;
import java.util.List;

/**
 * An invalidation message for a client that uses client-side caching, or for another node that has
 * such clients.
 */
sealed interface Invalidation {
  Invalidation ALL = new All();

  /** Writes this invalidation as a RESP3 push, or as a pub/sub message in RESP2. */
  void write(RespWriter out);

  /** Invalidates the listed keys. */
  record Keys(Collection<byte[]> keys) implements Invalidation {
    @Override
    public void write(RespWriter out) {
      begin(out);
      writeKeys(keys, out);
    }
  }

  /** Invalidates the client's whole cache. */
  record All() implements Invalidation {
    @Override
    public void write(RespWriter out) {
      begin(out);
      out.nil();
    }
  }

  /**
   * Tells a client that its REDIRECT target, the connection that receives its invalidations, has
   * closed.
   */
  record BrokenRedirect(long clientId) implements Invalidation {
    @Override
    public void write(RespWriter out) {
      if (out.isResp3()) {
        out.push(2);
        out.bulk("tracking-redir-broken");
        out.integer(clientId);
      }
    }
  }

  /** Changed keys, with what another node needs to apply ACL rules and NOLOOP. */
  record Relayed(Collection<byte[]> keys, int database, long writer) implements Invalidation {
    @Override
    public void write(RespWriter out) {
      out.push(3);
      writeKeys(keys, out);
      out.integer(database);
      out.integer(writer);
    }

    /**
     * Parses an invalidation push from another node. Any unrecognized message is treated as {@link
     * #ALL}.
     */
    static Invalidation read(byte[] push) {
      if (push.length <= 4 * Tracking.NAME_MAX
          && new RespReader(push, push.length).next() instanceof List<?> parts
          && parts.size() == 3
          && parts.get(0) instanceof List<?> keys
          && keys.stream().allMatch(byte[].class::isInstance)
          && parts.get(1) instanceof Long database
          && parts.get(2) instanceof Long writer) {
        return new Relayed(
            keys.stream().map(byte[].class::cast).toList(), database.intValue(), writer);
      }
      return ALL;
    }
  }

  private static void begin(RespWriter out) {
    if (out.isResp3()) {
      out.push(2);
      out.bulk("invalidate");
    } else {
      out.array(3);
      out.bulk("message");
      out.bulk("__redis__:invalidate");
    }
  }

  private static void writeKeys(Collection<byte[]> keys, RespWriter out) {
    out.array(keys.size());
    keys.forEach(out::bulk);
  }
}
