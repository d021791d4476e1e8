package io.hydrion.module.event.http;

import io.hydrion.execution.Authorization;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.WordArguments;
import io.hydrion.security.acl.User;
import io.hydrion.server.Backend;
import io.hydrion.server.http.Exchange;
import io.hydrion.util.Bytes;
import io.vertx.ext.web.handler.HttpException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Permission for one kind of event store operation. An HTTP or gRPC request is allowed if the
 * corresponding command has not been renamed, and the user's ACL rules and the server's state would
 * allow it.
 */
enum EventPermission {
  /*
   * Appends and reads over HTTP and gRPC call the store directly: a session runs one command at a
   * time, so a batch of EVENT.APPEND commands could not share a sync. Such requests are therefore
   * missing from MONITOR, the slow log and the command statistics.
   */

  APPEND("event.append", ""),
  DELETE("event.delete", ""),
  RETAIN("event.retain", ""),
  INFO("event.info", ""),
  READ("event.read", ""),
  READ_ALL("event.readall", ""),
  SUBSCRIBE("event.subscribe", ""),
  SUBSCRIBE_ALL("event.subscribeall", ""),
  SAVE_SNAPSHOT("event.snapshot", "save"),
  LOAD_SNAPSHOT("event.snapshot", "load"),
  DELETE_SNAPSHOT("event.snapshot", "delete");

  private final String name;
  private final String subcommand;

  EventPermission(String name, String subcommand) {
    this.name = name;
    this.subcommand = subcommand;
  }

  /**
   * Returns the permission needed to read or subscribe to an event stream, or to all if {@code
   * stream} is null.
   */
  static EventPermission toRead(@Nullable String stream, boolean isLive) {
    if (stream == null) {
      return isLive ? SUBSCRIBE_ALL : READ_ALL;
    }
    return isLive ? SUBSCRIBE : READ;
  }

  /**
   * Checks that a request may access an event stream, or all if {@code stream} is null.
   *
   * @throws HttpException when it is refused
   */
  void check(Exchange exchange, @Nullable String stream) {
    check(exchange, stream, "");
  }

  /**
   * Checks access to an event stream or, if {@code stream} is null, to all whose names have a
   * prefix.
   */
  void check(Exchange exchange, @Nullable String stream, String prefix) {
    // Reject an overlong event stream name before the ACL check copies it.
    if (stream != null && stream.length() > EventRecord.TEXT_MAX) {
      throw new IllegalArgumentException("longer than " + EventRecord.TEXT_MAX + " bytes");
    }
    checkUser(exchange, stream, prefix);
    // The store checks the restrictions on writes, and needs no shard that a script could hold.
    String error =
        exchange.backend().controls().flags().refusal(CommandFlags.READONLY, ServerFlags.BUSY);
    if (error != null) {
      throw new HttpException(503, error);
    }
  }

  /** As {@link #check}, for {@code rename-command} and the ACL rules only. */
  void checkUser(Exchange exchange, @Nullable String stream, String prefix) {
    Backend backend = exchange.backend();
    if (backend.controls().commands().isRenamed(name)) {
      throw new HttpException(403, "ERR unknown command '" + name + "'");
    }
    User user = exchange.user();
    if (!user.isLimited()) {
      return;
    }
    CommandSpec command = command(backend);
    String key = stream == null ? "" : Bytes.string(Bytes.utf8(stream));
    Arguments call =
        new WordArguments(
            subcommand.isEmpty() ? List.of(name, key) : List.of(name, subcommand, key));
    String error =
        Authorization.refuse(
            backend.controls(),
            exchange.actor(),
            user,
            command,
            call,
            stream == null ? Bytes.string(Bytes.utf8(prefix)) : null,
            backend.clock().millis());
    if (error != null) {
      throw new HttpException(403, error);
    }
  }

  private CommandSpec command(Backend backend) {
    CommandSpec row =
        Objects.requireNonNull(
            backend.controls().commands().findOriginal(Bytes.of(name), 0, name.length()));
    return subcommand.isEmpty() ? row : Objects.requireNonNull(row.subcommands().get(subcommand));
  }
}
