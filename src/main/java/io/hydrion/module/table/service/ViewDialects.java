package io.hydrion.module.table.service;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.module.table.service.TableAccess.refusing;
import static io.hydrion.protocol.spec.CommandFlags.READONLY;

import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.metrics.HealthWarning;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.catalog.Catalog;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.NewerFormatException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** TABLE.DIALECT: shows and sets the SQL dialect in which stored views are read. */
record ViewDialects(TableService tables) {
  private static final String SINCE = "0.1.0";

  CommandDefinition definition() {
    CommandDefinition container =
        row("TABLE.DIALECT", -2, "table", SINCE, 0)
            .summary("Shows and sets the SQL dialect of views.")
            .container();
    container
        .sub("LIST", 2, SINCE, READONLY)
        .complexity("O(N), N = views")
        .summary("Returns the views with their SQL dialects.")
        .run(refusing(this::list));
    container
        .sub("SET", -3, SINCE, tables.catalog.flags(), "dialect:integer [view [view ...]]")
        .acl("table", "write")
        .trait(CommandTrait.USES_DATABASE)
        .complexity("O(N), N = views")
        .summary("Sets the SQL dialect of some views, or of all whose dialect is unknown.")
        .run(refusing(this::set));
    return container;
  }

  private void list(Request request, RespWriter out) {
    List<View> views = tables.views.readable(request, tables.stored.views(request));
    out.array(views.size());
    for (View view : views) {
      out.array(2);
      out.bulk(Bytes.utf8(view.name()));
      if (view.version() == View.UNKNOWN) {
        out.nil();
      } else {
        out.integer(view.version());
      }
    }
  }

  private void set(Request request, RespWriter out) {
    int version = (int) TableArguments.number(request, 2, 1, View.FORMAT.current());
    Set<String> named = new HashSet<>();
    for (int i = 3; i < request.argc(); i++) {
      named.add(find(request, i).name());
    }
    int database = request.db().index();
    Predicate<View> isMeant =
        view ->
            view.entry().database() == database
                && !view.isNewer()
                && (named.isEmpty() ? view.version() == View.UNKNOWN : named.contains(view.name()));
    List<View> meant = View.among(request.keyspace().catalog().entries()).filter(isMeant).toList();
    if (meant.isEmpty()) {
      out.ok();
      return;
    }
    Set<String> allowed = new HashSet<>();
    for (View view : meant) {
      TableAccess.require(Authorization.keys(request, true), view.name());
      request.budget().reserve(view.entry().bytes());
      allowed.add(view.entry().name());
    }
    Predicate<CatalogEntry> changes =
        entry ->
            entry.kind().equals(View.KIND)
                && allowed.contains(entry.name())
                && isMeant.test(new View(entry));
    request.propagation().logOnlyNamed();
    tables.catalog.apply(
        request,
        out,
        entries ->
            entries.stream()
                .map(each -> changes.test(each) ? new View(each).inVersion(version).entry() : each)
                .toList());
    if (!tables.catalog.isForCluster(request)) {
      meant.forEach(view -> ViewChanges.log(request, view.inVersion(version).words()));
    }
  }

  private static View find(Request request, int argument) {
    String name =
        request.length(argument) > View.NAME_BYTES_MAX
            ? ""
            : TableArguments.text(request, argument);
    TableAccess.require(Authorization.keys(request, true), name);
    View view = View.find(request, name);
    if (view == null) {
      throw SqlState.UNDEFINED_TABLE.error("there is no view '%s'", name);
    }
    view.checkVersion();
    return view;
  }

  /** Warns of views that cannot be read, or that may be read in the wrong dialect. */
  static @Nullable HealthWarning check(Catalog catalog) {
    List<View> views = View.among(catalog.entries()).toList();
    try {
      View.FORMAT.check(views.stream().mapToInt(View::version).max().orElse(View.UNKNOWN));
    } catch (NewerFormatException e) {
      return HealthWarning.warning(
          "view-too-new", "A view is kept but cannot be queried: " + e.getMessage() + ".", "");
    }
    List<Integer> databases =
        views.stream()
            .filter(view -> view.version() == View.UNKNOWN)
            .map(view -> view.entry().database())
            .distinct()
            .toList();
    return databases.isEmpty()
        ? null
        : HealthWarning.warning(
            "view-dialect-unknown",
            "Views in the databases %s were stored without their SQL dialect, so they may give other rows than they did."
                .formatted(databases),
            "In each of them, run TABLE.DIALECT SET 1 if 7 / 2 was 3.5 when the views were"
                + " created, and TABLE.DIALECT SET 2 if it was 3.");
  }
}
