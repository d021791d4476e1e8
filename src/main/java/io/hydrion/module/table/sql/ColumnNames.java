package io.hydrion.module.table.sql;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlIdentifier;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNodeList;
import org.apache.calcite.sql.SqlSelect;
import org.apache.calcite.sql.SqlUtil;
import org.apache.calcite.sql.fun.SqlStdOperatorTable;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.apache.calcite.sql.parser.babel.SqlBabelParserImpl;
import org.apache.calcite.sql.parser.babel.Token;
import org.apache.calcite.sql.validate.SqlValidatorUtil;

/**
 * Names the columns of a result as PostgreSQL does: after a column, a function or the type of a
 * cast. It works on the tokens, because Calcite's parser replaces some functions by others.
 */
final class ColumnNames {
  private static final String UNNAMED = "?column?";

  /**
   * Calcite needs distinct names, so a repeated one has this mark and a number until the plan is
   * complete. No name in UTF-8 can contain it.
   */
  private static final char MARK = Character.MIN_HIGH_SURROGATE;

  private static final Pattern CLAUSE =
      Pattern.compile(
          "(?i)FROM|WHERE|HAVING|ORDER|LIMIT|OFFSET|FETCH|UNION|EXCEPT|MINUS|INTERSECT|;|\\)|");

  private static final Pattern WORD =
      Pattern.compile("(?is)(?!(NULL|TRUE|FALSE|NOT)$)([\\p{L}_][^']*|\".*)");

  /** The words that continue the name of a type, or the units of an interval. */
  private static final Pattern TYPE_WORD =
      Pattern.compile("(?i)PRECISION|VARYING|WITH(OUT)?|TIME|ZONE");

  private static final Pattern UNIT =
      Pattern.compile("(?i)(YEAR|MONTH|WEEK|DAY|HOUR|MINUTE|SECOND)S?|TO");

  private record Position(int line, int column) {}

  /**
   * @param isStrong false for a name that a cast around the expression replaces
   */
  private record Name(String text, boolean isStrong) {
    static final Name NONE = new Name(UNNAMED, false);
  }

  private final List<Token> tokens;

