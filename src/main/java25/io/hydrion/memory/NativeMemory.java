package io.hydrion.memory;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Memory outside the Java heap, from mmap(2) and madvise(2). */
@SuppressWarnings("restricted")
public final class NativeMemory {
  /** These have the constants below. */
  private static final Set<String> ARCHITECTURES = Set.of("amd64", "aarch64");

  private static final int PROT_READ_WRITE = 0x3;
  private static final int MAP_PRIVATE_ANONYMOUS_NORESERVE = 0x4022;
  private static final long MAP_FAILED = -1;
  private static final int MADV_DONTNEED = 4;
  private static final int MADV_HUGEPAGE = 14;
  private static final int MADV_NOHUGEPAGE = 15;
  private static final long HUGE_PAGE = 2 << 20;

  private NativeMemory() {}

  /** Returns null unless this is Linux, and the JVM allows native access. */
  public static @Nullable VirtualMemory open() {
    boolean isPossible =
        System.getProperty("os.name").equals("Linux")
            && ARCHITECTURES.contains(System.getProperty("os.arch"))
            && NativeMemory.class.getModule().isNativeAccessEnabled();
    return isPossible ? new Linux() : null;
  }

  private static final class Linux implements VirtualMemory {
    @Override
    public @Nullable ByteBuffer reserve(int bytes) {
      long mapped =
          Libc.call(
              Libc.MMAP, 0, bytes + HUGE_PAGE, PROT_READ_WRITE, MAP_PRIVATE_ANONYMOUS_NORESERVE);
      if (mapped == MAP_FAILED) {
        return null;
      }
      long start = mapped + HUGE_PAGE - 1 & -HUGE_PAGE;
      // Records lie all over it: with small pages most look-ups miss the TLB as well. A server with
      // little data does without, and so takes less memory.
      advise(start + HUGE_PAGE, start + bytes, MADV_HUGEPAGE);
      return MemorySegment.ofAddress(start).reinterpret(bytes).asByteBuffer();
    }

    @Override
    public void discard(ByteBuffer reserved, int offset, int length) {
      long from = MemorySegment.ofBuffer(reserved).address() + offset;
      long to = from + length;
      // The kernel would fill the holes of a huge page again, in the background.
      advise(from & -HUGE_PAGE, from + HUGE_PAGE - 1 & -HUGE_PAGE, MADV_NOHUGEPAGE);
      advise(to & -HUGE_PAGE, to + HUGE_PAGE - 1 & -HUGE_PAGE, MADV_NOHUGEPAGE);
      advise(from + Libc.PAGE_BYTES - 1 & -Libc.PAGE_BYTES, to & -Libc.PAGE_BYTES, MADV_DONTNEED);
    }

    /** It is only advice: a kernel without huge pages refuses some, for example. */
    private static void advise(long from, long to, int advice) {
      if (from < to) {
        long _ = Libc.call(Libc.MADVISE, from, to - from, advice, 0);
      }
    }
  }

  /** Loaded at the first use. */
  private static final class Libc {
    /**
     * One signature serves all three functions, since each further one delays the start. Their
     * arguments travel in registers, where those that a function lacks do no harm.
     */
    private static final MethodHandle FUNCTION =
        Linker.nativeLinker()
            .downcallHandle(
                FunctionDescriptor.of(
                    JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_INT, JAVA_INT, JAVA_INT, JAVA_LONG));

    static final MemorySegment MMAP = find("mmap");
    static final MemorySegment MADVISE = find("madvise");
    static final long PAGE_BYTES = (int) call(find("getpagesize"), 0, 0, 0, 0);

    private static MemorySegment find(String name) {
      return Linker.nativeLinker().defaultLookup().findOrThrow(name);
    }

    static long call(MemorySegment function, long address, long length, int first, int second) {
      try {
        return (long) FUNCTION.invokeExact(function, address, length, first, second, -1, 0L);
      } catch (RuntimeException | Error e) {
        throw e;
      } catch (Throwable e) {
        throw new AssertionError(e);
      }
    }
  }
}
