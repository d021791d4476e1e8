package io.hydrion.module.table.gpu;

import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Type;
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
import io.hydrion.module.table.expression.Expression.RowCall;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.gpu.PtxCode.Register;
import io.hydrion.module.table.gpu.PtxCode.Width;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The columns of a row at one point of a pipeline, and the compiler of expressions over them. A
 * column's code is emitted at its first use. The code of an expression never skips a part of it, so
 * a result stays valid for the rest of the row and is computed once. Hence a scope that is used
 * inside a branch must not be used after it.
 */
final class RowScope {
  /** Emits the code for a column. */
  interface Column {
    ColumnValue emit() throws UnsupportedException;
  }

  /** The maximum depth of expressions, including those of the projections that they refer to. */
  private static final int DEPTH_MAX = 250;

  /** Any function of a text with at most this many different values is looked up. */
  private static final int FEW_TEXTS = 4096;

  private final Pass pass;
  private final PtxCode code;
  private final List<Column> columns;
  private final @Nullable ColumnValue[] emitted;
  private final Map<Expression, KernelValue> known = new HashMap<>();

  RowScope(Pass pass, List<Column> columns) {
    this.pass = pass;
    this.columns = columns;
    code = pass.code;
    emitted = new ColumnValue[columns.size()];
  }

  static boolean isText(Expression e) {
    return e.type().storage() == Type.Storage.BYTES;
  }

  /** Returns the scope whose columns are expressions over this one's. */
  RowScope project(List<Expression> expressions) {
    List<Column> projected = new ArrayList<>();
    expressions.forEach(e -> projected.add(() -> unread(e)));
    return new RowScope(pass, projected);
  }

  /** Returns the scope with this one's columns, followed by the first ones of another. */
  RowScope followedBy(RowScope right, int count) {
    List<Column> both = new ArrayList<>();
    for (int i = 0; i < columns.size() + count; i++) {
      int index = i;
      both.add(() -> index < columns.size() ? column(index) : right.column(index - columns.size()));
    }
    return new RowScope(pass, both);
  }

  ColumnValue column(int index) throws UnsupportedException {
    ColumnValue value = emitted[index];
    if (value == null) {
      // The column may have further uses, so its checks must cover all rows.
      Register isUnused = pass.isUnused;
      pass.isUnused = null;
      enter();
      value = columns.get(index).emit();
      pass.depth--;
      pass.isUnused = isUnused;
      emitted[index] = value;
    }
    return value;
  }

  private void enter() throws UnsupportedException {
    if (++pass.depth > DEPTH_MAX) {
      throw new UnsupportedException("expressions that are nested more than %d deep", DEPTH_MAX);
    }
  }

  // ---- the forms of a result

  /** Compiles an expression. If it is just a column of a table, that is not read. */
  ColumnValue unread(Expression e) throws UnsupportedException {
    return e instanceof Input input ? column(input.column()) : value(e);
  }

  /** Compiles an expression that is to be stored for later pipelines. Texts are not read. */
  ColumnValue payload(Expression e) throws UnsupportedException {
    return isText(e) ? unread(e) : value(e);
  }

  /** Compiles a key that is to be stored. Only texts without a dictionary are not read. */
  ColumnValue key(Expression e) throws UnsupportedException {
    checkType(e);
    return unread(e) instanceof RowReference text && text.column.hasSpans(pass.plan)
        ? text
        : value(e);
  }

  /** Compiles an expression to 64 bits: an integer, a double, or a text's code or address. */
  KernelValue value(Expression e) throws UnsupportedException {
    KernelValue value = compile(e);
    return value.register().width() == Width.PREDICATE
        ? value.in(code.select(value.register(), 1, 0))
        : value;
  }

  /** Compiles an expression to a span, or to a signed integer that has the order of its values. */
  KernelValue order(Expression e) throws UnsupportedException {
    return e.type().isFloat() ? NumberCode.order(pass, value(e)) : value(e);
  }

  /** As {@link #order}, in a form that can be compared with the values of any other expression. */
  KernelValue comparable(Expression e) throws UnsupportedException {
    return isText(e) ? span(e) : order(e);
  }

  KernelValue span(Expression e) throws UnsupportedException {
    KernelValue value = compile(e);
    return value.dictionary() == null ? value : value.dictionary().span(pass, value);
  }

