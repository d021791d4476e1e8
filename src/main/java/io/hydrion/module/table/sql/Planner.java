package io.hydrion.module.table.sql;

import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.data.CharType;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.sql.text.Parameters;
import io.hydrion.module.table.sql.text.Placeholders;
import io.hydrion.module.table.sql.text.SqlStatements;
import io.hydrion.module.table.sql.text.TableName;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.calcite.avatica.util.Casing;
import org.apache.calcite.config.CalciteConnectionConfig;
import org.apache.calcite.config.CalciteConnectionConfigImpl;
import org.apache.calcite.config.CalciteConnectionProperty;
import org.apache.calcite.config.NullCollation;
import org.apache.calcite.jdbc.CalciteSchema;
import org.apache.calcite.plan.RelOptCluster;
import org.apache.calcite.plan.RelOptCostImpl;
import org.apache.calcite.plan.RelOptPredicateList;
import org.apache.calcite.plan.RelOptRule;
import org.apache.calcite.plan.hep.HepPlanner;
import org.apache.calcite.plan.hep.HepProgram;
import org.apache.calcite.plan.hep.HepProgramBuilder;
import org.apache.calcite.prepare.CalciteCatalogReader;
import org.apache.calcite.rel.RelNode;
import org.apache.calcite.rel.RelRoot;
import org.apache.calcite.rel.core.Intersect;
import org.apache.calcite.rel.core.TableFunctionScan;
import org.apache.calcite.rel.metadata.RelMetadataQuery;
import org.apache.calcite.rel.rules.CoreRules;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rel.type.RelDataTypeFactory;
import org.apache.calcite.rex.RexBuilder;
import org.apache.calcite.runtime.CalciteContextException;
import org.apache.calcite.schema.impl.AbstractSchema;
import org.apache.calcite.schema.impl.AbstractTable;
import org.apache.calcite.sql.SqlBasicCall;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNodeList;
import org.apache.calcite.sql.SqlSelect;
import org.apache.calcite.sql.parser.SqlAbstractParserImpl;
import org.apache.calcite.sql.parser.SqlParseException;
import org.apache.calcite.sql.parser.SqlParser;
import org.apache.calcite.sql.parser.babel.ParseException;
import org.apache.calcite.sql.parser.babel.SqlBabelParserImpl;
import org.apache.calcite.sql.parser.babel.Token;
import org.apache.calcite.sql.parser.babel.TokenMgrError;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.sql.util.SqlBasicVisitor;
import org.apache.calcite.sql.validate.SqlConformance;
import org.apache.calcite.sql.validate.SqlConformanceEnum;
import org.apache.calcite.sql.validate.SqlDelegatingConformance;
import org.apache.calcite.sql.validate.SqlValidator;
import org.apache.calcite.sql2rel.SqlToRelConverter;
import org.jspecify.annotations.Nullable;

/** Plans a statement with Calcite, up to where our own optimizer takes over. */
final class Planner {
  private static final SqlConformance CONFORMANCE =
      new SqlDelegatingConformance(SqlConformanceEnum.LENIENT) {
        @Override
        public boolean allowGeometry() {
          return false;
        }

        // Disallow string literals as aliases. Otherwise, b'01' would be parsed as column b with
        // the alias '01'.
        @Override
        public boolean allowCharLiteralAlias() {
          return false;
        }

        // Disallow the syntax "LIMIT offset, count". Otherwise, LIMIT 1, 2 OFFSET 3 would silently
        // lose one of its offsets.
        @Override
        public boolean isLimitStartCountAllowed() {
          return false;
        }

        // Lenient coercion is needed to allow casts from BOOLEAN to integers.
        @Override
        public boolean allowLenientCoercion() {
          return true;
        }
      };

  private static final SqlParser.Config PARSER =
      SqlParser.config()
          .withParserFactory(Tokens::parser)
          .withUnquotedCasing(Casing.UNCHANGED)
          .withQuotedCasing(Casing.UNCHANGED)
          .withConformance(CONFORMANCE);

  private static final SqlValidator.Config VALIDATOR =
      SqlValidator.Config.DEFAULT
          .withConformance(CONFORMANCE)
          .withDefaultNullCollation(NullCollation.HIGH)
          .withTypeCoercionFactory(Coercion::new)
          .withIdentifierExpansion(true);

