package io.hydrion.module.event.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.SyncPolicy;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that an append is not acknowledged as the duplicate of an event that nobody can read. */
class RemovedIdsTest {
  @ParameterizedTest
  @ValueSource(strings = {"deletion", "count", "age"})
  void idOfARemovedEvent_isRefusedWhereverTheStreamGoes(String cause) throws IOException {
    TestStore test = TestStore.open();
    test.append("s", "gone");
    test.clock.advanceMillis(1000);
    test.done(
        switch (cause) {
          case "deletion" -> test.store.delete("s", EventStore.ANY_VERSION);
          case "count" -> test.store.setRetention("s", new Retention(1, 0));
          default -> test.store.setRetention("s", new Retention(0, 500));
        });
    test.append("s", "kept");
    assertRefused(test);
    test.done(test.store.purge());
    assertRefused(test);
    test.kill(SyncPolicy.everyWrite());
    assertRefused(test);
    test.store.close();
    test.open(SyncPolicy.everyWrite());
    assertRefused(test);
    TestStore replica = TestStore.open();
    test.replicateTo(replica);
    assertRefused(replica);
    TestStore owner = TestStore.open();
    test.moveTo(owner, "s");
    assertRefused(owner);
  }

  private static void assertRefused(TestStore test) {
    long end = test.store.end();
    for (String ids : List.of("gone", "gone kept", "kept gone", "gone new", "new gone")) {
      List<NewEvent> events = Stream.of(ids.split(" ")).map(id -> TestStore.event(id, "")).toList();
      for (long expected = EventStore.STREAM_EXISTS; expected <= 2; expected++) {
        assertThat(test.refusal(test.store.append("s", events, expected)))
            .as("%s at %s", ids, expected)
            .isNotNull();
      }
    }
    assertThat(test.append("s", "kept").isDuplicate()).isTrue();
    assertThat(test.store.end()).isEqualTo(end);
  }

  @Test
  void deletion_inTheSameBatch_counts() throws IOException {
    TestStore test = TestStore.open();
    NewEvent event = TestStore.event("e1", "");
    test.store.append("s", event, EventStore.NO_STREAM);
    test.store.delete("s", EventStore.ANY_VERSION);
    assertThat(test.refusal(test.store.append("s", event, EventStore.NO_STREAM)))
        .isEqualTo(Reason.DUPLICATE_ID);
  }
}
