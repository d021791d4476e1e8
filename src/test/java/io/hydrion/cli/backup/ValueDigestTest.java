package io.hydrion.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.StoreServers;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ValueDigestTest extends StoreServers {
  @Test
  void jsonDocuments_differInAllButTheOrderOfMembers() {
    List<Long> digests = new ArrayList<>();
    try (Hydrion node = Hydrion.start()) {
      for (String text :
          List.of(
              "{'b':{},'a':[1,2]}",
              "{'a':[1,2],'b':{}}",
              "{'a':[2,1],'b':{}}",
              "{'a':[1,2],'b':[]}",
              "{'b':[1,2],'a':{}}")) {
        node.client().call("JSON.SET", "d", "$", text.replace('\'', '"'));
        digests.add(ValueDigest.of((byte[]) node.client().call("DUMP", "d"), 0));
      }
    }
    assertThat(digests.removeFirst()).isEqualTo(digests.getFirst());
    assertThat(digests).doesNotHaveDuplicates();
  }

  @Test
  void scores_differUnlessOnlyInTheLastDigitsOfAFraction() {
    HydrionClient client = start("a").client();
    List<Long> digests = new ArrayList<>();
    for (String score :
        List.of("12.300000000000002", "12.3", "12.3001", "3479099956230698", "3479099956230699")) {
      run(client, "ZADD z " + score + " m");
      digests.add(ValueDigest.of(Bytes.of((String) run(client, "DUMP z")), 0));
    }
    assertThat(digests.removeFirst()).isEqualTo(digests.getFirst());
    assertThat(digests).doesNotHaveDuplicates();
  }

  @Test
  void moduleValue_differsFromNoValue_andFromOtherTypes() {
    HydrionClient client = start("a").client();
    run(client, "BF.ADD b x");
    run(client, "CF.ADD c x");
    assertThat(
            Stream.of("b", "c")
                .map(key -> ValueDigest.of(Bytes.of((String) run(client, "DUMP " + key)), 0)))
        .doesNotContain(0L)
        .doesNotHaveDuplicates();
  }
}
