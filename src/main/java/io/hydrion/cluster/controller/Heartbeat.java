package io.hydrion.cluster.controller;

import io.hydrion.cluster.topology.NodeInfo;
import java.util.Set;

/**
 * The status that a node sends to the leader several times per lease period.
 *
 * @param epoch of the newest topology that it has applied
 * @param hasLease whether it still serves its slots
 * @param offset how much of the replication stream it has, in bytes; 0: none, or unknown, as after
 *     a crash; {@link #LOADING}: it does not know yet
 * @param inSync the ids of its replicas that have all acknowledged writes
 * @param unawaited those of them for which writes do not wait, because of their priority
 * @param isLeaving whether it is about to stop, and no longer serves
 * @param isRestarted whether it has had no lease since it started, and so may have lost keys
 * @param isSuspect whether it may lack writes that it has confirmed as a replica: it has restarted
 *     since it was found in sync, is saving its keys in order to stop, or is replacing them or its
 *     files in a full sync
 * @param acceptsLoss whether its settings prefer serving with lost writes to not serving
 * @param mayHaveLostWrites whether it has started from files that may lack writes which it has
 *     acknowledged under synchronous replication, and has neither got them back nor been allowed to
 *     serve without them
 * @param hasLoadedData whether its files had anything at its start: keys, events or definitions
 * @param hasAppendLog whether it has started from an append log with data, and still has that data
 */
public record Heartbeat(
    String id,
    NodeInfo info,
    long epoch,
    boolean hasLease,
    long offset,
    Set<String> inSync,
    Set<String> unawaited,
    boolean isLeaving,
    boolean isRestarted,
    boolean hasKeys,
    boolean isSuspect,
    boolean acceptsLoss,
    boolean mayHaveLostWrites,
    boolean hasLoadedData,
    boolean hasAppendLog) {
  /** The offset of a node that is still loading its files. */
  public static final long LOADING = -1;
}