  /** Compiles a condition to a predicate, which is false for NULL. */
  Register holds(Expression e) throws UnsupportedException {
    KernelValue value = truth(e);
    return code.except(value.register(), value.isNull());
  }

  private KernelValue truth(Expression e) throws UnsupportedException {
    KernelValue value = compile(e);
    return value.register().width() == Width.PREDICATE
        ? value
        : value.in(code.test("ne.s64", value.register(), 0));
  }

  // ---- expressions

  /** Kernels can pass a table's NUMERIC column on, but cannot read or compute one. */
  private static void checkType(Expression e) throws UnsupportedException {
    if (e.type().isNumeric()) {
      throw new UnsupportedException("decimals that may need more than 64 bits");
    }
  }

  private KernelValue compile(Expression e) throws UnsupportedException {
    checkType(e);
    if (e instanceof Input input) {
      return column(input.column()).load();
    }
    // Constants that happen to be equal get separate arguments, or they would change the kernel.
    if (e instanceof Literal literal) {
      return constant(literal);
    }
    KernelValue value = known.get(e);
    if (value == null) {
      int checks = pass.partialChecks;
      enter();
      value = dependsOnFewTexts(e) ? lookUp(e) : compute(e);
      pass.depth--;
      pass.kernel.checkSize();
      // A division in a CASE must be checked again wherever else it is used.
      if (checks == pass.partialChecks) {
        known.put(e, value);
      }
    }
    return value;
  }

  private KernelValue compute(Expression e) throws UnsupportedException {
    KernelValue value =
        switch (e) {
          case Input input -> compile(input);
          case Literal literal -> constant(literal);
          case Compare compare -> compare(compare);
          case And and -> junction(and.terms(), false);
          case Or or -> junction(or.terms(), true);
          case Not not -> {
            KernelValue term = truth(not.term());
            yield KernelValue.truth(code.not(term.register()), term.isNull());
          }
          case IsNull test -> KernelValue.truth(code.orFalse(unread(test.value()).isNull()), null);
          case In in ->
              junction(
                  in.list().stream()
                      .<Expression>map(one -> new Compare(Comparison.EQUAL, in.value(), one))
                      .toList(),
                  true);
          case Case choice -> choose(choice);
          case Cast cast -> new NumberCode(pass).cast(cast, this);
          case Call call ->
              call.arguments().stream().anyMatch(argument -> argument.type().isTime())
                  ? new TimeCode(pass).call(call, this)
                  : call.arguments().stream().anyMatch(RowScope::isText)
                      ? new TextFunctionCode(pass).call(call, this)
                      : new NumberCode(pass).call(call, this);
          case RowCall call -> null;
        };
    return value != null ? value : lookUp(e);
  }

  /** Returns the column that an expression depends on, or null unless there is exactly one. */
  private static @Nullable Input onlyInput(Expression e) {
    List<Input> inputs = new ArrayList<>();
    Rewriter.rewrite(
        e,
        part -> {
          if (part instanceof Input input && !inputs.contains(input)) {
            inputs.add(input);
          }
          return part;
        });
    return inputs.size() == 1 ? inputs.getFirst() : null;
  }

  private boolean dependsOnFewTexts(Expression e) throws UnsupportedException {
    List<? extends Expression> operands =
        switch (e) {
          case Compare compare -> List.of(compare.left());
          case In in -> List.of(in.value());
          case Call call -> call.arguments();
          default -> List.of();
        };
    Input input = operands.stream().anyMatch(RowScope::isText) ? onlyInput(e) : null;
    TextDictionary texts = input != null && isText(input) ? compile(input).dictionary() : null;
    return texts != null && texts.size() <= FEW_TEXTS;
  }

  private KernelValue lookUp(Expression e) throws UnsupportedException {
    Input input = onlyInput(e);
    if (input == null) {
      throw new UnsupportedException("%s, unless it is of exactly one column", Lookup.name(e));
    }
    return Lookup.read(pass, e, input.type(), value(input));
  }

  private KernelValue constant(Literal literal) {
    Kernel kernel = pass.kernel;
    return switch (literal.value()) {
      case null -> {
        Register isNull = kernel.start.predicate("mov.pred", 1);
        Register zero = kernel.immediate(0);
        yield isText(literal)
            ? KernelValue.span(zero, zero, isNull)
            : KernelValue.number(zero, isNull, Long.MAX_VALUE, Long.MIN_VALUE);
      }
      case byte[] text -> TextCode.constant(pass, text);
      case Double number -> new NumberCode(pass).constant((double) number);
      default -> new NumberCode(pass).constant((long) literal.value());
    };
  }

