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
  /**
   * The key prefix of catalog entries in the topology's shared map, followed by the entry's ID. An
   * empty value removes the entry.
   */
  static final String ENTRY = "catalog ";

  private static final String REVISION = "revision of the catalog";

  /**
   * Parses the catalog from the topology's shared map.
   *
   * @throws IllegalArgumentException if an entry is invalid
   */
  public static SharedCatalog of(Map<String, String> shared) {
    return new SharedCatalog(
        shared.entrySet().stream()
            .filter(each -> each.getKey().startsWith(ENTRY) && !each.getValue().isEmpty())
            .map(each -> CatalogEntry.of(each.getValue()))
            .toList(),
        revision(shared));
  }

  /** Returns the catalog's revision without parsing its entries. */
  public static String revision(Map<String, String> shared) {
    return shared.getOrDefault(REVISION, "");
  }

  /**
   * Returns a topology change that replaces the catalog entries. It is refused if they have changed
   * since this revision.
   */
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
