package io.hydrion.cluster.raft;

import static io.hydrion.simulation.SimulatedProcess.current;
import static java.util.Objects.requireNonNull;

import io.hydrion.simulation.Host;
import io.hydrion.simulation.Replaces;
import io.hydrion.simulation.SimulatedProcess;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.storage.RaftStorage.StartupOption;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.statemachine.TransactionContext;
import org.jspecify.annotations.Nullable;

/**
 * Stands in for the Ratis server of a {@link Voter}, and models Raft's guarantees rather than its
 * protocol. A term has one leader, which a majority has elected. All voters share one log, to which
 * only the newest leader appends, once a majority has the entry. Heartbeats and entries cross the
 * simulated network; an election takes no time. A voter never forgets its term, even on a stale
 * disk.
 */
public final class SimulatedRaft {
  private static final Map<UUID, Group> GROUPS = new HashMap<>();

  private static final class Group {
    final List<Entry> log = new ArrayList<>();
    final Map<String, SimulatedRaft> latest = new HashMap<>();
    Set<String> voters = Set.of();
    long term;

    void commit(Entry entry) {
      log.add(entry);
      voters = entry.voters == null ? voters : entry.voters;
    }
  }

  /** A Raft log entry, which holds either a state machine command or a new set of voters. */
  private static final class Entry {
    final Message command;
    final @Nullable Set<String> voters;
    final Set<String> holders = new HashSet<>();
    final CompletableFuture<Message> result = new CompletableFuture<>();

    Entry(Message command, @Nullable Set<String> voters) {
      this.command = command;
      this.voters = voters;
    }
  }

  private final SimulatedProcess process = current();
  private final Executor loop = process.newLoop();
  private final String id;
  private final Group group;
  private final StateMachine machine;
  private final RaftTransport.Link link;
  private final FollowerAcks acknowledgements;
  private final long timeoutNanos;
  private final long timeoutNanosMax;
  private final Map<Host, Host.Pipe> pipes = new HashMap<>();
  private final Deque<Entry> proposed = new ArrayDeque<>();
  private Set<String> voters = Set.of();
  private long votersIndex = -1;
  private int applied;
  private long term;
  private @Nullable String leader;
  private long heardNanos;
  private boolean isClosed;

  /**
   * The latest Raft log entry received from a leader, and its index. This voter commits the entry
   * if it becomes the leader.
   */
  private @Nullable Entry accepted;

  private int acceptedIndex;

  private SimulatedRaft(RaftServer.Builder builder) throws IOException {
    id = field(builder, "serverId", RaftPeerId.class).toString();
    RaftGroup members = field(builder, "group", RaftGroup.class);
    RaftProperties properties = field(builder, "properties", RaftProperties.class);
    machine =
        field(builder, "stateMachineRegistry", StateMachine.Registry.class)
            .apply(members.getGroupId());
    link =
        field(builder, "parameters", Parameters.class)
            .getNonNull("hydrion.link", RaftTransport.Link.class);
    acknowledgements = link.acknowledgements();
    timeoutNanos = RaftServerConfigKeys.Rpc.timeoutMin(properties).toLong(TimeUnit.NANOSECONDS);
    timeoutNanosMax = RaftServerConfigKeys.Rpc.timeoutMax(properties).toLong(TimeUnit.NANOSECONDS);
    UUID cluster = members.getGroupId().getUuid();
    if (!members.getPeers().isEmpty()) {
      GROUPS
          .computeIfAbsent(cluster, any -> new Group())
          .commit(new Entry(Message.EMPTY, Set.of(id)));
    }
    group = requireNonNull(GROUPS.get(cluster));
    SimulatedRaft before = group.latest.put(id, this);
    if (before != null && field(builder, "option", StartupOption.class) == StartupOption.RECOVER) {
      term = before.term;
      loop.execute(() -> apply(before.applied));
    }
    process
        .host()
        .disk()
        .put(RaftServerConfigKeys.storageDir(properties).getFirst().toPath(), new byte[0]);

    loop.execute(this::tick);
  }

  private static <T> T field(RaftServer.Builder builder, String name, Class<T> type) {
    try {
      Field field = RaftServer.Builder.class.getDeclaredField(name);
      field.setAccessible(true);
      return type.cast(field.get(builder));
    } catch (ReflectiveOperationException e) {
      throw new LinkageError(name, e);
    }
  }

  /** Discards the Raft logs of the previous simulation run. */
  public static void reset() {
    GROUPS.clear();
  }

  // ---- replacements for the methods that Voter calls

  @Replaces(RaftServer.Builder.class)
  public static RaftServer build(RaftServer.Builder builder) throws IOException {
    return proxy(RaftServer.class, new SimulatedRaft(builder)::answer);
  }

  @Replaces(Voter.class)
  public static boolean isIn(Path directory, UUID cluster) {
    return current().host().disk().exists(directory.resolve(cluster.toString()));
  }

