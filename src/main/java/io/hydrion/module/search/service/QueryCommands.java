package io.hydrion.module.search.service;

import static io.hydrion.protocol.spec.CommandFlags.ADMIN;
import static io.hydrion.protocol.spec.CommandFlags.MODULE;
import static io.hydrion.protocol.spec.CommandFlags.NOSCRIPT;
import static io.hydrion.protocol.spec.CommandFlags.READONLY;
import static io.hydrion.protocol.spec.CommandFlags.WRITE;

import io.hydrion.command.ConfigChange;
import io.hydrion.command.MatchPattern;
import io.hydrion.config.Directive;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.query.Cursors;
import io.hydrion.execution.session.Session;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.aggregate.StepArguments;
import io.hydrion.module.search.query.QueryExplainer;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.Entry;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The commands that read an index, and FT.CONFIG. */
final class QueryCommands {
  /** Maps FT.CONFIG option names to configuration directives. */
  private static final Map<String, Directive<?>> OPTIONS =
      new TreeMap<>(
          Map.of(
              "TIMEOUT",
              SearchModule.SEARCH_TIMEOUT,
              "ON_TIMEOUT",
              SearchModule.SEARCH_ON_TIMEOUT,
              "DEFAULT_DIALECT",
              SearchModule.SEARCH_DEFAULT_DIALECT,
              "MINPREFIX",
              SearchModule.SEARCH_MIN_PREFIX,
              "MAXEXPANSIONS",
              SearchModule.SEARCH_MAX_PREFIX_EXPANSIONS,
              "MAXPREFIXEXPANSIONS",
              SearchModule.SEARCH_MAX_PREFIX_EXPANSIONS,
              "MAXSEARCHRESULTS",
              SearchModule.SEARCH_MAX_SEARCH_RESULTS,
              "CURSOR_MAX_IDLE",
              SearchModule.SEARCH_CURSOR_MAX_IDLE,
              "INDEX_CURSOR_LIMIT",
              SearchModule.SEARCH_INDEX_CURSOR_LIMIT));

  private static final String WITH_OPTIONS = "index query [option [option ...]]";
  private static final String PER_MATCH =
      "O(N), N = the postings of the query's terms and its matches";

  private final ModuleContext context;
  private final Indexes indexes;
  private final IndexQueries runner;
  private final Cursors cursors;

  QueryCommands(ModuleContext context, Indexes indexes) {
    this.context = context;
    this.indexes = indexes;
    runner = new IndexQueries(context, indexes);
    cursors = context.queries().cursors();
  }

  private static CommandDefinition.Builder row(String name, int arity, String syntax) {
    return CommandDefinition.row(name, arity, "search", "8.0.0", READONLY | MODULE, syntax);
  }

  private static CommandDefinition.Builder query(String name, int arity, String syntax) {
    return row(name, arity, syntax).trait(CommandTrait.QUERY);
  }

