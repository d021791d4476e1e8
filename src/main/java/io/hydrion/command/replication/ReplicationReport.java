package io.hydrion.command.replication;

import static io.hydrion.config.Directives.MIN_REPLICAS_MAX_LAG;
import static io.hydrion.config.Directives.MIN_REPLICAS_TO_WRITE;
import static io.hydrion.config.Directives.REPLICA_ANNOUNCED;
import static io.hydrion.config.Directives.REPLICA_PRIORITY;
import static io.hydrion.config.Directives.REPLICA_READ_ONLY;
import static io.hydrion.config.Directives.REPL_BACKLOG_SIZE;

import io.hydrion.config.Settings;
import io.hydrion.durability.DatasetLoader;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.metrics.Metric;
import io.hydrion.execution.metrics.MetricSink;
import io.hydrion.protocol.RespWriter;
import io.hydrion.replication.PrimaryLink;
import io.hydrion.replication.PrimaryLink.State;
import io.hydrion.replication.Replica;
import io.hydrion.replication.Replication;
import io.hydrion.replication.ReplicationHistory;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.Locale;

/** The state of replication as INFO and ROLE show it. */
public final class ReplicationReport {
  /**
   * The primary's host for a cluster node that neither serves as a primary nor follows one. It
   * reports itself as a disconnected replica, because client libraries know no third role.
   */
  private static final String NO_HOST = "?";

  private final ServerContext context;
  private final DatasetLoader loading;
  private final Settings settings;
  private final Replication replication;

  public ReplicationReport(ServerContext context, Replication replication, DatasetLoader loading) {
    this.context = context;
    this.replication = replication;
    this.loading = loading;
    settings = context.settings();
  }

  /** Reports the fields of INFO's replication section. */
  public void info(MetricSink out) {
    PrimaryLink link = replication.link();
    String role = replication.roleName();
    out.field("role", role);
    if (link != null) {
      primary(link, out);
    } else if (role.equals("slave")) {
      out.field("master_host", NO_HOST);
      out.field("master_port", 0);
      out.field("master_link_status", "down");
    }
    replicas(out);
    ReplicationHistory history = replication.history();
    ReplicationHistory.Ids ids = history.ids();
    out.field("master_failover_state", replication.failover().state().text());
    out.field("master_replid", ids.id());
    out.field("master_replid2", ids.previousId());
    out.put(Metric.MASTER_REPL_OFFSET, history.offset());
    out.put(Metric.SECOND_REPL_OFFSET, ids.previousEnd() < 0 ? -1 : ids.previousEnd() + 1);
    out.put(Metric.REPL_BACKLOG_ACTIVE, history.isKept() ? 1 : 0);
    out.put(Metric.REPL_BACKLOG_SIZE, settings.get(REPL_BACKLOG_SIZE));
    out.put(Metric.REPL_BACKLOG_FIRST_BYTE_OFFSET, history.isKept() ? history.keptFrom() + 1 : 0);
    out.put(Metric.REPL_BACKLOG_HISTLEN, history.keptBytes());
    out.put(Metric.REPL_BACKLOG_DISK_BYTES, history.diskBytes());
  }

  private void replicas(MetricSink out) {
    List<Replica> replicas = replication.replicas().connected();
    out.put(Metric.CONNECTED_SLAVES, replicas.size());
    if (settings.get(MIN_REPLICAS_TO_WRITE) > 0 && settings.get(MIN_REPLICAS_MAX_LAG) > 0) {
      out.field("min_slaves_good_slaves", replication.replicas().good());
    }
    int number = 0;
    for (Replica replica : replicas) {
      long lag = replica.isOnline() ? secondsSince(replica.lastContactMillis()) : 0;
      String[] labels = {
        "slave_ip",
        replica.address(),
        "slave_port",
        "" + replica.port(),
        "slave_state",
        replica.state().text()
      };
      out.sample(Metric.CONNECTED_SLAVE_OFFSET_BYTES, replica.acknowledged(), labels);
      out.sample(Metric.CONNECTED_SLAVE_LAG_SECONDS, lag, labels);
      out.field(
          "slave" + number++,
          "ip="
              + replica.address()
              + ",port="
              + replica.port()
              + ",state="
              + replica.state().text()
              + ",offset="
              + replica.acknowledged()
              + ",lag="
              + lag);
    }
  }

  private void primary(PrimaryLink link, MetricSink out) {
    long offset = replication.history().offset();
    boolean isSyncing = link.state() == State.SYNC;
    String[] labels = {"master_host", link.host(), "master_port", "" + link.port()};
    out.sample(Metric.MASTER_LINK_UP, link.isUp() ? 1 : 0, labels);
    out.sample(Metric.MASTER_LAST_IO_SECONDS_AGO, secondsSince(link.lastContactMillis()), labels);
    out.sample(Metric.MASTER_SYNC_IN_PROGRESS, isSyncing ? 1 : 0, labels);
    out.sample(
        Metric.SLAVE_INFO,
        1,
        "master_host",
        link.host(),
        "master_port",
        "" + link.port(),
        "read_only",
        settings.get(REPLICA_READ_ONLY) ? "1" : "0");
    out.field("master_host", link.host());
    out.field("master_port", link.port());
    out.field("master_link_status", link.isUp() ? "up" : "down");
    out.field("master_last_io_seconds_ago", secondsSince(link.lastContactMillis()));
    out.field("master_sync_in_progress", isSyncing ? 1 : 0);
    out.field("slave_read_repl_offset", offset);
    out.put(Metric.SLAVE_REPL_OFFSET, offset);
    out.field("replica_full_sync_buffer_size", 0);
    out.field("replica_full_sync_buffer_peak", 0);
    if (isSyncing) {
      long total = link.copyBytes();
      long read = loading.loadedBytes();
      out.field("master_sync_total_bytes", total);
      out.field("master_sync_read_bytes", read);
      out.field("master_sync_left_bytes", total - read);
      double part = total == 0 ? 0 : 100.0 * read / total;
      out.field("master_sync_perc", String.format(Locale.ROOT, "%.2f", part));
      out.field("master_sync_last_io_seconds_ago", 0);
    }
    if (!link.isUp()) {
      out.field("master_link_down_since_seconds", secondsSince(link.downMillis()));
    }
    out.put(Metric.SLAVE_PRIORITY, settings.get(REPLICA_PRIORITY));
    out.field("slave_read_only", settings.get(REPLICA_READ_ONLY) ? 1 : 0);
    out.field("replica_announced", settings.get(REPLICA_ANNOUNCED) ? 1 : 0);
  }

  private long secondsSince(long millis) {
    return millis < 0 ? -1 : (context.clock().millis() - millis) / 1000;
  }

  /** Replies to ROLE. */
  void role(RespWriter out) {
    PrimaryLink link = replication.link();
    long offset = replication.history().offset();
    if (replication.servesAsPrimary()) {
      out.array(3);
      out.bulk("master");
      out.integer(offset);
      List<Replica> online =
          replication.replicas().connected().stream().filter(Replica::isOnline).toList();
      out.array(online.size());
      for (Replica replica : online) {
        out.array(3);
        out.bulk(replica.address());
        out.bulk(Integer.toString(replica.port()));
        out.bulk(Long.toString(replica.acknowledged()));
      }
      return;
    }
    out.array(5);
    out.bulk("slave");
    out.bulk(link == null ? NO_HOST : link.host());
    out.integer(link == null ? 0 : link.port());
    out.bulk(link == null ? "none" : Bytes.lower(link.state().name()));
    out.integer(link != null && link.isUp() ? offset : -1);
  }
}
