package io.hydrion.cluster.topology;

import io.hydrion.store.catalog.Catalog;
import io.hydrion.store.catalog.CatalogEntry;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The {@link Catalog} of a cluster, as entries of {@link Topology#shared}.
 *
 * @param revision a token that each change replaces; empty if there has been none
 */
public record SharedCatalog(List<CatalogEntry> entries, String revision) {
  /** The id of an entry follows. An empty value removes it. */
  static final String ENTRY = "catalog ";

  private static final String REVISION = "revision of the catalog";

  /**
   * @throws IllegalArgumentException when an entry is invalid
   */
  public static SharedCatalog of(Map<String, String> shared) {
    return new SharedCatalog(
        shared.entrySet().stream()
            .filter(each -> each.getKey().startsWith(ENTRY) && !each.getValue().isEmpty())
            .map(each -> CatalogEntry.of(each.getValue()))
            .toList(),
        revision(shared));
  }

  /** The revision alone, which is quick to find. */
  public static String revision(Map<String, String> shared) {
    return shared.getOrDefault(REVISION, "");
  }

  /** The change that replaces the entries, unless they have changed since this revision. */
  public TopologyChange.Share change(List<CatalogEntry> next, String nextRevision) {
    Map<String, String> values = new HashMap<>();
    entries.forEach(entry -> values.put(ENTRY + entry.id(), ""));
    Set<CatalogEntry> present = Set.copyOf(entries);
    for (CatalogEntry entry : next) {
      if (present.contains(entry)) {
        values.remove(ENTRY + entry.id());
      } else {
        values.put(ENTRY + entry.id(), entry.text());
      }
    }
    values.put(REVISION, nextRevision);
    return new TopologyChange.Share(values, Map.of(REVISION, revision));
  }
}
