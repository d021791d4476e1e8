package io.hydrion.module.table.gpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.StringTable;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Type.Kind;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.And;
import io.hydrion.module.table.expression.Expression.Branch;
import io.hydrion.module.table.expression.Expression.Call;
import io.hydrion.module.table.expression.Expression.Case;
import io.hydrion.module.table.expression.Expression.Cast;
import io.hydrion.module.table.expression.Expression.Compare;
import io.hydrion.module.table.expression.Expression.In;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expression.IsNull;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expression.Not;
import io.hydrion.module.table.expression.Expression.Or;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.plan.SortKey;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Compiles expressions into instructions for the GPU query kernel. Expressions refer to their
 * source columns by position.
 *
 * <p>The kernel cannot report errors for individual values, so an expression is accepted only if
 * its columns' bounds prove that no step can overflow its type.
 */
final class Program {
  /** The kernel's operations, in the order in which {@code gpu/query.h} numbers them. */
  enum Operation {
    LOAD,
    FETCH,
    CONSTANT,
    PUSH,
    ADD,
    SUBTRACT,
    MULTIPLY,
    ADD_DOUBLE,
    SUBTRACT_DOUBLE,
    MULTIPLY_DOUBLE,
    DIVIDE_DOUBLE,
    EQUAL,
    LESS,
    LESS_OR_EQUAL,
    AND,
    OR,
    NOT,
    IS_NULL,
    IF_NULL,
    CHOOSE,
    TO_DOUBLE,
    TO_ORDER,
    LOW_HALF,
    HIGH_HALF,
    WITHIN,
    FILTER,
    PROBE,
    GROUP,
    SUM,
    SUM_DOUBLE,
    LEAST,
    GREATEST,
    COUNT,
    EMIT,
    STORE
  }

  /**
   * The maximum number of instructions (16 bytes each) in a GPU program, and the maximum depth of
   * its operand stack.
   */
  static final int CODE_MAX = 192;

  private static final int STACK_MAX = 8;

  /**
   * The exclusive upper bound for group, sort and join keys, each of which is packed into one long.
   */
  private static final long KEYS_MAX = 1L << 62;

  /**
   * A column as the GPU kernel reads it: either directly, or through a lookup table of precomputed
   * expression results.
   */
  record Column(ColumnSource source, @Nullable Lookup lookup) {}

  /**
   * The compile-time properties of an expression's result.
   *
   * @param low the lower bound of non-NULL values; for floating-point numbers, its {@link
   *     Doubles#order order}
   * @param isNullable whether it may be NULL
   * @param texts the dictionary for string codes
   */
  record Value(long low, long high, boolean isNullable, @Nullable StringTable texts) {
    static final Value TRUTH = new Value(0, 1, true, null);
    static final Value NULL = new Value(Long.MAX_VALUE, Long.MIN_VALUE, true, null);

    /** Returns whether the expression is known to be always NULL. */
    boolean isEmpty() {
      return low > high;
    }

    Value within(long least, long most) {
      return new Value(least, most, isNullable, null);
    }
  }

  /** Provides the source columns that expressions refer to. */
  interface Sources {
    ColumnSource get(int column) throws UnsupportedException;

    /** Returns the budget charged for data derived from the columns, such as lookup tables. */
    Budget memory();
  }

  /**
   * One column of a composite key, encoded as a digit of a mixed-radix number. Its possible values
   * are numbered from 0, with NULL last.
   */
  record Digit(Type type, long low, long size, @Nullable StringTable texts) {}

  private final Sources sources;
  private final long rows;
  private final ByteBuffer code = Structure.buffer(16 * CODE_MAX);
  private final List<Column> table = new ArrayList<>();
  private final List<Column> built = new ArrayList<>();
  private final Map<Expression, Column> lookups = new HashMap<>();
  private int depth;

