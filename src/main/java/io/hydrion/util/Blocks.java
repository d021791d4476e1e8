package io.hydrion.util;

import io.netty.util.internal.PlatformDependent;
import java.nio.ByteBuffer;
import java.util.Objects;

/**
 * A copy of the accessors of {@link Buffers}, used only for the store's memory blocks.
 *
 * <p>The JIT compiler keeps one branch profile for all callers of a method. {@link Buffers} sees
 * both native and heap memory, so it must distinguish them on each access. A server's blocks are
 * all of one kind, so here the JIT compiler drops the other branch, and checks a buffer once for
 * many accesses.
 */
public final class Blocks {
  private static final Class<?> DIRECT = ByteBuffer.allocateDirect(0).getClass();

  private Blocks() {}

  public static byte get(ByteBuffer a, int at) {
    return isRaw(a) ? PlatformDependent.getByte(address(a, at, Byte.BYTES)) : Buffers.get(a, at);
  }

  public static void put(ByteBuffer a, int at, byte value) {
    if (isRaw(a)) {
      PlatformDependent.putByte(address(a, at, Byte.BYTES), value);
    } else {
      Buffers.put(a, at, value);
    }
  }

  public static int getShort(ByteBuffer a, int at) {
    return isRaw(a)
        ? PlatformDependent.getShort(address(a, at, Short.BYTES)) & 0xffff
        : Buffers.getShort(a, at);
  }

  public static void putShort(ByteBuffer a, int at, int value) {
    if (isRaw(a)) {
      PlatformDependent.putShort(address(a, at, Short.BYTES), (short) value);
    } else {
      Buffers.putShort(a, at, value);
    }
  }

  public static int getInt(ByteBuffer a, int at) {
    return isRaw(a)
        ? PlatformDependent.getInt(address(a, at, Integer.BYTES))
        : Buffers.getInt(a, at);
  }

  public static void putInt(ByteBuffer a, int at, int value) {
    if (isRaw(a)) {
      PlatformDependent.putInt(address(a, at, Integer.BYTES), value);
    } else {
      Buffers.putInt(a, at, value);
    }
  }

  public static long getLong(ByteBuffer a, int at) {
    return isRaw(a)
        ? PlatformDependent.getLong(address(a, at, Long.BYTES))
        : Buffers.getLong(a, at);
  }

  public static void putLong(ByteBuffer a, int at, long value) {
    if (isRaw(a)) {
      PlatformDependent.putLong(address(a, at, Long.BYTES), value);
    } else {
      Buffers.putLong(a, at, value);
    }
  }

  private static long address(ByteBuffer a, int at, int bytes) {
    return PlatformDependent.directBufferAddress(a) + Objects.checkIndex(at, a.limit() - bytes + 1);
  }

  private static boolean isRaw(ByteBuffer a) {
    return Buffers.HAS_RAW_ACCESS && a.getClass() == DIRECT;
  }
}
