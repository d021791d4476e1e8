package io.hydrion.config;

import io.hydrion.config.Kind.Notation;
import io.hydrion.config.value.Cidr;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.function.Function;

/** Makes directives, by the type of their value. Bounds are inclusive. */
public final class DirectiveTypes {
  private DirectiveTypes() {}

  /** A number above 0 and below 1. */
  public static Directive<Double> fraction(String name, String byDefault) {
    return row(
        name,
        new Kind.Text(false, Checks::fraction),
        byDefault,
        text -> Double.valueOf((String) text));
  }

  /** A finite number that is not negative. */
  public static Directive<Double> magnitude(String name, String byDefault) {
    return row(
        name,
        new Kind.Text(false, Checks::magnitude),
        byDefault,
        text -> Double.valueOf((String) text));
  }

  /** The name of a directory in {@code dir} that the server writes to. */
  public static Directive<String> directoryName(String name, String byDefault) {
    return text(name, byDefault, Checks::appenddirname).writtenFile();
  }

  static <T> Directive<T> row(
      String name, Kind kind, String byDefault, Function<Object, T> reader) {
    return new Directive<>(name, kind, byDefault, reader);
  }

  static Directive<String> statement(String name) {
    return row(name, new Kind.Statement(), "", String.class::cast);
  }

  static Directive<List<Cidr>> ranges(String name) {
    return row(name, new LimitKinds.Ranges(), "", LimitKinds.Ranges::ranges).hiddenName();
  }

  public static Directive<Boolean> bool(String name, String byDefault) {
    return row(name, new Kind.Bool(), byDefault, Boolean.class::cast);
  }

  public static Directive<String> choice(String name, String byDefault, String... choices) {
    return row(name, new Kind.Choice(choices), byDefault, String.class::cast);
  }

  static <E extends Enum<E>> Directive<E> choice(
      String name, Class<E> type, String byDefault, String... choices) {
    return row(
        name,
        new Kind.Choice(choices),
        byDefault,
        value -> Enum.valueOf(type, Bytes.upper(((String) value)).replace('-', '_')));
  }

  public static Directive<String> text(String name, String byDefault) {
    return text(name, byDefault, Checks::none);
  }

  static Directive<String> text(String name, String byDefault, Kind.Text.Check check) {
    return row(name, new Kind.Text(false, check), byDefault, String.class::cast);
  }

  static Directive<String> textOrNone(String name) {
    return textOrNone(name, Checks::none);
  }

  static Directive<String> textOrNone(String name, Kind.Text.Check check) {
    return row(name, new Kind.Text(true, check), "", String.class::cast);
  }

  public static Directive<Integer> integer(String name, long min, long max, long byDefault) {
    return row(
        name,
        new Kind.Numeric(Notation.DECIMAL, false, min, max),
        Long.toString(byDefault),
        DirectiveTypes::toInt);
  }

  static Directive<Integer> octal(String name, long max, long byDefault) {
    return row(
        name,
        new Kind.Numeric(Notation.OCTAL, true, 0, max),
        Long.toOctalString(byDefault),
        DirectiveTypes::toInt);
  }

  static Integer toInt(Object value) {
    return (int) Math.min((Long) value, Integer.MAX_VALUE);
  }

  public static Directive<Long> number(String name, long min, long max, long byDefault) {
    return number(name, new Kind.Numeric(Notation.DECIMAL, false, min, max), byDefault);
  }

  static Directive<Long> unsigned(String name, long min, long max, long byDefault) {
    return number(name, new Kind.Numeric(Notation.DECIMAL, true, min, max), byDefault);
  }

  public static Directive<Long> bytes(String name, long min, long max, long byDefault) {
    return number(name, new Kind.Numeric(Notation.MEMORY, false, min, max), byDefault);
  }

  static Directive<Long> unsignedBytes(String name, long min, long max, long byDefault) {
    return number(name, new Kind.Numeric(Notation.MEMORY, true, min, max), byDefault);
  }

  static Directive<Long> memoryOrPercent(String name, long min, long max, long byDefault) {
    return number(name, new Kind.Numeric(Notation.MEMORY_OR_PERCENT, false, min, max), byDefault);
  }

  static Directive<Long> number(String name, Kind kind, long byDefault) {
    return row(name, kind, Long.toString(byDefault), Long.class::cast);
  }
}
