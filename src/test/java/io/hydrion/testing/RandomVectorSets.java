package io.hydrion.testing;

import io.hydrion.HydrionClient;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;

/** Random writes to vector sets of all kinds, in one slot. */
public final class RandomVectorSets {
  public static final List<String> KEYS = List.of("{a}q8", "{a}noquant", "{a}bin", "{a}reduced");

  private static final int DIMENSIONS = 12;
  private static final int NAMES = 400;

  private final Random random;

  public RandomVectorSets(long seed) {
    random = new Random(seed);
  }

  /** Returns a random vector in the {@code VALUES} syntax of VADD. */
  public String vector() {
    return random
        .ints(DIMENSIONS, -999, 1000)
        .mapToObj(Integer::toString)
        .collect(Collectors.joining(" ", "VALUES " + DIMENSIONS + " ", ""));
  }

  /** Returns a random vector set command as a space-separated string. */
  public String next() {
    int kind = random.nextInt(KEYS.size());
    String key = KEYS.get(kind);
    String name = "e" + random.nextInt(NAMES);
    return switch (random.nextInt(8)) {
      case 0 -> "VREM " + key + " " + name;
      case 1 -> "VSETATTR " + key + " " + name + " {\"n\":" + random.nextInt(10) + "}";
      default ->
          "VADD %s %s%s %s EF 20 %s"
              .formatted(
                  key,
                  kind == 3 ? "REDUCE 8 " : "",
                  vector(),
                  name,
                  List.of("Q8", "NOQUANT M 4", "BIN", "CAS").get(kind));
    };
  }

  public void run(HydrionClient client, int count) {
    for (int i = 0; i < count; i++) {
      String command = next();
      if (CommandTest.run(client, command.split(" ")) instanceof String error) {
        throw new AssertionError(command + ": " + error);
      }
    }
  }
}
