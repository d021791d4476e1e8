package io.hydrion.script;

import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.parser.Chunk;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Caches scripts by SHA-1. Scripts added only by EVAL are evicted when there are too many, or they
 * take too much memory; those added by SCRIPT LOAD stay until SCRIPT FLUSH. Thread-safe.
 */
final class ScriptCache {
  private static final int EVALUATED_MAX = 500;

  /**
   * The maximum cache quota in bytes for EVAL scripts, since the memory limit may far exceed the
   * heap. Clients rely on the quota being generous: many send a script once, and afterwards call it
   * by its SHA-1 even in a transaction, where they cannot recover from NOSCRIPT.
   */
  private static final long EVALUATED_BYTES_MAX = Runtime.getRuntime().maxMemory() / 8;

  /**
   * The minimum cache quota in bytes for EVAL scripts, and likewise for SCRIPT LOAD scripts,
   * however low the memory limit is.
   */
  private static final long SHARE_MIN = 4 << 20;

  private final CommandTable commands;
  private final LongSupplier memoryLimit;
  private final Map<String, Script> bySha = new ConcurrentHashMap<>();
  private final Map<ByteKey, Script> byBody = new ConcurrentHashMap<>();
  private final AtomicLong evicted = new AtomicLong();

  /**
   * The scripts that can be evicted. A use takes no lock, so it leaves a script in its place until
   * an eviction reaches it.
   */
  private final Queue<Script> evaluated =
      new PriorityQueue<>(Comparator.comparingLong(script -> script.queuedUse));

  private long evaluatedBytes;
  private volatile long codeBytes;
  private long uses;

  ScriptCache(CommandTable commands, LongSupplier memoryLimit) {
    this.commands = commands;
    this.memoryLimit = memoryLimit;
  }

  /** The script with this SHA-1, in upper or lower case. */
  @Nullable Script find(String sha) {
    Script script = bySha.get(sha);
    return used(script != null ? script : bySha.get(Bytes.lower(sha)));
  }

  private @Nullable Script used(@Nullable Script script) {
    // Update the LRU stamp only when needed, because writing it on every call would cause cache
    // line contention.
    if (script != null && script.isTransient && script.lastUse != uses) {
      script.lastUse = ++uses;
    }
    return script;
  }

  /**
   * Returns the script with this source, adding it if it is not cached.
   *
   * @param forGood whether it is exempt from eviction
   * @throws CommandError when such scripts have used up their share of the memory
   */
  Script get(byte[] body, boolean forGood) throws InvalidScriptException {
    ByteKey key = new ByteKey(body);
    Script known = used(byBody.get(key));
    return known != null && !(forGood && known.isTransient) ? known : add(key, forGood);
  }

  private synchronized Script add(ByteKey body, boolean forGood) throws InvalidScriptException {
    Script script = byBody.get(body);
    boolean isNew = script == null || script.isTransient;
    if (forGood && isNew && codeBytes - evaluatedBytes > share(Long.MAX_VALUE)) {
      throw new CommandError("OOM loaded scripts take a quarter of the memory; use SCRIPT FLUSH");
    }
    if (script == null) {
      script = parse(body);
      script.isTransient = !forGood;
      script.lastUse = ++uses;
      if (!forGood) {
        long space = share(EVALUATED_BYTES_MAX) - script.chunk.bytes();
        while (evaluated.size() >= EVALUATED_MAX
            || (!evaluated.isEmpty() && evaluatedBytes > space)) {
          evictOne();
        }
        enqueue(script);
        evaluatedBytes += script.chunk.bytes();
      }
      byBody.put(body, script);
      bySha.put(script.sha, script);
      codeBytes += script.chunk.bytes();
    } else if (forGood && script.isTransient) {
      script.isTransient = false;
      evaluated.remove(script);
      evaluatedBytes -= script.chunk.bytes();
    }
    return script;
  }

  /** Returns a cache quota: a quarter of the memory limit, but at most {@code most} bytes. */
  private long share(long most) {
    return Math.max(SHARE_MIN, Math.min(most, memoryLimit.getAsLong() / 4));
  }

  private void enqueue(Script script) {
    script.queuedUse = script.lastUse;
    evaluated.add(script);
  }

  /** Evicts the least recently used script. */
  private void evictOne() {
    Script script = evaluated.remove();
    // The bound matters only if other threads keep using all of the scripts meanwhile.
    for (int i = 0; i < EVALUATED_MAX && script.queuedUse != script.lastUse; i++) {
      enqueue(script);
      script = evaluated.remove();
    }
    bySha.remove(script.sha);
    byBody.remove(script.body);
    codeBytes -= script.chunk.bytes();
    evaluatedBytes -= script.chunk.bytes();
    evicted.incrementAndGet();
  }

  private Script parse(ByteKey body) throws InvalidScriptException {
    Shebang shebang = Shebang.ofScript(body.bytes());
    try {
      Chunk chunk = Chunk.parse(shebang.rest(body.bytes()), "@user_script");
      ScriptTraits traits = ScriptTraits.of(chunk, commands);
      return new Script(sha1(body.bytes()), body, chunk, shebang.flags(), traits);
    } catch (LuaError e) {
      throw new InvalidScriptException("Error compiling script (new function): " + e.getMessage());
    }
  }

  synchronized List<byte[]> loadedSources() {
    return bySha.values().stream()
        .filter(script -> !script.isTransient)
        .map(script -> script.body.bytes())
        .toList();
  }

  synchronized void clear() {
    bySha.clear();
    byBody.clear();
    evaluated.clear();
    evaluatedBytes = 0;
    codeBytes = 0;
  }

  int size() {
    return bySha.size();
  }

  /** The number of evicted scripts. */
  long evicted() {
    return evicted.get();
  }

  void resetCount() {
    evicted.set(0);
  }

  /** The size of the source and compiled code, in bytes. */
  long codeBytes() {
    return codeBytes;
  }

  /** The SHA-1 of bytes, as 40 hexadecimal digits in lower case. */
  static String sha1(byte[] bytes) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-1").digest(bytes));
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e); // every JVM supports SHA-1
    }
  }
}
