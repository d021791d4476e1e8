package io.hydrion.metrics;

import io.hydrion.config.value.StoreOptions;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Partition;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** The settings and statistics of a store, as STORE.INFO shows them. */
public final class StoreReport {
  private StoreReport() {}

  /** The fields by name, in order; each is a {@link Long} or a {@link String}. */
  public static Map<String, Object> of(NamedStore store) {
    Map<String, Object> fields = new LinkedHashMap<>();
    StoreOptions options = store.options();
    fields.put("name", store.definition().name());
    fields.put("number", (long) store.database());
    List<String> words = options.words();
    for (int i = 0; i < words.size(); i += 2) {
      String value = words.get(i + 1);
      fields.put(words.get(i), value.matches("\\d+") ? (Object) Long.valueOf(value) : value);
    }
    fields.put("policy", NamedStore.policyName(options));
    fields.put("ttl", store.ttlMillis() / 1000);
    fields.put("keys", store.sum(Partition::size));
    fields.put("expires", store.sum(Partition::expiring));
    fields.put("used_memory", store.memory());
    for (NamedStore.Count count : NamedStore.Count.values()) {
      fields.put(count.name().toLowerCase(Locale.ROOT), store.counted(count));
    }
    return fields;
  }
}
