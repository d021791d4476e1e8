package io.hydrion.engine;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.agent.ClusterAgent.Progress;
import io.hydrion.cluster.migration.SlotMigrations;
import io.hydrion.durability.AofRewriter;
import io.hydrion.durability.RdbSaver;
import io.hydrion.durability.SnapshotService;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.eviction.Eviction;
import io.hydrion.execution.expiry.ActiveExpiry;
import io.hydrion.persistence.log.Journal;
import io.hydrion.script.Scripts;
import io.hydrion.security.tls.Tls;
import io.hydrion.server.ModulePort;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The parts of an engine that tests drive directly. */
public final class EngineParts {
  private EngineParts() {}

  public static List<ModulePort> ports(Engine engine) {
    return engine.modules.ports;
  }

  public static Tls tls(Engine engine) {
    return engine.tls;
  }

  public static CommandExecutor executor(Engine engine) {
    return engine.executor;
  }

  public static Journal journal(Engine engine) {
    return engine.context.journal();
  }

  public static Eviction eviction(Engine engine) {
    return engine.sources.eviction();
  }

  public static SnapshotService snapshots(Engine engine) {
    return engine.persistence.snapshots();
  }

  public static Scripts scripts(Engine engine) {
    return engine.scripts;
  }

  public static AofRewriter aofRewriter(Engine engine) {
    return engine.persistence.durability().aofRewriter();
  }

  public static RdbSaver rdbSaver(Engine engine) {
    return engine.persistence.rdbSaver();
  }

  public static @Nullable Cluster cluster(Engine engine) {
    return engine.cluster();
  }

  public static Progress progress(Engine engine) {
    return ClusterMember.progress(engine, false);
  }

  public static ActiveExpiry expiry(Engine engine) {
    return engine.expiry;
  }

  public static SlotMigrations migrations(Engine engine) {
    return engine.migrations();
  }
}
