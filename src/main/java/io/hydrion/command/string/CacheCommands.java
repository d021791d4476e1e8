package io.hydrion.command.string;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.DENYOOM;
import static io.hydrion.protocol.spec.CommandFlags.FAST;
import static io.hydrion.protocol.spec.CommandFlags.READONLY;
import static io.hydrion.protocol.spec.CommandFlags.WRITE;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.persistence.rdb.ContentTypes;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import java.util.List;

/** Strings with a media type, which {@code /cache} serves over HTTP. */
public final class CacheCommands {
  /*
   * The media type is part of the string's record. A key of its own would show in SCAN, be evicted
   * alone, and outlive DEL and RENAME. An object value would be refused by GET, and Redis could not
   * open the file.
   */

  public static final List<CommandDefinition> TABLE =
      List.of(
          row("CACHE.GET", 2, "string", "0.1.0", READONLY | FAST, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output")
              .complexity("O(1)")
              .summary("Returns a string, its content type and its time to live in milliseconds.")
              .run(CacheCommands::get),
          row("CACHE.SET", -4, "string", "0.1.0", WRITE | DENYOOM)
              .syntax("key value content-type [PX milliseconds]")
              .keys(1, 1, 1, "OW UPDATE")
              .complexity("O(1)")
              .summary("Sets a key to a string with a content type.")
              .event("set")
              .run(CacheCommands::set));

  private CacheCommands() {}

  private static void get(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.nilArray();
      return;
    }
    Database.require(entry, ValueType.STRING);
    out.array(3);
    request.db().strings().reply(entry, out);
    out.bulk(entry.contentType());
    out.integer(entry.hasExpiry() ? Math.max(0, entry.expireAt() - request.now()) : -1);
  }

  private static void set(Request request, RespWriter out) {
    boolean expires = request.argc() == 6 && request.is(4, "px");
    if (request.argc() != 4 && !expires) {
      throw new CommandError(Errors.SYNTAX);
    } else if (request.length(3) > ContentTypes.LENGTH_MAX) {
      throw new CommandError("ERR the content type is too long");
    }
    long expireAt =
        expires ? ExpireOptions.deadline(request, 5, ExpireOptions.MILLIS) : Partition.NEVER;
    byte[] type = request.copy(3);
    // Propagate CACHE.SET as RESTORE, which Redis understands too, as a replica or when reading the
    // AOF.
    RdbOutput payload =
        request.propagation().isLogged()
            ? ContentTypes.payload(request.bytes(2), request.offset(2), request.length(2), type)
            : null;
    Entry entry = request.writeKey(1);
    request
        .db()
        .strings()
        .setTyped(entry, request.buffer(2), request.offset(2), request.length(2), type, expireAt);
    if (payload != null) {
      Effects effect =
          request
              .propagation()
              .effect(6)
              .word("RESTORE")
              .argument(request, 1)
              .number(expires ? expireAt : 0);
      effect.bytes(payload.array(), 0, payload.size()).word("REPLACE").word("ABSTTL");
      payload.release();
    }
    out.ok();
  }
}
