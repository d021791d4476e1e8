package io.hydrion.execution;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.engine.Engine;
import io.hydrion.execution.dispatch.DirectAccess;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Shard;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import io.hydrion.util.Bytes;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class DirectAccessTest {
  private static final byte[] KEY = Bytes.of("key");

  @Test
  @Integration
  void slabOfADeletedKey_isNotKeptAlive() {
    try (Engine engine = TestClient.newEngine(new ManualClock(), null)) {
      Keyspace keyspace = engine.context().keyspace();
      DirectAccess access = engine.directAccess();
      access.set(KEY, new byte[100_000], 0);
      assertThat(access.get(KEY)).hasSize(100_000);
      WeakReference<ByteBuffer> slab = new WeakReference<>(slabOfKey(keyspace));
      new TestClient(engine).call("FLUSHALL");
      await()
          .atMost(Duration.ofSeconds(20))
          .until(
              () -> {
                keyspace.slabs().purge();
                System.gc();
                return slab.refersTo(null);
              });
      // Also keeps DirectAccess from being garbage collected earlier.
      assertThat(access.get(KEY)).isNull();
    }
  }

  private static ByteBuffer slabOfKey(Keyspace keyspace) {
    Entry entry = new Entry().key(KEY, 0, KEY.length, keyspace.seed());
    Shard shard = keyspace.shardOfSlot(entry.slot());
    shard.lock();
    try {
      assertThat(shard.partition(0).find(entry)).isTrue();
      return entry.bytes();
    } finally {
      shard.unlock();
    }
  }
}
