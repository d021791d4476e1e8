package io.hydrion.execution.metrics;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import com.sun.management.GarbageCollectionNotificationInfo;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.util.List;
import javax.management.ListenerNotFoundException;
import javax.management.Notification;
import javax.management.NotificationEmitter;
import javax.management.NotificationListener;
import javax.management.openmbean.CompositeData;
import org.jspecify.annotations.Nullable;

/** Records the long pauses that the garbage collector reports, until it is closed. Thread-safe. */
final class CollectorPauses implements NotificationListener, AutoCloseable {
  /** ZGC and Shenandoah also have beans for their concurrent cycles, which are not pauses. */
  private final List<GarbageCollectorMXBean> collectors =
      ManagementFactory.getGarbageCollectorMXBeans().stream()
          .filter(bean -> bean instanceof NotificationEmitter && !bean.getName().endsWith("Cycles"))
          .toList();

  private final PauseLog log;
  private final long thresholdMillis;

  CollectorPauses(PauseLog log, long thresholdMillis) {
    this.log = log;
    this.thresholdMillis = thresholdMillis;
    for (GarbageCollectorMXBean collector : collectors) {
      ((NotificationEmitter) collector).addNotificationListener(this, null, null);
    }
  }

  /** The duration of all the collector's pauses so far. */
  long totalNanos() {
    long millis = 0;
    for (GarbageCollectorMXBean collector : collectors) {
      millis += collector.getCollectionTime();
    }
    return MILLISECONDS.toNanos(millis);
  }

  @Override
  public void handleNotification(Notification notification, @Nullable Object unused) {
    var collection =
        GarbageCollectionNotificationInfo.from((CompositeData) notification.getUserData());
    long millis = collection.getGcInfo().getDuration();
    if (millis >= thresholdMillis) {
      String cause = collection.getGcName() + ": " + collection.getGcCause();
      log.add(PauseLog.Kind.COLLECTION, MILLISECONDS.toNanos(millis), cause);
    }
  }

  @Override
  public void close() {
    for (GarbageCollectorMXBean collector : collectors) {
      try {
        ((NotificationEmitter) collector).removeNotificationListener(this);
      } catch (ListenerNotFoundException e) {
        throw new IllegalStateException(e);
      }
    }
  }
}
