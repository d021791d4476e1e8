package io.hydrion.execution.metrics;

import io.hydrion.config.value.StoreOptions;
import io.hydrion.store.ColdKeys;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Partition;
import io.hydrion.store.Stores;
import io.hydrion.store.tier.DiskTier;
import io.hydrion.store.tier.TierException;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.IntPredicate;
import java.util.regex.Pattern;

/** The settings and statistics of a store, as STORE.INFO shows them. */
public final class StoreReport {
  /** The maximum number of stores for which Prometheus series are exported. */
  private static final int SAMPLED_MAX = 256;

  /** The name prefix of the disk tier's fields, which are the same for all stores. */
  private static final String TIER = "tier_";

  /**
   * The name prefix of the hit ratio estimates. The suffix is a multiple of the memory limit, such
   * as {@code 2x}.
   */
  private static final String ESTIMATE = "estimated_hit_ratio_";

  private static final Pattern NUMBER = Pattern.compile("\\d+(\\.\\d+)?");

  private StoreReport() {}

  /**
   * Reports each numeric field of {@link #of} as a metric. If there are too many stores, only those
   * with the lowest database numbers are reported.
   */
  public static void sample(Stores stores, IntPredicate isVisible, MetricSink out) {
    List<NamedStore> visible =
        stores.all().stream().filter(store -> isVisible.test(store.database())).toList();
    out.sample(Metric.STORES, visible.size());
    visible.stream().limit(SAMPLED_MAX).forEach(store -> sample(store, out));
  }

  private static void sample(NamedStore store, MetricSink out) {
    String name = store.definition().name();
    List<String> options = store.options().words();
    List<String> labels = new ArrayList<>(List.of("store", name, "db", "db" + store.database()));
    of(store)
        .forEach(
            (field, value) -> {
              if (field.startsWith(ESTIMATE)) {
                String scale = field.substring(ESTIMATE.length(), field.length() - 1);
                out.sample(Metric.STORE_ESTIMATED_HIT_RATIO, value, "store", name, "scale", scale);
              } else if (NUMBER.matcher(value.toString()).matches()) {
                StoreMetric metric = StoreMetric.valueOf(Bytes.upper(field));
                String[] owner = metric.isShared() ? new String[0] : new String[] {"store", name};
                out.sample(metric, value, owner);
              } else if (options.contains(field)) {
                labels.addAll(List.of(field, value.toString()));
              }
            });
    out.sample(Metric.STORE_INFO, 1, labels.toArray(String[]::new));
  }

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
      fields.put(Bytes.lower(count.name()), store.counted(count));
    }
    if (store.isTiered() || store.sumCold(ColdKeys::onDisk) > 0) {
      fields.put("keys_on_disk", store.sumCold(ColdKeys::onDisk));
      fields.put("used_disk", store.sumCold(ColdKeys::diskBytes));
      addTier(store, fields);
    }
    if (options.engine() == StoreOptions.Engine.DISK || store.hasAbsentKeys()) {
      fields.put("filter_keys", store.sumCold(cold -> cold.absent().count()));
      fields.put("filter_capacity", store.sumCold(cold -> cold.absent().filter().capacity()));
      fields.put("filter_bytes", store.sumCold(cold -> cold.absent().filter().bytes()));
      fields.put(
          "filter_false_positives_per_million",
          store.sumCold(cold -> cold.absent().filter().falsePositivesPerMillion())
              / Math.max(1, store.sumCold(cold -> 1)));
    }
    store
        .hitRatios()
        .forEach(
            (scale, ratio) ->
                fields.put(ESTIMATE + scale + "x", String.format(Locale.ROOT, "%.4f", ratio)));
    return fields;
  }

  /** Adds the statistics of the disk tier, which all stores share. */
  private static void addTier(NamedStore store, Map<String, Object> fields) {
    DiskTier disk = store.tier();
    TierException failure =
        store.tierFailure() == null && disk != null ? disk.readFailure() : store.tierFailure();
    fields.put("tier_status", failure == null ? "ok" : String.valueOf(failure.getMessage()));
    fields.put("tier_failing", failure == null ? 0L : 1L);
    fields.put("tier_file_bytes", disk == null ? 0 : disk.fileBytes());
    fields.put("tier_memory", disk == null ? 0 : disk.engineMemory());
    for (DiskTier.Count count : DiskTier.Count.values()) {
      fields.put(TIER + Bytes.lower(count.name()), disk == null ? 0 : disk.counted(count));
    }
  }
}
