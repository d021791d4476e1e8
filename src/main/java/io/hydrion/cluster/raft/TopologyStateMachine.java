package io.hydrion.cluster.raft;

import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.topology.ChangeRefusedException;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.util.io.AtomicFile;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.apache.ratis.io.MD5Hash;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.MD5FileUtil;
import org.jspecify.annotations.Nullable;

/**
 * Applies the changes in the Raft log to the topology, in order. The reply to a change is empty, or
 * the reason for refusing it.
 */
final class TopologyStateMachine extends BaseStateMachine {
  private final SimpleStateMachineStorage storage = new SimpleStateMachineStorage();
  private final RaftEncryption encryption;
  private final TermGuard terms;
  private final Consumer<Topology> listener;
  private volatile Topology topology = Topology.EMPTY;
  private volatile @Nullable Throwable diskError;

  TopologyStateMachine(RaftEncryption encryption, TermGuard terms, Consumer<Topology> listener) {
    this.terms = terms;
    this.encryption = encryption;
    this.listener = listener;
  }

  Topology topology() {
    return topology;
  }

  /** The error that stopped the writing of the Raft log or the loading of a snapshot, or null. */
  @Nullable Throwable diskError() {
    return diskError;
  }

  @Override
  public void notifyLogFailed(Throwable cause, @Nullable LogEntryProto entry) {
    diskError = cause;
  }

  /**
   * Records the term on each leader change, because a sole voter is elected without sending any
   * message.
   */
  @Override
  public void notifyLeaderChanged(RaftGroupMemberId self, @Nullable RaftPeerId leader) {
    try {
      terms.mark(getServer().join().getDivision(self.getGroupId()).getInfo().getCurrentTerm());
    } catch (IOException e) {
      diskError = e;
    }
  }

  /** Ratis calls this before it syncs its log, whose segment may be new. */
  @Override
  public CompletableFuture<Void> flush(long index) {
    try {
      terms.syncLog();
      return CompletableFuture.completedFuture(null);
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  Message message(TopologyChange change) throws IOException {
    return Message.valueOf(ByteString.copyFrom(encryption.encrypt(ClusterJson.write(change))));
  }

  @Override
  public void initialize(RaftServer server, RaftGroupId group, RaftStorage files)
      throws IOException {
    super.initialize(server, group, files);
    storage.init(files);
    getLifeCycle().startAndTransition(() -> load(storage.getLatestSnapshot()), IOException.class);
  }

  @Override
  public void pause() {
    getLifeCycle().transition(LifeCycle.State.PAUSING);
    getLifeCycle().transition(LifeCycle.State.PAUSED);
  }

  @Override
  public void reinitialize() throws IOException {
    try {
      getLifeCycle()
          .startAndTransition(() -> load(storage.loadLatestSnapshot()), IOException.class);
    } catch (IOException e) {
      diskError = e;
      throw e;
    }
  }

  private void load(@Nullable SingleFileSnapshotInfo snapshot) throws IOException {
    if (snapshot != null) {
      Path file = snapshot.getFile().getPath();
      MD5Hash sum = snapshot.getFile().getFileDigest(); // Ratis saves it, but does not check it
      if (sum != null && !sum.equals(MD5FileUtil.computeMd5ForFile(file.toFile()))) {
        throw new IOException(file + " is damaged");
      }
      byte[] json = encryption.decrypt(Files.readAllBytes(file));
      set(ClusterJson.read(json, Topology.class));
      setLastAppliedTermIndex(snapshot.getTermIndex());
    }
  }

  private void set(Topology next) {
    listener.accept(next); // throws, stopping this voter, if the cluster version is too new
    topology = next;
  }

  @Override
  public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
    LogEntryProto entry = transaction.getLogEntry();
    byte[] json;
    try {
      json = encryption.decrypt(entry.getStateMachineLogEntry().getLogData().toByteArray());
    } catch (IOException e) {
      // Stop this voter rather than skip a change that others apply.
      throw new UncheckedIOException(e);
    }
    String refusal = "";
    try {
      if (json.length > 0) {
        set(topology.with(ClusterJson.read(json, TopologyChange.class)));
      }
    } catch (ChangeRefusedException e) {
      refusal = String.valueOf(e.getMessage());
    } catch (IOException e) {
      // Newer builds apply this change, so it must not be skipped.
      if (ClusterJson.isUnknownChange(e)) {
        throw new UncheckedIOException("The Raft log has an entry from a newer build", e);
      }
      refusal = "ERR " + e.getMessage(); // every voter refuses a malformed change in the same way
    }
    updateLastAppliedTermIndex(entry.getTerm(), entry.getIndex());
    return CompletableFuture.completedFuture(Message.valueOf(refusal));
  }

  @Override
  public long takeSnapshot() throws IOException {
    TermIndex last = getLastAppliedTermIndex();
    File file = storage.getSnapshotFile(last.getTerm(), last.getIndex());
    AtomicFile.write(file.toPath(), encryption.encrypt(ClusterJson.write(topology)));
    MD5Hash sum = MD5FileUtil.computeAndSaveMd5ForFile(file);
    storage.updateLatestSnapshot(
        new SingleFileSnapshotInfo(new FileInfo(file.toPath(), sum), last));
    return last.getIndex();
  }

  @Override
  public SimpleStateMachineStorage getStateMachineStorage() {
    return storage;
  }
}
