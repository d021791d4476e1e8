package io.hydrion.store.object;

import java.io.IOException;
import java.io.InputStream;
import org.jspecify.annotations.Nullable;

/**
 * A type of {@link ObjectValue}.
 *
 * @param name the reply of TYPE
 * @param moduleName its name as a Redis module type in RDB files: {@link #MODULE_PREFIX} and five
 *     more letters
 */
public record ObjectType(String name, String moduleName, Loader loader) {
  /** How our module types begin. */
  public static final String MODULE_PREFIX = "hyd-";

  public ObjectType {
    if (!moduleName.matches(MODULE_PREFIX + "[\\w-]{5}")) {
      throw new IllegalArgumentException("module name: " + moduleName);
    }
  }

  /** Creates objects from bytes. */
  @FunctionalInterface
  public interface Loader {
    /**
     * Reads what {@link ObjectValue#save} has written. The bytes may come from a hostile client.
     *
     * @param bytesMax a larger object is refused with a {@code StoreFullException}
     * @throws IOException when they are invalid
     */
    ObjectValue load(InputStream in, long bytesMax) throws IOException;

    /** The object that a version without object values has stored as this string; else null. */
    default @Nullable ObjectValue upgrade(byte[] a, int off, int len) {
      return null;
    }
  }
}
