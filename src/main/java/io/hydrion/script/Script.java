package io.hydrion.script;

import io.hydrion.script.lua.parser.Chunk;
import io.hydrion.util.ByteKey;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A program that EVAL runs. Thread-safe. */
final class Script {
  /** The SHA-1 of the script's source, as 40 hexadecimal digits. */
  final String sha;

  final ByteKey body;
  final Chunk chunk;

  /**
   * The flags in the script's shebang line. Null without one, in which case each command is checked
   * as the script calls it.
   */
  final @Nullable Set<ScriptFlag> flags;

  final ScriptTraits traits;

  /** Whether the script may be evicted. */
  volatile boolean isTransient;

  /** Whether a run has taken too long for an event loop, so that later ones get a thread. */
  volatile boolean hasBeenSlow;

  /** The script's LRU stamp; higher means more recently used. Approximate under concurrent use. */
  long lastUse;

  /** The LRU stamp by which the script is ordered in the cache's eviction queue. */
  long queuedUse;

  Script(
      String sha, ByteKey body, Chunk chunk, @Nullable Set<ScriptFlag> flags, ScriptTraits traits) {
    this.sha = sha;
    this.body = body;
    this.chunk = chunk;
    this.flags = flags;
    this.traits = traits;
  }
}
