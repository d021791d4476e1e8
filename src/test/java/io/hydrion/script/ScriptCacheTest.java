package io.hydrion.script;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.hydrion.protocol.spec.CommandTable;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class ScriptCacheTest {
  private final ScriptCache cache = new ScriptCache(new CommandTable(), () -> 1L << 30);

  @Test
  void evictsTheLeastRecentlyUsedScriptAndNoLoadedOne() throws InvalidScriptException {
    SplittableRandom random = new SplittableRandom(1);
    SequencedSet<Integer> evaluated = new LinkedHashSet<>();
    Set<Integer> loaded = new HashSet<>();
    long evicted = 0;
    for (int i = 0; i < 10_000; i++) {
      int number = random.nextInt(1000);
      boolean isLoad = random.nextInt(100) == 0;
      cache.get(("return " + number).getBytes(US_ASCII), isLoad);
      if (isLoad) {
        evaluated.remove(number);
        loaded.add(number);
      } else if (!loaded.contains(number)) {
        evaluated.addLast(number);
      }
      if (evaluated.size() > 500) {
        evaluated.removeFirst();
        evicted++;
      }
      assertEquals(evicted, cache.evicted(), "evictions after call " + i);
      assertEquals(evaluated.size() + loaded.size(), cache.size());
    }
    assertEquals(loaded.size(), cache.loadedSources().size());
  }

  /** Returns a script of the size that job queue libraries send. */
  private static byte[] largeScript(int number) {
    String line = "redis.call('HSET', KEYS[1], 'field', ARGV[1] .. ARGV[2])\n";
    return (line.repeat(300) + "return " + number).getBytes(US_ASCII);
  }

  @Test
  void smallServer_keepsTheLargeScriptsOfAnApplication() throws InvalidScriptException {
    ScriptCache small = new ScriptCache(new CommandTable(), () -> 64L << 20);
    for (int i = 0; i < 45; i++) {
      small.get(largeScript(i), false);
    }
    assertEquals(0, small.evicted());
  }

  @Test
  void evaluatedScripts_leaveMostOfTheMemoryToKeys() throws InvalidScriptException {
    ScriptCache small = new ScriptCache(new CommandTable(), () -> 20L << 20);
    for (int i = 0; i < 45; i++) {
      small.get(largeScript(i), false);
      assertTrue(small.codeBytes() <= 5 << 20);
    }
  }
}
