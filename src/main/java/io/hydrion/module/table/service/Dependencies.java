package io.hydrion.module.table.service;

import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.sql.text.SourceCall;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.module.table.sql.text.SqlStatements;
import io.hydrion.module.table.sql.text.TableName;
import io.hydrion.security.acl.KeyPermission;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Everything that a statement reads, directly or through views. */
final class Dependencies {
  /** The limit on the views, and on the calls of table functions. */
  private static final int COUNT_MAX = 64;

  /** The limit on the total length of the views' queries, which an event loop has to scan. */
  private static final int LENGTH_MAX = 4 * SourceText.LENGTH_MAX;

  final Map<String, View> views = new HashMap<>();
  final List<SourceCall> calls = new ArrayList<>();

  /** The keys of the tables, in the order of their first use. */
  final Set<String> tables = new LinkedHashSet<>();

  /** The keys of those tables that views read. */
  final Set<String> tablesOfViews = new LinkedHashSet<>();

  private int length;

  /**
   * Finds the dependencies. It checks no permission, so its errors name nothing.
   *
   * @param lookUp returns the view with a name, or null
   */
  Dependencies(Function<String, @Nullable View> lookUp, String statement) {
    add(lookUp, statement, false);
  }

  /** Returns the tables and views that SQL text names itself. */
  static List<String> names(String text) {
    List<String> names = new ArrayList<>();
    for (TableName table : SqlStatements.tables(text)) {
      if (table.schema() == null) {
        names.add(table.name());
      }
    }
    return names;
  }

  /** Fails unless the client may read the views and the tables behind them. */
  void authorize(Request request) {
    KeyPermission permission = Authorization.keys(request, false);
    views.keySet().forEach(name -> TableAccess.require(permission, name));
    tablesOfViews.forEach(name -> TableAccess.require(permission, name));
  }

  private void add(Function<String, @Nullable View> lookUp, String text, boolean isView) {
    calls.addAll(SourceCall.findAll(text));
    length += isView ? text.length() : 0;
    if (calls.size() > COUNT_MAX || views.size() > COUNT_MAX || length > LENGTH_MAX) {
      throw TableException.invalid(
          "a statement may use up to %d table functions, and as many views with %d characters in"
              + " total",
          COUNT_MAX, LENGTH_MAX);
    }
    for (String name : names(text)) {
      View view = lookUp.apply(name);
      if (view == null) {
        tables.add(name);
        if (isView) {
          tablesOfViews.add(name);
        }
      } else if (views.putIfAbsent(name, view) == null) {
        add(lookUp, view.query(), true);
      }
    }
  }
}
