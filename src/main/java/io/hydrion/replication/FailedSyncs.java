package io.hydrion.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.util.io.Addresses;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The replicas that have recently disconnected instead of confirming a full sync. That is all a
 * primary learns when a replica cannot load its data. Thread-safe.
 */
final class FailedSyncs {
  private static final int REPLICAS_MAX = 100;
  private static final long KEPT_MILLIS = 600_000;

  private record Failure(long atMillis, boolean isReported) {}

  @GuardedBy("this")
  private final LinkedHashMap<String, Failure> byAddress = new LinkedHashMap<>();

  /**
   * Records a failed full sync. A Redis replica is reported at once, because it may exit after one
   * attempt. A Hydrion replica retries, so it is reported from its second failure.
   */
  synchronized void failed(Replica replica, long nowMillis) {
    boolean isRepeated = byAddress.remove(address(replica)) != null;
    byAddress.put(address(replica), new Failure(nowMillis, isRepeated || !replica.knowsEvents()));
    if (byAddress.size() > REPLICAS_MAX) {
      byAddress.pollFirstEntry();
    }
  }

  synchronized void succeeded(Replica replica) {
    byAddress.remove(address(replica));
  }

  synchronized List<String> addresses(long nowMillis) {
    byAddress.values().removeIf(failure -> nowMillis - failure.atMillis > KEPT_MILLIS);
    return byAddress.entrySet().stream()
        .filter(each -> each.getValue().isReported)
        .map(Map.Entry::getKey)
        .toList();
  }

  private static String address(Replica replica) {
    return Addresses.text(replica.address(), replica.port());
  }
}
