package io.hydrion.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.RawSocket;
import io.hydrion.util.Bytes;
import java.lang.management.ManagementFactory;
import java.lang.ref.Reference;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** What still works when the slabs have taken all of the heap that they may. */
@Nightly
class HeapTest {
  @Test
  void ordinaryCommands_workInAFullHeap() throws Exception {
    runInSmallHeap(HeapTest.class);
  }

  @Test
  void whatSurvivesAFullCollection_isNotTakenForGarbage() throws Exception {
    runInSmallHeap(BuffersInUse.class);
  }

  /** Buffers leave the pool, as slabs leave the store, but they stay alive. */
  static final class BuffersInUse {
    static void main() {
      List<byte[]> buffers = new ArrayList<>();
      AtomicLong held = new AtomicLong(100 << 20);
      Heap.addHolder(held::get);
      fill(buffers, 200 << 20);
      Heap.sample();
      held.set(0);
      assertThat(Heap.hasRoomFor(50 << 20)).isTrue();

      System.gc();

      assertThat(Heap.hasRoomFor(50 << 20)).isFalse();
      Reference.reachabilityFence(buffers);
    }
  }

  @Test
  void exhaustedHeap_answersSmallCommands_andRefusesLargeOnes() throws Exception {
    runInSmallHeap(Exhausted.class);
  }

  /** As in a replica's full sync, the reserve is gone too. The server has nothing to free. */
  static final class Exhausted {
    static void main() throws Exception {
      try (Hydrion server = Hydrion.start()) {
        String unbuffered = "FLUSHALL\r\n".repeat(10_000);
        server.client().set("kept", "v");
        List<byte[]> ballast = new ArrayList<>();
        fill(ballast, (Heap.capacity() + Runtime.getRuntime().maxMemory()) / 2 + (2 << 20));
        Heap.addHolder(() -> ballast.isEmpty() ? 0 : Long.MAX_VALUE / 2);
        assertThat(Heap.isExhausted()).isTrue();
        try (RawSocket operator = new RawSocket(server.port())) {
          assertThat(operator.call("INFO")).contains("role:master");
          assertThat(operator.call("MULTI")).startsWith("+OK");
          assertThat(operator.call("MSET", "a", unbuffered, "b", unbuffered, "c", "1"))
              .startsWith("-OOM");
          assertThat(operator.call("EXEC")).startsWith("-EXECABORT");
          assertThat(operator.call("SET", "a", unbuffered)).startsWith("-OOM");
          assertThat(operator.call("EXISTS", "a", "b", "c", "kept")).isEqualTo(":1\r\n");
        }
      }
    }
  }

  @Test
  void aLargeArray_findsRoomWhereTheHeapHasShrunkBetweenSlabs() throws Exception {
    runInSmallHeap(
        Holes.class,
        "-Xms32m",
        "-Xmn16m",
        "-XX:-G1UseAdaptiveIHOP",
        "-XX:InitiatingHeapOccupancyPercent=100",
        "-XX:GCTimeRatio=1",
        "-XX:+UnlockExperimentalVMOptions",
        "-XX:G1ExpandByPercentOfAvailable=0",
        "-XX:+ExplicitGCInvokesConcurrent",
        "-XX:+ExitOnOutOfMemoryError",
        "-XX:MinHeapFreeRatio=1",
        "-XX:MaxHeapFreeRatio=2");
  }

  /** What has gone back to the system lies in many pieces, as after evictions. */
  static final class Holes {
    static void main() {
      HeapTrimmer.start();
      await().until(HeapTrimmer::isRunning);
      byte[][] slabs = new byte[62][];
      Arrays.setAll(
          slabs, i -> new byte[((i > 32 && i % 4 == 1 ? 10 : 3) << 20) - Heap.ARRAY_HEADER]);
      // Small objects from the heap's end will take the room that G1 commits at its start.
      Arrays.setAll(slabs, i -> i >= 20 && i % 4 >= 2 ? null : slabs[i]);
      HeapTrimmer.awaitNewCycle();
      byte[][] small = new byte[7400][8000];
      Arrays.setAll(slabs, i -> i % 4 == 0 || i % 4 == 2 ? null : slabs[i]);
      HeapTrimmer.awaitNewCycle();
      HeapTrimmer.awaitNewCycle();

      assertThat(Heap.tryBytes(14 << 20) != null).isTrue();

      Arrays.fill(slabs, null);
      Arrays.fill(small, null);
      await("the heap shrinks again")
          .atMost(Duration.ofMinutes(1))
          .until(() -> Runtime.getRuntime().totalMemory() < 128 << 20);
    }
  }

