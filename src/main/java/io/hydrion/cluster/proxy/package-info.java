/**
 * Runs the commands of cluster-unaware clients on other nodes. {@code Proxy} decides whether to
 * forward, split or hold a command, and {@code ScatterGather} merges the replies of several nodes.
 * Each client has a {@code Forwarder}, whose monitor guards that client's pending commands.
 */
@NullMarked
package io.hydrion.cluster.proxy;

import org.jspecify.annotations.NullMarked;
