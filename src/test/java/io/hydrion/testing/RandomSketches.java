package io.hydrion.testing;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.HydrionClient;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;

/** Random commands on a key of each probabilistic type, all in the slot of {@code a}. */
public final class RandomSketches {
  public static final List<String> KEYS = List.of("{a}bf", "{a}cf", "{a}cms", "{a}topk", "{a}td");

  /** Templates of sketch commands, in which {@code #} stands for a random number. */
  private static final List<String> COMMANDS =
      List.of(
          """
          BF.MADD {a}bf # # #; BF.EXISTS {a}bf #; CF.INSERT {a}cf CAPACITY 64 ITEMS # #; CF.ADDNX {a}cf #
          CF.DEL {a}cf #; CF.COMPACT {a}cf; CMS.INCRBY {a}cms # #; CMS.MERGE {a}cms 2 {a}cms {a}cms WEIGHTS 2 -1
          TOPK.ADD {a}topk # # #; TOPK.INCRBY {a}topk # # # wrong; TOPK.LIST {a}topk; TDIGEST.ADD {a}td # #
          TDIGEST.CDF {a}td #; TDIGEST.QUANTILE {a}td 0.#; TDIGEST.MERGE {a}sum 1 {a}td; DUMP {a}td
          """
              .split("; |\n"));

  private final Random random;

  public RandomSketches(long seed) {
    random = new Random(seed);
  }

  public RandomSketches create(HydrionClient client) {
    for (String command :
        List.of(
            "BF.ADD {a}bf x",
            "CF.RESERVE {a}cf 64",
            "CMS.INITBYDIM {a}cms 9 2",
            "TOPK.RESERVE {a}topk 4 4 2 0.99",
            "TDIGEST.CREATE {a}td")) {
      assertThat(CommandTest.run(client, command.split(" "))).isIn("OK", 1L);
    }
    return this;
  }

  /** Runs commands, and returns their replies. */
  public List<Object> run(HydrionClient client, int count) {
    return Stream.generate(() -> COMMANDS.get(random.nextInt(COMMANDS.size())))
        .limit(count)
        .map(command -> run(client, command))
        .toList();
  }

  private Object run(HydrionClient client, String command) {
    String[] words =
        Stream.of(command.split(" "))
            .map(word -> word.replace("#", "" + random.nextInt(300)))
            .toArray(String[]::new);
    Object reply = CommandTest.run(client, words);
    // DUMP varies, as it includes the t-digest's sort count.
    return command.startsWith("DUMP") ? "" : String.valueOf(reply);
  }
}