  @Test
  void smallArraysInAnExhaustedHeap_doNotEachWaitForACycle() throws Exception {
    runInSmallHeap(
        Thrashing.class,
        "-Xmn16m",
        "-XX:-G1UseAdaptiveIHOP",
        "-XX:InitiatingHeapOccupancyPercent=100",
        "-XX:+ExplicitGCInvokesConcurrent");
  }

  /** Defragmentation asks like this, once for each of thousands of chunks. */
  static final class Thrashing {
    private static final int CHUNK = 64 << 10;
    private static final int ATTEMPTS = 400;

    static void main() {
      HeapTrimmer.start();
      await().until(HeapTrimmer::isRunning);
      List<byte[]> ballast = new ArrayList<>();
      fill(ballast, Heap.capacity());
      for (byte[] chunk; (chunk = Heap.tryBytes(CHUNK, true)) != null; ) {
        ballast.add(chunk);
      }
      long before = cycles();

      for (int i = 0; i < ATTEMPTS; i++) {
        ballast.set(ballast.size() - 1, new byte[CHUNK]); // others go on making a little garbage
        ballast.addFirst(Heap.tryBytes(CHUNK, true));
      }

      assertThat(cycles() - before).isLessThan(ATTEMPTS / 4);
      ballast.clear();
      HeapTrimmer.awaitNewCycle();
      assertThat(Heap.tryBytes(CHUNK, true)).isNotNull();
    }

    private static long cycles() {
      return ManagementFactory.getGarbageCollectorMXBeans().stream()
          .filter(collector -> collector.getName().equals("G1 Concurrent GC"))
          .mapToLong(collector -> collector.getCollectionCount() / 2) // it counts their pauses
          .findAny()
          .orElseThrow();
    }
  }

  private static void runInSmallHeap(Class<?> main, String... options) throws Exception {
    List<String> command = new ArrayList<>();
    command.add(ProcessHandle.current().info().command().orElse("java"));
    command.addAll(List.of("-Xmx256m", "-XX:+UseG1GC", "-XX:TieredStopAtLevel=1"));
    command.addAll(List.of(options));
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), main.getName()));
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    String output = Bytes.string(process.getInputStream().readAllBytes());
    assertThat(process.waitFor()).as(output).isZero();
  }

  public static void main(String[] args) throws Exception {
    try (Hydrion server = Hydrion.start()) {
      HydrionClient client = server.client();
      for (int i = 0; i < 400; i++) {
        client.call("SADD", "set", i + "x".repeat(1000));
        client.call("SET", i + "x".repeat(1000), "v");
      }
      server.store().set(Bytes.of("large"), new byte[16 << 20]);
      client.call("CONFIG", "SET", "maxmemory", "100mb", "maxmemory-policy", "volatile-ttl");
      try (HydrionClient other = server.newClient()) {
        other.call("SELECT", "1");
        for (int i = 0; i < 700; i++) {
          other.call("SETEX", "" + i, "9999", "x".repeat(100_000));
        }
      }
      // Their first calls load classes, which take some of the heap too.
      runCommands(client, "before");
      List<byte[]> ballast = new ArrayList<>();
      fill(ballast, Heap.capacity());
      long uncounted = Heap.capacity() - Heap.heldBytes() + BufferPool.idleBytes();
      Heap.addHolder(() -> ballast.isEmpty() ? 0 : uncounted);
      assertThat(Heap.hasRoomFor(4 << 20)).isFalse();
      runCommands(client, "after");
      assertThat(server.store().get(Bytes.of("large"))).hasSize(16 << 20);
    }
  }

  private static void fill(List<byte[]> ballast, long usedBytes) {
    for (System.gc(); Heap.usedBytes() < usedBytes; System.gc()) {
      long left = usedBytes - Heap.usedBytes();
      for (long i = 0; i <= left >> 20; i++) {
        ballast.add(new byte[(1 << 20) - Heap.ARRAY_HEADER]);
      }
    }
  }

  private static void runCommands(HydrionClient client, String name) {
    assertThat((List<?>) client.call("KEYS", "*")).hasSize(402);
    assertThat((List<?>) client.call("SSCAN", "set", "0", "COUNT", "1000")).hasSize(2);
    assertThat((List<?>) client.call("ZUNION", "1", "set")).hasSize(400);
    assertThat(client.call("EVAL", "return 1 --" + name.repeat(1000), "0")).isEqualTo(1L);
    assertThat(client.call("ACL", "SETUSER", "user", "off")).isEqualTo("OK");
  }
}
