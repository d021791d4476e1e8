package io.hydrion.cli;

import io.hydrion.cli.client.RespConnection;
import io.hydrion.cli.client.Tool;
import io.hydrion.config.Config;
import io.hydrion.config.ConfigException;
import io.hydrion.engine.Server;
import io.hydrion.util.Uninterruptibles;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.io.SocketNetwork;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Runs a throw-away server with a {@link DemoShop} as its client. */
@Command(
    name = "demo",
    description = {
      "Runs a server with sample data and light traffic, and prints the address of its console.",
      "Only this machine can reach it. Ctrl-C stops it, and deletes its data."
    })
final class Demo extends Tool {
  private static final String HOST = "127.0.0.1";
  private static final int TIMEOUT_MILLIS = 60_000;
  private static final long TICK_MILLIS = 100;

  @Option(names = "--port", description = "for Redis clients; default: a free one")
  private int port;

  @Option(names = "--http-port", description = "for the console; default: a free one")
  private int httpPort;

  private volatile boolean isSignalled;

  Demo(PrintStream out) {
    super(out);
  }

  @Override
  protected int run() {
    CountDownLatch cleaned = new CountDownLatch(1);
    Runnable stop =
        () -> {
          isSignalled = true;
          Uninterruptibles.run(cleaned::await);
        };
    Runtime.getRuntime().addShutdownHook(new Thread(stop, "hydrion-demo-stop"));
    try {
      Path folder = Files.createTempDirectory("hydrion-demo");
      try (Server server =
          Server.start(
              config(folder), Clock.system(), Server.randomGenerator(), new FileDisk(), null)) {
        serve(server);
      } finally {
        FileDisk.deleteTree(folder);
      }
      return 0;
    } catch (IOException e) {
      out.println(OsErrors.textWithFile(e));
    } catch (UncheckedIOException | ConfigException e) {
      out.println(e.getMessage());
    } finally {
      cleaned.countDown();
    }
    return 1;
  }

  private Config config(Path folder) {
    return Config.builder()
        .bind(HOST)
        .port(port)
        .httpPort(httpPort)
        .dir(folder)
        .set("save", "")
        .set("maxmemory", "128mb")
        .set("maxmemory-policy", "allkeys-lru")
        .build();
  }

  private void serve(Server server) throws IOException {
    DemoShop shop = new DemoShop();
    try (RespConnection loader = connect(server, "loader")) {
      shop.fill(loader);
    }
    out.printf("The console is at http://%s:%s/%n", HOST, server.httpPort());
    out.printf("For a prompt, run: hydrion cli -p %s%n", server.port());
    out.println("Ctrl-C stops the server, and deletes its data.");
    out.flush();
    while (pause(server)) {
      try (RespConnection client = connect(server, "shop")) {
        while (pause(server)) {
          shop.tick(client);
        }
      } catch (IOException e) {
        // The visitor may have changed a key's type, dropped a store or killed the connection.
      }
    }
  }

  /** Waits for the next tick; false if the demo ends. */
  private boolean pause(Server server) {
    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(TICK_MILLIS));
    return !isSignalled && !server.isStopRequested();
  }

  private static RespConnection connect(Server server, String name) throws IOException {
    RespConnection client =
        RespConnection.open(new SocketNetwork(), HOST, server.port(), null, null, TIMEOUT_MILLIS);
    try {
      client.call("CLIENT", "SETNAME", name);
      return client;
    } catch (IOException e) {
      client.close();
      throw e;
    }
  }
}
