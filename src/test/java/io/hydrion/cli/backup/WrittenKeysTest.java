package io.hydrion.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.config.value.StoreOptions;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class WrittenKeysTest {
  @ParameterizedTest
  @CsvSource({
    "set a 1 PXAT 5, 0:a",
    "bitop AND a b c, 0:a",
    "xgroup CREATE a readers 0, 0:a",
    "bless SET a NO-EVICT, 0:a",
    "pfdebug TODENSE a, 0:a",
    "msetex 2 a 1 b 2 PXAT 5, 0:a 0:b",
    "rename a b, 0:a 0:b",
    "smove a b member, 0:a 0:b",
    "lmovem a b LEFT RIGHT, 0:a 0:b",
    "move a 3, 0:a 3:a",
    "move a sessions, 0:a 16:a",
    "copy a b, 0:b",
    "copy a b DB sessions, 0:b 16:b",
    "copy a b REPLACE DB 3, 0:b 3:b",
    "sort a BY store LIMIT 0 1 STORE b, 0:b",
    "georadius a 1 2 3 km STOREDIST b, 0:b",
    "zunionstore a 2 b c, 0:a",
    "json.set a $ 1, 0:a",
    "rename a, 0:a"
  })
  void keys_followFromTheRow(String command, String expected) {
    String[] words = command.split(" ");
    byte[][] bytes = Stream.of(words).map(Bytes::of).toArray(byte[][]::new);
    StoreDefinition store = new StoreDefinition("sessions", 16, StoreOptions.PLAIN);
    assertThat(new WrittenKeys().of(words[0], bytes, 0, List.of(store)))
        .map(key -> key.database() + ":" + Bytes.string(key.bytes()))
        .containsExactly(expected.split(" "));
  }
}
