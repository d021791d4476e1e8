package io.hydrion.cluster.raft;

import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.topology.Futures;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetSocketAddress;
import java.util.Arrays;
import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.jspecify.annotations.Nullable;

/** Carries Ratis's messages over the {@link ClusterBus}. Peers are addressed by node ID. */
final class RaftTransport implements RaftServerRpc {
  private static final int THREADS_MAX = 32;

  /**
   * The dependencies of the Raft transport.
   *
   * @param addressOf the bus address of a node; null while it is unknown
   * @param mayLead whether the node may send requests, without which it neither leads nor stands
   *     for election
   */
  record Link(
      ClusterBus bus,
      Function<String, @Nullable String> addressOf,
      long timeoutMillis,
      Clock clock,
      FollowerAcks acknowledgements,
      RaftEncryption encryption,
      TermGuard terms,
      BooleanSupplier mayLead) {
    private static final String KEY = "hydrion.link";

    Parameters parameters() {
      Parameters parameters = new Parameters();
      parameters.put(KEY, this, Link.class);
      return parameters;
    }
  }

  /** The factory through which Ratis finds this transport; Ratis instantiates it by class name. */
  public static final class Type implements RpcType, ServerFactory {
    private final @Nullable Link link;

    public Type() {
      this(null);
    }

    private Type(@Nullable Link link) {
      this.link = link;
    }

    @Override
    public String name() {
      return Type.class.getName();
    }

    @Override
    public Type newFactory(Parameters parameters) {
      return new Type(parameters.getNonNull(Link.KEY, Link.class));
    }

    @Override
    public RpcType getRpcType() {
      return this;
    }

    @Override
    public LogAppender newLogAppender(
        RaftServer.Division server, LeaderState state, FollowerInfo follower) {
      LogAppender sender = ServerFactory.super.newLogAppender(server, state, follower);
      requireNonNull(link).acknowledgements.addSender(sender);
      return sender;
    }

    @Override
    public RaftServerRpc newRaftServerRpc(RaftServer server) {
      return new RaftTransport(requireNonNull(link), server, this);
    }
  }

  private enum Operation {
    VOTE(1),
    APPEND(2),
    SNAPSHOT(3),
    ELECT(4);

    private final byte id;

    Operation(int id) {
      this.id = (byte) id;
    }
  }

  @FunctionalInterface
  private interface Parser<T> {
    T parse(byte[] bytes) throws InvalidProtocolBufferException;
  }

  private final Link link;
  private final RaftServer server;
  private final Type type;

  /** Runs tasks that may block on disk I/O. */
  private final ExecutorService threads;

  private RaftTransport(Link link, RaftServer server, Type type) {
    this.link = link;
    this.server = server;
    this.type = type;
    threads =
        new ThreadPoolExecutor(
            0,
            THREADS_MAX,
            10,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            Thread.ofPlatform().daemon().name("hydrion-raft").factory());
  }

  @Override
  public void start() {
    link.bus.serve(
        Kind.RAFT,
        question ->
            Futures.call(
                threads,
                () -> {
                  MessageLite reply = answer(question);
                  link.terms.mark(term());
                  return reply.toByteArray();
                }));
  }

  private long term() throws IOException {
    long term = 0;
    for (RaftGroupId group : server.getGroupIds()) {
      term = server.getDivision(group).getInfo().getCurrentTerm();
    }
    return term;
  }

  private MessageLite answer(byte[] question) throws IOException {
    byte operation = question.length == 0 ? 0 : question[0];
    byte[] body = Arrays.copyOfRange(question, Math.min(1, question.length), question.length);
    if (operation == Operation.VOTE.id) {
      MessageLite reply = server.requestVote(RequestVoteRequestProto.parseFrom(body));
      link.terms.syncLog();
      return reply;
    } else if (operation == Operation.APPEND.id) {
      return append(AppendEntriesRequestProto.parseFrom(body));
    } else if (operation == Operation.SNAPSHOT.id) {
      MessageLite reply =
          server.installSnapshot(
              link.encryption.encrypt(InstallSnapshotRequestProto.parseFrom(body)));
      link.terms.syncSnapshots();
      return reply;
    } else if (operation == Operation.ELECT.id) {
      return server.startLeaderElection(StartLeaderElectionRequestProto.parseFrom(body));
    }
    throw new IOException("unknown operation " + operation);
  }

