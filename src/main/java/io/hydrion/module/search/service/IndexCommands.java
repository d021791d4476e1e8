package io.hydrion.module.search.service;

import static io.hydrion.protocol.spec.CommandFlags.DENYOOM;
import static io.hydrion.protocol.spec.CommandFlags.MODULE;
import static io.hydrion.protocol.spec.CommandFlags.WRITE;
import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.command.CatalogChanges;
import io.hydrion.config.value.StoreOptions;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.Shard;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The commands that create, change and drop indexes. */
public final class IndexCommands {

  /**
   * The amount of scan work done synchronously when an index is created: enough for a few hundred
   * documents.
   */
  private static final int QUICK_SCAN_WORK = 32_768;

  /**
   * The maximum number of key prefixes per index. It is limited because every write is checked
   * against the prefixes of all indexes.
   */
  private static final int PREFIXES_MAX = 256;

  private static final long WAIT_NANOS = 2_000_000;

  /**
   * Maps the names under which Redis replicates index commands to the public command names, both
   * without {@code FT.} or {@code _FT.}. The replicated variants are idempotent: they do nothing,
   * instead of failing, if the change is already applied.
   */
  private static final Map<String, String> REPLICATED =
      Map.of(
          "_CREATEIFNX",
          "CREATE",
          "_ALTERIFNX",
          "ALTER",
          "_DROPINDEXIFX",
          "DROPINDEX",
          "_DROPIFX",
          "DROP",
          "_ALIASADDIFNX",
          "ALIASADD",
          "_ALIASDELIFX",
          "ALIASDEL",
          "ALIASUPDATE",
          "ALIASUPDATE",
          "SYNUPDATE",
          "SYNUPDATE",
          "DICTADD",
          "DICTADD",
          "DICTDEL",
          "DICTDEL");

  private final ModuleContext context;
  private final Indexes indexes;
  private final CatalogChanges changes;

  IndexCommands(ModuleContext context, Indexes indexes) {
    this.context = context;
    this.indexes = indexes;
    changes = context.catalogChanges();
  }

  /**
   * Returns the idempotent variant of an index command from a replication stream, which can safely
   * be sent to another server twice.
   *
   * @param name the command name, case-insensitive
   * @return null if the command changes neither an index nor a spelling dictionary
   */
  public static @Nullable String idempotentName(String name) {
    String bare = Bytes.upper(name).replaceFirst("^_?FT\\.", ".");
    return REPLICATED.entrySet().stream()
        .filter(each -> bare.equals("." + each.getKey()) || bare.equals("." + each.getValue()))
        .map(each -> "FT." + each.getKey())
        .findAny()
        .orElse(null);
  }

  private CommandDefinition.Builder row(String name, int arity, String syntax) {
    boolean grows =
        (changes.flags() & WRITE) != 0
            && Stream.of("CREATE", "ALTER", "SYN").anyMatch(name::contains);
    return CommandDefinition.row(
            name,
            arity,
            "search",
            "8.0.0",
            changes.flags() | MODULE | (grows ? DENYOOM : 0),
            syntax)
        .acl("search", "write")
        .trait(CommandTrait.USES_DATABASE)
        .ignoresValues()
        .complexity("O(N), N = indexes");
  }

