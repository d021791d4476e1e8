package io.hydrion.cluster.move;

import io.hydrion.cluster.Authority;
import io.hydrion.cluster.Cluster;
import io.hydrion.durability.Durability;
import io.hydrion.durability.Snapshots;
import io.hydrion.execution.Environment;
import io.hydrion.execution.Eviction;
import io.hydrion.execution.Execution;
import io.hydrion.execution.Expiry;
import io.hydrion.execution.Timers;
import io.hydrion.execution.Transactions;
import io.hydrion.replication.Replication;

/** The parts of this server that moves of slots need. */
public record Server(
    Cluster cluster,
    Authority authority,
    Environment environment,
    Execution execution,
    Transactions transactions,
    Eviction eviction,
    Expiry expiry,
    Snapshots snapshots,
    Durability durability,
    Replication replication,
    Streams streams,
    Timers timers) {}
