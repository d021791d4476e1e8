package io.hydrion.command.array;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.HydrionClient;
import io.hydrion.testing.StoreServers;
import java.util.List;
import org.junit.jupiter.api.Test;

class ArraysTest extends StoreServers {
  @Test
  void searchThatGivesUp_failsInsteadOfOmittingTheElement() {
    HydrionClient client = start("server").client();
    String wanted = "0".repeat(200) + "1";
    check(client, "ARSET a 0 " + wanted + " " + "0".repeat(100_000) + "1", 2L);
    for (String predicate : List.of("MATCH ", "GLOB *", "RE ")) {
      check(client, "ARGREP a 0 0 " + predicate + wanted, List.of(0L));
      assertThat(run(client, "ARGREP a - + " + predicate + wanted))
          .as(predicate)
          .asString()
          .contains("too costly for a string of this length");
    }
  }

  @Test
  void sumOfOppositeInfinities_isNotANumber() {
    HydrionClient client = start("server").client();
    check(client, "ARSET a 0 inf inf -inf 1", 4L);
    check(client, "AROP a 0 1 SUM", "inf");
    check(client, "AROP a 0 3 SUM", "nan");
    check(client, "AROP a 0 3 MIN", "-inf");
  }
}
