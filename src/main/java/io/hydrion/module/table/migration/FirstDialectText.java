package io.hydrion.module.table.migration;

import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.sql.text.SourceCall;
import io.hydrion.module.table.sql.text.SqlLexer;
import io.hydrion.module.table.sql.text.SqlToken;
import io.hydrion.module.table.sql.text.SqlToken.Kind;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Respells a query of dialect 1 where the current dialect would refuse it, or give its parts other
 * types or names. What depends on the types of values is left to {@link FirstDialectCalls}.
 */
final class FirstDialectText {
  private static final Pattern CLAUSE =
      Pattern.compile(
          "(?i)FROM|WHERE|HAVING|ORDER|LIMIT|OFFSET|FETCH|UNION|EXCEPT|MINUS|INTERSECT|\\)|");

  private static final Pattern AFTER_TYPE = Pattern.compile("(?i)[()]|VARYING");

  /** The length to which the text of an expression is cut when it names a column. */
  private static final int NAME_MAX = Schema.NAME_MAX - 8;

  private static final SqlToken NONE = new SqlToken(Kind.END, "", 0);

  private final List<SqlToken> tokens;

  /** The new text of each token. */
  private final String[] spelled;

  /** For an opening bracket, the index of its closing one. For other tokens, their own index. */
  private final int[] closers;

  private FirstDialectText(String query) {
    tokens = SqlLexer.tokens(query);
    spelled = tokens.stream().map(SqlToken::text).toArray(String[]::new);
    closers = new int[spelled.length];
    int[] open = new int[spelled.length];
    for (int i = 0, depth = 0; i < closers.length; i++) {
      closers[i] = i;
      if (at(i).is("(") || at(i).is("[")) {
        open[depth++] = i;
      } else if (depth > 0 && (at(i).is(")") || at(i).is("]"))) {
        closers[open[--depth]] = i;
      }
    }
  }

  static String respell(String query) {
    FirstDialectText text = new FirstDialectText(query);
    for (int i = 0; i < text.spelled.length; i++) {
      text.respellToken(i);
    }
    StringBuilder respelled = new StringBuilder();
    for (int i = 0; i < text.spelled.length; i++) {
      if (text.at(i).is("SELECT")) {
        text.nameItems(i + 1);
      }
      respelled.append(query, text.at(i - 1).end(), text.at(i).start()).append(text.spelled[i]);
    }
    return SourceCall.replaceAll(respelled.toString(), FirstDialectText::withInstants);
  }

  private SqlToken at(int index) {
    return index >= 0 && index < tokens.size() ? tokens.get(index) : NONE;
  }

  private void respellToken(int i) {
    SqlToken token = at(i);
    SqlToken next = at(i + 1);
    String word = Bytes.upper(token.text());
    if (token.kind() == Kind.NUMBER && word.contains("E")) {
      spelled[i] = "CAST('" + word + "' AS DOUBLE)";
    } else if (word.equals("/")) {
      spelled[i] = " * 1::DOUBLE /";
    } else if (word.equals("~") && !next.is("~") && !at(i - 1).is("~")) {
      spelled[next.is("*") ? i + 1 : i] += " '(?s)' || "; // only here did a dot match a newline
    } else if (word.equals("REGEXP_MATCHES") && next.is("(")) {
      spelled[i] = "REGEXP_LIKE";
    } else if (word.matches("[XN]") && next.kind() == Kind.STRING && next.start() == token.end()) {
      spelled[i] = "";
      spelled[i + 1] = word.equals("X") ? " '\\x" + next.value() + "'::BYTEA" : next.text();
    } else if (word.equals("INTERVAL") && isNegativeRange(next, at(i + 2), at(i + 3))) {
      spelled[i] = " - INTERVAL";
      spelled[i + 1] = "'" + next.value().substring(1) + "'";
    } else if (next.is("(") && givesBigint(word, at(i + 2))) {
      spelled[i] = "CAST(" + word;
      spelled[closers[i + 1]] += " AS BIGINT)";
    } else if (at(i - 1).is("::")
        || (at(i - 1).is("AS") && AFTER_TYPE.matcher(next.text()).matches())) {
      respellType(i, word);
    }
  }

