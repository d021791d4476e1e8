package io.hydrion.module.table.sql.text;

import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.TimeSettings;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.SqlCasts;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The parameters and settings of one execution of a statement. A value is read as its declared
 * type, or else as the type that its place in the statement implies. Used by one thread at a time.
 */
public final class Parameters {

  private final List<byte @Nullable []> values;
  private final List<Type.@Nullable Kind> declared;
  private final boolean describes;
  private final TimeSettings settings;
  private final @Nullable Type[] implied;
  private boolean isCountChecked;
  private boolean definesColumns;
  private boolean keepsCharTypes;

  /**
   * For a view's query, the settings with which it must read its constants as the default ones do.
   * Otherwise null.
   */
  private @Nullable TimeSettings viewSettings;

  private @Nullable Dialect dialect;

  /**
   * Creates the parameters.
   *
   * @param values each value as text, as raw bytes for BYTES, or null for NULL
   * @param declared each declared type, or null where it is to be inferred
   * @param describes whether the statement is only being described, so that null means "not known
   *     yet"
   */
  public Parameters(
      List<byte @Nullable []> values,
      List<Type.@Nullable Kind> declared,
      boolean describes,
      TimeSettings settings) {
    this.settings = settings;
    this.values = values;
    this.declared = declared;
    this.describes = describes;
    implied = new @Nullable Type[values.size()];
  }

  /** Creates parameters without declared types. */
  public static Parameters of(List<String> texts) {
    List<byte @Nullable []> values = new ArrayList<>();
    texts.forEach(text -> values.add(Bytes.utf8(text)));
    return new Parameters(
        values, Collections.nCopies(texts.size(), null), false, TimeSettings.DEFAULT);
  }

  /** Returns the default settings, for a query that is written in an earlier dialect. */
  public static Parameters in(Dialect dialect) {
    Parameters parameters = of(List.of());
    parameters.dialect = dialect;
    return parameters;
  }

  /** Returns the settings for the query of a stored view that is written in an earlier dialect. */
  public Parameters forView(Dialect earlier) {
    Parameters view = forView(false);
    view.dialect = earlier;
    return view;
  }

  /** The earlier dialect in which the statement is written, or null for the current one. */
  public @Nullable Dialect dialect() {
    return dialect;
  }

  /** Returns other parameters without declared types, with the same settings as these. */
  public Parameters with(List<String> texts) {
    Parameters other = of(texts);
    Parameters copy = new Parameters(other.values, other.declared, false, settings);
    copy.viewSettings = viewSettings;
    copy.dialect = dialect;
    copy.definesColumns = definesColumns;
    copy.keepsCharTypes = keepsCharTypes;
    return copy;
  }

  /**
   * Returns the settings for the query of a view. Its constants must not change their meaning with
   * the reader's settings, so they are always read with the default ones.
   *
   * @param isNew whether the view is being created, so that a constant which means something else
   *     in this session is refused
   */
  public Parameters forView(boolean isNew) {
    Parameters view = with(List.of());
    view.viewSettings = isNew ? settings : TimeSettings.DEFAULT;
    view.dialect = null;
    view.defineColumns();
    return view;
  }

  /** Notes that the query's columns become those of a table or a view. */
  public void defineColumns() {
    definesColumns = true;
    keepCharTypes();
  }

  /** Notes that the query's reader tells a CHAR(n) from a TEXT. Others get trimmed texts. */
  public void keepCharTypes() {
    keepsCharTypes = true;
  }

  public boolean keepsCharTypes() {
    return keepsCharTypes;
  }

  public boolean definesColumns() {
    return definesColumns;
  }

