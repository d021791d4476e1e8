package io.hydrion.command.server;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.ADMIN;
import static io.hydrion.protocol.spec.CommandFlags.NOSCRIPT;
import static io.hydrion.protocol.spec.CommandFlags.STALE;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.ClusterStores;
import io.hydrion.command.CatalogChanges;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.config.value.StoreOptions;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Databases;
import io.hydrion.execution.Request;
import io.hydrion.execution.metrics.StoreReport;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.GivenOptions;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.AuditPolicy;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.DatabaseSpec;
import io.hydrion.store.ColdKeys;
import io.hydrion.store.Entry;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.Stores;
import io.hydrion.store.tier.TierException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** STORE.*: databases with a name and settings of their own. */
public final class StoreCommands {
  private static final String ENGINE_UNCONFIRMED =
      "ERR the cluster has recorded the change, but not every node has applied it: see CLUSTER"
          + " PROBLEMS";

  private static final String OPTIONS =
      " [MAXMEMORY bytes] [POLICY policy] [TTL seconds] [ENGINE engine] [MAXDISK disk-bytes]"
          + " [COMPRESSION codec] [PERSIST yes-or-no]";

  private static final int WORDS_MAX = 32;
  private static final int WORD_LENGTH_MAX = 1024;

  private final CatalogChanges definitions;

  public StoreCommands(CatalogChanges definitions) {
    this.definitions = definitions;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    int changes = definitions.flags() | ADMIN | NOSCRIPT;
    return List.of(
        row("STORE.CREATE", -2, "server", "1.0.0", changes, "name [NUMBER database]" + OPTIONS)
            .acl("write")
            .databases(new DatabaseSpec.All())
            .audit(AuditPolicy.WITH_STORE)
            .complexity("O(N), N = stores")
            .summary("Creates a named store, and returns the number of its database.")
            .run(withTier(this::create)),
        row("STORE.ALTER", -4, "server", "1.0.0", changes, "name" + OPTIONS)
            .acl("write")
            .databases(new DatabaseSpec.Range(1, 1))
            .audit(AuditPolicy.WITH_STORE)
            .complexity("O(N), N = stores")
            .summary("Changes settings of a named store.")
            .run(withTier(this::alter)),
        row("STORE.DROP", 2, "server", "1.0.0", changes, "name")
            .acl("write")
            .databases(new DatabaseSpec.Range(1, 1))
            .audit(AuditPolicy.WITH_STORE)
            .complexity("O(N), N = keys of the store")
            .summary("Deletes a named store with all its keys.")
            .run(this::drop),
        row("STORE.LIST", 1, "server", "1.0.0", STALE)
            .acl("keyspace")
            .trait(CommandTrait.READS_STORES)
            .trait(CommandTrait.MONITORING)
            .trait(CommandTrait.SAFE_FOR_HTTP_GET)
            .complexity("O(N), N = stores")
            .summary("Lists the names and numbers of the stores.")
            .run(StoreCommands::list),
        row("STORE.INFO", 2, "server", "1.0.0", STALE | CommandFlags.ALL_SHARDS, "name")
            .acl("keyspace")
            .trait(CommandTrait.READS_STORES)
            .tips("nondeterministic_output")
            .trait(CommandTrait.MONITORING)
            .databases(new DatabaseSpec.Range(1, 1))
            .trait(CommandTrait.SAFE_FOR_HTTP_GET)
            .trait(CommandTrait.REMOTELY_CALLABLE)
            .complexity("O(1)")
            .summary("Returns the settings and statistics of a store.")
            .run(StoreCommands::info),
        row("STORE.FILTER", 3, "server", "1.0.0", STALE, "name key")
            .acl("keyspace", "dangerous")
            .trait(CommandTrait.READS_STORES)
            .tips("nondeterministic_output")
            .databases(new DatabaseSpec.Range(1, 1))
            .complexity("O(1)")
            .summary("Tells whether a store's cuckoo filter may have a key that is only on disk.")
            .run(StoreCommands::filter));
  }

  /**
   * Wraps a handler so that the disk tier is opened first if the command selects a disk-backed
   * engine. A failure then shows immediately, rather than when the store is full. Opening is slow,
   * so it runs in the background.
   */
  private static CommandHandler withTier(CommandHandler handler) {
    return (request, out) -> {
      Stores stores = request.keyspace().stores();
      boolean needsTier =
          IntStream.range(3, request.argc())
              .anyMatch(i -> request.is(i - 1, "engine") && !request.is(i, "memory"));
      if (!needsTier || stores.tier() != null || request.isReplaying()) {
        handler.handle(request, out);
      } else if (request.suspension().mayBlock()) {
        AtomicReference<CommandHandler> then = new AtomicReference<>(handler);
        request
            .suspension()
            .awaitToWrite(
                () -> {
                  try {
                    stores.openTier();
                  } catch (TierException e) {
                    then.set((again, reply) -> reply.error(String.valueOf(e.getMessage())));
                  }
                },
                (again, reply) -> requireNonNull(then.get()).handle(again, reply),
                () -> {});
      } else {
        stores.openTier();
        handler.handle(request, out);
      }
    };
  }

