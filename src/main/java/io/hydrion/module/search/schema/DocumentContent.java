package io.hydrion.module.search.schema;

import io.hydrion.module.search.aggregate.Datum;
import java.util.List;
import java.util.function.LongConsumer;

/**
 * The value of a key, a hash or a JSON document, while the key is locked. Before it copies
 * anything, it tells {@code memory} how many bytes, which may throw.
 */
public interface DocumentContent {
  /** When something does not expire. */
  long NEVER = Long.MAX_VALUE;

  /**
   * What is indexed of a path: a hash's field as a text, or all matches in JSON. There, an array is
   * a list, a boolean is its text, and an object is {@link Datum.None#MISSING}.
   */
  List<Datum> values(String path, LongConsumer memory);

  /**
   * What a reply shows of a path, as {@link Load.Kind#FIELD} describes it.
   *
   * @param showsAll whether it shows all matches in JSON, as dialect 3 does, or the first
   */
  Datum load(String path, boolean showsAll, LongConsumer memory);

  /** What a reply shows of the whole, as names and values in turn. */
  List<Datum> loadAll(boolean showsAll, LongConsumer memory);

  /** When the key expires, or a field that has been read, in ms since the epoch. */
  long expiresAt();
}
