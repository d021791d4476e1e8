package io.hydrion.config;

import io.hydrion.config.value.Cidr;
import io.hydrion.util.text.QuotedWords;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Value kinds for the directives that limit clients, such as lists of IP ranges or per-user rates.
 */
final class LimitKinds {
  private LimitKinds() {}

  /**
   * A list of entries. Repeated lines in a file accumulate, so that none is silently lost; an empty
   * value clears the list.
   */
  abstract static class Words extends ListKinds.MultiArgument {
    private static final int COUNT_MAX = 10_000;

    /** Parses one list entry into an object whose {@code toString} returns that entry. */
    abstract Object parse(String word) throws BadValue;

    @Override
    final Object parse(List<String> args, Object current) throws BadValue {
      if (isSingleEmpty(args)) {
        return List.of();
      }
      List<Object> all = new ArrayList<>((List<?>) current);
      for (String word : args) {
        if (all.size() == COUNT_MAX) {
          throw new BadValue("more than " + COUNT_MAX + " entries");
        }
        all.add(parse(word));
      }
      return List.copyOf(all);
    }

    @Override
    final boolean addsUp() {
      return true;
    }

    @Override
    final boolean overridesIncludes() {
      return true;
    }

    @Override
    final String format(Object value) {
      return ((List<?>) value).stream().map(Object::toString).collect(Collectors.joining(" "));
    }

    @Override
    final void rewrite(String name, Object value, Object byDefault, RewriteSink sink) {
      if (value.equals(byDefault)) {
        sink.drop(name);
      } else {
        String words =
            arguments((List<?>) value).stream()
                .map(QuotedWords::quote)
                .collect(Collectors.joining(" "));
        sink.line(name, name + " " + words, true);
      }
    }
  }

  /** Addresses and CIDR ranges. */
  static final class Ranges extends Words {
    @Override
    Object parse(String word) throws BadValue {
      try {
        return Cidr.parse(word);
      } catch (IllegalArgumentException e) {
        throw new BadValue(String.valueOf(e.getMessage()));
      }
    }

    @SuppressWarnings("unchecked")
    static List<Cidr> ranges(Object value) {
      return (List<Cidr>) value;
    }
  }

  /** A list of per-user rate limits, such as {@code user=100}. */
  static final class UserRates extends Words {
    private static final Pattern RATE = Pattern.compile("(\\S+)=([0-9]{1,9})");

    @Override
    Object parse(String word) throws BadValue {
      if (!RATE.matcher(word).matches()) {
        throw new BadValue("'" + word + "' is not of the form user=number");
      }
      return word;
    }

    static Map<String, Integer> rates(Object value) {
      Map<String, Integer> rates = new HashMap<>();
      for (Object word : (List<?>) value) {
        Matcher parts = RATE.matcher(word.toString());
        if (parts.matches()) {
          rates.put(parts.group(1), Integer.valueOf(parts.group(2)));
        }
      }
      return Map.copyOf(rates);
    }
  }
}
