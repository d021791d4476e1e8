package io.hydrion.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.HydrionClient;
import io.hydrion.testing.StoreServers;
import io.hydrion.util.Bytes;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ValueDigestTest extends StoreServers {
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