  @Replaces(Voter.class)
  public static void delete(Path directory, UUID cluster) throws IOException {
    current().host().disk().delete(directory.resolve(cluster.toString()));
  }

  @Replaces(TermGuard.class)
  public static void repair(TermGuard terms) {}

  @Replaces(TermGuard.class)
  public static void syncStorage(TermGuard terms) {}

  @Replaces(TermGuard.class)
  public static void mark(TermGuard terms, long term) {}

  @Replaces(Voter.class)
  public static void requireSpace(Path directory) {}

  @Replaces(Voter.class)
  public static boolean hasSavedTerm(Voter voter) {
    return true;
  }

  private static <T> T proxy(
      Class<T> type, BiFunction<String, Object[], @Nullable Object> methods) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (self, method, arguments) -> methods.apply(method.getName(), arguments)));
  }

  private @Nullable Object answer(String method, Object[] arguments) {
    return switch (method) {
      case "start" -> null;
      case "getDivision" -> proxy(RaftServer.Division.class, this::answer);
      case "getInfo" -> proxy(DivisionInfo.class, this::answer);
      case "getRaftConf" -> proxy(RaftConfiguration.class, this::answer);
      case "isAlive" -> !isClosed;
      case "isLeader", "isLeaderReady" -> leads();
      case "getLeaderId" -> leader == null ? null : RaftPeerId.valueOf(leader);
      case "getCurrentTerm" -> term;
      case "getAllPeers", "getCurrentPeers" ->
          voters.stream().map(each -> RaftPeer.newBuilder().setId(each).build()).toList();
      case "getPreviousPeers" -> List.of();
      case "getLogEntryIndex" -> votersIndex;

      case "submitClientRequestAsync", "setConfigurationAsync", "transferLeadershipAsync" ->
          request((RaftClientRequest) arguments[0]);
      case "close" -> {
        isClosed = true;
        yield inLoop(() -> follow(term, null));
      }
      default -> throw new UnsupportedOperationException("The model of Raft lacks " + method);
    };
  }

  private CompletableFuture<Void> inLoop(Runnable task) {
    return CompletableFuture.runAsync(task, loop);
  }

  private CompletableFuture<RaftClientReply> request(RaftClientRequest request) {
    return CompletableFuture.completedFuture(request)
        .thenComposeAsync(this::perform, loop)
        .thenApply(
            message ->
                RaftClientReply.newBuilder()
                    .setRequest(request)
                    .setSuccess()
                    .setMessage(message)
                    .build());
  }

  private CompletableFuture<Message> perform(RaftClientRequest request) {
    if (!leads()) {
      return CompletableFuture.failedFuture(new IOException("not the leader"));
    } else if (request instanceof TransferLeadershipRequest transfer) {
      SimulatedRaft next = group.latest.get(transfer.getNewLeader().toString());
      if (next == null || !reaches(next)) {
        return CompletableFuture.failedFuture(new IOException("the next leader does not answer"));
      }
      return next.inLoop(() -> next.campaign(voter -> true))
          .thenApplyAsync(done -> Message.EMPTY, loop);
    }
    Entry entry;
    if (request instanceof SetConfigurationRequest change) {
      Set<String> next = new TreeSet<>();
      change.getPeersInNewConf().forEach(peer -> next.add(peer.getId().toString()));
      entry = new Entry(Message.EMPTY, next);
    } else {
      entry = new Entry(request.getMessage(), null);
    }
    proposed.add(entry);
    broadcast();
    return entry.result;
  }

  // ---- the Raft model, which runs on the event loop

  private boolean leads() {
    return id.equals(leader) && !isClosed;
  }

  private boolean reaches(SimulatedRaft other) {
    return !other.isClosed
        && other.process.isRunning()
        && process.host().reaches(other.process.host());
  }

  private static boolean isMajority(Set<String> of, Predicate<String> agrees) {
    return of.stream().filter(agrees).count() > of.size() / 2;
  }

  /**
   * Returns whether this voter's disk is frozen. It then answers heartbeats, but cannot persist
   * entries or terms.
   */
  private boolean isFrozen() {
    return process.host().isDiskFrozen();
  }

  private boolean hasLeader() {
    return leads() || (leader != null && process.nanos() - heardNanos < timeoutNanos);
  }

  private void tick() {
    if (isClosed) {
      return;
    }
    long now = process.nanos();
    long silence = now - heardNanos;
    if (leads()) {
      broadcast();
      if (Math.min(silence, acknowledgements.ageNanos(id, term, voters, now)) > timeoutNanosMax) {
        follow(term, null);
      }
    } else if (silence > process.random().nextLong(timeoutNanos, timeoutNanosMax)) {
      leader = null;
      campaign(voter -> !voter.hasLeader());
    }
    process.schedule(timeoutNanos / 2, loop, this::tick);
  }

  private void campaign(Predicate<SimulatedRaft> isWilling) {
    Predicate<String> votes =
        each -> {
          SimulatedRaft voter = group.latest.get(each);
          return voter != null && reaches(voter) && !voter.isFrozen() && isWilling.test(voter);
        };
    if (link.mayLead().getAsBoolean()
        && group.voters.contains(id)
        && votes.test(id)
        && isMajority(group.voters, votes)) {
      long next = ++group.term;
      group.voters.stream().filter(votes).map(group.latest::get).forEach(voter -> voter.vote(next));
      if (accepted != null && acceptedIndex == group.log.size()) {
        group.commit(accepted);
      }
      apply(group.log.size());
      leader = term == next ? id : leader;
      broadcast();
    }
  }

  /** Votes in the given Raft term. Runs on the candidate's thread. */
  private void vote(long next) {
    term = next;
    leader = null;
    heardNanos = process.nanos();
    loop.execute(this::failProposed);
  }

  private void follow(long newTerm, @Nullable String newLeader) {
    term = newTerm;
    leader = newLeader;
    heardNanos = process.nanos();
    failProposed();
  }

  private void failProposed() {
    while (!proposed.isEmpty()) {
      proposed.remove().result.completeExceptionally(new IOException("no longer the leader"));
    }
  }

  private void send(SimulatedRaft to, Runnable task) {
    pipes
        .computeIfAbsent(to.process.host(), process.host()::pipeTo)
        .send(() -> to.loop.execute(task));
  }

  /**
   * Returns a fake {@code LogAppender}, the Ratis object that sends the leader's messages to one
   * voter.
   */
  private LogAppender senderTo(String voter) {
    return proxy(
        LogAppender.class,
        (method, arguments) ->
            switch (method) {
              case "getFollowerId" -> RaftPeerId.valueOf(voter);
              case "hasAppendEntries" -> !proposed.isEmpty();
              case "triggerHeartbeat" -> inLoop(() -> broadcast(voter::equals));
              default -> answer(method, arguments);
            });
  }

  private void broadcast() {
    broadcast(voter -> true);
  }

  private void broadcast(Predicate<String> to) {
    if (!leads() || !link.mayLead().getAsBoolean()) {
      return;
    }
    Entry entry = proposed.peek();
    long sentTerm = term;
    long sentNanos = process.nanos();
    int committed = applied;
    Set<String> all = new TreeSet<>(voters);
    all.addAll(entry == null || entry.voters == null ? Set.of() : entry.voters);
    all.removeIf(to.negate());
    for (String each : all) {
      SimulatedRaft voter = group.latest.get(each);
      if (voter == this) {
        loop.execute(() -> acknowledged(id, sentTerm, entry));
      } else if (voter != null) {
        send(
            voter,
            () -> {
              if (!voter.isClosed
                  && !(voter.isFrozen() && (entry != null || voter.term < sentTerm))) {
                long theirs = voter.append(id, sentTerm, committed, entry);
                voter.send(this, () -> replied(each, sentTerm, theirs, sentNanos, entry));
              }
            });
      }
    }
  }

  private long append(String from, long itsTerm, int committed, @Nullable Entry entry) {
    if (itsTerm >= term) {
      follow(itsTerm, from);
      accepted = entry;
      acceptedIndex = committed;
      apply(committed);
    }
    return term;
  }

  private void replied(
      String voter, long sentTerm, long itsTerm, long sentNanos, @Nullable Entry entry) {
    if (itsTerm > term) {
      follow(itsTerm, null);
    } else if (itsTerm == sentTerm) {
      acknowledgements.add(voter, sentTerm, sentNanos);
      acknowledged(voter, sentTerm, entry);
    }
  }

  private void acknowledged(String voter, long sentTerm, @Nullable Entry entry) {
    if (entry == null || entry != proposed.peek() || sentTerm != group.term || isFrozen()) {
      return;
    }
    entry.holders.add(voter);
    if (isMajority(voters, entry.holders::contains)
        && (entry.voters == null || isMajority(entry.voters, entry.holders::contains))) {
      group.commit(proposed.remove());
      entry.result.complete(apply(group.log.size()));
      broadcast();
    }
  }

  /**
   * Applies the Raft log until {@code count} entries have been applied, and returns the reply to
   * the last one.
   */
  private Message apply(int count) {
    Message reply = Message.EMPTY;
    for (; applied < count; applied++) {
      Entry entry = group.log.get(applied);
      if (entry.voters != null) {
        voters = entry.voters;
        votersIndex = applied;
        voters.stream()
            .filter(each -> !each.equals(id))
            .map(this::senderTo)
            .forEach(acknowledgements::addSender);
      } else {
        LogEntryProto logged =
            LogEntryProto.newBuilder()
                .setIndex(applied)
                .setStateMachineLogEntry(
                    StateMachineLogEntryProto.newBuilder().setLogData(entry.command.getContent()))
                .build();
        reply =
            machine
                .applyTransaction(proxy(TransactionContext.class, (name, none) -> logged))
                .join();
      }
    }
    return reply;
  }
}
