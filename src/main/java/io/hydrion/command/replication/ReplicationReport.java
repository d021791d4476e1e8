package io.hydrion.command.replication;

import static io.hydrion.config.Directives.MIN_REPLICAS_MAX_LAG;
import static io.hydrion.config.Directives.MIN_REPLICAS_TO_WRITE;
import static io.hydrion.config.Directives.REPLICA_ANNOUNCED;
import static io.hydrion.config.Directives.REPLICA_PRIORITY;
import static io.hydrion.config.Directives.REPLICA_READ_ONLY;
import static io.hydrion.config.Directives.REPL_BACKLOG_SIZE;

import io.hydrion.config.Settings;
import io.hydrion.execution.ServerContext;
import io.hydrion.persistence.lifecycle.DatasetLoader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.replication.PrimaryLink;
import io.hydrion.replication.PrimaryLink.State;
import io.hydrion.replication.Replica;
import io.hydrion.replication.Replication;
import io.hydrion.replication.ReplicationHistory;
import java.util.List;
import java.util.Locale;
import java.util.function.BiConsumer;

/** The state of replication as INFO and ROLE show it. */
public final class ReplicationReport {
  private final ServerContext environment;
  private final DatasetLoader loading;
  private final Settings settings;
  private final Replication replication;

  public ReplicationReport(
      ServerContext environment, Replication replication, DatasetLoader loading) {
    this.environment = environment;
    this.replication = replication;
    this.loading = loading;
    settings = environment.settings();
  }

  /** Passes the lines of INFO's section on, as names and values. */
  public void info(BiConsumer<String, Object> line) {
    PrimaryLink link = replication.link();
    line.accept("role", link == null ? "master" : "slave");
    if (link != null) {
      primary(link, line);
    }
    replicas(line);
    ReplicationHistory history = replication.history();
    ReplicationHistory.Ids ids = history.ids();
    line.accept("master_failover_state", replication.failover().state().text());
    line.accept("master_replid", ids.id());
    line.accept("master_replid2", ids.previousId());
    line.accept("master_repl_offset", history.offset());
    line.accept("second_repl_offset", ids.previousEnd() < 0 ? -1 : ids.previousEnd() + 1);
    line.accept("repl_backlog_active", history.isKept() ? 1 : 0);
    line.accept("repl_backlog_size", settings.get(REPL_BACKLOG_SIZE));
    line.accept("repl_backlog_first_byte_offset", history.isKept() ? history.keptFrom() + 1 : 0);
    line.accept("repl_backlog_histlen", history.keptBytes());
  }

  private void replicas(BiConsumer<String, Object> line) {
    List<Replica> replicas = replication.replicas().connected();
    line.accept("connected_slaves", replicas.size());
    if (settings.get(MIN_REPLICAS_TO_WRITE) > 0 && settings.get(MIN_REPLICAS_MAX_LAG) > 0) {
      line.accept("min_slaves_good_slaves", replication.replicas().good());
    }
    int number = 0;
    for (Replica replica : replicas) {
      long lag = replica.isOnline() ? secondsSince(replica.heardMillis()) : 0;
      line.accept(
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

  private void primary(PrimaryLink link, BiConsumer<String, Object> line) {
    long offset = replication.history().offset();
    boolean isSyncing = link.state() == State.SYNC;
    line.accept("master_host", link.host());
    line.accept("master_port", link.port());
    line.accept("master_link_status", link.isUp() ? "up" : "down");
    line.accept("master_last_io_seconds_ago", secondsSince(link.heardMillis()));
    line.accept("master_sync_in_progress", isSyncing ? 1 : 0);
    line.accept("slave_read_repl_offset", offset);
    line.accept("slave_repl_offset", offset);
    line.accept("replica_full_sync_buffer_size", 0);
    line.accept("replica_full_sync_buffer_peak", 0);
    if (isSyncing) {
      long total = link.copyBytes();
      long read = loading.loadedBytes();
      line.accept("master_sync_total_bytes", total);
      line.accept("master_sync_read_bytes", read);
      line.accept("master_sync_left_bytes", total - read);
      double part = total == 0 ? 0 : 100.0 * read / total;
      line.accept("master_sync_perc", String.format(Locale.ROOT, "%.2f", part));
      line.accept("master_sync_last_io_seconds_ago", 0);
    }
    if (!link.isUp()) {
      line.accept("master_link_down_since_seconds", secondsSince(link.downMillis()));
    }
    line.accept("slave_priority", settings.get(REPLICA_PRIORITY));
    line.accept("slave_read_only", settings.get(REPLICA_READ_ONLY) ? 1 : 0);
    line.accept("replica_announced", settings.get(REPLICA_ANNOUNCED) ? 1 : 0);
  }

  private long secondsSince(long millis) {
    return millis < 0 ? -1 : (environment.clock().millis() - millis) / 1000;
  }

  /** Replies to ROLE. */
  void role(RespWriter out) {
    PrimaryLink link = replication.link();
    long offset = replication.history().offset();
    if (link == null) {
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
    out.bulk(link.host());
    out.integer(link.port());
    out.bulk(link.state().name().toLowerCase(Locale.ROOT));
    out.integer(link.isUp() ? offset : -1);
  }
}
