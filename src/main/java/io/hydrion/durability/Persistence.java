package io.hydrion.durability;

/** The parts of a server that load and save its dataset. */
public record Persistence(
    DatasetLoader loading,
    SnapshotService snapshots,
    RdbSaver rdbSaver,
    AppendLogService durability,
    AutomaticLog automaticLog,
    Quarantine quarantine) {
  /** The file by which a server locks its directory. */
  public static final String LOCK_FILE = "hydrion.lock";
}
