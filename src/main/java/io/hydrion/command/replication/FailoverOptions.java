package io.hydrion.command.replication;

import io.hydrion.execution.Request;
import io.hydrion.protocol.Errors;
import io.hydrion.replication.Failover;
import io.hydrion.replication.Replica;
import io.hydrion.replication.Replication;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Addresses;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Parses the options of FAILOVER and checks its preconditions. */
final class FailoverOptions {
  boolean aborts;
  boolean isForced;
  long timeoutMillis;
  @Nullable Replica target;
  private @Nullable String host;
  private int port;

  /** Reads the options; returns the error if they are invalid. */
  @Nullable String parse(Request request) {
    for (int i = 1; i < request.argc(); i++) {
      int left = request.argc() - 1 - i;
      String option = Bytes.lower(request.text(i));
      if (option.equals("abort") && request.argc() == 2) {
        aborts = true;
      } else if (option.equals("timeout") && left >= 1 && timeoutMillis == 0) {
        if (!request.isLong(++i)) {
          return Errors.NOT_INTEGER;
        }
        timeoutMillis = request.longAt(i);
        if (timeoutMillis <= 0) {
          return "ERR FAILOVER timeout must be greater than 0";
        }
      } else if (option.equals("to") && left >= 2 && host == null) {
        host = request.text(++i);
        if (!request.isLong(++i)) {
          return Errors.NOT_INTEGER;
        }
        port = (int) request.longAt(i);
      } else if (option.equals("force") && !isForced) {
        isForced = true;
      } else {
        return Errors.SYNTAX;
      }
    }
    return null;
  }

  /** Finds the target replica. Returns an error if the failover is not possible, otherwise null. */
  @Nullable String refuse(Replication replication) {
    if (replication.failover().state() != Failover.State.NONE) {
      return "ERR FAILOVER already in progress.";
    }
    if (replication.link() != null) {
      return "ERR FAILOVER is not valid when server is a replica.";
    }
    List<Replica> replicas = replication.replicas().connected();
    if (replicas.isEmpty()) {
      return "ERR FAILOVER requires connected replicas.";
    }
    if (isForced && (timeoutMillis == 0 || host == null)) {
      return "ERR FAILOVER with force option requires both a timeout and target HOST and IP.";
    }
    if (host == null) {
      return null;
    }
    for (Replica replica : replicas) {
      if (Addresses.isSameHost(replica.address(), host) && replica.port() == port) {
        target = replica;
        return replica.isOnline() ? null : "ERR FAILOVER target replica is not online.";
      }
    }
    return "ERR FAILOVER target HOST and PORT is not a replica.";
  }
}
