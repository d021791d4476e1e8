package io.hydrion.module.table.gpu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.config.Config;
import io.hydrion.module.table.format.CodecTest;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The GPU and the CPU decode each other's output. */
@Tag("gpu")
class GpuCodecTest {
  private static Hydrion server;
  private static HydrionClient client;

  private final long seed = TestSeed.get();
  private final Random random = new Random(seed);

  @BeforeAll
  static void start() throws IOException {
    CudaDriver.install();
    server = Hydrion.start(Config.builder().port(0).build());
    client = server.newClient();
  }

  @AfterAll
  static void stop() {
    if (server != null) {
      client.close();
      server.close();
    }
  }

  private static byte[] call(String command, String codec, byte[] data, String device) {
    return (byte[])
        client.call(Bytes.of(command), Bytes.of(codec), data, Bytes.of("DEVICE"), Bytes.of(device));
  }

  private static byte[] encode(String codec, byte[] data, String device) {
    return call("CODEC.ENCODE", codec, data, device);
  }

  private void assertRoundTrips(byte[] data) {
    for (String codec : List.of("PACK", "DELTA")) {
      for (String encoder : List.of("GPU", "CPU")) {
        byte[] encoded = encode(codec, data, encoder);
        for (String decoder : List.of("GPU", "CPU")) {
          assertThat(call("CODEC.DECODE", codec, encoded, decoder))
              .as("seed %d, %s from %s to %s", seed, codec, encoder, decoder)
              .isEqualTo(data);
        }
      }
    }
  }

  /** The largest test size exceeds the staging buffer for GPU transfers. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2, 127, 128, 129, 2047, 2048, 2049, 16_385, 524_289})
  void sizes(int size) {
    assertRoundTrips(CodecTest.longs(size, i -> 1000L * i - random.nextInt(5000)));
  }

  @Test
  void allWidths() {
    for (int bits = 1; bits <= Long.SIZE; bits += 3) {
      int shift = Long.SIZE - bits;
      assertRoundTrips(CodecTest.longs(2100, i -> random.nextLong() >> shift));
    }
  }

  @Test
  void runsAndExtremes() {
    assertRoundTrips(CodecTest.longs(5000, i -> 7));
    assertRoundTrips(CodecTest.longs(5000, i -> i / 1000 * 999_999L));
    assertRoundTrips(
        CodecTest.longs(5000, i -> random.nextBoolean() ? Long.MIN_VALUE : Long.MAX_VALUE));
  }

  @Test
  void packedBits_equalThoseOfTheCpu() {
    byte[] data = CodecTest.longs(5000, i -> random.nextInt(1 << 19));
    for (String codec : List.of("PACK", "DELTA")) {
      assertThat(encode(codec, data, "GPU"))
          .as("seed %d", seed)
          .isEqualTo(encode(codec, data, "AUTO"));
    }
  }

  @Test
  void otherCodecsAndDevices_areRefused() {
    assertThatThrownBy(() -> encode("LZ4", new byte[8], "GPU"))
        .hasMessage("ERR DEVICE GPU: LZ4 runs only on the CPU [CODEC.ENCODE]");
    assertThatThrownBy(() -> encode("PACK", new byte[8], "TPU"))
        .hasMessage("ERR syntax error [CODEC.ENCODE]");
  }
}
