package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.protocol.CommandError;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Glob;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * The tables at the keys of a statement that also reads live keys. The handler has taken their
 * snapshots before the query began to watch for transactions, so each attempt takes them again.
 * Used by one thread at a time.
 */
final class KeyTables {
  private final Keyspace keyspace;
  private final int database;
  private final SourceIsolation isolation;
  private final Map<String, Table> snapshots = new HashMap<>();
  private final Set<String> included = new HashSet<>();

  /** The name of the first table, which is the one that an UPDATE or DELETE changes. */
  private String target = "";

  private @Nullable TableValue latestTarget;

  KeyTables(Request request, SourceIsolation isolation) {
    keyspace = request.keyspace();
    database = request.db().index();
    this.isolation = isolation;
  }

  /** Adds the handler's snapshots. Those whose names are not UTF-8 are not found again. */
  void add(List<Scan> scans) {
    target = scans.isEmpty() ? target : scans.getFirst().name();
    scans.stream()
        .filter(scan -> scan.name().codePoints().noneMatch(KeyTables::isSurrogate))
        .forEach(scan -> snapshots.put(scan.name(), scan.table()));
  }

  private static boolean isSurrogate(int codePoint) {
    return Character.getType(codePoint) == Character.SURROGATE;
  }

  /** Returns the name of the key that a scan reads, or null if it reads something else. */
  private @Nullable String keyOf(Scan scan) {
    String name = scan.name().equals(SqlRows.NUMBERED) ? target : scan.name();
    return scan.table().equals(snapshots.get(name)) ? name : null;
  }

  /** Adds the keys of a plan's tables to those that are isolated. */
  void include(Plan plan) {
    for (Plan node : plan.nodes()) {
      String key = node instanceof Scan scan ? keyOf(scan) : null;
      if (key != null && included.add(key)) {
        isolation.include(Glob.escape(Bytes.utf8(key)));
      }
    }
  }

  /** Returns a plan that reads the current rows of its tables. */
  Plan refresh(Plan plan) {
    Map<String, TableValue> current = new HashMap<>();
    Plan fresh =
        plan.replaceScans(
            scan -> {
              String key = keyOf(scan);
              if (key == null) {
                return scan;
              }
              Table table =
                  current.computeIfAbsent(key, any -> current(key, scan.table())).version();
              return key.equals(scan.name())
                  ? new Scan(key, table, table.schema(), scan.filter())
                  : SqlRows.numbered(table, scan.filter());
            });
    latestTarget = current.get(target);
    return fresh;
  }

  /** The first table as {@link #refresh} has last read it; null if it has not. */
  @Nullable TableValue latestTarget() {
    return latestTarget;
  }

  private TableValue current(String name, Table planned) {
    byte[] bytes = Bytes.utf8(name);
    Entry key = new Entry().key(bytes, 0, bytes.length, keyspace.seed());
    AtomicReference<@Nullable TableValue> found = new AtomicReference<>();
    keyspace.underLock(key.slot(), () -> found.set(find(key)));
    isolation.noteRead(key.slot(), key.slot() + 1);
    TableValue table = found.get();
    if (table == null
        || !new Scan(name, table.version()).fields().equals(new Scan(name, planned).fields())) {
      throw new CommandError("TRYAGAIN A table has been dropped or altered during the query");
    }
    return table;
  }

  private @Nullable TableValue find(Entry key) {
    Partition partition = keyspace.shardOfSlot(key.slot()).partition(database);
    Entry record = partition == null ? null : partition.peek(key);
    AtomicReference<@Nullable TableValue> table = new AtomicReference<>();
    if (partition != null && record != null && record.type() == ValueType.OBJECT) {
      partition.withValue(record, (in, whole) -> table.set(TableValue.in(in, whole)));
    }
    return table.get();
  }
}