  /**
   * Creates an empty GPU program.
   *
   * @param rows the number of rows in the scanned table
   */
  Program(Sources sources, long rows) {
    this.sources = sources;
    this.rows = rows;
  }

  /** Returns the GPU instructions emitted so far. */
  ByteBuffer code() {
    return code.duplicate().order(code.order()).flip();
  }

  List<Column> table() {
    return table;
  }

  List<Column> built() {
    return built;
  }

  void emit(Operation operation, int argument, long constant) throws UnsupportedException {
    if (!code.hasRemaining()) {
      throw new UnsupportedException("more than %d instructions", CODE_MAX);
    }
    code.putInt(operation.ordinal()).putInt(argument).putLong(constant);
  }

  private void emit(Operation operation) throws UnsupportedException {
    emit(operation, 0, 0);
  }

  private void push() throws UnsupportedException {
    if (++depth > STACK_MAX) {
      throw new UnsupportedException("an expression that is nested too deeply");
    }
    emit(Operation.PUSH);
  }

  /** Emits an operation that pops its left operands from the kernel's stack. */
  private void pop(Operation operation, int values) throws UnsupportedException {
    depth -= values;
    emit(operation);
  }

  /** Emits instructions that keep only the rows for which a condition is true. */
  void filter(Expression condition) throws UnsupportedException {
    for (Expression term : Rewriter.terms(condition)) {
      if (!term.equals(Expressions.TRUE)) {
        compile(term);
        emit(Operation.FILTER);
      }
    }
  }

  // ---- keys

  /**
   * Emits instructions that pack a row's GROUP BY values into one mixed-radix number, with the
   * first value as the lowest digit. NULLs are equal to each other.
   */
  List<Digit> groupKey(List<Expression> keys) throws UnsupportedException {
    List<Digit> digits = new ArrayList<>();
    long size = 1;
    for (Expression key : keys) {
      pushUnlessFirst(digits.isEmpty());
      Digit digit = digit(key.type(), order(key));
      emit(Operation.SUBTRACT, 1, digit.low);
      emit(Operation.IF_NULL, 0, digit.size - 1);
      size = addDigit(size, digit.size);
      digits.add(digit);
    }
    return digits;
  }

  /**
   * Emits instructions that pack a row's sort keys into one number, which is smaller for rows that
   * sort earlier.
   *
   * @return the number of possible key values
   */
  long sortKey(List<SortKey> keys) throws UnsupportedException {
    long size = 1;
    for (SortKey key : keys.reversed()) {
      if (key.value().type().storage() == Type.Storage.BYTES) {
        throw new UnsupportedException("sorting by a text");
      }
      pushUnlessFirst(size == 1);
      Digit digit = digit(key.value().type(), order(key.value()));
      long first = key.nullsFirst() ? 1 : 0;
      if (key.descending()) {
        emit(Operation.MULTIPLY, 1, -1);
        emit(Operation.ADD, 1, digit.low + digit.size - 2 + first);
      } else {
        emit(Operation.SUBTRACT, 1, digit.low - first);
      }
      emit(Operation.IF_NULL, 0, key.nullsFirst() ? 0 : digit.size - 1);
      size = addDigit(size, digit.size);
    }
    return size;
  }

  /**
   * Emits instructions that pack a row's join keys into the number used to probe the build side, or
   * NULL if a key is NULL or outside the build side's range.
   */
  void joinKey(List<Expression> keys, List<Digit> digits) throws UnsupportedException {
    long size = 1;
    for (int i = 0; i < digits.size(); i++) {
      if (keys.get(i).type().storage() == Type.Storage.BYTES) {
        throw new UnsupportedException("a join by texts");
      }
      pushUnlessFirst(i == 0);
      order(keys.get(i));
      emit(Operation.SUBTRACT, 1, digits.get(i).low);
      emit(Operation.WITHIN, 0, digits.get(i).size - 2);
      size = addDigit(size, digits.get(i).size);
    }
  }

