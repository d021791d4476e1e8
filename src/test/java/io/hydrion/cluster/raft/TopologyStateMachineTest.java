package io.hydrion.cluster.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.util.io.FileDisk;
import java.nio.file.Path;
import java.util.UUID;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;

/** Tests how a voter handles Raft log entries that it cannot parse. */
class TopologyStateMachineTest {
  private final TopologyStateMachine machine =
      new TopologyStateMachine(
          new RaftEncryption(null),
          new TermGuard(new FileDisk(), Path.of(""), new UUID(0, 0)),
          topology -> {});

  private void apply(long index, String json) {
    LogEntryProto entry =
        LogEntryProto.newBuilder()
            .setTerm(1)
            .setIndex(index)
            .setStateMachineLogEntry(
                StateMachineLogEntryProto.newBuilder().setLogData(ByteString.copyFromUtf8(json)))
            .build();
    machine
        .applyTransaction(
            TransactionContext.newBuilder()
                .setServerRole(RaftPeerRole.FOLLOWER)
                .setStateMachine(machine)
                .setLogEntry(entry)
                .build())
        .join();
  }

  @Test
  void malformedChange_isSkipped_butNotOneOfANewerBuild() {
    apply(1, "{\"change\":\"forget\"}");
    assertThatThrownBy(() -> apply(2, "{\"change\":\"split\"}"))
        .hasMessageContaining("newer build");
    assertThat(machine.getLastAppliedTermIndex().getIndex()).isOne();
  }
}
