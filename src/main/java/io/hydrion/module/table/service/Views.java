package io.hydrion.module.table.service;

import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.sql.text.SourceCall;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.module.table.sql.text.ViewChange;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.KeyFinders;
import io.hydrion.protocol.spec.WordArguments;
import io.hydrion.security.acl.KeyPermission;
import io.hydrion.store.catalog.Catalog;
import io.hydrion.util.Bytes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Answers the questions about views that SQL front ends have. Thread-safe, and takes no lock. */
public final class Views {
  private final Catalog catalog;
  private final LiveSources sources;

  private Views(ModuleContext context) {
    catalog = context.data().keyspace().catalog();
    sources = new LiveSources(context);
  }

  /** Call this while the module is being loaded. */
  public static Views of(ModuleContext context) {
    return new Views(context);
  }

  /**
   * Returns the keys that TABLE.SQL needs for a statement: the table that it changes, the others
   * that it names, and those behind its views. Permissions are checked when the command runs; do
   * not show these keys to a client before that.
   *
   * @throws TableException if the statement is malformed
   */
  public List<String> keys(int database, String statement) {
    return keys(name -> View.find(catalog, database, name), statement);
  }

  private static List<String> keys(Function<String, @Nullable View> lookUp, String statement) {
    List<String> names = Dependencies.names(statement);
    if (statement.length() > SourceText.LENGTH_MAX) {
      return names;
    }
    String change =
        KeyFinders.sqlChange(new WordArguments(List.of("TABLE.SQL", "0", View.encode(statement))));
    if (KeyFinders.isViewChange(change)) {
      return ViewChange.parse(statement) instanceof ViewChange.Create create
          ? keys(lookUp, create.query())
          : List.of();
    }
    int firstView = 0;
    while (firstView < names.size() && lookUp.apply(names.get(firstView)) == null) {
      firstView++;
    }
    if (firstView == names.size()) {
      return names;
    }
    // A change of a view gets only the view's name as its key, and TABLE.SQL then refuses it.
    return firstView == 0 && !change.isEmpty()
        ? names.subList(0, 1)
        : List.copyOf(new Dependencies(lookUp, statement).tables);
  }

  /** Implements TABLE.KEYS. */
  static void keys(TableService tables, Request request, RespWriter out) {
    boolean hasTicket = request.argc() == 4 && request.is(2, "transaction");
    if (request.argc() > 2 && !hasTicket) {
      throw new CommandError(Errors.SYNTAX);
    }
    Workspace workspace = tables.workspace(request, hasTicket ? 3 : 0);
    Function<String, @Nullable View> lookUp = name -> workspace.view(request, name);
    request.budget().reserve(2L * request.length(1));
    String statement = TableArguments.text(request, 1);
    SourceText.checkLength(statement);
    new Dependencies(lookUp, statement).authorize(request);
    List<String> keys = keys(lookUp, statement);
    out.array(keys.size());
    keys.forEach(key -> out.bulk(Bytes.utf8(key)));
  }

  /** Returns those of all views of the selected database that the client may query. */
  List<View> readable(Request request, List<View> all) {
    if (!request.session().isLimited()) {
      return all;
    }
    KeyPermission permission = Authorization.keysOf(request, "table.sql_ro");
    Map<String, List<String>> dependents = new HashMap<>();
    Deque<String> denied = new ArrayDeque<>();
    Set<String> names = all.stream().map(View::name).collect(Collectors.toSet());
    for (View view : all) {
      try {
        TableAccess.require(permission, view.name());
        SourceCall.findAll(view.query())
            .forEach(call -> sources.open(request, call, sources.newIsolation(request)));
        for (String name : Dependencies.names(view.query())) {
          TableAccess.require(permission, name);
          if (names.contains(name)) {
            dependents.computeIfAbsent(name, any -> new ArrayList<>()).add(view.name());
          }
        }
      } catch (CommandError | TableException e) {
        denied.add(view.name());
      }
    }
    Set<String> hidden = new HashSet<>();
    for (String name; (name = denied.poll()) != null; ) {
      if (hidden.add(name)) {
        denied.addAll(dependents.getOrDefault(name, List.of()));
      }
    }
    return all.stream().filter(view -> !hidden.contains(view.name())).toList();
  }
}
