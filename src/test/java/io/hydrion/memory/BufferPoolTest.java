package io.hydrion.memory;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class BufferPoolTest {
  @AfterEach
  void clear() {
    BufferPool.clear();
  }

  @Test
  void fullPool_dropsWhatHasBeenIdleLongest_notWhatIsInUse() {
    for (int i = 0; i < 20; i++) {
      BufferPool.release(new byte[8 << 20]);
    }
    byte[] inUse = new byte[200_001];

    BufferPool.release(inUse);

    assertThat(BufferPool.reuse(inUse.length) == inUse).isTrue();
  }
}
