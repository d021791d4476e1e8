package io.hydrion.persistence.lifecycle;

/** The parts of a server that load and save its dataset. */
public record Persistence(
    DatasetLoader loading,
    SnapshotService snapshots,
    RdbSaver rdbSaver,
    AppendLogService durability) {}