  /** Reads the text of a constant as a value of a type. */
  public Literal constant(String text, Type type) {
    Literal value = SourceText.literal(text, type, viewSettings == null ? settings : viewSettings);
    if (viewSettings != null
        && !value.equals(SourceText.literal(text, type, TimeSettings.DEFAULT))) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "in a view, write a time with its year first and with its offset: '2026-03-04 10:00+01'");
    }
    return value;
  }

  public TimeSettings settings() {
    return settings;
  }

  public boolean isEmpty() {
    return values.isEmpty();
  }

  /** Returns the declared types, by the index of their parameters. */
  public Map<Integer, Type> declaredTypes() {
    Map<Integer, Type> types = new HashMap<>();
    for (int i = 0; i < declared.size(); i++) {
      if (declared.get(i) != null) {
        types.put(i, type(i, Type.TEXT));
      }
    }
    return types;
  }

  /** Returns the type of each parameter once the statement is planned. TEXT stands for any type. */
  public List<Type> types() {
    return IntStream.range(0, implied.length)
        .mapToObj(i -> type(i, Objects.requireNonNullElse(implied[i], Type.TEXT)))
        .toList();
  }

  /**
   * Checks that the statement has a parameter for each value. Only the first call checks: later
   * ones are for the queries within a change, which use some of its parameters.
   */
  public void checkCount(int count) {
    if (!isCountChecked && count != values.size()) {
      throw TableException.invalid("the statement has %d parameters, not %d", count, values.size());
    }
    isCountChecked = true;
  }

  /** Returns a parameter as the value of a column or a cast. */
  Literal assigned(int index, Type target) {
    Type type = use(index, target);
    if (values.get(index) == null) {
      return new Literal(target, null);
    }
    return type.kind() == target.kind()
            || (type.isDecimal() && (target.isDecimal() || target.isFloat()))
        ? parse(index, target)
        : (Literal) SqlCasts.cast(operand(index, target), target, settings);
  }

  /**
   * Returns a parameter as an operand. Like a literal, an exact number keeps all its digits, and an
   * integer is an I64.
   *
   * @param context the type that the surrounding expression implies
   */
  public Literal operand(int index, Type context) {
    Type type = use(index, context);
    byte[] value = values.get(index);
    if (!type.isExact()) {
      return parse(index, type);
    }
    if (type.isInteger() && (value == null || declared.get(index) != null)) {
      return parse(index, Type.I64);
    }
    Literal number;
    try {
      number = parse(index, Type.NUMERIC);
    } catch (TableException e) {
      throw e.state() == SqlState.INVALID_TEXT_REPRESENTATION
          ? e.withMessage("parameter %d is not a number", index + 1)
          : e;
    }
    return type.isInteger() ? asIntegerIfPossible(number) : number;
  }

  /** Returns a NUMERIC constant as an I64 if it has no digits after the point, and fits. */
  private static Literal asIntegerIfPossible(Literal number) {
    return number.value() instanceof byte[] bytes && Numerics.isLong(Numerics.decode(bytes))
        ? Expressions.literal(Numerics.decode(bytes).longValue())
        : number;
  }

  private Type use(int index, Type context) {
    if (implied[index] == null || Type.TEXT.equals(implied[index])) {
      implied[index] = context;
    }
    return type(index, context);
  }

  private Type type(int index, Type context) {
    Type.Kind kind = declared.get(index);
    return kind == null ? context : kind == Type.Kind.DECIMAL ? Type.NUMERIC : new Type(kind, 0, 0);
  }

  private Literal parse(int index, Type type) {
    byte[] value = values.get(index);
    if (value == null) {
      // ROUND, percentiles and series refuse NULL, so a description is planned with a sample value.
      Object sample =
          switch (type.storage()) {
            case LONG -> type.isInteger() ? 1L : 0L;
            case DOUBLE -> 0.0;
            case BYTES -> type.isNumeric() ? Numerics.encode(0, type.scale()) : null;
          };
      return new Literal(type, describes ? sample : null);
    }
    return declared.get(index) == Type.Kind.BYTES
        ? new Literal(type, value)
        : type.isTime()
            ? constant(Bytes.string(value), type)
            : SourceText.value(value, type, settings);
  }
}