  List<CommandDefinition> table() {
    List<CommandDefinition> rows =
        new ArrayList<>(
            List.of(
                row("FT.CREATE", -2, "index [option [option ...]] SCHEMA attribute [attribute ...]")
                    .summary("Creates an index on hashes or JSON documents.")
                    .run(this::create),
                row("FT.ALTER", -5, "index [SKIPINITIALSCAN] SCHEMA ADD attribute [attribute ...]")
                    .summary("Adds attributes to an index.")
                    .run((request, out) -> extend(request, out, "FT.ALTER")),
                row("FT.SYNUPDATE", -4, "index group [SKIPINITIALSCAN] term [term ...]")
                    .summary("Adds words to a group of synonyms.")
                    .run((request, out) -> extend(request, out, "FT.SYNUPDATE")),
                row("FT.DROPINDEX", -2, "index [DD]")
                    .complexity("O(1); with DD O(N), N = documents")
                    .summary("Deletes an index, and with DD its documents.")
                    .run((request, out) -> drop(request, out, false)),
                row("FT.DROP", -2, "index [KEEPDOCS]")
                    .complexity("O(N), N = documents; with KEEPDOCS O(1)")
                    .summary("Deletes an index, and without KEEPDOCS its documents.")
                    .run((request, out) -> drop(request, out, true)),
                row("FT.ALIASADD", 3, "alias index")
                    .summary("Gives an index an alias.")
                    .run(this::addAlias),
                row("FT.ALIASUPDATE", 3, "alias index")
                    .summary(
                        "Gives an index an alias, and removes that alias from any other index.")
                    .run(this::updateAlias),
                row("FT.ALIASDEL", 2, "alias")
                    .summary("Deletes an alias.")
                    .run(this::deleteAlias)));
    for (CommandDefinition row : List.copyOf(rows)) {
      String name = Bytes.upper(row.command().name());
      String replicated = requireNonNull(idempotentName(name));
      for (String other :
          replicated.equals(name) ? List.of("_" + name) : List.of(replicated, "_" + replicated)) {
        rows.add(
            row(other, row.command().arity(), "argument [argument ...]")
                .variantOf(name)
                .summary("The command that Redis sends to its replicas for " + name + ".")
                .run(row.handler()));
      }
    }

    for (String name : List.of("FT._RESTOREIFNX", "_FT._RESTOREIFNX")) {
      rows.add(
          row(name, 4, "SCHEMA version definition")
              .variantOf("FT.CREATE")
              .summary(
                  "Fails for clients, and creates an index in the AOF or replication stream of"
                      + " Redis.")
              .run(this::restore));
    }
    return rows;
  }

  /**
   * Handles FT._RESTOREIFNX, with which Redis 8.4 and later propagate the source node's indexes
   * when importing slots.
   */
  private void restore(Request request, RespWriter out) {
    if (!request.isCopying()) {
      throw new CommandError(
          "ERR Only the AOF or replication stream of Redis may restore an index; use FT.CREATE");
    }
    List<List<String>> commands;
    try {
      commands =
          RedisIndexDefinitions.commandsOfIndex(
              Math.clamp(request.integer(2), 0, 1023),
              request.bytes(3),
              request.offset(3),
              request.offset(3) + request.length(3));
    } catch (IOException | RdbFormatException e) {
      throw new CommandError("ERR The index cannot be restored: " + e.getMessage());
    }
    CatalogEntry entry =
        new CatalogEntry(request.db().index(), commands.getFirst().get(1), commands);
    change(
        request,
        out,
        catalog -> catalog.named(entry.name()).isPresent(),
        catalog -> catalog.add(entry));
  }

  /**
   * Returns whether the command is an idempotent variant, which succeeds even if its change is
   * already applied.
   */
  private static boolean isIdempotent(Request request) {
    return request.command().name().contains("ft._");
  }

  private static List<String> words(Request request, String name) {
    if (request.byteCount() > IndexCatalog.BYTES_MAX && !request.isCopying()) {
      throw IndexCatalog.tooLarge();
    }
    List<String> words = IndexQueries.words(request, request.argc());
    words.set(0, name);
    return words;
  }

  /**
   * Applies a command's change to the catalog of search index definitions.
   *
   * @param isDone whether an idempotent command has nothing to do
   */
  private void change(
      Request request,
      RespWriter out,
      Predicate<IndexCatalog> isDone,
      Function<IndexCatalog, List<CatalogEntry>> plan) {
    int database = request.db().index();
    boolean isCopy = request.isCopying();
    boolean isIdempotent = isIdempotent(request);
    changes.apply(
        request,
        out,
        entries -> {
          IndexCatalog catalog = new IndexCatalog(entries, database, isCopy);
          return isIdempotent && isDone.test(catalog) ? entries : plan.apply(catalog);
        });
  }

  private void create(Request request, RespWriter out) {
    List<String> words = words(request, "FT.CREATE");
    if (!request.isCopying()) {
      if (request.keyspace().stores().options(request.db().index()).engine()
          != StoreOptions.Engine.MEMORY) {
        throw new CommandError("ERR A store with a disk cannot have indexes");
      } else if (indexes.isUnknown(request, words.get(1)) || request.session().isLimited()) {

        List<String> prefixes = IndexDefinition.of(List.of(words)).options().prefixes();
        if (prefixes.size() > PREFIXES_MAX) {
          throw new CommandError("An index may have at most " + PREFIXES_MAX + " prefixes");
        }
        Indexes.requireAccess(request, prefixes, false);
        indexes.checkOverlap(request.db().index(), words.get(1), prefixes);
      }
    }
    change(
        request,
        out,
        catalog -> catalog.named(words.get(1)).isPresent(),
        catalog -> catalog.create(words));
    scanInline(request, words.get(1));
  }