  /** In {@code '-1 2:03' DAY TO MINUTE}, the sign applies to all fields. */
  private static boolean isNegativeRange(SqlToken text, SqlToken unit, SqlToken to) {
    return text.text().startsWith("'-") && unit.is("DAY") && to.is("TO");
  }

  private static boolean givesBigint(String function, SqlToken argument) {
    return function.equals("SIGN")
        || (function.matches("EXTRACT|DATE_PART") && !argument.value().equalsIgnoreCase("EPOCH"));
  }

  private void respellType(int i, String name) {
    boolean hasSize = at(i + 1).is("(");
    switch (name) {
      case "DECIMAL", "DEC" -> spelled[i] = hasSize ? name : "DECIMAL(18,3)";
      case "JSONB" -> spelled[i] = "JSON";
      case "CHAR", "CHARACTER", "VARCHAR" -> {
        int size = at(i + 1).is("VARYING") ? i + 2 : i + 1;
        int last = at(size).is("(") ? closers[size] : size - 1;
        for (int part = i; part <= last; part++) {
          spelled[part] = part == i ? "TEXT" : "";
        }
      }
      default -> {}
    }
  }

  /**
   * Names the expressions of a select list by their text. An outer query may use these names, and
   * those of the current dialect could hide a column from ORDER BY.
   */
  private void nameItems(int first) {
    int start = first;
    if (at(start).is("DISTINCT") || at(start).is("ALL")) {
      start = at(start + 1).is("ON") && at(start + 2).is("(") ? closers[start + 2] + 1 : start + 1;
    }
    for (int i = start; ; i = closers[i] + 1) {
      boolean isEnd =
          (CLAUSE.matcher(at(i).text()).matches() && !at(i - 1).text().matches("(?i)DISTINCT|\\."))
              || (at(i).is("GROUP") && at(i + 1).is("BY"));
      if (isEnd || at(i).is(",")) {
        if (i > start && isUnnamed(start, i - 1)) {
          spelled[i - 1] += " AS " + SourceCall.quote(text(start, i)) + " ";
        }
        start = i + 1;
      }
      if (isEnd) {
        return;
      }
    }
  }

  /** Whether an item is certain to be an expression without an alias. */
  private boolean isUnnamed(int first, int last) {
    boolean isStar = false;
    boolean isColumn = true;
    for (int i = first; i <= last; i++) {
      isStar |= at(i).is("*") && (i == first || at(i - 1).is("."));
      isColumn &= at(i).isName() ? !at(i + 1).is("(") : at(i).text().matches("[().]");
    }
    SqlToken before = at(last - 1);
    boolean endsInOperand =
        !at(last).isName() || (before.kind() == Kind.SYMBOL && !before.text().matches("[)\\].]"));
    return !isStar && !isColumn && endsInOperand;
  }

  private String text(int start, int end) {
    StringBuilder text = new StringBuilder();
    for (int i = start; i < end && text.length() < NAME_MAX; i++) {
      text.append(i > start && at(i - 1).end() < at(i).start() ? " " : "").append(at(i).text());
    }
    if (text.length() > NAME_MAX) {
      text.setLength(NAME_MAX - (Character.isLowSurrogate(text.charAt(NAME_MAX)) ? 1 : 0));
    }
    return text.toString();
  }

  /** Declares the times of a table function as instants, so that an offset in a value counts. */
  private static String withInstants(SourceCall call) {
    Schema.Builder columns = Schema.builder();
    for (Field column : call.columns()) {
      boolean isTime = column.type().equals(Type.TIMESTAMP);
      columns.nullable(column.name(), isTime ? Type.TIMESTAMPTZ : column.type());
    }
    return call.withColumns(columns.build());
  }
}
