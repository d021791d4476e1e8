package io.hydrion.store.tier;

import com.aayushatharva.brotli4j.Brotli4jLoader;
import com.aayushatharva.brotli4j.decoder.Decoder;
import com.aayushatharva.brotli4j.encoder.Encoder;
import com.github.luben.zstd.Zstd;
import io.hydrion.config.value.StoreOptions.Compression;
import io.hydrion.memory.Copies;
import io.hydrion.util.Bytes;
import io.hydrion.util.OptionalDependency;
import java.io.IOException;
import java.io.UncheckedIOException;
import net.jpountz.lz4.LZ4Factory;

/** Compresses single values, without frames. Each library is loaded at its first use. */
public final class Compressor {
  private static final int ZSTD_LEVEL = 3;

  /** The Brotli compression level. Higher levels are several times slower. */
  private static final int BROTLI_QUALITY = 4;

  private Compressor() {}

  /**
   * @throws IllegalArgumentException with a message for the client, if a codec cannot be used
   */
  public static void require(Compression codec) {
    try {
      compress(codec, new byte[1]);
    } catch (LinkageError e) {
      throw new IllegalArgumentException(
          OptionalDependency.valueOf(codec.name()).explain("this COMPRESSION", e), e);
    }
  }

  public static byte[] compress(Compression codec, byte[] plain) {
    return switch (codec) {
      case NONE -> plain;
      case LZ4 -> Lz4.FACTORY.fastCompressor().compress(plain);
      case ZSTD -> Zstd.compress(plain, ZSTD_LEVEL);
      case BROTLI -> Brotli.compress(plain);
    };
  }

  /** Reverses {@link #compress} into an array, where the result takes exactly {@code n} bytes. */
  public static void decompress(
      Compression codec, byte[] a, int off, int len, byte[] into, int at, int n) {
    long made =
        switch (codec) {
          case NONE -> copy(a, off, len, into, at);
          case LZ4 -> Lz4.FACTORY.safeDecompressor().decompress(a, off, len, into, at, n);
          case ZSTD -> Zstd.decompressByteArray(into, at, n, a, off, len);
          case BROTLI -> {
            byte[] plain =
                Copies.make((long) len + n, () -> Brotli.decompress(Bytes.copy(a, off, len)));
            yield copy(plain, 0, plain.length, into, at);
          }
        };
    if (made != n) {
      throw TierException.damaged("a compressed value has the wrong length");
    }
  }

  private static int copy(byte[] a, int off, int len, byte[] into, int at) {
    System.arraycopy(a, off, into, at, len);
    return len;
  }

  private static final class Lz4 {
    /** The Java implementation, because the native one crashes on an x86 CPU without AVX2. */
    static final LZ4Factory FACTORY = LZ4Factory.safeInstance();
  }

  private static final class Brotli {
    static {
      Brotli4jLoader.ensureAvailability();
    }

    static byte[] compress(byte[] plain) {
      try {
        return Encoder.compress(plain, Encoder.Parameters.create(BROTLI_QUALITY));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    static byte[] decompress(byte[] compressed) {
      try {
        return Decoder.decompress(compressed).getDecompressedData();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
