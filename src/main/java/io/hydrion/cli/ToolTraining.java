package io.hydrion.cli;

import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.protocol.RespWriter;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.ToIntFunction;

/**
 * The training run for the startup cache of {@code hydrion table load}. The tool talks to a socket
 * that plays back a server's replies: the JVM loads all classes of a cache at once, so those of a
 * real server would triple the time to start.
 */
final class ToolTraining {
  /** Large enough for the tool to ask for the server's limits, and to print its progress. */
  private static final int FILE_BYTES = 2 << 20;

  private static final int TIMEOUT_MILLIS = 30_000;

  /** The replies to EXISTS, TABLE.INFO, INFO, CONFIG GET, TABLE.LOAD and TABLE.INFO. */
  private static final List<Object> REPLIES =
      List.of(
          0,
          new ReplyError(Errors.NO_SUCH_KEY),
          "# Memory\nmaxmemory_effective:1000000000",
          List.of("proto-max-bulk-len", "10000000", "client-query-buffer-limit", "10000000"),
          List.of(1, "a note"),
          List.of(
              "columns",
              List.of(List.of("n", "I64", "NULL"), List.of("price", "DECIMAL(15,2)", "NULL"))));

  private ToolTraining() {}

  /** Lets the tool send a file in this folder, and returns its exit status. */
  static int run(Path folder, ToIntFunction<List<String>> tool) {
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      Thread.ofPlatform().daemon().name("hydrion-training").start(() -> reply(server));
      Path file = Files.write(folder.resolve("rows.csv"), new byte[FILE_BYTES]);
      return tool.applyAsInt(List.of("table", "load", "-p", "" + server.getLocalPort(), "" + file));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void reply(ServerSocket server) {
    try (Socket client = server.accept()) {
      RespWriter out = new RespWriter();
      REPLIES.forEach(reply -> write(reply, out));
      client.getOutputStream().write(out.toBytes());
      client.setSoTimeout(TIMEOUT_MILLIS);
      client.getInputStream().transferTo(OutputStream.nullOutputStream());
    } catch (IOException e) {
      // The tool reports the lost connection.
    }
  }

  private static void write(Object reply, RespWriter out) {
    switch (reply) {
      case List<?> items -> {
        out.array(items.size());
        items.forEach(item -> write(item, out));
      }
      case ReplyError error -> out.error(error.message());
      case Integer number -> out.integer(number);
      default -> out.bulk(reply.toString());
    }
  }
}
