package io.hydrion.server.http.routes;

import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.server.http.HttpAuthenticator;
import io.hydrion.server.http.PathCommand;
import io.hydrion.util.Bytes;
import io.vertx.core.http.HttpMethod;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;

/**
 * Keeps GET and HEAD safe (RFC 9110, 9.2.1) for requests without a password: links, images,
 * previews and crawlers send them without anybody's consent.
 */
final class SafeMethods {
  /*
   * The safe commands are an allow-list. Refusing only writes would leave SHUTDOWN, CONFIG SET and
   * PUBLISH.
   */

  private SafeMethods() {}

  /**
   * Rejects a GET or HEAD request without a password if its path is a command with side effects.
   */
  static void check(RoutingContext context, CommandTable commands) {
    HttpMethod method = context.request().method();
    if ((method.equals(HttpMethod.GET) || method.equals(HttpMethod.HEAD))
        && !HttpAuthenticator.hasPassword(context)
        && !isSafe(context.request().path().substring(1).split("/", 3), commands)) {
      context.response().putHeader("allow", "POST");
      throw new HttpException(405, "ERR without a password, GET and HEAD only read: use POST");
    }
  }

  private static boolean isSafe(String[] words, CommandTable commands) {
    byte[] name = PathCommand.decode(words[0], false);
    CommandSpec command = commands.find(name, 0, name.length);
    if (command == null || command.has(CommandTrait.SAFE_FOR_HTTP_GET)) {
      return true; // an unknown command gets its usual error
    } else if (command.has(CommandTrait.HAS_SIDE_EFFECTS)) {
      return false;
    }
    if (!command.subcommands().isEmpty()) {
      String second = words.length < 2 ? "" : Bytes.string(PathCommand.decode(words[1], false));
      command = command.subcommands().get(Bytes.lower(second));
    }
    return command != null
        && command.has(CommandFlags.READONLY)
        && !command.has(CommandFlags.MAY_REPLICATE)
        // Scripts are never safe for HTTP GET: even a read-only one can write to the server log and
        // keep the server busy.
        && !command.group().equals("scripting");
  }
}
