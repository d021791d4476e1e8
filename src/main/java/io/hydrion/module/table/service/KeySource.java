package io.hydrion.module.table.service;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.FanOut;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.execution.Request;
import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.service.KeyScan.Page;
import io.hydrion.module.table.service.KeyScan.Source;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.text.Glob;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The hashes, JSON documents or keys that match a pattern, on a server or in a cluster.
 *
 * <p>Keys are read slot by slot, from each slot's current owner. A snapshot would retain every key
 * that changes, and still not span the cluster.
 */
final class KeySource implements LiveSource {
  private final Source source;
  private final byte[] pattern;
  private final byte @Nullable [] onlyKey;
  private final KeyScan scan;
  private final SourceIsolation isolation;
  private final @Nullable Cluster nodes;
  private final @Nullable BiFunction<Node, byte[], CompletableFuture<byte[]>> sender;

  KeySource(
      Request request,
      KeyScan scan,
      byte[] pattern,
      @Nullable Cluster nodes,
      SourceIsolation isolation) {
    this.isolation = isolation;
    source = scan.source;
    this.pattern = pattern;
    this.nodes = nodes;
    this.scan = scan;
    onlyKey = Glob.unescape(pattern);
    sender = nodes == null ? null : nodes.proxy().senderFor(request.session());
  }

  @Override
  public Schema.Builder fixedColumns(Type keyType) {
    return hasFields()
        ? Schema.builder().column("__key", keyType)
        : Schema.builder()
            .column("name", keyType)
            .column("type", Type.TEXT)
            .column("bytes", Type.I64)
            .nullable("ttl", Type.I64)
            .nullable("idle", Type.I64);
  }

  @Override
  public boolean hasFields() {
    return source != Source.KEYS;
  }

  @Override
  public boolean isNested() {
    return source == Source.JSON;
  }

  @Override
  public void read(
      Demand demand, Budget budget, Consumer<List<byte[]>> keys, Predicate<List<byte[]>> rows) {
    List<byte[]> fields = demand.fields().stream().map(Bytes::utf8).toList();
    Budget memory = budget.child();
    Predicate<Page> deliver =
        page -> {
          page.rows().forEach(keys);
          boolean wantsMore = page.rows().stream().allMatch(rows);
          memory.releaseAll();
          budget.check();
          isolation.check();
          return wantsMore;
        };
    List<ByteKey> wanted = onlyKey == null ? demand.keys() : List.of(new ByteKey(onlyKey));
    if (wanted == null) {
      walk(fields, memory, deliver);
    } else {
      lookUp(wanted, fields, memory, deliver);
    }
  }

  /** Visits the hash slots in order, on whichever node owns them, so that each is read once. */
  private void walk(List<byte[]> fields, Budget memory, Predicate<Page> to) {
    checkSlots(scan.walk.firstSlot(), scan.walk.lastSlot());
    long cursor = 0;
    do {
      Node other = otherOwner(scan.walk.slotOf(cursor));
      Page page =
          other == null
              ? scan.read(cursor, fields, memory)
              : ask(other, cursor, pattern, fields, memory);
      isolation.noteRead(scan.walk.slotOf(cursor), scan.walk.endOfPage(page.cursor()));
      cursor = to.test(page) ? page.cursor() : 0;
    } while (cursor != 0);
  }

  private void lookUp(List<ByteKey> keys, List<byte[]> fields, Budget memory, Predicate<Page> to) {
    for (byte[] key : keys.stream().map(ByteKey::bytes).filter(scan.walk::includes).toList()) {
      int slot = Slots.of(key, 0, key.length);
      checkSlots(slot, slot);
      Node other = otherOwner(slot);
      Page page =
          other == null
              ? scan.lookUp(key, fields, memory)
              : ask(other, 0, Glob.escape(key), fields, memory);
      isolation.noteRead(slot, slot + 1);
      if (!to.test(page)) {
        return;
      }
    }
  }

  /** Fails up front if a slot is unavailable, because failing later would waste work. */
  private void checkSlots(int first, int last) {
    for (int slot = first; nodes != null && slot <= last; slot++) {
      Topology topology = nodes.view().topology();
      Node owner = topology.owner(slot);
      if (owner == null || owner.hasFailed()) {
        throw new CommandError(Errors.CLUSTER_DOWN);
      }
    }
  }

  private @Nullable Node otherOwner(int slot) {
    Node owner = nodes == null ? null : nodes.view().topology().owner(slot);
    return nodes == null || nodes.view().isSelf(owner) ? null : owner;
  }

  private Page ask(Node node, long cursor, byte[] glob, List<byte[]> fields, Budget memory) {
    RespWriter command = new RespWriter();
    command.array(4 + fields.size());
    List.of("TABLE.SCAN", Long.toString(cursor), source.name()).forEach(command::bulk);
    command.bulk(glob);
    fields.forEach(command::bulk);
    byte[] reply =
        FanOut.await(Objects.requireNonNull(sender).apply(node, command.toBytes()), memory);
    String error = Replies.errorText(reply, reply.length);
    if (error != null) {
      throw new CommandError(error);
    }
    memory.reserve(2L * reply.length);
    RespReader reader = new RespReader(reply, reply.length);
    List<?> parts =
        Heap.allocate(reply.length, () -> (List<?>) Objects.requireNonNull(reader.next()));
    return new Page(
        (Long) parts.getFirst(),
        ((List<?>) parts.getLast())
            .stream()
                .map(row -> ((List<?>) row).stream().map(byte[].class::cast).toList())
                .toList());
  }
}
