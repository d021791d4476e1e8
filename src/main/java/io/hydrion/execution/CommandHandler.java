package io.hydrion.execution;

import io.hydrion.protocol.RespWriter;

/**
 * The implementation of a command. It runs with the locks of its keys' shards held. A handler need
 * not deal with logging, notifications, replication or flushing: the engine derives them from what
 * changed.
 */
@FunctionalInterface
public interface CommandHandler {
  void handle(Request request, RespWriter out);
}
