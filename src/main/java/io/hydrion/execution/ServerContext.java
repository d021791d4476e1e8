package io.hydrion.execution;

import io.hydrion.config.Settings;
import io.hydrion.execution.change.KeyListeners;
import io.hydrion.execution.change.Watches;
import io.hydrion.execution.context.ClientControls;
import io.hydrion.execution.context.ServerData;
import io.hydrion.execution.context.ServerEnvironment;
import io.hydrion.execution.metrics.Telemetry;
import io.hydrion.execution.pubsub.PubSub;
import io.hydrion.execution.session.BlockedClients;
import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.Sessions;
import io.hydrion.execution.state.Pause;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.execution.tracking.Tracking;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.persistence.log.Journal;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.security.acl.Users;
import io.hydrion.security.audit.AuditLog;
import io.hydrion.security.limits.Logins;
import io.hydrion.security.limits.RateLimiter;
import io.hydrion.store.Keyspace;
import io.hydrion.util.Scheduler;
import io.hydrion.util.io.Disk;
import io.hydrion.util.time.Clock;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * The services shared by all parts of a server. All of them are thread-safe. Modules see only the
 * three interfaces that this record implements.
 *
 * @param disk file access, with encryption if that is enabled
 */
public record ServerContext(
    Settings settings,
    Clock clock,
    Scheduler timers,
    Disk disk,
    RandomGenerator random,
    Keyspace keyspace,
    MemoryBudget budget,
    CommandTable commands,
    ServerFlags flags,
    Pause pause,
    Users users,
    Sessions sessions,
    KeyListeners keyListeners,
    Watches watches,
    Tracking tracking,
    BlockedClients waiters,
    PubSub pubSub,
    ClientMemory clientMemory,
    Journal journal,
    Telemetry telemetry,
    AuditLog audit,
    Logins logins,
    RateLimiter rateLimiter,
    Supplier<DirectReclaim> reclaim)
    implements ServerEnvironment, ServerData, ClientControls {
  @Override
  public boolean expiresKeys() {
    return flags.expiresKeys();
  }

  @Override
  public void evictSoon() {
    reclaim.get().evictSoon();
  }
}
