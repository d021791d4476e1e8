package io.hydrion.security.audit;

import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A client, as logs name it.
 *
 * @param id as in CLIENT LIST; 0 when it has no session yet
 * @param address with the port, as in CLIENT LIST
 * @param ip null for a client of the Unix socket or within the process
 * @param user with one character per byte; null when it has not logged in
 */
public record Actor(
    long id,
    String address,
    @Nullable InetAddress ip,
    @Nullable String user,
    @Nullable RequestIds ids) {

  /** Returns a copy of this client identity with a different user name. */
  public Actor as(@Nullable String name) {
    return new Actor(id, address, ip, name, ids);
  }

  /** Passes on the fields that have a value, with their names in the Elastic Common Schema. */
  void describe(BiConsumer<String, String> out) {
    out.accept("client.address", address);
    put(out, "client.ip", ip == null ? null : NetUtil.toAddressString(ip));
    put(out, "hydrion.client.id", id == 0 ? null : Long.toString(id));
    put(out, "user.name", user == null ? null : AuditRecord.name(user));
    if (ids != null) {
      put(out, "http.request.id", ids.requestId());
      put(out, "trace.id", ids.traceId());
      put(out, "span.id", ids.spanId());
    }
  }

  private static void put(BiConsumer<String, String> out, String name, @Nullable String value) {
    if (value != null) {
      out.accept(name, value);
    }
  }
}