  private static final SqlToRelConverter.Config CONVERTER =
      SqlToRelConverter.config()
          .withExpand(false)
          // Do not let Calcite merge projections yet: that would copy subqueries and RANDOM().
          .addRelBuilderConfigTransform(builder -> builder.withBloat(-1))
          .withRemoveSortInSubQuery(false)
          .withTrimUnusedFields(false)
          .withInSubQueryThreshold(Integer.MAX_VALUE);

  /**
   * The Calcite rules that push filter conditions into and below joins, and simplify set operations
   * and projections.
   */
  private static final HepProgram JOINS =
      program(
          CoreRules.INTERSECT_TO_DISTINCT,
          CoreRules.MINUS_TO_DISTINCT,
          CoreRules.FILTER_PROJECT_TRANSPOSE,
          CoreRules.FILTER_INTO_JOIN,
          CoreRules.JOIN_CONDITION_PUSH,
          CoreRules.FILTER_MERGE,
          CoreRules.PROJECT_MERGE,
          CoreRules.PROJECT_REMOVE);

  private static final HepProgram WINDOWS =
      program(CoreRules.PROJECT_TO_LOGICAL_PROJECT_AND_WINDOW);

  /*
   * Planning recurses as deep as the statement is. The stack must never overflow: a class that is
   * being initialised at that moment stays unusable until the process ends. So the stack is much
   * larger than the deepest statement needs.
   */
  private static final long STACK_BYTES = 64L << 20;

  /** Bounds the planning threads, which may outlive a query that has timed out. */
  private static final Semaphore THREADS =
      new Semaphore(2 * Runtime.getRuntime().availableProcessors());

  private static final long CHECK_MILLIS = 50;

  /** The maximum nesting depth of brackets, which the parser handles recursively. */
  private static final int BRACKETS_MAX = 1000;

  /** The maximum nesting depth of operations. Each link of {@code a OR b OR c} adds a level. */
  private static final int DEPTH_MAX = 4000;

  /** The most operator symbols between two commas, without those in inner brackets. */
  private static final int OPERATORS_MAX = 2 * DEPTH_MAX;

  private static final Pattern SYMBOL = Pattern.compile("[-+*/%<>=!~^&|:\\[]+");
  private static final int NAME_PARTS_MAX = 8;
  private static final int NODES_MAX = 100_000;

  /** The operators that Calcite expands so that all operands but the last may appear twice. */
  private static final Pattern REPEATING =
      Pattern.compile("(?i)COALESCE|NULLIF|.*BETWEEN.*|.*DISTINCT FROM|(NOT )?IN");

  private static final Pattern OTHER_STATEMENT = Pattern.compile("(?i)ALTER|GRANT|REVOKE");
  private static final Pattern UNKNOWN_TABLE = Pattern.compile("Object ('.*?') not found.*");

  /** The conditions of validation errors, which Calcite distinguishes only by their messages. */
  private static final Map<SqlState, Pattern> CONDITIONS =
      Map.of(
          SqlState.UNDEFINED_COLUMN,
              Pattern.compile("Column '.*' not found.*|Unknown (identifier|field) .*"),
          SqlState.AMBIGUOUS_COLUMN, Pattern.compile("Column '.*' is ambiguous"),
          SqlState.UNDEFINED_TABLE, Pattern.compile("Table '.*' not found.*"),
          SqlState.GROUPING_ERROR,
              Pattern.compile(".* is not being grouped|Aggregate expression.*"),
          SqlState.UNDEFINED_FUNCTION,
              Pattern.compile(
                  "(?s)(No match found for function|Cannot apply|Invalid number of arguments) .*"));

  private Planner() {}

  private static HepProgram program(RelOptRule... rules) {
    return new HepProgramBuilder().addRuleCollection(List.of(rules)).build();
  }

  private static CalciteConnectionConfig config() {
    Properties properties = new Properties();
    properties.setProperty(CalciteConnectionProperty.CASE_SENSITIVE.camelName(), "false");
    return new CalciteConnectionConfigImpl(properties);
  }

  /** Exposes a table's columns to Calcite. */
  private static final class Relation extends AbstractTable {
    private final List<Column> columns;

    Relation(Scan table) {
      columns = table.schema().columns();
    }

