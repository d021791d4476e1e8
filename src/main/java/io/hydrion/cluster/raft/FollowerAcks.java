package io.hydrion.cluster.raft;

import java.util.Collection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.ratis.server.leader.LogAppender;

/**
 * Tracks when each Raft voter last acknowledged this leader, which is the basis for granting
 * leases. Thread-safe.
 *
 * <p>Ratis's linearizable reads cannot take its place: once a majority has acknowledged a commit
 * index, further reads at that index succeed without asking anybody.
 */
final class FollowerAcks {
  static final long NEVER = Long.MAX_VALUE;

  private record Acknowledgement(long term, long sentNanos) {}

  private final Map<String, Acknowledgement> latest = new ConcurrentHashMap<>();

  private final Map<String, LogAppender> senders = new ConcurrentHashMap<>();

  /** Registers the Ratis log appender that sends the leader's messages to a voter. */
  void addSender(LogAppender sender) {
    senders.put(sender.getFollowerId().toString(), sender);
  }

  /**
   * Asks for a new acknowledgement from each voter whose last one is older than {@code
   * ageNanosMax}. A voter with pending log entries acknowledges those instead. Ratis sends one
   * message at a time and prefers a requested heartbeat, so on a slow network heartbeats would
   * starve log replication.
   */
  void request(long term, long ageNanosMax, long nowNanos) {
    senders.forEach(
        (voter, sender) -> {
          if (ageNanos(voter, term, nowNanos) > ageNanosMax && !sender.hasAppendEntries()) {
            sender.triggerHeartbeat();
          }
        });
  }

  /** Forgets a former voter. */
  void remove(String voter) {
    senders.remove(voter);
    latest.remove(voter);
  }

  /**
   * Records that a voter acknowledged, in the given Raft term, a message sent at {@code sentNanos}.
   */
  void add(String voter, long term, long sentNanos) {
    latest.put(voter, new Acknowledgement(term, sentNanos));
  }

  /** How many ns ago a majority was known to follow the leader of a term, or {@link #NEVER}. */
  long ageNanos(String leader, long term, Collection<String> voters, long nowNanos) {
    return voters.stream()
        .mapToLong(voter -> voter.equals(leader) ? 0 : ageNanos(voter, term, nowNanos))
        .sorted()
        .skip(voters.size() / 2)
        .findFirst()
        .orElse(NEVER);
  }

  private long ageNanos(String voter, long term, long nowNanos) {
    Acknowledgement last = latest.get(voter);
    return last == null || last.term != term ? NEVER : Math.max(0, nowNanos - last.sentNanos);
  }
}
