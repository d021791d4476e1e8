package io.hydrion.security.audit;

import io.hydrion.util.io.Addresses;
import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Limits how many audit records of one kind clients may cause per period. Further records are only
 * counted, so that a flood neither fills the disk nor rotates older records away. Guarded by its
 * {@link AuditLog}.
 */
final class AuditQuota {
  static final int PER_SOURCE = 100;

  private record Source(String what, @Nullable InetAddress network, @Nullable String user) {}

  private final String kind;
  private final int total;

  /**
   * The number of audit records per source in the current period. Has at most {@link #total}
   * entries.
   */
  private final Map<Source, long[]> counts = new LinkedHashMap<>();

  private int admitted;
  private long overTotal;

  AuditQuota(String kind, int total) {
    this.kind = kind;
    this.total = total;
  }

  /** Counts an audit record against the quota, and returns whether it may be written. */
  boolean admits(String what, @Nullable InetAddress ip, @Nullable String user) {
    Source source = new Source(what, ip == null ? null : Addresses.network(ip), user);
    long[] count = counts.get(source);
    if (count != null && count[0] >= PER_SOURCE) {
      count[0]++;
      return false;
    }
    if (admitted == total) {
      overTotal++;
      return false;
    }
    admitted++;
    counts.computeIfAbsent(source, any -> new long[1])[0]++;
    return true;
  }

  /**
   * Starts a new quota period, and emits summaries of the audit records suppressed in the previous
   * one.
   */
  void renew(long nowMillis, Consumer<AuditRecord> out) {
    counts.forEach(
        (source, count) -> {
          if (count[0] > PER_SOURCE) {
            InetAddress network = source.network;
            out.accept(
                summary(nowMillis, source.what, count[0] - PER_SOURCE)
                    .put("client.ip", network == null ? null : NetUtil.toAddressString(network))
                    .put("user.name", source.user == null ? null : AuditRecord.name(source.user)));
          }
        });
    if (overTotal > 0) {
      out.accept(summary(nowMillis, kind, overTotal));
    }
    counts.clear();
    admitted = 0;
    overTotal = 0;
  }

  private static AuditRecord summary(long nowMillis, String what, long count) {
    return new AuditRecord(nowMillis, "records-suppressed")
        .put("event.reason", what)
        .put("hydrion.count", count);
  }
}