    @Override
    public RelDataType getRowType(RelDataTypeFactory factory) {
      SqlTypes types = (SqlTypes) factory;
      RelDataTypeFactory.Builder row = factory.builder();
      for (Column column : columns) {
        row.add(
            column.name(),
            column.charType() != null
                ? types.ofText(column.charType(), column.nullable())
                : types.of(column.type(), column.nullable()));
      }
      return row.build();
    }
  }

  /**
   * Disables Calcite's predicate inference for INTERSECT, which would compile conditions and fail
   * on subqueries.
   */
  private static final class Metadata extends RelMetadataQuery {
    @Override
    public RelOptPredicateList getPulledUpPredicates(RelNode node) {
      return node.stripped() instanceof Intersect
          ? RelOptPredicateList.EMPTY
          : super.getPulledUpPredicates(node);
    }
  }

  /** Counts a statement's grouping sets, each of which runs as a separate query. */
  private static final class Groupings extends SqlBasicVisitor<@Nullable Void> {
    private static final int MAX = 256;

    private long count = 1;

    @Override
    public @Nullable Void visit(SqlCall call) {
      int operands = call.operandCount();
      count *=
          switch (call.getKind()) {
            case CUBE -> 1L << Math.min(operands, Integer.SIZE);
            case ROLLUP, GROUPING_SETS -> operands + 1;
            default -> 1;
          };
      if (count > MAX) {
        throw TableException.invalid("a query can't group rows in more than %d ways", MAX);
      }
      if (call.getKind() == SqlKind.CUBE || call.getKind() == SqlKind.ROLLUP) {
        checkDistinct(call, new HashSet<>());
      }
      return super.visit(call);
    }

    /**
     * Rejects a repeated key in ROLLUP or CUBE. It would produce duplicate grouping sets, of which
     * Calcite keeps only one.
     */
    private static void checkDistinct(SqlCall keys, Set<String> seen) {
      for (SqlNode key : keys.getOperandList()) {
        if (key instanceof SqlCall row && row.getKind() == SqlKind.ROW) {
          checkDistinct(row, seen);
        } else if (!seen.add(key.toString())) {
          throw TableException.invalid("ROLLUP and CUBE can't repeat a key");
        }
      }
    }
  }

  /** Tokenizes a statement, including the end-of-input token. */
  private static List<Token> scan(String text) {
    SqlBabelParserImpl lexer = new SqlBabelParserImpl(new StringReader(text + " "));
    lexer.switchTo(SqlAbstractParserImpl.LexicalState.DQID);
    List<Token> tokens = new ArrayList<>();
    try {
      do {
        tokens.add(lexer.getNextToken());
      } while (tokens.getLast().kind != SqlBabelParserImpl.EOF);
    } catch (TokenMgrError e) {
      throw SyntaxErrors.of(e);
    }
    return tokens;
  }

  /**
   * Rejects a statement that would cost too much before our other limits can stop it: Calcite
   * recurses into brackets, and takes at least quadratic time for the operators of one expression
   * and for the parts of one name.
   */
  private static void checkShape(List<Token> tokens) {
    int[] operators = new int[BRACKETS_MAX + 2]; // in the current expression at each depth
    int brackets = 0;
    int cases = 0;
    int nameParts = 0;
    for (int i = 0; i < tokens.size(); i++) {
      Token token = tokens.get(i);
      if (SYMBOL.matcher(token.image).matches() && ++operators[brackets] > OPERATORS_MAX) {
        throw TableException.invalid(
            "the statement is too deep: an expression has at most %d operators", OPERATORS_MAX);
      }
      switch (token.kind) {
        case SqlBabelParserImpl.LPAREN, SqlBabelParserImpl.LBRACKET -> operators[++brackets] = 0;
        case SqlBabelParserImpl.RPAREN, SqlBabelParserImpl.RBRACKET ->
            brackets = Math.max(0, brackets - 1);
        case SqlBabelParserImpl.COMMA -> operators[brackets] = 0;
        case SqlBabelParserImpl.CASE -> cases++;
        case SqlBabelParserImpl.END -> cases = Math.max(0, cases - 1);
        case SqlBabelParserImpl.DOT ->
            nameParts = i >= 2 && tokens.get(i - 2).kind == token.kind ? nameParts + 1 : 2;
        default -> {}
      }
      if (brackets + cases > BRACKETS_MAX) {
        throw tooDeep();
      }
      if (nameParts > NAME_PARTS_MAX) {
        throw SqlState.SYNTAX_ERROR.error("a name has at most %d dotted parts", NAME_PARTS_MAX);
      }
    }
  }

