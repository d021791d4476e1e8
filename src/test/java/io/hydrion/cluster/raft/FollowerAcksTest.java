package io.hydrion.cluster.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.leader.LogAppender;
import org.junit.jupiter.api.Test;

class FollowerAcksTest {
  private final FollowerAcks acknowledgements = new FollowerAcks();
  private final List<String> asked = new ArrayList<>();

  private void addVoter(String id, long acknowledgedNanos, boolean hasEntriesToGet) {
    acknowledgements.add(id, 1, acknowledgedNanos);
    acknowledgements.addSender(
        (LogAppender)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {LogAppender.class},
                (self, method, arguments) ->
                    switch (method.getName()) {
                      case "getFollowerId" -> RaftPeerId.valueOf(id);
                      case "hasAppendEntries" -> hasEntriesToGet;
                      case "triggerHeartbeat" -> asked.add(id);
                      default -> throw new UnsupportedOperationException(method.getName());
                    }));
  }

  /**
   * Heartbeats must not overtake Raft log entries. The case "distance" in src/test/operations/hosts
   * shows the effect on a real Raft group.
   */
  @Test
  void heartbeats_neverGoAheadOfEntries() {
    addVoter("idle", 0, false);
    addVoter("behind", 0, true);
    addVoter("recent", 950, false);

    acknowledgements.request(1, 100, 1000);

    assertThat(asked).containsExactly("idle");
  }
}
