package io.hydrion.module.table.catalog;

import io.hydrion.module.table.catalog.CatalogSyntax.RelationName;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.module.table.sql.text.SqlLexer;
import io.hydrion.module.table.sql.text.SqlToken;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/** The tokens of a catalog query, with the steps that its parsers share. */
final class CatalogTokens {
  /** The keywords that are names only in quotes, or after AS or a dot. */
  static final List<String> RESERVED =
      List.of(
          ("all and any array as asc between both case cast check collate column constraint create"
               + " cross current_date current_user default desc distinct do else end except false"
               + " fetch for foreign from full grant group having ilike in inner intersect into is"
               + " isnull join lateral leading left like limit natural not notnull null offset on"
               + " only or order outer primary references right select similar some table then to"
               + " trailing true union unique user using when where window with")
              .split(" "));

  /** The operators, each before its prefixes. */
  private static final List<String> OPERATORS =
      List.of(
          "!~~* !~~ !~* ~~* ~~ !~ ~* <> != <= >= << >> || && @> <@ = < > ~ + - * / % & |"
              .split(" "));

  private final String text;
  private final List<SqlToken> tokens = new ArrayList<>();
  private int at;

  CatalogTokens(String text) {
    this.text = text;
    SqlLexer lexer = new SqlLexer(text);
    do {
      tokens.add(lexer.next());
    } while (tokens.getLast().kind() != SqlToken.Kind.END);
  }

  SqlToken peek(int ahead) {
    return tokens.get(Math.min(at + ahead, tokens.size() - 1));
  }

  SqlToken next() {
    at++;
    return peek(-1);
  }

  boolean isAt(SqlToken.Kind kind) {
    return peek(0).kind() == kind;
  }

  boolean isAt(String... words) {
    for (int i = 0; i < words.length; i++) {
      if (!peek(i).is(words[i])) {
        return false;
      }
    }
    return true;
  }

  /** Skips a sequence of keywords or symbols if it comes next. */
  boolean accept(String... words) {
    boolean isThere = isAt(words);
    at += isThere ? words.length : 0;
    return isThere;
  }

  /** Skips one of several keywords and returns it, or returns an empty string. */
  String acceptAny(String... words) {
    for (String word : words) {
      if (accept(word)) {
        return word;
      }
    }
    return "";
  }

  void expect(String... words) {
    if (!accept(words)) {
      throw unexpected();
    }
  }

  /** Skips the closing parenthesis after something that has just been parsed, and returns that. */
  <T> T close(T parsed) {
    expect(")");
    return parsed;
  }

  /** Returns the operator or the lower-case keyword that comes next. */
  String peekOperator() {
    return OPERATORS.stream()
        .filter(operator -> text.startsWith(operator, peek(0).start()))
        .findFirst()
        .orElse(Bytes.lower(peek(0).text()));
  }

  String operator() {
    String operator = peekOperator();
    if (!OPERATORS.contains(operator)) {
      throw unexpected();
    }
    at += operator.length();
    return operator.equals("!=") ? "<>" : operator;
  }

  boolean isAtUnreservedName() {
    return peek(0).isName() && !RESERVED.contains(Bytes.lower(peek(0).text()));
  }

  String name() {
    if (!peek(0).isName()) {
      throw unexpected();
    }
    return SourceText.truncate(new SqlLexer(next().text()).name());
  }

  RelationName qualifiedName() {
    RelationName name = new RelationName(null, name());
    while (peek(1).isName() && accept(".")) {
      name = new RelationName(name.name(), name());
    }
    return name;
  }

  CatalogType type() {
    // The keyword CHAR is bpchar. The type whose name is "char" needs quotes or a schema.
    String name =
        accept("character", "varying") || accept("char", "varying")
            ? "varchar"
            : accept("char") ? "bpchar" : qualifiedName().name();
    accept("precision");
    accept("without", "time", "zone");
    CatalogType type = CatalogType.named(accept("with", "time", "zone") ? name + "tz" : name);
    return accept("[", "]") ? type.array() : type;
  }

  /** Reads one or more elements, separated by commas. */
  <T> List<T> list(Supplier<T> element) {
    List<T> list = new ArrayList<>();
    do {
      list.add(element.get());
    } while (accept(","));
    return list;
  }

  TableException unexpected() {
    return SqlState.SYNTAX_ERROR.error(
        "invalid or unsupported syntax in a catalog query, at %s",
        isAt(SqlToken.Kind.END) ? "its end" : "\"" + peek(0).text() + "\"");
  }
}