  /**
   * Rewrites the calls in a syntax subtree to our operators, and limits the subtree's depth and
   * size.
   *
   * @return its node count after Calcite has expanded the calls that duplicate their operands
   */
  private static int adapt(@Nullable SqlNode node, int depth, ColumnNames names) {
    if (depth > DEPTH_MAX) {
      throw tooDeep();
    }
    if (node instanceof SqlBasicCall call) {
      Operators.adapt(call);
    }
    if (node != null) {
      Shorthands.distinctOn(node);
      if (node instanceof SqlSelect select) {
        Plan.checkWidth(select.getSelectList().size()); // Calcite validates it in quadratic time
        names.name(select);
      }
      SupportedSyntax.check(node);
      Rewrites.partsOf(node);
    }
    List<? extends @Nullable SqlNode> parts =
        node instanceof SqlCall call
            ? call.getOperandList()
            : node instanceof SqlNodeList list ? list.getList() : List.of();
    String name = node instanceof SqlCall call ? call.getOperator().getName() : "";
    int repeated = REPEATING.matcher(name).matches() ? parts.size() - 1 : 0;
    int size = 1;
    for (int i = 0; i < parts.size(); i++) {
      size += (i < repeated ? 2 : 1) * adapt(parts.get(i), depth + 1, names);
      if (size > NODES_MAX) {
        throw TableException.invalid("the statement is too complex");
      }
    }
    return size;
  }

  private static TableException tooDeep() {
    return TableException.invalid("the statement is too deep");
  }