  /** Creates the key component for values of a type within the given bounds. */
  static Digit digit(Type type, Value value) throws UnsupportedException {
    if (value.isEmpty()) {
      return new Digit(type, 0, 1, value.texts);
    }
    long range = value.high - value.low;
    if (range < 0 || range > KEYS_MAX - 2) {
      throw new UnsupportedException("keys of too large a range");
    }
    return new Digit(type, value.low, range + 2, value.texts);
  }

  private void pushUnlessFirst(boolean isFirst) throws UnsupportedException {
    if (!isFirst) {
      push();
    }
  }

  /**
   * Emits instructions that add the next component to the composite key on the stack. Returns the
   * new number of possible keys.
   */
  private long addDigit(long size, long more) throws UnsupportedException {
    if (size > 1) {
      emit(Operation.MULTIPLY, 1, size);
    }
    if (depth > 0) {
      pop(Operation.ADD, 1);
    }
    return product(size, more);
  }

  static long product(long size, long more) throws UnsupportedException {
    if (Math.multiplyHigh(size, more) != 0 || size * more < 0 || size * more > KEYS_MAX) {
      throw new UnsupportedException("keys of too large a range");
    }
    return size * more;
  }

  // ---- expressions

  /** Compiles an expression, converting a floating-point result to an order-preserving integer. */
  Value order(Expression e) throws UnsupportedException {
    Value value = compile(e);
    if (e.type().isFloat()) {
      emit(Operation.TO_ORDER);
    }
    return value;
  }

  /** Emits the GPU instructions that compute an expression for each row. */
  Value compile(Expression e) throws UnsupportedException {
    if (readsTexts(e)) {
      return lookUp(e);
    }
    return switch (e) {
      case Input input -> load(input);
      case Literal literal -> constant(literal);
      case Compare compare -> compare(compare);
      case And and -> junction(and.terms(), Operation.AND);
      case Or or -> junction(or.terms(), Operation.OR);
      case Not not -> {
        Value value = compile(not.term());
        emit(Operation.NOT);
        yield value;
      }
      case IsNull isNull -> {
        compile(isNull.value());
        emit(Operation.IS_NULL);
        yield Value.TRUTH;
      }
      case In in -> in(in);
      case Case choice -> choose(choice, 0);
      case Cast cast -> cast(cast);
      case Call call -> call(call);
      case Expression.RowCall call -> lookUp(call);
    };
  }

  /** Whether an expression is a string or is computed directly from one. */
  private static boolean readsTexts(Expression e) {
    return isText(e)
        || switch (e) {
          case Compare compare -> isText(compare.left());
          case IsNull isNull -> isText(isNull.value());
          case In in -> isText(in.value());
          case Cast cast -> isText(cast.value());
          case Call call -> call.arguments().stream().anyMatch(Program::isText);
          case Expression.RowCall call -> call.arguments().stream().anyMatch(Program::isText);
          case Input input -> false;
          case Literal literal -> false;
          case And and -> false;
          case Or or -> false;
          case Not not -> false;
          case Case choice -> false;
        };
  }

  private static boolean isText(Expression e) {
    return e.type().storage() == Type.Storage.BYTES;
  }

  /**
   * Compiles an expression over a single column as a lookup table, precomputed for each of the
   * column's values.
   */
  private Value lookUp(Expression e) throws UnsupportedException {
    int[] inputs = Rewriter.inputs(e).intStream().distinct().toArray();
    if (inputs.length != 1) {
      throw new UnsupportedException("a function of %d columns", inputs.length);
    }
    ColumnSource source = sources.get(inputs[0]);
    Column column = lookups.get(e);
    if (column == null) {
      column = new Column(source, Lookup.of(e, source, rows, sources.memory()));
      lookups.put(e, column);
    }
    load(column);
    Lookup lookup = Objects.requireNonNull(column.lookup);
    return new Value(lookup.least(), lookup.most(), lookup.isNullable(), lookup.texts());
  }