  /**
   * Ratis confirms entries even if this voter has voted in a later term while it wrote them, for a
   * candidate that may lack them (RATIS-2644). The leader must not count that reply.
   */
  private MessageLite append(AppendEntriesRequestProto request) throws IOException {
    AppendEntriesReplyProto reply = server.appendEntries(link.encryption.encrypt(request));
    if (reply.getTerm() < term()) {
      throw new IOException("the term has changed");
    }
    return reply;
  }

  private <T> T ask(Operation operation, RaftRpcRequestProto to, MessageLite request, Parser<T> as)
      throws IOException {
    String peer = to.getReplyId().toStringUtf8();
    String address = link.addressOf.apply(peer);
    if (address == null) {
      throw new IOException("nobody knows where node " + peer + " is");
    } else if (!link.mayLead.getAsBoolean()) {
      throw new IOException("this node is stalled");
    }
    link.terms.mark(term());
    byte[] body = request.toByteArray();
    byte[] message = new byte[1 + body.length];
    message[0] = operation.id;
    System.arraycopy(body, 0, message, 1, body.length);
    try {
      return as.parse(link.bus.ask(address, Kind.RAFT, message, link.timeoutMillis).get());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while asking " + peer);
    } catch (ExecutionException e) {
      throw new IOException("no answer from " + peer + ": " + e.getCause(), e);
    }
  }

  @Override
  public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
    link.terms.syncLog(); // a candidate has voted for itself
    return ask(
        Operation.VOTE, request.getServerRequest(), request, RequestVoteReplyProto::parseFrom);
  }

  @Override
  public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request)
      throws IOException {
    long sentNanos = link.clock.nanos();
    RaftRpcRequestProto to = request.getServerRequest();
    AppendEntriesReplyProto reply =
        ask(
            Operation.APPEND,
            to,
            link.encryption.decrypt(request),
            AppendEntriesReplyProto::parseFrom);
    if (!reply.getServerReply().getReplyId().equals(to.getReplyId())) {
      throw new IOException("another node has the address of " + to.getReplyId().toStringUtf8());
    }
    if (reply.getTerm() == request.getLeaderTerm()) {
      link.acknowledgements.add(to.getReplyId().toStringUtf8(), reply.getTerm(), sentNanos);
    }
    return reply;
  }

  @Override
  public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request)
      throws IOException {
    return ask(
        Operation.SNAPSHOT,
        request.getServerRequest(),
        link.encryption.decrypt(request),
        InstallSnapshotReplyProto::parseFrom);
  }

  @Override
  public StartLeaderElectionReplyProto startLeaderElection(StartLeaderElectionRequestProto request)
      throws IOException {
    return ask(
        Operation.ELECT,
        request.getServerRequest(),
        request,
        StartLeaderElectionReplyProto::parseFrom);
  }

  @Override
  public void addRaftPeers(Collection<RaftPeer> peers) {} // peers are looked up by node ID

  @Override
  public void handleException(RaftPeerId peer, Exception e, boolean reconnect) {}

  @Override
  public void notifyNotLeader(RaftGroupId group) {}

  @Override
  public InetSocketAddress getInetSocketAddress() {
    return InetSocketAddress.createUnresolved("node", link.bus.port());
  }

  @Override
  public RpcType getRpcType() {
    return type;
  }

  @Override
  public void close() {
    link.bus.serve(
        Kind.RAFT, question -> CompletableFuture.failedFuture(new IOException("no voter")));
    threads.shutdown();
  }
}
