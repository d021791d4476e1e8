package io.hydrion.module.search.schema;

import io.hydrion.module.search.aggregate.SearchValue;
import java.util.List;
import java.util.function.LongConsumer;

/**
 * Read access to a key's hash or JSON document, valid while the key is locked. Before copying data,
 * methods report its size in bytes to the {@code memory} callback, which may throw.
 */
public interface DocumentContent {
  /** The expiry time that means "never expires". */
  long NEVER = Long.MAX_VALUE;

  /**
   * Returns the values to index for a path: a hash field as a string, or all matches of a JSON
   * path. A JSON array becomes a list, a boolean becomes its text, and an object becomes {@link
   * SearchValue.None#MISSING}.
   */
  List<SearchValue> values(String path, LongConsumer memory);

  /**
   * Loads the value of a path for a reply, as described by {@link Load.Kind#FIELD}.
   *
   * @param showsAll whether to return all matches of a JSON path, as dialect 3 does, or only the
   *     first
   */
  SearchValue load(String path, boolean showsAll, LongConsumer memory);

  /** Loads the whole document for a reply, as alternating names and values. */
  List<SearchValue> loadAll(boolean showsAll, LongConsumer memory);

  /**
   * Returns the earliest expiry time of the key and of the fields read so far, in milliseconds
   * since the epoch.
   */
  long expiresAt();
}