  private Value load(Input input) throws UnsupportedException {
    ColumnSource source = sources.get(input.column());
    load(new Column(source, null));
    return new Value(source.low(), source.high(), source.isNullable(), null);
  }

  private void load(Column column) throws UnsupportedException {
    boolean isBuilt = column.source.join() >= 0;
    List<Column> known = isBuilt ? built : table;
    int at = 0;
    while (at < known.size() && !isSame(known.get(at), column)) {
      at++;
    }
    if (at == known.size()) {
      known.add(column);
    }
    emit(isBuilt ? Operation.FETCH : Operation.LOAD, at, isBuilt ? column.source.join() : 0);
  }

  private static boolean isSame(Column a, Column b) {
    return a.source == b.source && a.lookup == b.lookup;
  }

  private Value constant(Literal literal) throws UnsupportedException {
    if (literal.value() == null) {
      emit(Operation.CONSTANT, 1, 0);
      return Value.NULL;
    }
    boolean isFloat = literal.type().isFloat();
    long bits =
        isFloat ? Double.doubleToLongBits((double) literal.value()) : (long) literal.value();
    long order = isFloat ? Doubles.order((double) literal.value()) : bits;
    emit(Operation.CONSTANT, 0, bits);
    return new Value(order, order, false, null);
  }

  private Value compare(Compare c) throws UnsupportedException {
    Comparison comparison = c.comparison();
    // Compile <>, > and >= as the negations of =, <= and <.
    boolean isNegated =
        comparison == Comparison.NOT_EQUAL
            || comparison == Comparison.GREATER
            || comparison == Comparison.GREATER_OR_EQUAL;
    Operation operation =
        switch (isNegated ? comparison.negated() : comparison) {
          case EQUAL -> Operation.EQUAL;
          case LESS -> Operation.LESS;
          default -> Operation.LESS_OR_EQUAL;
        };
    order(c.left());
    if (c.right() instanceof Literal constant && constant.value() != null) {
      emit(operation, 1, orderOf(constant));
    } else {
      push();
      order(c.right());
      pop(operation, 1);
    }
    if (isNegated) {
      emit(Operation.NOT);
    }
    return Value.TRUTH;
  }

  private static long orderOf(Literal constant) {
    Object value = Objects.requireNonNull(constant.value());
    return constant.type().isFloat() ? Doubles.order((double) value) : (long) value;
  }

  private Value junction(List<Expression> terms, Operation operation) throws UnsupportedException {
    compile(terms.getFirst());
    for (Expression term : terms.subList(1, terms.size())) {
      push();
      compile(term);
      pop(operation, 1);
    }
    return Value.TRUTH;
  }

  private Value in(In in) throws UnsupportedException {
    List<Expression> equal = new ArrayList<>();
    for (Literal one : in.list()) {
      equal.add(new Compare(Comparison.EQUAL, in.value(), one));
    }
    return junction(equal, Operation.OR);
  }

  private Value choose(Case choice, int from) throws UnsupportedException {
    if (from == choice.branches().size()) {
      return compile(choice.otherwise());
    }
    Branch branch = choice.branches().get(from);
    compile(branch.condition());
    push();
    Value value = compile(branch.value());
    push();
    Value other = choose(choice, from + 1);
    pop(Operation.CHOOSE, 2);
    return new Value(
        Math.min(value.low, other.low),
        Math.max(value.high, other.high),
        value.isNullable || other.isNullable,
        null);
  }

