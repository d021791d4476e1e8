package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.SqlState;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlIdentifier;
import org.apache.calcite.sql.SqlJoin;
import org.apache.calcite.sql.SqlLiteral;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNodeList;
import org.apache.calcite.sql.SqlSampleSpec;
import org.apache.calcite.sql.SqlSelect;
import org.apache.calcite.sql.fun.SqlStdOperatorTable;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.apache.calcite.sql.parser.babel.SqlBabelParserImpl;
import org.apache.calcite.sql.parser.babel.Token;
import org.apache.calcite.sql.validate.SqlValidatorUtil;

/**
 * Expands TABLESAMPLE and DuckDB's USING SAMPLE into subqueries with RANDOM(). Calcite's grammar
 * has only some of their forms, so all are passed through it as {@code TABLESAMPLE
 * SUBSTITUTE('keyword size unit')}.
 */
final class SampleClauses {
  private static final String METHOD = "BERNOULLI|SYSTEM|RESERVOIR";

  private SampleClauses() {}

  /** Rewrites the sample clauses among a statement's tokens. */
  static void respell(List<Token> all) {
    for (Token token : List.copyOf(all)) {
      if (token.kind == SqlBabelParserImpl.TABLESAMPLE
          || (token.kind == SqlBabelParserImpl.USING
              && all.get(all.indexOf(token) + 1).image.equalsIgnoreCase("SAMPLE"))) {
        respell(all, all.indexOf(token));
      }
    }
  }

  private static void respell(List<Token> all, int start) {
    List<Token> rest = all.subList(start, all.size());
    Token keyword = rest.removeFirst();
    boolean isUsing = PostgresSyntax.remove(rest, "SAMPLE");
    Token size = Tokens.token(SqlBabelParserImpl.QUOTED_STRING, keyword);
    size.image = "'" + Bytes.upper(keyword.image) + " " + removeSize(rest) + "'";
    List<Token> clause =
        new ArrayList<>(
            Tokens.tokens(
                keyword,
                SqlBabelParserImpl.TABLESAMPLE,
                SqlBabelParserImpl.SUBSTITUTE,
                SqlBabelParserImpl.LPAREN,
                SqlBabelParserImpl.RPAREN));
    clause.add(3, size);
    all.addAll(isUsing ? endOfFrom(all, start) : start, clause);
  }

  /**
   * Removes a size in any of its forms, and returns it as {@code 10 ROWS} or {@code 10 PERCENT}.
   */
  private static String removeSize(List<Token> tokens) {
    boolean isPercent = PostgresSyntax.startsWith(tokens, "BERNOULLI|SYSTEM");
    PostgresSyntax.remove(tokens, METHOD);
    boolean isBracketed = PostgresSyntax.remove(tokens, "\\(");
    String size = tokens.getFirst().image;
    boolean isValid = PostgresSyntax.remove(tokens, "\\d{1,18}|\\d{0,3}\\.\\d{1,15}");
    isPercent =
        PostgresSyntax.remove(tokens, "%|PERCENT")
            || (!PostgresSyntax.remove(tokens, "ROWS") && isPercent);
    isValid &= !isBracketed || PostgresSyntax.remove(tokens, "\\)");
    PostgresSyntax.remove(tokens, "\\(", METHOD, "\\)");
    if (!isValid || (isPercent ? Double.parseDouble(size) > 100 : size.contains("."))) {
      throw SqlState.SYNTAX_ERROR.error(
          "a sample has a constant size, as in TABLESAMPLE 10 ROWS or TABLESAMPLE 1.5 PERCENT");
    }
    if (PostgresSyntax.startsWith(tokens, "REPEATABLE|\\(")) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "a sample can't have a seed: keep it with CREATE TABLE AS");
    }
    return size + (isPercent ? " PERCENT" : " ROWS");
  }

  /** USING SAMPLE is written after WHERE and GROUP BY, but applies before them. */
  private static int endOfFrom(List<Token> tokens, int sample) {
    int end = sample;
    int depth = 0;
    for (int i = sample - 1; i >= 0 && depth >= 0; i--) {
      String word = Bytes.upper(tokens.get(i).image);
      depth += word.equals(")") ? 1 : word.equals("(") ? -1 : 0;
      if (depth == 0 && word.equals("SELECT")) {
        break;
      }
      if (depth == 0
          && word.matches("WHERE|GROUP|HAVING|WINDOW|QUALIFY")
          && tokens.get(Math.max(0, i - 1)).kind != SqlBabelParserImpl.WITHIN) {
        end = i;
      }
    }
    return end;
  }

  /** Returns the subquery for a parsed sample clause. It has the name of the sampled table. */
  static SqlNode expand(SqlCall sample, SqlNode parent) {
    SqlParserPos position = sample.getParserPosition();
    String[] words =
        ((SqlSampleSpec.SqlSubstitutionSampleSpec) SqlLiteral.sampleValue(sample.operand(1)))
            .getName()
            .split(" ", -1);
    SqlNode table = sample.operand(0);
    if (table instanceof SqlJoin || (words[0].equals("USING") && parent instanceof SqlJoin)) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "a join can't be sampled: put it in a subquery, or use TABLESAMPLE on one table");
    }
    SqlSelect rows = Shorthands.select(SqlParserPos.ZERO, SqlIdentifier.star(position), table);
    SqlNode random = RandomCalls.at(position);
    if (words[2].equals("ROWS")) {
      rows.setOrderBy(SqlNodeList.of(random));
      rows.setFetch(SqlLiteral.createExactNumeric(words[1], position));
    } else {
      rows.setWhere(
          SqlStdOperatorTable.LESS_THAN.createCall(
              position, random, SqlLiteral.createApproxNumeric(words[1] + "E-2", position)));
    }
    String alias = SqlValidatorUtil.alias(table);
    return alias == null ? rows : SqlValidatorUtil.addAlias(rows, alias);
  }
}
