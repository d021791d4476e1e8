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

  KeyTables(Request request, SourceIsolation isolation) {
    keyspace = request.keyspace();
    database = request.db().index();
    this.isolation = isolation;
  }

  /** Adds the handler's snapshots. Those whose names are not UTF-8 are not found again. */
  void add(List<Scan> scans) {
    scans.stream()
        .filter(scan -> scan.name().codePoints().noneMatch(KeyTables::isSurrogate))
        .forEach(scan -> snapshots.put(scan.name(), scan.table()));
  }

  private static boolean isSurrogate(int codePoint) {
    return Character.getType(codePoint) == Character.SURROGATE;
  }

  private boolean isOfKey(Scan scan) {
    return scan.table().equals(snapshots.get(scan.name()));
  }

  /** Adds the keys of a plan's tables to those that are isolated. */
  void include(Plan plan) {
    for (Plan node : plan.nodes()) {
      if (node instanceof Scan scan && isOfKey(scan) && included.add(scan.name())) {
        isolation.include(Glob.escape(Bytes.utf8(scan.name())));
      }
    }
  }

  /** Returns a plan that reads the current rows of its tables. */
  Plan refresh(Plan plan) {
    Map<String, Table> current = new HashMap<>();
    return plan.replaceScans(
        scan -> {
          if (!isOfKey(scan)) {
            return scan;
          }
          Table table = current.computeIfAbsent(scan.name(), any -> current(scan));
          return new Scan(scan.name(), table, table.schema(), scan.filter());
        });
  }

  private Table current(Scan scan) {
    byte[] name = Bytes.utf8(scan.name());
    Entry key = new Entry().key(name, 0, name.length, keyspace.seed());
    AtomicReference<@Nullable Table> found = new AtomicReference<>();
    keyspace.underLock(key.slot(), () -> found.set(find(key)));
    isolation.noteRead(key.slot(), key.slot() + 1);
    Table table = found.get();
    if (table == null || !new Scan(scan.name(), table).fields().equals(scan.fields())) {
      throw new CommandError("TRYAGAIN A table has been dropped or altered during the query");
    }
    return table;
  }

  private @Nullable Table find(Entry key) {
    Partition partition = keyspace.shardOfSlot(key.slot()).partition(database);
    Entry record = partition == null ? null : partition.peek(key);
    AtomicReference<@Nullable Table> table = new AtomicReference<>();
    if (partition != null && record != null && record.type() == ValueType.OBJECT) {
      partition.withValue(
          record,
          (in, whole) ->
              table.set(in.object(whole) instanceof TableValue value ? value.version() : null));
    }
    return table.get();
  }
}
