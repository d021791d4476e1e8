package io.hydrion.execution;

import io.hydrion.access.Users;
import io.hydrion.config.Settings;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.model.CommandTable;
import io.hydrion.observation.Observation;
import io.hydrion.persistence.log.Journal;
import io.hydrion.session.ClientMemory;
import io.hydrion.session.PubSub;
import io.hydrion.session.Sessions;
import io.hydrion.session.Waiters;
import io.hydrion.session.Watches;
import io.hydrion.store.Keyspace;
import io.hydrion.util.Clock;
import java.util.random.RandomGenerator;

/** What all threads that run commands share. Everything in it is thread-safe. */
public record Environment(
    Settings settings,
    Clock clock,
    RandomGenerator random,
    Keyspace keyspace,
    MemoryBudget budget,
    CommandTable commands,
    Conditions conditions,
    Users users,
    Sessions sessions,
    KeyUsage usage,
    Watches watches,
    Waiters waiters,
    PubSub pubSub,
    ClientMemory clientMemory,
    Journal journal,
    Observation observation) {}
