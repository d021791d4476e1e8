package io.hydrion.module.table.catalog;

import static java.util.Objects.requireNonNull;

import io.hydrion.module.table.catalog.CatalogPlan.Heading;
import io.hydrion.module.table.catalog.CatalogSyntax.Query;
import io.hydrion.module.table.catalog.CatalogSyntax.RelationName;
import io.hydrion.module.table.catalog.CatalogSyntax.Term;
import io.hydrion.module.table.sql.text.SqlToken;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The tables, views and functions of the resource {@code catalog.sql}, which explains its syntax.
 */
final class CatalogDefinitions {
  /** A view, or a table if {@code query} is null. Only a table declares its columns. */
  record Relation(List<Heading> columns, @Nullable Query query) {}

  /**
   * A function.
   *
   * @param isSet whether it computes an array, whose elements are the rows that it returns
   * @param isStrict whether it is NULL when any argument is
   * @param body null for one of the {@link BuiltInFunctions}
   */
  record Routine(
      String name,
      List<CatalogType> parameters,
      boolean isSet,
      CatalogType result,
      boolean isStrict,
      @Nullable Term body) {}

  private static final class Loaded {
    static final CatalogDefinitions INSTANCE = new CatalogDefinitions();
  }

  final Map<RelationName, Relation> relations = new LinkedHashMap<>();
  final Map<String, List<Routine>> functions = new HashMap<>();

  private CatalogDefinitions() {
    CatalogTokens in = new CatalogTokens(resource("catalog.sql"));
    CatalogParser parser = new CatalogParser(in);
    while (!in.isAt(SqlToken.Kind.END)) {
      if (in.accept("function")) {
        readFunction(in, parser);
      } else if (in.accept("view")) {
        RelationName name = qualify(in.qualifiedName());
        in.expect("as");
        relations.put(name, new Relation(List.of(), parser.query()));
      } else {
        in.expect("table");
        RelationName name = qualify(in.qualifiedName());
        in.expect("(");
        relations.put(name, new Relation(in.close(in.list(() -> readColumn(in))), null));
      }
      in.expect(";");
    }
  }

  private static Heading readColumn(CatalogTokens in) {
    return new Heading(in.name(), in.peek(0).isName() ? in.type() : CatalogType.TEXT);
  }

  private void readFunction(CatalogTokens in, CatalogParser parser) {
    List<String> names = in.list(in::name);
    in.expect("(");
    List<CatalogType> parameters = in.close(in.isAt(")") ? List.of() : in.list(in::type));
    boolean isSet = in.accept("setof");
    CatalogType result = in.type();
    boolean isStrict = !in.accept("called", "on", "null");
    Term body = in.accept("as") ? parser.terms.term() : null;
    for (String name : names) {
      functions
          .computeIfAbsent(name, any -> new ArrayList<>())
          .add(new Routine(name, parameters, isSet, result, isStrict, body));
    }
  }

  static CatalogDefinitions get() {
    return Loaded.INSTANCE;
  }

  static RelationName qualify(RelationName name) {
    return name.schema() == null ? new RelationName("pg_catalog", name.name()) : name;
  }

  static String resource(String name) {
    try (InputStream in = requireNonNull(CatalogDefinitions.class.getResourceAsStream(name))) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
