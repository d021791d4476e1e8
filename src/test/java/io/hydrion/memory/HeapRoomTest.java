package io.hydrion.memory;

import static io.hydrion.memory.HeapRoom.KEPT_NANOS;
import static io.hydrion.memory.HeapRoom.UNUSED_BYTES_MIN;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class HeapRoomTest {
  private static final long LARGE = 8 << 20;

  private final HotSpotDiagnosticMXBean vm =
      ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
  private final List<Integer> usual = freePercent();
  private final HeapRoom room = new HeapRoom(vm);

  private List<Integer> freePercent() {
    return Stream.of("MinHeapFreeRatio", "MaxHeapFreeRatio")
        .map(option -> Integer.valueOf(vm.getVMOption(option).getValue()))
        .toList();
  }

  @AfterEach
  void close() {
    room.close();
  }

  @Test
  void room_lastsFromALargeQuery_untilAWhileAfterIt() {
    assertThat(room.update(0, 1000, LARGE, UNUSED_BYTES_MIN)).isZero();
    assertThat(room.update(1, LARGE, LARGE, 8 * UNUSED_BYTES_MIN)).isEqualTo(UNUSED_BYTES_MIN);
    assertThat(freePercent().getFirst()).isGreaterThan(usual.getFirst());
    assertThat(room.update(KEPT_NANOS, 0, 0, UNUSED_BYTES_MIN)).isPositive();
    assertThat(room.update(KEPT_NANOS + 1, 0, 0, UNUSED_BYTES_MIN)).isZero();
    assertThat(freePercent()).isEqualTo(usual);
  }

  @Test
  void scarceMemory_closesTheRoom() {
    assertThat(room.update(0, LARGE, LARGE, UNUSED_BYTES_MIN)).isPositive();
    assertThat(room.update(1, LARGE, LARGE, UNUSED_BYTES_MIN - 1)).isZero();
    assertThat(freePercent()).isEqualTo(usual);
  }
}