  static Sql.Statement plan(
      String text, Map<String, Scan> tables, Map<Integer, Type> declared, Runnable check) {
    FutureTask<Sql.Statement> planning =
        new FutureTask<>(() -> prepare(text, tables, declared, check));
    try {
      while (!THREADS.tryAcquire(CHECK_MILLIS, TimeUnit.MILLISECONDS)) {
        check.run();
      }
      start(planning);
      while (true) {
        try {
          return planning.get(CHECK_MILLIS, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
          check.run();
        }
      }
    } catch (InterruptedException e) {
      planning.cancel(true);
      Thread.currentThread().interrupt();
      throw BudgetException.cancelled();
    } catch (ExecutionException e) {
      throw refusal(Objects.requireNonNull(e.getCause()));
    }
  }

  private static void start(Runnable planning) {
    try {
      Thread.ofPlatform()
          .daemon()
          .name("hydrion-sql")
          .stackSize(STACK_BYTES)
          .start(
              () -> {
                planning.run();
                THREADS.release();
              });
    } catch (OutOfMemoryError e) {
      THREADS.release();
      throw e;
    }
  }

  /** Converts a failure into an error for the client. */
  private static RuntimeException refusal(Throwable failure) {
    for (Throwable e = failure; e != null; e = e.getCause()) {
      if (e instanceof TableException
          || e instanceof BudgetException
          || e instanceof NoMemoryException) {
        return (RuntimeException) e;
      }
      if (e instanceof NoClassDefFoundError missing) {
        throw missing;
      }
      if (e instanceof CalciteContextException wrong) {
        return invalid(wrong);
      }
      if (e instanceof SqlParseException wrong) {
        return SqlState.SYNTAX_ERROR.error(
            "%s", Objects.requireNonNull(wrong.getMessage()).lines().findFirst().orElse(""));
      }
    }
    if (failure instanceof StackOverflowError) {
      return tooDeep();
    }
    if (failure instanceof VirtualMachineError error) {
      throw error;
    }
    // Calcite gives up on some statements, throwing a variety of exceptions.
    String reason = String.valueOf(failure.getMessage());
    return TableException.invalid(
        "the statement can't be planned: %s", reason.lines().findFirst().orElse(""));
  }

  private static TableException invalid(CalciteContextException wrong) {
    String reason =
        String.valueOf((wrong.getCause() == null ? wrong : wrong.getCause()).getMessage());
    Matcher unknown = UNKNOWN_TABLE.matcher(reason);
    if (unknown.matches()) {
      return SqlState.UNDEFINED_TABLE.error(
          "%s is not among the keys of the query", unknown.group(1));
    }
    String message =
        "line %s, column %s: %s".formatted(wrong.getPosLine(), wrong.getPosColumn(), reason);
    return CONDITIONS.entrySet().stream()
        .filter(condition -> condition.getValue().matcher(reason).matches())
        .map(condition -> condition.getKey().error("%s", message))
        .findAny()
        .orElseGet(() -> TableException.invalid("%s", message));
  }

  private static SqlNode parse(String text) throws SqlParseException {
    String stripped = text.stripTrailing();
    String query = stripped.endsWith(";") ? stripped.substring(0, stripped.length() - 1) : text;
    // Append a space, because Calcite's lexer fails on empty input.
    return SqlParser.create(query + " ", PARSER).parseQuery();
  }

  private static SqlNode parse(String text, List<Token> tokens) throws SqlParseException {
    try {
      return parse(text);
    } catch (SqlParseException e) {
      if (e.getCause() instanceof ParseException && e.getPos() != null) {
        throw SyntaxErrors.of(tokens, e.getPos(), Planner::parses);
      }
      throw e;
    }
  }

  private static boolean parses(String text) {
    try {
      parse(text);
      return true;
    } catch (SqlParseException | TableException e) {
      return false;
    }
  }

  private static Sql.Statement prepare(
      String text, Map<String, Scan> tables, Map<Integer, Type> declared, Runnable check)
      throws SqlParseException {
    List<Token> tokens = scan(text);
    checkShape(tokens);
    if (OTHER_STATEMENT.matcher(tokens.getFirst().image).matches()) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "%s is not supported in SQL: use TABLE.ALTER for columns, RENAME for tables, and ACL"
              + " SETUSER for permissions",
          tokens.getFirst().image);
    }
    if (tokens.getFirst().kind == SqlBabelParserImpl.SHOW) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "SHOW is not supported here: list tables with the command SCAN 0 TYPE table, and the"
              + " columns of one with the statement DESCRIBE name");
    }
    if (tokens.getFirst().kind == SqlBabelParserImpl.IDENTIFIER) {
      throw SqlState.SYNTAX_ERROR.error(
          "syntax error: a query is expected, not '%s'",
          Printable.abbreviate(tokens.getFirst().image, 64));
    }
    // Calcite numbers placeholders by their position. This list maps those numbers to parameters.
    Placeholders placeholders = new Placeholders();
    List<Integer> indexes =
        tokens.stream()
            .filter(PostgresSyntax::isPlaceholder)
            .map(token -> placeholders.index(token.image))
            .toList();
    SqlNode parsed = parse(text, tokens);
    if (!parsed.isA(SqlKind.QUERY)) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "only queries can be run, not %s", Bytes.upper(tokens.getFirst().image));
    }
    adapt(parsed, 0, new ColumnNames(tokens));
    Rewrites.unifyPlaceholders(parsed, indexes, new HashMap<>());
    parsed.accept(new Groupings());
    SqlTypes types = new SqlTypes(check);
    CalciteSchema database = CalciteSchema.createRootSchema(false, false);
    CalciteSchema schema = database.add(TableName.PUBLIC, new AbstractSchema());
    for (String name : visibleNames(text, tables.keySet())) {
      schema.add(name, new Relation(Objects.requireNonNull(tables.get(name))));
    }
    CalciteCatalogReader catalog =
        new CalciteCatalogReader(database, List.of(TableName.PUBLIC), types, config());
    SqlValidator validator =
        new Validator(catalog, types, VALIDATOR, position -> declared.get(indexes.get(position)));
    SqlNode valid = validator.validate(parsed);
    // Check the grouping sets again, now that validation has normalized their keys.
    valid.accept(new Groupings());
    RelOptCluster cluster = RelOptCluster.create(planner(JOINS), Literals.builder(types));
    cluster.setMetadataQuerySupplier(Metadata::new);
    Converter converter = new Converter(validator, catalog, cluster, CONVERTER, Planner::rewrite);
    RelRoot root = converter.convert(valid);
    RelNode plan = converter.finish(root.project());
    cluster.invalidateMetadataQuery();
    types.endPlanning();
    return Planned.of(
        plan,
        root.validatedRowType,
        indexes,
        placeholders.count(),
        cluster.getRexBuilder(),
        types.columns());
  }

  /** Rewrites a query without subqueries into the operators that {@link Relations} translates. */
  private static RelNode rewrite(RelNode query) {
    return run(planner(WINDOWS), run(planner(JOINS), query));
  }

  /**
   * Returns the tables that Calcite may see. It ignores letter case, so of the names that differ
   * only in that, it gets the one that the statement has.
   */
  private static Set<String> visibleNames(String text, Set<String> all) {
    Set<String> visible = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    for (TableName table : SqlStatements.tables(text)) {
      String name = table.name();
      Set<String> meant = all.contains(name) ? Set.of(name) : all;
      for (String key : meant.stream().filter(name::equalsIgnoreCase).toList()) {
        if (!visible.add(key) && visible.stream().noneMatch(key::equals)) {
          throw SqlState.FEATURE_NOT_SUPPORTED.error(
              "'%s' and another table or view of the statement differ only in letter case", key);
        }
      }
    }
    visible.addAll(all);
    return visible;
  }

  private static HepPlanner planner(HepProgram program) {
    return new HepPlanner(program, null, false, null, RelOptCostImpl.FACTORY);
  }

  private static RelNode run(HepPlanner planner, RelNode plan) {
    planner.setRoot(plan);
    RelNode best = planner.findBestExp();
    planner.clear();
    return best;
  }

  /**
   * A statement as planned by Calcite.
   *
   * @param repeated the plan's operators that have several consumers
   * @param row the result's columns, kept separately because the plan drops projections that only
   *     rename
   * @param indexes the index of the parameter for each placeholder
   * @param wanted the number of parameters
   */
  private record Planned(
      RelNode plan,
      Set<RelNode> repeated,
      RelDataType row,
      List<Integer> indexes,
      int wanted,
      RexBuilder builder,
      boolean isShort,
      int columns)
      implements Sql.Statement {
    /**
     * The maximum number of plan operators for a statement to count as short, meaning that it
     * translates in a few microseconds.
     */
    private static final int SHORT = 8;

    static Planned of(
        RelNode plan,
        RelDataType row,
        List<Integer> indexes,
        int wanted,
        RexBuilder builder,
        int columns) {
      int operations = 1;
      RelNode last = plan;
      while (last.getInputs().size() == 1) {
        last = last.getInput(0);
        operations++;
      }
      boolean isShort =
          operations <= SHORT
              && last.getInputs().isEmpty()
              && !(last instanceof TableFunctionScan || last instanceof WithQuery);
      return new Planned(
          plan, Relations.findRepeated(plan), row, indexes, wanted, builder, isShort, columns);
    }

    @Override
    public Plan plan(Map<String, Scan> tables, Parameters parameters, long now) {
      parameters.checkCount(wanted);
      Plan rows =
          new Relations(
                  new HashMap<>(tables), new Scalars(builder, parameters, indexes, now), repeated)
              .translate(plan);
      List<String> names = row.getFieldNames().stream().map(ColumnNames::shown).toList();
      List<Expression> columns = new ArrayList<>(rows.columns());
      Map<Integer, CharType> charTypes = new HashMap<>();
      for (int i = 0; i < columns.size(); i++) {
        Expression column = columns.get(i);
        RelDataType type = row.getFieldList().get(i).getType();
        SqlTypeName declared = type.getSqlTypeName();
        CharType charType = SqlCharType.of(type);
        if (charType != null && parameters.keepsCharTypes()) {
          charTypes.put(i, charType);
        } else if (charType != null) {
          columns.set(i, CharValues.asText(column, type));
        } else if (type instanceof SqlVarcharType
            && parameters.definesColumns()
            && parameters.dialect() == null) {
          charTypes.put(i, CharType.VARYING);
        } else if (column.type().equals(Type.I64) && declared == SqlTypeName.INTEGER) {
          // The engine computes all integers in 64 bits, but clients tell the two types apart.
          columns.set(i, Expressions.cast(column, Type.I32));
        } else if (column.type().isInteger()
            && declared == SqlTypeName.DECIMAL
            && parameters.definesColumns()) {
          // Later queries know only the column's type, and must not divide it as an integer.
          columns.set(i, Expressions.cast(column, Type.decimal(Type.MAX_PRECISION, 0)));
        }
      }
      return rows.fields().stream().map(Field::name).toList().equals(names)
              && columns.equals(rows.columns())
              && charTypes.isEmpty()
          ? rows
          : new Plan.Project(rows, columns, names, charTypes);
    }
  }
}
