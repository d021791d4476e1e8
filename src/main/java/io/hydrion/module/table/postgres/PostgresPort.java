package io.hydrion.module.table.postgres;

import static io.hydrion.config.Directives.CLUSTER_ENABLED;

import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.module.ModuleContext;
import io.hydrion.server.BlockingConnection;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The state that the clients of a server's PostgreSQL port share. Thread-safe. */
public final class PostgresPort {
  /** Finds the keys that a statement uses. */
  public interface KeyResolver {
    /** Returns the keys; if the statement changes one, that comes first. */
    List<String> keys(int database, String statement);
  }

  final ModuleContext context;
  final KeyResolver resolver;
  final Directive<Boolean> allowsCleartext;

  /** The sessions by their process ID and secret, which a CancelRequest names. */
  private final Map<List<Integer>, SqlExecutor> sessions = new ConcurrentHashMap<>();

  private final SecureRandom secrets = new SecureRandom();

  /**
   * @param allowsCleartext whether other hosts may send passwords without TLS
   */
  public PostgresPort(
      ModuleContext context, KeyResolver resolver, Directive<Boolean> allowsCleartext) {
    this.context = context;
    this.resolver = resolver;
    this.allowsCleartext = allowsCleartext;
    if (settings().get(CLUSTER_ENABLED)) {
      // A node also runs the statements that other nodes forward, which look like any command.
      context.automaticLog().requireAtStart();
    }
  }

  /** Serves a client until its connection ends. */
  public void serve(BlockingConnection client) {
    MessageChannel channel = new MessageChannel(client, settings());
    SessionSettings settings = new SessionSettings(client.session(), this::isReplica);
    SqlExecutor executor = new SqlExecutor(this, client, settings);
    if (!new PostgresStartup(this, client, channel, executor, settings).run()) {
      return;
    }
    List<Integer> key = List.of(settings.processId(), secrets.nextInt());
    sessions.put(key, executor);
    try (PostgresSession session = new PostgresSession(client, channel, executor, settings)) {
      channel.begin('K').int32(key.getFirst()).int32(key.getLast()).end();
      new QueryProtocol(channel, session).run();
    } finally {
      sessions.remove(key);
    }
  }

  void cancel(int processId, int secret) {
    SqlExecutor executor = sessions.get(List.of(processId, secret));
    if (executor != null) {
      executor.setCancelled(true);
    }
  }

  Settings settings() {
    return context.environment().settings();
  }

  /**
   * No node of a cluster counts as a replica, because each forwards statements to their primary.
   */
  private boolean isReplica() {
    return !settings().get(CLUSTER_ENABLED) && !context.replication().servesAsPrimary();
  }
}
