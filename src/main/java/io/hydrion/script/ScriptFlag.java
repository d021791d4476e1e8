package io.hydrion.script;

import io.hydrion.util.Bytes;
import org.jspecify.annotations.Nullable;

/** A flag that a script or function declares. */
public enum ScriptFlag {
  NO_WRITES,
  ALLOW_OOM,
  ALLOW_STALE,
  NO_CLUSTER,
  ALLOW_CROSS_SLOT_KEYS,

  /** An Upstash flag: the script locks only its keys. That is the default here. */
  ALLOW_KEY_LOCKING;

  /** Returns the flag's name as written in scripts, such as {@code no-writes}. */
  public String text() {
    return Bytes.lower(name()).replace('_', '-');
  }

  /** The flag of that name, or null. */
  static @Nullable ScriptFlag of(String text) {
    for (ScriptFlag flag : values()) {
      if (flag.text().equals(text)) {
        return flag;
      }
    }
    return null;
  }
}
