package io.hydrion.script;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;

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
}
