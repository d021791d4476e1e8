package io.hydrion.server.http.routes;

import io.hydrion.server.http.OutputBuffer;
import io.vertx.ext.web.handler.HttpException;
import java.util.Arrays;
import java.util.stream.Collectors;

/**
 * Detects commands that an HTTP request cannot run, so that the request is rejected before any of
 * its commands execute.
 */
final class RefusedCommands {
  static final String NOT_ONE_REPLY_EACH =
      "ERR subscriptions need /subscribe, /psubscribe or /monitor; other commands without exactly"
          + " one reply need a RESP connection";

  static final String NOT_IN_TRANSACTION = "ERR a command is not allowed inside a transaction";

  private static final String[] NEED_CONNECTION =
      resp(
          "subscribe",
          "psubscribe",
          "ssubscribe",
          "unsubscribe",
          "punsubscribe",
          "sunsubscribe",
          "event.subscribe",
          "event.subscribeall",
          "monitor",
          "sync",
          "psync",
          "client reply",
          "post",
          "host:");

  private static final String[] END_TRANSACTION = resp("exec", "discard", "reset", "quit");

  private RefusedCommands() {}

  private static String[] resp(String... commands) {
    return Arrays.stream(commands).map(RefusedCommands::bulks).toArray(String[]::new);
  }

  private static String bulks(String words) {
    return Arrays.stream(words.split(" "))
        .map(word -> "$" + word.length() + "\r\n" + word + "\r\n")
        .collect(Collectors.joining());
  }

  /**
   * Rejects the HTTP request if the command at the given offset needs a RESP connection, or is not
   * allowed in a transaction.
   */
  static void check(OutputBuffer commands, int at, boolean isInTransaction) {
    if (commands.beginsWithAny(at, NEED_CONNECTION)) {
      throw new HttpException(400, NOT_ONE_REPLY_EACH);
    } else if (isInTransaction && commands.beginsWithAny(at, END_TRANSACTION)) {
      throw new HttpException(400, NOT_IN_TRANSACTION);
    }
  }
}