  // ---- conditions

  private KernelValue compare(Compare c) throws UnsupportedException {
    String test =
        switch (c.comparison()) {
          case EQUAL -> "eq";
          case NOT_EQUAL -> "ne";
          case LESS -> "lt";
          case LESS_OR_EQUAL -> "le";
          case GREATER -> "gt";
          case GREATER_OR_EQUAL -> "ge";
        };
    // NaN is larger than any other number, so a comparison with such a constant needs no
    // conversion: it only has to say whether it holds for NaN, which is what the suffix "u" does.
    boolean isDirect =
        c.right() instanceof Literal constant
            && constant.value() instanceof Double number
            && !number.isNaN();
    KernelValue left = isDirect ? value(c.left()) : comparable(c.left());
    KernelValue right = isDirect ? value(c.right()) : comparable(c.right());
    Register holds;
    if (!left.isSpan()) {
      String type = !isDirect ? ".s64" : c.comparison().holds(1) ? "u.f64" : ".f64";
      holds = code.test(test + type, left.register(), right.register());
    } else if (c.comparison().holds(-1) == c.comparison().holds(1)) {
      Register isEqual = new TextCode(pass).equal(left, right);
      holds = c.comparison().holds(0) ? isEqual : code.not(isEqual);
    } else {
      holds = code.test(test + ".s64", new TextCode(pass).compare(left, right), 0);
    }
    return KernelValue.truth(holds, code.either(left.isNull(), right.isNull()));
  }

  /** Compiles AND or OR. One term that is false for AND, or true for OR, outweighs any NULL. */
  private KernelValue junction(List<Expression> terms, boolean isOr) throws UnsupportedException {
    Register outer = pass.isUnused;
    Register isDecided = null;
    Register anyNull = null;
    for (Expression term : terms) {
      pass.isUnused = code.either(outer, isDecided);
      KernelValue value = truth(term);
      Register decides = isOr ? value.register() : code.not(value.register());
      isDecided = code.either(isDecided, code.except(decides, value.isNull()));
      anyNull = code.either(anyNull, value.isNull());
    }
    pass.isUnused = outer;
    Register decided = code.orFalse(isDecided);
    return KernelValue.truth(
        isOr ? decided : code.not(decided), anyNull == null ? null : code.except(anyNull, decided));
  }

  private KernelValue choose(Case choice) throws UnsupportedException {
    Register outer = pass.isUnused;
    TextDictionary labels = isText(choice) ? Lookup.labels(choice) : null;
    List<Register> conditions = new ArrayList<>();
    List<KernelValue> values = new ArrayList<>();
    for (Branch branch : choice.branches()) {
      Register holds = holds(branch.condition());
      Register isDecided = pass.isUnused;
      pass.isUnused = code.either(isDecided, code.not(holds));
      conditions.add(holds);
      values.add(outcome(branch.value(), labels));
      pass.isUnused = code.either(isDecided, holds);
    }
    KernelValue result = outcome(choice.otherwise(), labels);
    pass.isUnused = outer;
    while (!values.isEmpty()) {
      result = select(conditions.removeLast(), values.removeLast(), result);
    }
    return result;
  }

  /** Compiles a result of a CASE. If those are all constant texts, they have a dictionary. */
  private KernelValue outcome(Expression e, @Nullable TextDictionary labels)
      throws UnsupportedException {
    if (labels == null) {
      return isText(e) ? span(e) : value(e);
    }
    byte[] text = (byte[]) ((Literal) e).value();
    Register isNull = text == null ? pass.kernel.start.predicate("mov.pred", 1) : null;
    return KernelValue.code(
        pass.kernel.constant(text == null ? 0 : labels.find(text)), isNull, labels);
  }

  private KernelValue select(Register isChosen, KernelValue value, KernelValue other) {
    Register isNull =
        code.either(
            value.isNull() == null ? null : code.predicate("and.pred", value.isNull(), isChosen),
            other.isNull() == null ? null : code.except(other.isNull(), isChosen));
    Register register = code.select(isChosen, value.register(), other.register());
    if (value.length() != null) {
      Register length =
          code.select(isChosen, value.length(), Objects.requireNonNull(other.length()));
      return KernelValue.span(register, length, isNull);
    }
    return value.covering(other).in(register).withNull(isNull);
  }
}