  /** The index of each SELECT among the tokens, by its position and those of its brackets. */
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
      boolean isStart = tokens.get(i).kind == SqlBabelParserImpl.SELECT;
      for (int at = i; isStart; isStart = at > 0 && is(--at, "(")) {
        selects.put(new Position(tokens.get(at).beginLine, tokens.get(at).beginColumn), i);
      }
    }
  }

  /** Returns a name, with a mark if it is taken. */
  static String unique(String name, Set<String> taken) {
    String unique = name;
    for (int n = taken.size(); taken.contains(unique); n++) {
      unique = shown(name) + MARK + n;
    }
    return unique;
  }

  /** Returns a name without its mark. */
  static String shown(String name) {
    int mark = name.lastIndexOf(MARK);
    return mark < 0 || Character.isLowSurrogate(name.charAt(mark + 1))
        ? name
        : name.substring(0, mark);
  }

  /**
   * Names the columns of a VALUES list {@code column1} and so on. Returns any other call as it is.
   */
  static SqlNode nameValues(SqlCall call, boolean isInFrom) {
    SqlParserPos position = call.getParserPosition();
    boolean isBare = call.getKind() == SqlKind.VALUES && !isInFrom;
    boolean hasAlias =
        call.getKind() == SqlKind.AS
            && call.operandCount() == 2
            && call.operand(0).getKind() == SqlKind.VALUES;
    if (!isBare && !hasAlias) {
      return call;
    }
    SqlCall values = isBare ? call : call.operand(0);
    List<SqlNode> operands =
        new ArrayList<>(
            List.of(
                values,
                isBare ? new SqlIdentifier("*VALUES*", position) : call.<SqlNode>operand(1)));
    for (int i = 1; i <= values.<SqlCall>operand(0).operandCount(); i++) {
      operands.add(new SqlIdentifier("column" + i, position));
    }
    SqlNode table = SqlStdOperatorTable.AS.createCall(position, operands);
    return isBare ? Shorthands.select(position, SqlIdentifier.star(position), table) : table;
  }

  /** Gives aliases to the items of a parsed query. */
  void name(SqlSelect select) {
    SqlParserPos position = select.getParserPosition();
    Integer start = selects.get(new Position(position.getLineNum(), position.getColumnNum()));
    List<Integer> starts = start == null ? List.of() : itemStarts(start);
    SqlNodeList items = select.getSelectList();
    Set<String> written = new HashSet<>();
    items.stream().map(SqlValidatorUtil::alias).filter(Objects::nonNull).forEach(written::add);
    Set<String> taken = new HashSet<>();
    Set<String> all = new HashSet<>(written);
    for (int i = 0; starts.size() == items.size() + 1 && i < items.size(); i++) {
      SqlNode item = items.get(i);
      String alias = SqlValidatorUtil.alias(item);
      if (!Shorthands.isStar(item) && (alias == null || !taken.add(alias))) {
        String name =
            unique(alias == null ? of(starts.get(i), starts.get(i + 1) - 1).text : alias, all);
        all.add(name);
        items.set(i, SqlValidatorUtil.addAlias(SqlUtil.stripAs(item), name));
      }
    }
  }

  /**
   * Returns the index at which each item of a select list starts, and where a further one would.
   */
  private List<Integer> itemStarts(int select) {
    int start = select + 1;
    if (is(start, "DISTINCT") && is(start + 1, "ON")) {
      start = closers[start + 2] + 1;
    } else if (is(start, "DISTINCT") || is(start, "ALL")) {
      start++;
    }
    List<Integer> starts = new ArrayList<>(List.of(start));
    for (int at = start; at < tokens.size(); at = closers[at] + 1) {
      boolean isEnd =
          (CLAUSE.matcher(tokens.get(at).image).matches() && !is(at - 1, "DISTINCT"))
              || (is(at, "GROUP") && is(at + 1, "BY"));
      if (isEnd || is(at, ",")) {
        starts.add(at + 1);
      }
      if (isEnd) {
        break;
      }
    }
    return starts;
  }

  private boolean is(int index, String word) {
    return is(tokens, index, word);
  }

  private static boolean is(List<Token> tokens, int index, String word) {
    return index < tokens.size() && tokens.get(index).image.equalsIgnoreCase(word);
  }

  /** Returns the name of the expression between two indexes. */
  private Name of(int start, int end) {
    int at = endOfPrimary(tokens, closers, start);
    Name name = at > end ? Name.NONE : ofPrimary(start, at);
    while (at < end) {
      if (is(at, "::")) {
        int type = at + 1;
        at = endOfType(tokens, closers, type);
        name = name.isStrong ? name : ofType(type, at);
      } else if (is(at, "AT") && is(at + 1, "TIME")) {
        at = endOfOperand(tokens, closers, at + 3);
        name = new Name("timezone", true);
      } else {
        return Name.NONE;
      }
    }
    return name;
  }

  private Name ofPrimary(int start, int end) {
    if (is(start, "(")) {
      return is(start + 1, "SELECT") || is(start + 1, "WITH")
          ? ofQuery(start + 1)
          : is(start + 1, "VALUES") ? new Name("column1", true) : of(start + 1, end - 1);
    } else if (is(start, "CASE")) {
      int otherwise = find(start + 1, end - 1, "ELSE");
      Name name = otherwise < 0 ? Name.NONE : of(otherwise + 1, end - 1);
      return name.isStrong ? name : new Name("case", false);
    } else if (is(start, "CAST")) {
      int as = find(start + 2, end - 1, "AS");
      Name name = of(start + 2, as);
      return name.isStrong ? name : ofType(as + 1, end - 1);
    } else if (is(start, "TRIM") && is(start + 1, "(")) {
      return new Name(
          is(start + 2, "LEADING") ? "ltrim" : is(start + 2, "TRAILING") ? "rtrim" : "btrim", true);
    } else if (!WORD.matcher(tokens.get(start).image).matches()) {
      return Name.NONE;
    } else if (isTypedLiteral(tokens, closers, start)) {
      return ofType(start, end);
    }
    int last = start;
    while (is(last + 1, ".")) {
      last += 2;
    }
    return new Name(identifier(last), true);
  }

  /** Returns the name of a subquery's first column. */
  private Name ofQuery(int start) {
    List<Integer> starts = itemStarts(Math.max(start, find(start, tokens.size(), "SELECT")));
    int first = starts.getFirst();
    int end = starts.getLast() == first ? first : starts.get(1) - 1;
    if (is(end - 1, "*")) {
      throw Scalars.unsupported("a subquery of * without an alias");
    }
    Name name = of(first, end);
    String before = tokens.get(end - 2).image;
    // An alias follows AS, or directly follows an operand.
    boolean hasAlias =
        end - first > 1
            && name.equals(Name.NONE)
            && WORD.matcher(tokens.get(end - 1).image).matches()
            && (before.equalsIgnoreCase("AS")
                || endOfOperand(tokens, closers, first) == end - 1
                || before.matches("\\)|\\.?\\d[\\d.]*|'.*"))
            && !tokens.get(end - 1).image.matches("(?i)END|ISNULL|NOTNULL");
    return new Name(hasAlias ? identifier(end - 1) : name.text, true);
  }

  private Name ofType(int start, int end) {
    String word = identifier(start);
    return new Name(
        switch (word) {
          case "smallint" -> "int2";
          case "int", "integer" -> "int4";
          case "bigint" -> "int8";
          case "real" -> "float4";
          case "float", "double" -> "float8";
          case "decimal", "dec" -> "numeric";
          case "boolean" -> "bool";
          case "char", "character" -> find(start, end, "VARYING") < 0 ? "bpchar" : "varchar";
          case "timestamp" -> find(start, end, "WITH") < 0 ? word : "timestamptz";
          default -> word;
        },
        false);
  }

  private String identifier(int index) {
    String image = tokens.get(index).image;
    return image.startsWith("\"")
        ? image.substring(1, image.length() - 1).replace("\"\"", "\"")
        : image;
  }

  /** Returns the index of a word outside all brackets, or -1. */
  private int find(int start, int end, String word) {
    for (int at = start; at < end; at = closers[at] + 1) {
      if (is(at, word)) {
        return at;
      }
    }
    return -1;
  }

  /** Returns the index after an operand and its casts. */
  static int endOfOperand(List<Token> tokens, int[] closers, int start) {
    int at = endOfPrimary(tokens, closers, start);
    while (is(tokens, at, "::")) {
      at = endOfType(tokens, closers, at + 1);
    }
    return at;
  }

  /** Returns the index after a literal, a name, a call, a CASE or a pair of brackets. */
  private static int endOfPrimary(List<Token> tokens, int[] closers, int start) {
    if (start >= tokens.size()
        || closers[start] > start
        || !WORD.matcher(tokens.get(start).image).matches()) {
      return start >= tokens.size() ? start : closers[start] + 1;
    }
    int at = start + 1;
    if (isTypedLiteral(tokens, closers, start)) {
      return skip(
          tokens,
          endOfType(tokens, closers, start) + 1,
          is(tokens, start, "INTERVAL") ? UNIT : TYPE_WORD);
    }
    while (is(tokens, at, ".")) {
      at += 2;
    }
    if (!is(tokens, at, "(")) {
      return at;
    }
    for (at = closers[at] + 1; ; at = closers[at] + 1) {
      if (is(tokens, at, "WITHIN") && is(tokens, at + 2, "(")) {
        at += 2;
      } else if (is(tokens, at, "FILTER") || is(tokens, at, "OVER")) {
        at++;
      } else {
        return at;
      }
    }
  }

  private static boolean isTypedLiteral(List<Token> tokens, int[] closers, int start) {
    int end = endOfType(tokens, closers, start);
    return end < tokens.size() && tokens.get(end).kind == SqlBabelParserImpl.QUOTED_STRING;
  }

  private static int endOfType(List<Token> tokens, int[] closers, int start) {
    int at = skip(tokens, start + 1, TYPE_WORD);
    return is(tokens, at, "(") ? skip(tokens, closers[at] + 1, TYPE_WORD) : at;
  }

  private static int skip(List<Token> tokens, int start, Pattern words) {
    int at = start;
    while (at < tokens.size() && words.matcher(tokens.get(at).image).matches()) {
      at++;
    }
    return at;
  }
}
