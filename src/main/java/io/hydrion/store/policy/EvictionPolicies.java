package io.hydrion.store.policy;

import java.util.HashMap;
import java.util.Map;
import java.util.ServiceLoader;
import java.util.TreeMap;

/** Finds eviction policies by name, Hydrion's own and those of plug-ins. */
public final class EvictionPolicies {
  /** The eviction policy of a store that has a memory limit but specifies no policy. */
  public static final String DEFAULT = "allkeys-adaptive";

  private EvictionPolicies() {}

  /**
   * Creates a policy.
   *
   * @param text its name, or {@code name:parameter=number,parameter=number}
   * @throws IllegalArgumentException with a message for the client
   */
  public static EvictionPolicy create(String text) {
    Map<String, EvictionPolicy.Provider> providers = new TreeMap<>();
    ServiceLoader.load(EvictionPolicy.Provider.class, EvictionPolicy.class.getClassLoader())
        .forEach(provider -> provider.names().forEach(name -> providers.put(name, provider)));
    String[] parts = text.split("[:,]", -1);
    EvictionPolicy.Provider provider = providers.get(parts[0]);
    if (provider == null) {
      throw new IllegalArgumentException(
          "POLICY must be one of " + String.join(", ", providers.keySet()));
    }
    Map<String, Long> given = new HashMap<>();
    for (int i = 1; i < parts.length; i++) {
      if (!parts[i].matches("[a-z-]+=\\d{1,9}")) {
        throw new IllegalArgumentException("a parameter of a policy has the form name=number");
      }
      int sign = parts[i].indexOf('=');
      given.put(parts[i].substring(0, sign), Long.parseLong(parts[i].substring(sign + 1)));
    }
    Map<String, Long> unread = new TreeMap<>(given);
    EvictionPolicy policy =
        provider.create(
            parts[0],
            (name, byDefault) -> {
              unread.remove(name);
              return given.getOrDefault(name, byDefault);
            });
    if (!unread.isEmpty()) {
      throw new IllegalArgumentException(
          parts[0] + " has no parameter " + String.join(", ", unread.keySet()));
    }
    return policy;
  }
}
