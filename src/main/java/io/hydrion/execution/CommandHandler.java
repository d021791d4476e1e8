package io.hydrion.execution;

import io.hydrion.protocol.RespWriter;

/**
 * The code of a command: look up, check, change, reply. It runs with the locks of its keys' shards
 * held. Logging, notifications, replication and flushing are not its business: the engine derives
 * them from what changed.
 */
@FunctionalInterface
public interface CommandHandler {
  void handle(Request request, RespWriter out);
}
