package io.hydrion.module.table.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.memory.Budget;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.zip.GZIPOutputStream;
import net.jpountz.lz4.LZ4Factory;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.xerial.snappy.Snappy;

class CompressionTest {
  static byte[] compress(Compression codec, byte[] data) throws IOException {
    return switch (codec) {
      case SNAPPY -> Snappy.compress(data);
      case ZSTD -> Codec.ZSTD.encode(data);
      case BROTLI -> Codec.BROTLI.encode(data);
      case LZ4_FRAME -> Codec.LZ4.encode(data);
      case LZ4_RAW -> LZ4Factory.safeInstance().fastCompressor().compress(data);
      case LZ4_HADOOP -> {
        byte[] half = compress(Compression.LZ4_RAW, Arrays.copyOf(data, data.length / 2));
        ByteBuffer blocks = ByteBuffer.allocate(2 * (8 + half.length));
        blocks.putInt(data.length / 2).putInt(half.length).put(half);
        yield blocks.putInt(data.length / 2).putInt(half.length).put(half).array();
      }
      case GZIP -> {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (OutputStream out = new GZIPOutputStream(bytes)) {
          out.write(data);
        }
        yield bytes.toByteArray();
      }
    };
  }

  @ParameterizedTest
  @EnumSource
  void block_mustHaveTheSizeThatItAnnounces(Compression codec) throws IOException {
    byte[] data = new byte[1 << 20];
    ByteBuffer block = ByteBuffer.wrap(compress(codec, data));
    Budget memory = new Budget(8 << 20);
    PooledArrays arrays = new PooledArrays(memory);

    for (long lie : new long[] {-2, 0, 10, data.length - 1, data.length + 1, 1 << 30, 1L << 40}) {
      assertThatThrownBy(() -> codec.decompress(block, lie, memory, arrays::take))
          .as("%d", lie)
          .hasMessageContaining("announces");
      arrays.releaseAll();
    }
    assertThat(codec.decompress(block, data.length, memory, arrays::take))
        .isEqualTo(ByteBuffer.wrap(data));
    assertThat(memory.bytes()).isEqualTo(data.length);
  }
}
