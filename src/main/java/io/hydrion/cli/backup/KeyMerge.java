package io.hydrion.cli.backup;

import io.hydrion.persistence.rdb.RdbPayloads;
import io.hydrion.protocol.RespReader.ReplyError;
import java.io.IOException;
import java.util.List;

/**
 * Sends keys to a deployment that is in use, and counts the outcomes. Each key is one RESTORE, so
 * no client sees a part of it. Not thread-safe.
 */
final class KeyMerge {
  private final boolean replaces;

  /** The keys that were written, including those that have replaced another. */
  long restored;

  long replaced;

  /** The keys that the target has, and keeps. */
  long kept;

  long expired;

  KeyMerge(boolean replaces) {
    this.replaces = replaces;
  }

  void add(CommandRouter router, int database, RdbPayloads.Key key) throws IOException {
    if (key.hasExpired(System.currentTimeMillis())) {
      expired++;
      return; // restoring an expired key with REPLACE would delete the live key
    }
    List<Object> words = Destination.restoreCommand(key);
    if (replaces) {
      words.add("REPLACE");
      router.add(
          database,
          key.name(),
          exists -> replaced += Long.valueOf(1).equals(exists) ? 1 : 0,
          "EXISTS",
          key.name());
    }
    router.attempt(
        database,
        key.name(),
        "BUSYKEY ",
        reply -> {
          if (reply instanceof ReplyError) {
            kept++;
          } else {
            restored++;
            router.restoreBlessing(database, key);
          }
        },
        words.toArray());
  }
}
