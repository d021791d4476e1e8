package io.hydrion.cli;

import io.hydrion.config.ConfigException;
import io.hydrion.tool.RespConnection;
import io.hydrion.tool.Tool;
import io.hydrion.util.Uninterruptibles;
import io.hydrion.util.io.OsErrors;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.util.concurrent.CountDownLatch;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * The {@code hydrion demo} command, which starts {@link DemoServers} and sends them the sample
 * traffic of {@link DemoShop}.
 */
@Command(
    name = "demo",
    description = {
      "Runs a server with sample data and light traffic, and prints the address of its console.",
      "Only this machine can reach it. Ctrl-C stops it, and deletes its data."
    })
final class Demo extends Tool {
  @Option(names = "--port", description = "for Redis clients; default: a free port")
  private int port;

  @Option(names = "--http-port", description = "for the console; default: a free port")
  private int httpPort;

  @Option(names = "--cluster", description = "three shards, each with a replica")
  private boolean isCluster;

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
      try (DemoServers servers = new DemoServers(() -> isSignalled)) {
        if (isCluster) {
          servers.startCluster(port, httpPort);
        } else {
          servers.startPair(port, httpPort);
        }
        serve(servers);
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

  private void serve(DemoServers servers) throws IOException {
    DemoShop shop = new DemoShop();
    try (RespConnection loader = servers.connect("loader")) {
      shop.fill(loader);
    }
    try (RespConnection reports = servers.connect("reports")) {
      DemoShop.provokeAclDenial(reports);
    }
    servers.clearHistories();
    out.printf("The console is at http://%s:%s/%n", DemoServers.HOST, servers.httpPort());
    out.printf("For a prompt, run: hydrion cli -p %s%n", servers.port());
    out.println("Ctrl-C stops the demo, and deletes its data.");
    out.flush();
    while (servers.pause()) {
      try (RespConnection client = servers.connect("shop")) {
        while (servers.pause()) {
          shop.tick(client);
        }
      } catch (IOException e) {
        // Keep the demo running: the user may have changed a key's type, dropped a store or killed
        // the connection.
      }
    }
  }
}
