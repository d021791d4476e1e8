package io.hydrion.module.timeseries;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Conditions on labels, all of which must hold: {@code name=value}, {@code name=(one,other)} and
 * {@code name=} for a missing label, and each of these with {@code !=}. Not changed once it is
 * used.
 */
public final class LabelConditions {
  /** The accepted values of each condition, by label name. A series needs one from each set. */
  private final Map<String, List<Set<String>>> allowed = new HashMap<>();

  /** The values that satisfy all conditions on a label name at once. */
  private final Map<String, Set<String>> sufficient = new HashMap<>();

  private final Map<String, Set<String>> forbidden = new HashMap<>();
  private final Set<String> present = new HashSet<>();
  private final Set<String> absent = new HashSet<>();

  /** Adds a condition; false if it is malformed. */
  public boolean add(String condition) {
    int equals = condition.indexOf('=');
    boolean isNegated = equals > 0 && condition.charAt(equals - 1) == '!';
    if (equals < (isNegated ? 2 : 1)) {
      return false;
    }
    String name = condition.substring(0, isNegated ? equals - 1 : equals);
    String text = condition.substring(equals + 1);
    if (text.isEmpty()) {
      (isNegated ? present : absent).add(name);
      return true;
    } else if (text.startsWith("(") && !text.endsWith(")")) {
      return false;
    }
    Set<String> values = new HashSet<>();
    if (text.startsWith("(")) {
      Collections.addAll(values, text.substring(1, text.length() - 1).split(",", -1));
    } else {
      values.add(text);
    }
    if (values.contains("") && !text.equals("()")) {
      return false;
    } else if (isNegated) {
      forbidden.computeIfAbsent(name, any -> new HashSet<>()).addAll(values);
    } else {
      allowed.computeIfAbsent(name, any -> new ArrayList<>()).add(values);
      sufficient.computeIfAbsent(name, any -> new HashSet<>(values)).retainAll(values);
      present.add(name);
    }
    return true;
  }

  /**
   * Returns whether at least one condition requires specific label values, so that the label index
   * can be used.
   */
  public boolean hasMatcher() {
    return !allowed.isEmpty();
  }

  /**
   * Returns whether the labels satisfy all conditions. The cost depends on the number of labels,
   * not of conditions, unless a label has several values.
   */
  public boolean matches(Labels labels) {
    int found = 0;
    for (Map.Entry<String, Set<String>> label : labels.valuesByName().entrySet()) {
      String name = label.getKey();
      if (absent.contains(name)
          || !allows(name, label.getValue())
          || hasAny(forbidden.getOrDefault(name, Set.of()), label.getValue())) {
        return false;
      }
      found += present.contains(name) ? 1 : 0;
    }
    return found == present.size();
  }

  private boolean allows(String name, Set<String> values) {
    List<Set<String>> conditions = allowed.get(name);
    return conditions == null
        || hasAny(sufficient.getOrDefault(name, Set.of()), values)
        || (values.size() > 1 && conditions.stream().allMatch(each -> hasAny(each, values)));
  }

  private static boolean hasAny(Set<String> condition, Set<String> values) {
    return !Collections.disjoint(condition, values);
  }

  /**
   * Returns one array of {@linkplain LabelPostings#term label hashes} per label that must have
   * specific values. A matching series has one hash from each array.
   */
  public List<long[]> terms() {
    return allowed.entrySet().stream()
        .map(
            matcher ->
                matcher.getValue().getFirst().stream()
                    .mapToLong(value -> LabelPostings.term(matcher.getKey(), value))
                    .toArray())
        .toList();
  }
}
