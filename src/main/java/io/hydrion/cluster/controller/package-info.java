/**
 * The cluster's decision logic, without threads, clocks or sockets. {@link
 * io.hydrion.cluster.controller.Controller} is the leader's part: who has failed, who takes over,
 * who may serve. {@link io.hydrion.cluster.controller.Lease} is the part of each node. Callers
 * ensure that only one thread at a time uses an object.
 */
@NullMarked
package io.hydrion.cluster.controller;

import org.jspecify.annotations.NullMarked;
