package io.hydrion.tool;

import java.util.Map;

/** How a tool measures a value: the command before the key, and the unit of its reply. */
public record ValueLength(String command, String unit) {
  /** The lengths of Redis's classic types, by the reply of TYPE. */
  public static final Map<String, ValueLength> BY_TYPE =
      Map.of(
          "string", new ValueLength("STRLEN", "bytes"),
          "list", new ValueLength("LLEN", "items"),
          "set", new ValueLength("SCARD", "members"),
          "zset", new ValueLength("ZCARD", "members"),
          "hash", new ValueLength("HLEN", "fields"),
          "stream", new ValueLength("XLEN", "entries"));
}
