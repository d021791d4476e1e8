package io.hydrion.cluster.topology;

import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The list of a cluster's function libraries, as entries of {@link Topology#shared}.
 *
 * @param digests the SHA-256 of each library's code, in hexadecimal, by the library's name
 * @param revision a token that each change replaces; empty if there has been none
 */
public record SharedLibraries(Map<String, String> digests, String revision) {
  /** The prefix of a library's key, followed by its name. An empty value removes the entry. */
  static final String ENTRY = "library ";

  private static final String REVISION = "revision of the libraries";

  public static SharedLibraries of(Map<String, String> shared) {
    Map<String, String> digests = new TreeMap<>();
    shared.forEach(
        (key, value) -> {
          if (key.startsWith(ENTRY)) {
            digests.put(key.substring(ENTRY.length()), value);
          }
        });
    return new SharedLibraries(digests, revision(shared));
  }

  public static String revision(Map<String, String> shared) {
    return shared.getOrDefault(REVISION, "");
  }

  /** Returns the names of the libraries that differ between two lists. */
  public static Set<String> differences(Map<String, String> one, Map<String, String> other) {
    Set<String> names = new TreeSet<>(one.keySet());
    names.addAll(other.keySet());
    names.removeIf(name -> Objects.equals(one.get(name), other.get(name)));
    return names;
  }

  /** Returns a change that replaces the list, unless that has changed since this revision. */
  public TopologyChange.Share change(Map<String, String> next, String nextRevision) {
    Map<String, String> values = new HashMap<>(Map.of(REVISION, nextRevision));
    differences(digests, next)
        .forEach(name -> values.put(ENTRY + name, next.getOrDefault(name, "")));
    return new TopologyChange.Share(values, Map.of(REVISION, revision));
  }
}
