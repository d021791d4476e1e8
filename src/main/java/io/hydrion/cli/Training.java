package io.hydrion.cli;

import io.hydrion.config.Config;
import io.hydrion.engine.Server;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * The training run from which the JVM builds its startup cache. It starts a server on free ports,
 * exercises it and shuts it down. The client uses a plain socket, because every class loaded here
 * takes memory in each server that uses the cache.
 */
final class Training {
  private static final int ATTEMPTS = 600;
  private static final int PAUSE_MILLIS = 100;
  private static final int TIMEOUT_MILLIS = 30_000;
  private static final String HTTP =
      "POST / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: 11\r\n\r\n"
          + "[\"GET\",\"a\"]";
  private static final int ROUNDS = 3;
  private static final int KEYS = 20_000;
  private static final String COMMANDS =
      """
      PING
      CLIENT SETINFO lib-name train
      CONFIG GET *
      COMMAND
      COMMAND DOCS
      INFO
      HELLO 3
      CLIENT LIST
      CLIENT TRACKING ON
      GET t
      SET t v
      CLIENT TRACKING OFF
      HELLO 2
      SETEX t 100 v
      GET t
      INCR n
      INCRBYFLOAT f 2.5
      APPEND a xy
      MSET b 1 c 2
      MGET a b c
      EXPIRE b 100
      TTL b
      EXISTS b
      TYPE b
      SETBIT bits 7 1
      GETRANGE a 0 1
      DEL b
      SCAN 0
      MULTI
      SET m 1
      EXEC
      SUBSCRIBE c
      UNSUBSCRIBE c
      EVAL "local v = redis.call('get', KEYS[1]) for i = 1, 9 do v = v .. tostring(i) end return {v, #KEYS}" 1 a
      EVAL "return cjson.encode(cjson.decode('{}')) .. string.format('%d', 1):gsub('1', '2')" 0
      FUNCTION LOAD "#!lua name=l\\nredis.register_function('f', function(k, a) return #k end)"
      FCALL f 1 a
      FUNCTION FLUSH
      SCRIPT FLUSH
      """;

  private Training() {}

  /**
   * Performs the training run for the JVM's startup cache in this folder, as a cluster node or a
   * standalone server. Returns the exit status.
   */
  static int run(PrintStream out, Path folder, boolean isNode) {
    int port;
    int httpPort;
    int busPort;
    try (ServerSocket resp = listen();
        ServerSocket http = listen();
        ServerSocket bus = listen()) {
      port = resp.getLocalPort();
      httpPort = http.getLocalPort();
      busPort = bus.getLocalPort();
    } catch (IOException e) {
      out.println(e);
      return 1;
    }
    String directives =
        "--bind 127.0.0.1 --appendonly yes --enable-debug-command local --warm-up no"
            + " --port "
            + port
            + " --http-port "
            + httpPort;
    if (isNode) {
      directives +=
          " --cluster-enabled yes --cluster-node-timeout 3000 --cluster-port "
              + (busPort + " --cluster-seeds 127.0.0.1:" + port + "@" + busPort);
    }
    List<String> options = new ArrayList<>(List.of(directives.split(" ")));
    options.addAll(List.of("--save", "", "--dir", folder.toString()));
    if (isNode) {
      options.addAll(List.of("--cluster-secret", folder.toString()));
    }
    Thread.ofPlatform()
        .daemon()
        .name("hydrion-training")
        .start(
            () -> {
              try {
                exercise(port, httpPort, isNode);
                if (isNode) {
                  addNodes(port, busPort, folder);
                }
                exchange(port, "SHUTDOWN\r\n");
              } catch (IOException e) {
                out.println("The training has failed: " + e);
                Runtime.getRuntime().halt(1);
              }
            });
    return new Serve(out, out, InputStream.nullInputStream(), options, Map.of()).run();
  }

  private static ServerSocket listen() throws IOException {
    return new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
  }

  private static void exercise(int port, int httpPort, boolean isNode) throws IOException {
    await(port, "PING\r\nQUIT\r\n", "+PONG");
    if (isNode) {
      await(port, "CLUSTER NODES\r\nCLUSTER SLOTS\r\nCLUSTER INFO\r\nQUIT\r\n", "cluster_state:ok");
    }
    exchange(port, COMMANDS.repeat(ROUNDS) + "QUIT\r\n");
    // Load an AOF and an RDB snapshot, as a startup with many keys does. Also write keys during a
    // BGSAVE, so that clients later do not wait for those classes to load.
    StringBuilder writes = new StringBuilder();
    for (int i = 0; i < KEYS; i++) {
      String key = "key:" + i;
      writes.append("*3\r\n$3\r\nSET\r\n$" + key.length() + "\r\n" + key + "\r\n$1\r\nv\r\n");
    }
    exchange(
        port,
        writes
            + "DEBUG LOADAOF\r\nDEBUG POPULATE 100000 key 64\r\nDEBUG RELOAD\r\nBGSAVE\r\n"
            + writes
            + "INFO everything\r\nFLUSHALL\r\nQUIT\r\n");
    await(httpPort, HTTP, "result");
  }

  /**
   * Adds two nodes to the training cluster, because gossip, elections and full syncs only run with
   * several nodes.
   */
  private static void addNodes(int port, int busPort, Path folder) throws IOException {
    // The extra training nodes are never closed; they run until the process exits.
    for (String name : List.of("second", "third")) {
      Config config =
          Config.builder()
              .port(0)
              .bind("127.0.0.1")
              .set("dir", Files.createDirectory(folder.resolve(name)).toString())
              .set("cluster-enabled", "yes")
              .set("cluster-node-timeout", "3000")
              .set("cluster-secret", folder.toString())
              .set("cluster-seeds", "127.0.0.1:" + port + "@" + busPort)
              .build();
      Server.start(config, Clock.system(), Server.randomGenerator(), new FileDisk(), null);
    }
    await(
        port,
        "CLUSTER INFO\r\nQUIT\r\n",
        "cluster_quorum_tolerance:1\r\ncluster_shard_tolerance:2");
  }

  private static void await(int port, String request, String wanted) throws IOException {
    for (int i = 0; i < ATTEMPTS; i++) {
      try {
        if (exchange(port, request).contains(wanted)) {
          return;
        }
      } catch (IOException e) {
        // The server is not listening yet, so retry.
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(PAUSE_MILLIS));
    }
    throw new IOException("no reply with " + wanted);
  }

  /** Sends a request and returns everything the server sends until it closes the connection. */
  private static String exchange(int port, String request) throws IOException {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
      socket.setSoTimeout(TIMEOUT_MILLIS);
      socket.getOutputStream().write(Bytes.of(request));
      return Bytes.string(socket.getInputStream().readAllBytes());
    }
  }
}
