package io.hydrion.module.event.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.hydrion.module.event.Selection;
import io.hydrion.module.event.service.EventReplies;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/**
 * Tests that a cluster-wide event subscriber misses no event, and which events it may receive
 * twice.
 */
class ClusterFeedTest {
  private final Map<String, TestStore> nodes = new HashMap<>();

  /**
   * Maps each event stream to the node that owns it. Stream names are single letters, and each has
   * its own slot.
   */
  private final Map<String, String> owners = new TreeMap<>();

  private final TestStore first = join("first");
  private final TestStore second = join("second");
  private String checkpoint = "0";

  ClusterFeedTest() throws IOException {
    List.of("a", "b", "c").forEach(stream -> owners.put(stream, "first"));
  }

  private TestStore join(String name) throws IOException {
    TestStore node = TestStore.open();
    nodes.put(name, node);
    new StoreReplication(node.store).join(new Peers(name));
    return node;
  }

  private void move(String stream, String to) throws IOException {
    nodes.get(owners.get(stream)).moveTo(nodes.get(to), stream);
    owners.put(stream, to);
  }

  /** Subscribes from the checkpoint, and returns the ids of all events so far. */
  private List<String> resume() {
    TestStore.Listener listener = new TestStore.Listener(Long.MAX_VALUE);
    second.store.subscribe(Selection.cluster(checkpoint)).subscribe(listener);
    listener.subscription.cancel();
    assertThat(listener.error).isNull();
    checkpoint = listener.events.getLast().substring("checkpoint ".length());
    return listener.events.stream()
        .filter(text -> !text.startsWith("checkpoint"))
        .map(text -> text.substring(text.lastIndexOf(' ') + 1))
        .toList();
  }

  @Test
  void move_repeatsOnlyTheStreamsThatHaveMoved() throws IOException {
    owners.put("c", "second");
    first.append("a", "a0");
    first.append("b", "b0");
    second.append("c", "c0");
    assertThat(resume()).containsExactlyInAnyOrder("a0", "b0", "c0");
    first.append("a", "a1");
    move("a", "second");
    second.append("c", "c1");
    assertThat(resume()).containsExactly("a0", "a1", "c1");
    assertThat(resume()).isEmpty();
  }

  @Test
  void movedEventAtTheSamePosition_doesNotPassForTheSameLog() throws IOException {
    first.append("a", "a0");
    first.append("b", "b0");
    resume();
    first.append("c", "c0");
    move("c", "second");
    move("b", "second");
    assertThat(resume()).containsExactly("c0", "b0");
  }

  @Test
  void failover_repeatsNothing_unlessItLosesWhatWasRead() throws IOException {
    for (int i = 0; i < 100; i++) {
      first.append("a", "a" + i);
    }
    assertThat(resume()).hasSize(100);
    first.append("a", "a100");
    first.replicateTo(second);
    owners.replaceAll((stream, node) -> "second");
    assertThat(resume()).containsExactly("a100");

    second.append("a", "lost");
    assertThat(resume()).containsExactly("lost");
    owners.replaceAll((stream, node) -> "first");
    first.append("a", "instead");
    assertThat(resume()).hasSize(15).startsWith("a87").endsWith("a100", "instead");
  }

  @Test
  void scavenging_keepsACheckpointValid() throws IOException {
    first.append("a", "a0");
    first.append("b", "b0");
    resume();
    first.done(first.store.delete("b", -1));
    first.done(first.store.purge());
    first.replicateTo(second);
    owners.replaceAll((stream, node) -> "second");
    assertThat(resume()).containsExactly("deleted");
  }

  @Test
  void nodeThatDoesNotAnswer_holdsUpOnlyItsOwnStreams() {
    owners.put("c", "second");
    first.append("a", "a0");
    second.append("c", "c0");
    nodes.remove("first");
    assertThat(resume()).containsExactly("c0");
    nodes.put("first", first);
    assertThat(resume()).containsExactly("a0");
  }

  @Test
  void read_fromANodeThatDoesNotAnswer_canBeTriedAgain() {
    nodes.remove("first");
    for (Selection which : List.of(Selection.stream("a", 0), Selection.all(0))) {
      assertThat(EventReplies.error(catchThrowable(() -> second.read(which))))
          .startsWith("TRYAGAIN");
    }
  }

  @Test
  void append_toANodeThatDoesNotAnswer_isInDoubt() {
    nodes.remove("first");
    var append = second.store.append("a", TestStore.event("a0", "data"), EventStore.ANY_VERSION);
    second.done(CompletableFuture.completedFuture(null));
    assertThat(EventReplies.error(catchThrowable(append::join))).startsWith("INDOUBT");
  }

  @Test
  void changedCheckpoint_isRefusedOrRead() {
    first.append("a", "a0");
    resume();
    for (int length = 0; length < checkpoint.length(); length++) {
      for (String end : List.of("", "_", "!", "_" + checkpoint.substring(length + 1))) {
        String text = checkpoint.substring(0, length) + end;
        assertThat(catchThrowable(() -> Checkpoint.parse(text)))
            .satisfiesAnyOf(
                thrown -> assertThat(thrown).isNull(),
                thrown -> assertThat(thrown).hasMessage("not a checkpoint of a cluster"));
      }
    }
  }

  private final class Peers implements StorePeers {
    private final String name;

    Peers(String name) {
      this.name = name;
    }

    @Override
    public boolean owns(byte[] stream) {
      return name.equals(owners.get(Bytes.string(stream)));
    }

    @Override
    public boolean serves(byte[] stream) {
      return owns(stream);
    }

    @Override
    public long layout() {
      return owners.hashCode();
    }

    @Override
    public CompletableFuture<byte[]> askOwner(byte[] stream, byte[] question) {
      return ask(owners.get(Bytes.string(stream)), question);
    }

    @Override
    public int slot(byte[] stream) {
      return stream[0];
    }

    @Override
    public BitSet servedSlots() {
      BitSet slots = new BitSet();
      owners.forEach((stream, node) -> slots.set(stream.charAt(0), node.equals(name)));
      return slots;
    }

    @Override
    public String name() {
      return name;
    }

    @Override
    public List<String> owners() {
      return owners.values().stream().distinct().toList();
    }

    @Override
    public List<CompletableFuture<byte[]>> askAll(byte[] question) {
      return owners().stream().map(node -> ask(node, question)).toList();
    }

    @Override
    public CompletableFuture<byte[]> ask(String store, byte[] question) {
      try {
        if (!nodes.containsKey(store)) {
          throw new IOException("no answer");
        }
        return CompletableFuture.completedFuture(
            new StoreReplication(nodes.get(store).store).answer(question, ReadMemory.UNLIMITED));
      } catch (IOException e) {
        return CompletableFuture.failedFuture(e);
      }
    }
  }
}