  private void extend(Request request, RespWriter out, String name) {
    List<String> words = words(request, name);
    requireAccess(request, words.get(1));
    change(request, out, catalog -> catalog.has(words), catalog -> catalog.extend(words));
    scanInline(request, words.get(1));
  }

  /**
   * Runs the start of an index's scan synchronously, so that a small database is fully indexed
   * before the reply. The caller holds all shard locks.
   */
  private void scanInline(Request request, String name) {
    if (context.isLoading() || request.suspension().waits()) {
      return;
    }
    for (LiveIndex live : indexes.all()) {
      if (live.database() == request.db().index() && live.name().equals(name)) {
        scan(request, live, QUICK_SCAN_WORK);
      }
    }
  }

  private void scan(Request request, LiveIndex live, long workMax) {
    for (long work = 0; work < workMax && IndexUpkeep.mayGrow(context.data(), live); ) {
      IndexScan scan = live.scan();
      Shard shard = scan == null ? null : scan.nextShard();
      if (scan == null || shard == null) {
        return;
      }
      work += scan.step(shard, request.now());
    }
  }

  private void requireAccess(Request request, String index) {
    indexes.find(request, index, false);
  }

  private void drop(Request request, RespWriter out, boolean isLegacy) {
    String option = request.argc() > 2 ? Bytes.upper(request.text(2)) : "";
    if (request.argc() > 3
        || !List.of("", "_FORCEKEEPDOCS", isLegacy ? "KEEPDOCS" : "DD").contains(option)) {
      throw new CommandError("Unknown argument");
    }
    String name = request.text(1);
    boolean deletes = option.equals(isLegacy ? "" : "DD");
    CommandHandler drop =
        (later, to) ->
            change(
                later, to, catalog -> catalog.find(name).isEmpty(), catalog -> catalog.drop(name));
    Indexes.Registration found = indexes.find(request, name, deletes);
    if (found == null || !deletes) {
      drop.handle(request, out);
      return;
    }
    Cluster cluster = context.cluster();
    if (!request.isReplaying() && cluster != null) {
      DocumentRemoval.startInCluster(
          request, context.queries(), cluster, found.require().name(), drop);
      return;
    }
    LiveIndex live = found.require();
    scan(request, live, request.suspension().mayBlock() ? QUICK_SCAN_WORK : Long.MAX_VALUE);
    if (live.scan() == null) {
      DocumentRemoval.start(request, out, indexes, live, drop);
    } else if (!request.suspension().mayBlock()) {
      throw NoMemoryException.forData(0);
    } else if (Thread.currentThread().isInterrupted()) {
      throw new CommandError(Errors.INTERRUPTED);
    } else {
      request
          .suspension()
          .awaitToWrite(() -> awaitBuild(live), (later, to) -> drop(later, to, isLegacy), () -> {});
    }
  }

  private static void awaitBuild(LiveIndex live) {
    while (live.scan() != null
        && !live.index().isClosed()
        && !Thread.currentThread().isInterrupted()) {
      LockSupport.parkNanos(WAIT_NANOS);
    }
  }

  private void addAlias(Request request, RespWriter out) {
    String alias = request.text(1);
    String index = request.text(2);
    requireAccess(request, index);
    change(
        request,
        out,
        catalog -> catalog.aliased(alias).isPresent(),
        catalog -> catalog.addAlias(alias, index));
  }

  private void updateAlias(Request request, RespWriter out) {
    String alias = request.text(1);
    String index = request.text(2);
    requireAccess(request, alias);
    requireAccess(request, index);
    change(request, out, catalog -> false, catalog -> catalog.updateAlias(alias, index));
  }

  private void deleteAlias(Request request, RespWriter out) {
    String alias = request.text(1);
    requireAccess(request, alias);
    change(
        request,
        out,
        catalog -> catalog.aliased(alias).isEmpty(),
        catalog -> catalog.deleteAlias(alias));
  }
}