  /**
   * Applies a store change to the whole cluster; {@code change} returns the reply. Each primary
   * propagates the change itself.
   */
  private void inCluster(
      Request request,
      RespWriter out,
      Function<ClusterStores, Consumer<RespWriter>> change,
      @Nullable String unconfirmed) {
    definitions.inCluster(
        request,
        out,
        "stores",
        cluster -> checked(() -> change.apply(cluster.stores())),
        unconfirmed);
  }

  /** Returns the arguments from an index on, after checking that no option is repeated. */
  private static List<String> words(Request request, int from) {
    GivenOptions given = new GivenOptions();
    for (int i = 2; i < Math.min(request.argc(), WORDS_MAX); i += 2) {
      given.add(request.text(i, GivenOptions.NAME_MAX));
    }
    return IntStream.range(from, Math.min(request.argc(), WORDS_MAX + from + 1))
        .mapToObj(i -> request.text(i, WORD_LENGTH_MAX))
        .toList();
  }

  private static <T> T checked(Supplier<T> step) {
    try {
      return step.get();
    } catch (IllegalArgumentException e) {
      throw new CommandError("ERR " + e.getMessage());
    }
  }

  private static NamedStore named(Request request) {
    NamedStore store = request.keyspace().stores().find(request.text(1, WORD_LENGTH_MAX));
    if (store == null) {
      throw new CommandError("ERR no such store");
    }
    return store;
  }

  private void create(Request request, RespWriter out) {
    StoreDefinition wanted = checked(() -> StoreDefinition.of(words(request, 1)));
    if (definitions.isForCluster(request)) {
      inCluster(
          request,
          out,
          stores -> {
            int number = stores.create(wanted);
            return reply -> reply.integer(number);
          },
          null);
      return;
    }
    Stores stores = request.keyspace().stores();
    boolean isOfCluster = request.isReplaying() && wanted.id() != StoreDefinition.NO_ID;
    NamedStore store =
        checked(() -> isOfCluster ? stores.put(wanted, false) : stores.create(wanted));
    propagate(request, store.definition().command());
    out.integer(store.database());
  }

  private static void propagate(Request request, List<String> command) {
    command.forEach(request.propagation().effect(command.size())::word);
    request.propagation().countChanges(1);
  }

  private void alter(Request request, RespWriter out) {
    if (definitions.isForCluster(request)) {
      String name = request.text(1, WORD_LENGTH_MAX);
      List<String> options = words(request, 2);
      inCluster(
          request,
          out,
          stores -> {
            stores.alter(name, options);
            return RespWriter::ok;
          },
          // Each node decides for itself whether its data allows the engine.
          changesEngine(request, name, options) ? ENGINE_UNCONFIRMED : null);
      return;
    }
    NamedStore store = named(request);
    StoreOptions options = checked(() -> store.options().with(words(request, 2)));
    NamedStore altered =
        checked(() -> request.keyspace().stores().alter(store, options, !request.isReplaying()));
    // Log all options: the log may be replayed on top of others, which the configuration declares.
    propagate(request, altered.definition().alteration());
    out.ok();
  }

  /** Whether name-value pairs ask for another engine than a store has on this node. */
  private static boolean changesEngine(Request request, String name, List<String> options) {
    NamedStore store = request.keyspace().stores().find(name);
    String own = (store == null ? StoreOptions.PLAIN : store.options()).engine().name();
    return IntStream.range(0, options.size() / 2)
        .filter(pair -> options.get(2 * pair).equalsIgnoreCase("engine"))
        .anyMatch(pair -> !options.get(2 * pair + 1).equalsIgnoreCase(own));
  }

  private void drop(Request request, RespWriter out) {
    if (definitions.isForCluster(request)) {
      String name = request.text(1, WORD_LENGTH_MAX);
      inCluster(
          request,
          out,
          stores -> {
            stores.drop(name);
            return RespWriter::ok;
          },
          null);
      return;
    }
    int number = named(request).database();
    if (number == 0) {
      throw new CommandError("ERR the default store cannot be dropped");
    }
    Databases.dropStore(request.db(), number);
    request.propagation().countChanges(1);
    out.ok();
  }

  private static void list(Request request, RespWriter out) {
    IntPredicate isVisible = Authorization.visibleDatabases(request);
    List<NamedStore> all =
        request.keyspace().stores().withDefault().stream()
            .filter(store -> isVisible.test(store.database()))
            .toList();
    out.map(all.size());
    for (NamedStore store : all) {
      out.bulk(store.definition().name());
      out.integer(store.database());
    }
  }

  private static void filter(Request request, RespWriter out) {
    int database = named(request).database();
    Entry key = request.key(2);
    Shard shard = request.keyspace().shardOfSlot(key.slot());
    request.locks().beginStep(shard.index());
    try {
      Partition partition = shard.partition(database);
      ColdKeys cold = partition != null ? partition.cold() : null;
      boolean mayHave = cold != null && cold.absent().mayContain(key);
      out.integer(mayHave ? 1 : 0);
    } finally {
      request.locks().endStep(shard.index());
    }
  }

  private static void info(Request request, RespWriter out) {
    Map<String, Object> fields = StoreReport.of(named(request));
    out.map(fields.size());
    fields.forEach(
        (name, value) -> {
          out.bulk(name);
          if (value instanceof Long number) {
            out.integer(number);
          } else {
            out.bulk(value.toString());
          }
        });
  }
}
