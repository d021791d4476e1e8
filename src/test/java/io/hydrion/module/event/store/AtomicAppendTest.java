package io.hydrion.module.event.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that appending several events in one call is atomic. */
class AtomicAppendTest {
  private static final Path FILE = TestStore.DIR.resolve("00000000000000000000.0.events");

  private final TestStore test = TestStore.open();

  AtomicAppendTest() throws IOException {}

  private static List<NewEvent> events(String... ids) {
    return Arrays.stream(ids)
        .map(id -> new NewEvent(id, "", Bytes.of("data"), "of " + id))
        .toList();
  }

  private CompletableFuture<AppendResult> append(long expected, String... ids) {
    return test.store.append("a", events(ids), expected);
  }

  @Test
  void refusedAppend_leavesNothing_andARetryIsADuplicate() throws IOException {
    assertThat(test.done(append(0, "1", "2"))).isEqualTo(new AppendResult(1, 1, false));
    assertThat(test.done(append(0, "1", "2"))).isEqualTo(new AppendResult(1, 1, true));
    // The following appends are all committed in one batch.
    var late = append(1, "3", "4");
    var partlyOld = append(2, "3", "2", "4");
    var partlyNew = append(2, "2", "3");
    var repeating = append(2, "3", "3");
    assertThat(test.done(append(2, "4", "3"))).isEqualTo(new AppendResult(3, 3, false));
    assertThat(test.refusal(late)).isEqualTo(Reason.WRONG_VERSION);
    assertThat(List.of(partlyOld, partlyNew, repeating))
        .extracting(test::refusal)
        .containsOnly(Reason.DUPLICATE_ID);
    test.kill(SyncPolicy.everyWrite());
    assertThat(test.store.read(Selection.stream("a", 0), 9))
        .extracting(Event::metadata)
        .containsExactly("of 1", "of 2", "of 4", "of 3");
  }

  @Test
  void tooManyOrTooLargeEvents_areInvalid() {
    NewEvent half = new NewEvent("", "", new byte[Event.DATA_MAX / 2]);
    NewEvent empty = new NewEvent("", "", Bytes.EMPTY);
    for (List<NewEvent> wrong :
        List.of(
            events(), List.of(half, half), Collections.nCopies(NewEvent.COUNT_MAX + 1, empty))) {
      assertThatIllegalArgumentException().isThrownBy(() -> test.store.append("a", wrong, 0));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void writeThatIsCutShortAnywhere_leavesAllOrNothing(boolean isReplica) throws IOException {
    test.append("b", "0");
    test.done(append(0, "1", "2", "3"));
    TestStore killed = test;
    if (isReplica) {
      killed = TestStore.open();
      copy(killed, 0);
    }
    byte[] whole = killed.disk.bytes(FILE);
    int end = Bytes.string(whole).lastIndexOf("data") + "data".length();
    int start = Bytes.string(whole).indexOf("data of 0") + "data of 0".length();
    for (int length = start; length <= end; length++) {
      killed.disk.put(FILE, Arrays.copyOf(whole, length));
      killed.kill(SyncPolicy.everyWrite());
      assertThat(killed.read(Selection.all(0)))
          .as("%d bytes", length)
          .hasSize(length < end ? 1 : 4);
      assertThat(killed.append("a", "4").version()).isEqualTo(length < end ? 0 : 3);
      assertThat(killed.read(Selection.stream("a", 0))).hasSize(length < end ? 1 : 4);
    }
  }

  private long copy(TestStore to, long from) throws IOException {
    StoreReplication.Records records = new StoreReplication(test.store).records(from);
    new StoreReplication(to.store).applyRecords(records.bytes(), 0, records.bytes().length, false);
    return records.next();
  }

  @Test
  void appendOfSeveralPages_isCopiedInOnePiece() throws IOException {
    NewEvent large = new NewEvent("", "", new byte[700_000]);
    test.done(test.store.append("a", Collections.nCopies(4, large), 0));
    test.append("b", "1");
    TestStore replica = TestStore.open();
    int[] writes = {0};
    new StoreReplication(replica.store).setListener((end, a, off, len) -> writes[0]++);
    assertThat(copy(replica, 0)).isEqualTo(4);
    assertThat(writes[0]).isOne();
  }
}
