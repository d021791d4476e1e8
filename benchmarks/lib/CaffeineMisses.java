import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.List;

/**
 * Prints Caffeine's miss count for each cache size given as an argument, for benchmarks/hitrate.
 * The access trace is read from standard input, one key per line.
 */
public final class CaffeineMisses {
  public static void main(String[] args) {
    List<String> trace = new BufferedReader(new InputStreamReader(System.in)).lines().toList();
    for (String entries : args) {
      // Run eviction on the calling thread, so that the cache never exceeds its maximum size.
      Cache<String, Boolean> cache =
          Caffeine.newBuilder()
              .maximumSize(Long.parseLong(entries))
              .executor(Runnable::run)
              .recordStats()
              .build();
      trace.forEach(key -> cache.get(key, missing -> true));
      System.out.println(cache.stats().missCount());
    }
  }
}