  private Value cast(Cast cast) throws UnsupportedException {
    Type from = cast.value().type();
    Type to = cast.type();
    if (from.isFloat() && to.kind() == Kind.F64) {
      return compile(cast.value());
    }
    if (from.isFloat() || from.kind() == Kind.DATE || from.kind() == Kind.TIMESTAMP) {
      return lookUp(cast);
    }
    if (to.kind() == Kind.F64) {
      Value value = compile(cast.value());
      long unit = Decimals.power(from.scale());
      emit(Operation.TO_DOUBLE, 0, unit);
      if (value.isEmpty()) {
        return value;
      } else if (unit > 1
          && !(Decimals.isExactAsDouble(value.low) && Decimals.isExactAsDouble(value.high))) {
        throw new UnsupportedException("a float from a decimal of more than 15 digits");
      }
      return value.within(order(value.low, unit), order(value.high, unit));
    }
    if ((to.isInteger() || to.kind() == Kind.DECIMAL) && to.scale() >= from.scale()) {
      Value value = compile(cast.value());
      return times(value, Decimals.power(to.scale() - from.scale()), to);
    }
    return lookUp(cast);
  }

  private static long order(long value, long unit) {
    return Doubles.order(unit == 1 ? (double) value : value / (double) unit);
  }

  private Value times(Value value, long factor, Type type) throws UnsupportedException {
    Value by = new Value(factor, factor, false, null);
    Value product = range(Operation.MULTIPLY, value, by, type);
    if (factor != 1) {
      emit(Operation.MULTIPLY, 1, factor);
    }
    return product;
  }

  private Value call(Call call) throws UnsupportedException {
    boolean isFloat = call.type().isFloat();
    Operation operation =
        switch (call.function()) {
          case ADD -> isFloat ? Operation.ADD_DOUBLE : Operation.ADD;
          case SUBTRACT -> isFloat ? Operation.SUBTRACT_DOUBLE : Operation.SUBTRACT;
          case MULTIPLY -> isFloat ? Operation.MULTIPLY_DOUBLE : Operation.MULTIPLY;
          case DIVIDE -> Operation.DIVIDE_DOUBLE;
          default -> null;
        };
    if (operation == null) {
      return lookUp(call);
    }
    Value left = compile(call.arguments().get(0));
    Value right;
    if (call.arguments().get(1) instanceof Literal constant && constant.value() != null) {
      long value = orderOf(constant);
      right = new Value(value, value, false, null);
      emit(operation, 1, isFloat ? Double.doubleToLongBits((double) constant.value()) : value);
    } else {
      push();
      right = compile(call.arguments().get(1));
      pop(operation, 1);
    }
    if (isFloat) {
      boolean isNullable =
          operation == Operation.DIVIDE_DOUBLE || left.isNullable || right.isNullable;
      return new Value(Long.MIN_VALUE, Long.MAX_VALUE, isNullable, null);
    }
    return range(operation, left, right, call.type());
  }

  /** The bounds of an operation's result, all of which must be in the range of its type. */
  private static Value range(Operation operation, Value left, Value right, Type type)
      throws UnsupportedException {
    if (left.isEmpty() || right.isEmpty()) {
      return Value.NULL;
    }
    try {
      long[] ends =
          switch (operation) {
            case ADD ->
                new long[] {
                  Math.addExact(left.low, right.low), Math.addExact(left.high, right.high)
                };
            case SUBTRACT ->
                new long[] {
                  Math.subtractExact(left.low, right.high), Math.subtractExact(left.high, right.low)
                };
            default ->
                new long[] {
                  Math.multiplyExact(left.low, right.low),
                  Math.multiplyExact(left.low, right.high),
                  Math.multiplyExact(left.high, right.low),
                  Math.multiplyExact(left.high, right.high)
                };
          };
      long least = Arrays.stream(ends).min().getAsLong();
      long most = Arrays.stream(ends).max().getAsLong();
      if (type.holds(least) && type.holds(most)) {
        return new Value(least, most, left.isNullable || right.isNullable, null);
      }
    } catch (ArithmeticException e) {
      // The bounds overflow a long, so reject the expression like any other that may be out of
      // range.
    }
    throw new UnsupportedException("a number that may be out of range for %s", type);
  }
}