  /**
   * Returns the command definitions. Commands that fan out to all cluster shards have no fixed
   * arity, because the forwarded form has extra arguments.
   */
  List<CommandDefinition> table() {
    return List.of(
        query("FT.SEARCH", -3, WITH_OPTIONS)
            .complexity(PER_MATCH)
            .summary("Finds the documents that match a query, and returns a page of them.")
            .run(runner.onAllShards(call -> new SearchJob(call, 2))),
        query("FT.AGGREGATE", -3, "index query [step [step ...]]")
            .complexity(PER_MATCH)
            .summary("Groups, sorts, filters and transforms the documents that match a query.")
            .run(runner.onAllShards(call -> new AggregateJob(call, 2, cursors))),
        query("FT.HYBRID", -7, "index SEARCH query VSIM field vector [option [option ...]]")
            .complexity(PER_MATCH)
            .summary("Fuses the best matches of a text query and a vector query.")
            .run(runner.onAllShards(HybridJob::new)),
        query(
                "FT.PROFILE",
                -5,
                "index kind=<SEARCH | AGGREGATE> [LIMITED] QUERY query [option [option ...]]")
            .complexity(PER_MATCH)
            .summary("Runs a query, and tells how long each shard has taken.")
            .run(runner.onAllShards(call -> ProfileJob.parse(call, cursors))),
        query("FT.INFO", -2, "index")
            .complexity("O(1)")
            .summary("Returns the definition of an index, its size, and how far it has been built.")
            .run(
                runner.onAllShards(
                    call -> new IndexInfoJob(call, cursors), IndexCatalog::noSuchIndex)),
        query("FT.TAGVALS", -3, "index field")
            .complexity("O(N), N = tags")
            .summary("Lists the distinct tags of a field.")
            .run(runner.onAllShards(TagValuesJob::parse)),
        query("FT.EXPLAIN", -3, WITH_OPTIONS)
            .complexity("O(N), N = the length of the query")
            .summary("Shows how a query is parsed.")
            .run(runner.onThisNode(call -> SearchValue.of(explain(call))::writeTo)),
        query("FT.EXPLAINCLI", -3, WITH_OPTIONS)
            .complexity("O(N), N = the length of the query")
            .summary("Shows how a query is parsed, as an array of lines.")
            .run(runner.onThisNode(QueryCommands::explainInLines)),
        row("FT.SYNDUMP", 2, "index")
            .complexity("O(N), N = synonyms")
            .summary("Lists the words that have synonyms, with their groups.")
            .run(
                (request, out) ->
                    IndexInfoJob.write(runner.index(request).definition().synonyms(), out)),
        row("FT._LIST", 1, "")
            .complexity("O(N), N = indexes")
            .summary("Lists the indexes of the current database.")
            .run(QueryCommands::list),
        row("FT.ALIASLIST", 2, "index")
            .complexity("O(N), N = indexes and aliases")
            .summary("Lists the aliases of an index.")
            .run(this::listAliases),
        row("FT.MGET", -3, "index key [key ...]")
            .keys(2, -1, 1, "RO ACCESS")
            .complexity("O(N), N = the size of the documents")
            .summary("Returns the fields of those keys that an index covers.")
            .run(this::get),
        CommandDefinition.row("FT.DEL", -3, "search", "8.0.0", WRITE | MODULE, "index key [DD]")
            .keys(2, 2, 1, "RM DELETE")
            .complexity("O(N), N = the size of the document")
            .summary("Deletes a key, as DEL does.")
            .run(this::delete),
        query("FT.CURSOR", -4, "action=<READ | DEL> index cursor:integer [COUNT count:integer]")
            .trait(CommandTrait.HAS_SIDE_EFFECTS)
            .complexity("O(N), N = the rows that it reads")
            .summary("Reads the next page of an aggregation, or deletes its cursor.")
            .run(this::cursor),
        CommandDefinition.row("FT.CONFIG", -3, "search", "8.0.0", ADMIN | NOSCRIPT | MODULE)
            .syntax("action=<GET | SET> option [value]")
            .complexity("O(1)")
            .summary("Reads or sets the search-* directives of this node, under their older names.")
            .run(this::config),
        query("FT.SPELLCHECK", -3, WITH_OPTIONS)
            .complexity(
                "O(N) for each word of the query, N = the words of the index and dictionaries")
            .summary("Suggests corrections for the words of a query that no document has.")
            .run(runner.onAllShards(SpellCheckJob::new, IndexCatalog::noSuchIndex)));
  }

  private static String explain(QueryCall call) {
    return QueryExplainer.explain(new SearchJob(call, 2).query(), call.definition, call.budget);
  }

  private static QueryJob.Reply explainInLines(QueryCall call) {
    List<String> lines = List.of(explain(call).split("\n", -1));
    return out -> IndexInfoJob.write(lines, out);
  }

  private static void list(Request request, RespWriter out) {
    List<String> names =
        IndexCatalog.indexes(Indexes.catalog(request)).stream()
            .filter(entry -> entry.database() == request.db().index())
            .map(CatalogEntry::name)
            .toList();
    out.set(names.size());
    names.forEach(out::simple);
  }

