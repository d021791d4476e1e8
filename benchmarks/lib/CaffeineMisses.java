import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.List;

/**
 * For benchmarks/hitrate: prints Caffeine's misses for each number of entries in the arguments. The
 * trace comes on standard input, one key a line.
 */
public final class CaffeineMisses {
  public static void main(String[] args) {
    List<String> trace = new BufferedReader(new InputStreamReader(System.in)).lines().toList();
    for (String entries : args) {
      // On the caller's thread, so that the cache never exceeds its size.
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
