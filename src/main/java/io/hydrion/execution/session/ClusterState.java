package io.hydrion.execution.session;

import io.hydrion.security.acl.NodeLogin;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A client's cluster options, and the state of its commands forwarded to other nodes. Part of a
 * {@link Session}.
 */
public final class ClusterState {
  /** For {@link #onlySlot}: the client's commands may use any slot. */
  public static final int ANY_SLOT = -1;

  /**
   * The value of {@link #onlySlot} for a script that will be restricted to the first slot that it
   * accesses.
   */
  public static final int NEXT_SLOT = -2;

  /** Which replicas must have a write before it is acknowledged to the client (CLIENT ACKS). */
  public enum Acks {
    /** Uses the cluster-acks setting. */
    DEFAULT,
    ASYNC,
    IN_SYNC
  }

  /** A client's forwarded commands and watches on other cluster nodes. */
  public interface Forwarding {
    /** Removes the client's watches on other nodes. */
    void unwatch();

    /** Runs CLIENT UNBLOCK on the node where the client is blocked. Completes with the reply. */
    CompletableFuture<byte[]> unblock(boolean withError);

    /**
     * Has a command that is blocked on another node checked again, if the client's ACL permissions
     * have changed.
     */
    void checkPermissions();

    /**
     * Returns the memory held by the client's unanswered forwarded commands and partly received
     * replies.
     */
    long heldBytes();

    /**
     * Closes the connections on which only this client waits. That cancels its queries on other
     * nodes, and they fail with INDOUBT.
     */
    void abandon();

    /** If the client has left, lets the nodes that are running its commands know. */
    void tellDeparture();

    /** Cancels the client's waits on other nodes, because the client has disconnected. */
    void close();
  }

  /** The newest topology that another node has reported, and when it did so. */
  public record Epoch(long number, long sinceNanos) {}

  private volatile boolean readsFromReplicas;

  private volatile boolean isDirect;

  private volatile boolean hearsAllNodes;

  private volatile boolean followsRedirects;

  private volatile boolean isRelayed;
  private volatile @Nullable String relayTarget;

  private volatile Acks acks = Acks.DEFAULT;

  private int onlySlot = ANY_SLOT;

  private volatile @Nullable Forwarding forwarding;

  private @Nullable Epoch peerEpoch;
  private long forwardedWriter;
  private @Nullable NodeLogin login;
  private volatile @Nullable CompletableFuture<Void> broadcast;

  /** Whether the client has said that it follows redirections (CLIENT CAPA). */
  public boolean followsRedirects() {
    return followsRedirects;
  }

  public void setFollowsRedirects() {
    followsRedirects = true;
  }

  /** Whether the client reads from replicas of a cluster (READONLY). */
  public boolean readsFromReplicas() {
    return readsFromReplicas;
  }

  public void setReadsFromReplicas(boolean value) {
    readsFromReplicas = value;
  }

  /**
   * Whether the client is connected to a port that redirects like Redis Cluster and never forwards
   * commands.
   */
  public boolean isDirect() {
    return isDirect;
  }

  public void setDirect(boolean value) {
    isDirect = value;
  }

  /**
   * Whether the connection is relayed to another node, or waits for that, and runs no command here.
   */
  public boolean isRelayed() {
    return isRelayed;
  }

  public void setRelayed(boolean value) {
    isRelayed = value;
  }

  /** Whether the connection is relayed to a node other than the given one. */
  public boolean isRelayedToOtherThan(String node) {
    String target = relayTarget;
    return target != null && !target.equals(node);
  }

  public void setRelayTarget(String node) {
    relayTarget = node;
  }

  /** Whether the client gets the keyspace notifications of all nodes, instead of this one's. */
  public boolean hearsAllNodes() {
    return hearsAllNodes;
  }

  public void setHearsAllNodes() {
    hearsAllNodes = true;
  }

  /** Returns which replicas must have a write before it is acknowledged to this client. */
  public Acks acks() {
    return acks;
  }

  public void setAcks(Acks value) {
    acks = value;
  }

  /** The slot to which a script has bound itself. Only its own thread uses it. */
  public int onlySlot() {
    return onlySlot;
  }

  public void setOnlySlot(int value) {
    onlySlot = value;
  }

  /** Returns the state of the client's forwarded commands, or null until one has been forwarded. */
  public @Nullable Forwarding forwarding() {
    return forwarding;
  }

  public long heldBytes() {
    Forwarding current = forwarding;
    return current == null ? 0 : current.heldBytes();
  }

  public void setForwarding(Forwarding value) {
    forwarding = value;
  }

  /**
   * Returns the topology epoch last reported by the peer, or null unless the peer is a node that
   * forwards commands.
   */
  public @Nullable Epoch peerEpoch() {
    return peerEpoch;
  }

  public void setPeerEpoch(Epoch value) {
    peerEpoch = value;
  }

  /**
   * Returns the writer ID of the NOLOOP tracking client whose command another node is forwarding,
   * or 0 if there is none.
   */
  public long forwardedWriter() {
    return forwardedWriter;
  }

  public void setForwardedWriter(long value) {
    forwardedWriter = value;
  }

  /** Completes when all nodes have the client's latest message; null: it has published none. */
  public @Nullable CompletableFuture<Void> broadcast() {
    return broadcast;
  }

  public void setBroadcast(CompletableFuture<Void> value) {
    broadcast = value;
  }

  /** Stores another node's pending login until it answers the authentication challenge. */
  public void beginLogin(NodeLogin value) {
    login = value;
  }

  /** Returns and clears the pending node login, or returns null if there is none. */
  public @Nullable NodeLogin takeLogin() {
    NodeLogin taken = login;
    login = null;
    return taken;
  }
}
