package io.hydrion.execution;

import io.hydrion.acl.Users;
import io.hydrion.audit.AuditLog;
import io.hydrion.commandspec.CommandTable;
import io.hydrion.config.Settings;
import io.hydrion.limits.Logins;
import io.hydrion.limits.RateLimiter;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.metrics.Telemetry;
import io.hydrion.persistence.log.Journal;
import io.hydrion.session.BlockedClients;
import io.hydrion.session.ClientMemory;
import io.hydrion.session.PubSub;
import io.hydrion.session.Sessions;
import io.hydrion.session.Watches;
import io.hydrion.store.KeyListeners;
import io.hydrion.store.Keyspace;
import io.hydrion.time.Clock;
import io.hydrion.tracking.Tracking;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/** What all threads that run commands share. Everything in it is thread-safe. */
public record ServerContext(
    Settings settings,
    Clock clock,
    RandomGenerator random,
    Keyspace keyspace,
    MemoryBudget budget,
    CommandTable commands,
    ServerFlags flags,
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
    Supplier<DirectReclaim> reclaim) {}
