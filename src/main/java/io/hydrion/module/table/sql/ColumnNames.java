package io.hydrion.module.table.sql;

import io.hydrion.module.table.Schema;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNodeList;
import org.apache.calcite.sql.SqlSelect;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.apache.calcite.sql.parser.babel.SqlBabelParserImpl;
import org.apache.calcite.sql.parser.babel.Token;
import org.apache.calcite.sql.validate.SqlValidatorUtil;

/** Gives each unaliased SELECT expression its own SQL text as the column name. */
final class ColumnNames {
  /**
   * The maximum length of a generated column name, leaving space for a numeric suffix on
   * duplicates.
   */
  private static final int LENGTH_MAX = Schema.NAME_MAX - 8;

  private static final Pattern CLAUSE =
      Pattern.compile(
          "(?i)FROM|WHERE|ORDER|LIMIT|OFFSET|FETCH|UNION|EXCEPT|MINUS|INTERSECT|;|\\)|");

  private record Position(int line, int column) {}

  private final List<Token> tokens;

  /** The index of each SELECT among the tokens. */
  private final Map<Position, Integer> selects = new HashMap<>();

  /**
   * The token index of each opening bracket's matching closing bracket; see {@link Tokens#closers}.
   */
  private final int[] closers;

  /**
   * Locates the SELECT keywords of a statement.
   *
   * @param tokens the original statement's tokens, including the end-of-input token
   */
  ColumnNames(List<Token> tokens) {
    this.tokens = tokens;
    closers = Tokens.closers(tokens);
    for (int i = 0; i < tokens.size(); i++) {
      Token token = tokens.get(i);
      if (token.kind == SqlBabelParserImpl.SELECT) {
        selects.put(new Position(token.beginLine, token.beginColumn), i);
      }
    }
  }

  /** Gives aliases to the items of a parsed query. */
  void name(SqlSelect select) {
    SqlParserPos position = select.getParserPosition();
    Integer start = selects.get(new Position(position.getLineNum(), position.getColumnNum()));
    List<String> texts = start == null ? List.of() : items(start + 1);
    SqlNodeList items = select.getSelectList();
    Set<String> taken = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    items.stream().map(SqlValidatorUtil::alias).filter(Objects::nonNull).forEach(taken::add);
    Map<String, Integer> numbers = new HashMap<>();
    for (int i = 0; texts.size() == items.size() && i < items.size(); i++) {
      SqlNode item = items.get(i);
      if (SqlValidatorUtil.alias(item) == null && !Shorthands.isStar(item)) {
        String text = texts.get(i);
        String name = text;
        while (!taken.add(name)) {
          name = text + "_" + (numbers.merge(text, 1, Integer::sum) + 1);
        }
        items.set(i, SqlValidatorUtil.addAlias(item, name));
      }
    }
  }

  /** The texts of the items of a select list. */
  private List<String> items(int from) {
    int start = from;
    if (isAt(start, SqlBabelParserImpl.DISTINCT) && isAt(start + 1, SqlBabelParserImpl.ON)) {
      start = closers[start + 2] + 1;
    } else if (isAt(start, SqlBabelParserImpl.DISTINCT) || isAt(start, SqlBabelParserImpl.ALL)) {
      start++;
    }
    List<String> items = new ArrayList<>();
    for (int at = start; at < tokens.size(); at = closers[at] + 1) {
      boolean isEnd =
          CLAUSE.matcher(tokens.get(at).image).matches()
              && !isAt(at - 1, SqlBabelParserImpl.DISTINCT);
      if (isEnd || isAt(at, SqlBabelParserImpl.COMMA)) {
        items.add(text(start, at));
        start = at + 1;
      }
      if (isEnd) {
        break;
      }
    }
    return items;
  }

  private boolean isAt(int index, int kind) {
    return tokens.get(index).kind == kind;
  }

  /**
   * Returns the SQL text of a token range, collapsing whitespace and comments between tokens to one
   * space.
   */
  private String text(int start, int end) {
    StringBuilder text = new StringBuilder();
    for (int i = start; i < end && text.length() < LENGTH_MAX; i++) {
      Token before = tokens.get(i - 1);
      Token token = tokens.get(i);
      boolean isApart =
          before.endLine != token.beginLine || before.endColumn + 1 != token.beginColumn;
      text.append(i > start && isApart ? " " : "").append(token.image);
    }
    if (text.length() > LENGTH_MAX) {
      text.setLength(LENGTH_MAX - (Character.isLowSurrogate(text.charAt(LENGTH_MAX)) ? 1 : 0));
    }
    return text.toString();
  }
}