  private void listAliases(Request request, RespWriter out) {
    String name = request.text(1);
    indexes.find(request, name, false); // checks the user's permissions
    List<String> aliases =
        new IndexCatalog(Indexes.catalog(request), request.db().index(), false)
            .named(name)
            .map(IndexCatalog::aliases)
            .orElseThrow(
                () ->
                    new CommandError(
                        "SEARCH_INDEX_NOT_FOUND Index not found: "
                            + Printable.abbreviate(name, 200)));
    out.set(aliases.size());
    aliases.forEach(out::bulk);
  }

  private void get(Request request, RespWriter out) {
    LiveIndex live = runner.index(request);
    out.array(request.argc() - 2);
    for (int i = 2; i < request.argc(); i++) {
      byte[] key = request.copy(i);
      boolean isCovered = live.covers(ByteBuffer.wrap(key), 0, key.length);
      live.read(
          key,
          request.keyspace().shardOfSlot(request.slot(i)),
          request.now(),
          content ->
              (isCovered && content != null
                      ? new SearchValue.Items(content.loadAll(false, request.budget()::reserve))
                      : SearchValue.None.NULL)
                  .writeTo(out));
    }
  }

  private void delete(Request request, RespWriter out) {
    if (!request.isReplaying()) {
      LiveIndex live = runner.index(request);
      if (request.is(request.argc() - 1, DocumentRemoval.IF_DOCUMENT)
          && request.session().peer() == Session.Peer.NODE
          && !DocumentRemoval.isDocument(request, live, request.copy(2))) {
        out.integer(0);
        return;
      }
    }
    Entry entry = request.writeKey(2);
    boolean exists = entry.exists();
    if (exists) {
      request.db().delete(entry, "del");
      request.propagation().deletionEffect(2, false);
    }
    out.integer(exists ? 1 : 0);
  }

  private void cursor(Request request, RespWriter out) {
    boolean reads = request.is(1, "read");
    if (!reads && !request.is(1, "del")) {
      throw new CommandError("Unknown subcommand");
    }
    long id = request.integer(3, "Bad cursor ID");
    StepArguments in = new StepArguments(IndexQueries.words(request, request.argc()), 4);
    long count = in.accept("COUNT") ? in.count("COUNT") : 0;
    Indexes.Registration found = indexes.find(request, request.text(2), false);
    Cursors.Taken<SearchCursor> taken =
        found == null
            ? null
            : cursors.take(
                found.require(), id, request.session().auth().user(), SearchCursor.class);
    if (taken == null) {
      throw new CommandError(reads ? "Cursor not found, id: " + id : "Cursor does not exist");
    } else if (reads) {
      runner.read(request, out, taken, count, this::cursor);
    } else {
      taken.budget().releaseAll();
      out.ok();
    }
  }

  private void config(Request request, RespWriter out) {
    String name = Bytes.upper(request.text(2));
    if (request.is(1, "get") && request.argc() == 3) {
      Map<String, String> values = new TreeMap<>();
      OPTIONS.forEach(
          (option, directive) -> values.put(option, request.settings().text(directive)));
      values.keySet().removeIf(option -> !MatchPattern.matches(Bytes.of(name), Bytes.of(option)));
      IndexInfoJob.write(
          out.isResp3()
              ? values
              : values.entrySet().stream()
                  .map(each -> List.of(each.getKey(), each.getValue()))
                  .toList(),
          out);
    } else if (!request.is(1, "set") || request.argc() != 4) {
      throw new CommandError(Errors.SYNTAX);
    } else {
      Directive<?> directive = OPTIONS.get(name);
      if (directive != null) {
        new ConfigChange(context.cluster(), author -> {})
            .set(request, out, List.of(directive.name(), request.text(3)));
      } else {
        throw new CommandError("Invalid option");
      }
    }
  }
}
