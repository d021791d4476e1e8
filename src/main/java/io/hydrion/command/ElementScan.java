package io.hydrion.command;

import static io.hydrion.config.Directives.CLUSTER_ENABLED;

import io.hydrion.execution.Database;
import io.hydrion.execution.Request;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.ValueType;
import io.hydrion.util.SeededHash;
import io.hydrion.util.text.DoubleText;
import java.nio.ByteBuffer;

/** A call of SSCAN, HSCAN or ZSCAN: collects the elements of the reply. */
public final class ElementScan {
  /** Iterates over the elements of a value. */
  @FunctionalInterface
  public interface Walk {
    /**
     * Passes a few elements to the scan, starting at the cursor; at least one if any are left.
     * Returns the next cursor, or 0 at the end.
     */
    long step(long cursor, ElementScan scan);
  }

  /** Creates the iteration over the value of an existing key of the right type. */
  @FunctionalInterface
  public interface Value {
    Walk walk(Entry entry);
  }

  /*
   * Each server has its own order of elements. In a cluster, a key can change its server between two
   * pages, so a primary puts its mark above a cursor's position, and starts over at that of another
   * one. Replicas have no mark, or a client that takes turns among them would never finish. A cursor
   * still has at most 14 digits, which Lua prints exactly.
   */
  private static final int MARK_SHIFT = 30;
  private static final int MARKS = (1 << 16) - 1;

  private final Request request;
  private final ScanOptions options;
  private final BulkList found;
  private long visited;

  private ElementScan(Request request, ScanOptions options) {
    this.request = request;
    found = new BulkList(request);
    this.options = options;
  }

  /**
   * Runs SSCAN, HSCAN or ZSCAN, with the key as the first argument and the cursor as the second.
   */
  public static void run(Request request, RespWriter out, ValueType type, Value value) {
    ScanOptions.Of what =
        switch (type) {
          case HASH -> ScanOptions.Of.FIELDS;
          case SORTED_SET -> ScanOptions.Of.SCORED_MEMBERS;
          default -> ScanOptions.Of.MEMBERS;
        };
    ScanOptions options = new ScanOptions(request, what, 2);
    options.checkCursor();
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      reply(out, 0, new BulkList(request));
    } else {
      Database.require(entry, type);
      options.read();
      new ElementScan(request, options).run(out, value.walk(entry));
    }
  }

  private void run(RespWriter out, Walk walk) {
    long cursor = options.cursor();
    long mark = 0;
    if (request.settings().get(CLUSTER_ENABLED)) {
      boolean isReplica =
          (request.worker().context().flags().restrictions() & ServerFlags.REPLICA) != 0;
      mark = isReplica ? 0 : 1 + Math.floorMod(SeededHash.of(request.keyspace().seed()), MARKS);
      long given = cursor >>> MARK_SHIFT;
      cursor = isReplica || given == 0 || given == mark ? cursor - (given << MARK_SHIFT) : 0;
    }
    do {
      cursor = walk.step(cursor, this);
    } while (cursor != 0
        && visited < options.count()
        && found.bytes() < ScanOptions.REPLY_BYTES
        && !found.isFull());
    found.requireWhole();
    reply(out, cursor == 0 ? 0 : mark << MARK_SHIFT | cursor, found);
  }

  private static void reply(RespWriter out, long cursor, BulkList found) {
    out.array(2);
    out.bulk(Long.toUnsignedString(cursor));
    found.writeTo(out);
  }

  /** Adds a member of a set. */
  public void member(ByteBuffer a, int at, int n) {
    visited++;
    if (options.pattern().matches(a, at, n)) {
      found.add(a, at, n);
    }
  }

  /** Adds a field of a hash with its value, unless the client wants no values. */
  public void field(ByteBuffer a, int field, int fieldLength, int value, int valueLength) {
    visited++;
    if (options.pattern().matches(a, field, fieldLength)) {
      found.add(a, field, fieldLength);
      if (!options.noValues()) {
        found.add(a, value, valueLength);
      }
    }
  }

  /** Adds a member of a sorted set with its score, unless the client wants no scores. */
  public void scored(ByteBuffer a, int at, int n, double score) {
    visited++;
    if (options.pattern().matches(a, at, n)) {
      found.add(a, at, n);
      if (!options.noValues()) {
        byte[] text = new byte[DoubleText.LENGTH_MAX];
        found.add(ByteBuffer.wrap(text), 0, DoubleText.put(text, 0, score));
      }
    }
  }

  /**
   * Counts an element that was visited but not returned. It still counts towards the scan's COUNT.
   */
  public void skipped() {
    visited++;
  }
}
