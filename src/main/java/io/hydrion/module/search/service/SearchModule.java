package io.hydrion.module.search.service;

import static io.hydrion.config.DirectiveTypes.choice;
import static io.hydrion.config.DirectiveTypes.integer;

import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.execution.metrics.InfoSection;
import io.hydrion.execution.metrics.MetricFamily;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.ServerModule;
import io.hydrion.module.search.suggest.SuggestionDictionary;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.util.List;

/** Indexes on hashes and JSON documents, as in Redis's query engine. */
public final class SearchModule implements ServerModule {
  public static final Directive<Integer> SEARCH_TIMEOUT =
      integer("search-timeout", 0, Integer.MAX_VALUE, 5000);
  public static final Directive<String> SEARCH_ON_TIMEOUT =
      choice("search-on-timeout", "fail", "fail", "return");
  public static final Directive<Integer> SEARCH_BUILD_THREADS =
      integer("search-build-threads", 0, 16, 0).perNode();
  public static final Directive<Integer> SEARCH_DEFAULT_DIALECT =
      integer("search-default-dialect", 1, 4, 1);
  public static final Directive<Integer> SEARCH_MIN_PREFIX =
      integer("search-min-prefix", 1, Integer.MAX_VALUE, 2);
  public static final Directive<Integer> SEARCH_MAX_PREFIX_EXPANSIONS =
      integer("search-max-prefix-expansions", 1, Integer.MAX_VALUE, 200);
  public static final Directive<Integer> SEARCH_MAX_SEARCH_RESULTS =
      integer("search-max-search-results", -1, Integer.MAX_VALUE, 1_000_000);
  public static final Directive<Integer> SEARCH_CURSOR_MAX_IDLE =
      integer("search-cursor-max-idle", 1, Integer.MAX_VALUE, 300_000);
  public static final Directive<Integer> SEARCH_INDEX_CURSOR_LIMIT =
      integer("search-index-cursor-limit", 0, Integer.MAX_VALUE, 128);

  private static final MetricFamily INDEXES =
      MetricFamily.gauge("search_number_of_indexes", "Search indexes");
  private static final MetricFamily BUILDING =
      MetricFamily.gauge("search_indexing", "Search indexes that are being built");
  private static final MetricFamily MEMORY =
      MetricFamily.gauge("search_used_memory_indexes", "Bytes of all search indexes");
  private static final MetricFamily CURSORS =
      MetricFamily.gauge("search_cursors", "Open cursors of FT.AGGREGATE");

  @Override
  public String name() {
    return "search";
  }

  @Override
  public int version() {
    return 8_04_00;
  }

  @Override
  public List<ObjectType> types() {
    return List.of(SuggestionDictionary.TYPE);
  }

  @Override
  public List<CatalogEntry> readAux(ModuleInput aux) throws IOException {
    return RedisIndexDefinitions.entries(aux);
  }

  @Override
  public List<Directive<?>> directives() {
    return Directive.declaredIn(SearchModule.class);
  }

  @Override
  public List<String> directories(Settings settings) {
    return List.of(GraphFiles.DIRECTORY);
  }

  @Override
  public void checkFormats(Settings settings, Disk disk) throws IOException {
    GraphFiles.checkFormats(settings, disk);
  }

  @Override
  public void load(ModuleContext context) {
    Indexes indexes = new Indexes(context);
    context.addCommands(new IndexCommands(context, indexes).table());
    context.addCommands(new QueryCommands(context, indexes).table());
    context.addCommands(new DictionaryCommands(context.catalogChanges()).table());
    context.addCommands(SuggestionCommands.TABLE);
    context.addHealthCheck(indexes::warning);
    context.addInfo(
        new InfoSection(
            "Search",
            InfoSection.Shown.BY_DEFAULT,
            out -> {
              List<LiveIndex> all = indexes.all();
              out.put(
                  INDEXES,
                  IndexCatalog.indexes(context.data().keyspace().catalog().entries()).size());
              out.put(BUILDING, all.stream().filter(live -> live.progress() < 1).count());
              out.put(MEMORY, all.stream().mapToLong(live -> live.index().size().total()).sum());
              out.put(CURSORS, context.queries().cursors().count(LiveIndex.class::isInstance));
            }));
  }
}
