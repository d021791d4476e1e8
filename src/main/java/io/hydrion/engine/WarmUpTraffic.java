package io.hydrion.engine;

import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The clients of the {@link WarmUp}: common commands of all types, alone and in pipelines, on
 * connections that come and go. Belongs to one thread.
 */
final class WarmUpTraffic implements Closeable {
  /*
   * The JIT compiler leaves out each branch that it has not seen, and discards the code when a client
   * takes one. So there are hits and misses, small and large values, and collections that grow beyond
   * their compact form and become empty again. A # stands for a random digit.
   */
  private static final String COMMANDS =
      """
      PING
      SET key:#### $
      SET key:__rand_int__ xxx
      GET key:####
      GET key:__rand_int__
      SET ttl:### $ EX 100
      SET ttl:### ### PX 5 NX
      SETEX ttl:### 100 $$$$$$$$
      GET ttl:###
      TTL ttl:###
      EXPIRE key:#### 100
      EXISTS key:####
      DEL key:####
      INCR counter:###
      INCR counter:__rand_int__
      MSET key:#### $ key:#### xxx key:#### xxx key:#### xxx key:#### ##
      MSET key:__rand_int__ xxx key:__rand_int__ xxx key:__rand_int__ xxx
      MGET key:#### key:#### ttl:###
      LPUSH list xxx
      RPUSH list xxx
      LPOP list
      LRANGE list 0 9#
      RPOP list
      RPUSH list ##
      LPUSH queue:## $
      RPOP queue:##
      SADD set element:###
      SADD set:## element:#
      SISMEMBER set element:###
      SPOP set:##
      SPOP set
      HSET hash element:### xxx
      HSET hash:## element:# xxx
      HGET hash element:###
      HINCRBY hash:## count 1
      HGETALL hash:##
      ZADD zset ### element:###
      ZADD zset:## 0 element:#
      ZRANGE zset 0 # WITHSCORES
      ZPOPMIN zset:##
      ZPOPMIN zset
      XADD stream * field xxx
      PUBLISH channel xxx
      """;

  /** A script that takes and releases a lock, as the libraries for distributed locks do. */
  private static final String LOCK_SCRIPT =
      """
      local reply = redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2])
      if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end
      return reply
      """;

  private static final String VALUE = "v".repeat(64);
  private static final String LAST = "last-of-the-pipeline";
  private static final byte[] LAST_REPLY = Bytes.of(LAST + "\r\n");
  private static final int CONNECTIONS = 8;
  private static final int PIPELINE = 50;
  private static final int TIMEOUT_MILLIS = 10_000;

  private final List<byte[]> commands = new ArrayList<>();
  private final List<byte[]> pipelines = new ArrayList<>();
  private final List<Socket> sockets = new ArrayList<>();
  private final SplittableRandom random = new SplittableRandom(1);
  private final byte[] buffer = new byte[64 * 1024];
  private final int port;
  private final String password;

  WarmUpTraffic(int port, String password) {
    this.port = port;
    this.password = password;
    COMMANDS.lines().forEach(line -> commands.add(encode(line.replace("$", VALUE))));
    commands.add(Bytes.of("PING\r\n"));
    // This pipeline exceeds one read, so it fills a batch and leaves an incomplete command.
    commands.add(encode("SET long:## " + VALUE.repeat(12)));
    for (byte[] command : commands) {
      pipelines.add(pipeline(Bytes.string(command).repeat(PIPELINE)));
    }
  }

  private static byte[] encode(String line) {
    return RespWriter.command(line.split(" ", -1));
  }

  private static byte[] pipeline(String encoded) {
    return Bytes.concat(Bytes.of(encoded), encode("ECHO " + LAST));
  }

  /** Returns the number of steps needed to send every warm-up command once. */
  int steps() {
    return commands.size();
  }

  /**
   * Runs one warm-up step: reopens one connection, sends one command on each connection, and then
   * sends it in pipelines.
   */
  void step(int number) throws IOException {
    if (!sockets.isEmpty()) {
      Socket oldest = sockets.removeFirst();
      oldest.setSoLinger(number % 4 == 0, 0); // some clients end with a reset
      oldest.close();
    }
    while (sockets.size() < CONNECTIONS) {
      connect();
    }
    for (Socket socket : sockets) {
      send(socket, commands.get(number % steps()));
    }
    for (Socket socket : sockets) {
      // A single socket read is enough: any unread part of this reply is consumed with the next
      // one.
      read(socket.getInputStream(), 0);
    }
    for (Socket socket : sockets.subList(0, CONNECTIONS / 2)) {
      send(socket, pipelines.get(number % steps()));
    }
    for (Socket socket : sockets.subList(0, CONNECTIONS / 2)) {
      awaitLast(socket);
    }
  }

  /**
   * Uses scripts and client-side caching once. Their first use initializes so many classes that it
   * takes longer than some clients wait for a lock.
   */
  void sendFirstUse() throws IOException {
    Socket socket = connect();
    call(socket, "HELLO 3", "CLIENT TRACKING ON", "EVALSHA " + "0".repeat(40) + " 1 lock");
    send(socket, RespWriter.command("EVAL", LOCK_SCRIPT, "1", "lock", "owner", "5000"));
    call(socket, "PING");
  }

  private Socket connect() throws IOException {
    Socket socket = new Socket();
    sockets.add(socket);
    socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), TIMEOUT_MILLIS);
    socket.setSoTimeout(TIMEOUT_MILLIS);
    socket.setTcpNoDelay(true);
    call(socket, "AUTH " + password);
    return socket;
  }

  /** Runs commands on an open connection. {@link #step} must have been called first. */
  void call(String... lines) throws IOException {
    call(sockets.getFirst(), lines);
  }

  private void call(Socket socket, String... lines) throws IOException {
    String all =
        Stream.of(lines).map(line -> Bytes.string(encode(line))).collect(Collectors.joining());
    send(socket, pipeline(all));
    awaitLast(socket);
  }

  private void send(Socket socket, byte[] template) throws IOException {
    for (int i = 0; i < template.length; i++) {
      buffer[i] = template[i] == '#' ? (byte) ('0' + random.nextInt(10)) : template[i];
    }
    socket.getOutputStream().write(buffer, 0, template.length);
  }

  /** Skips replies until the one that ends a pipeline. */
  private void awaitLast(Socket socket) throws IOException {
    int tail = LAST_REPLY.length;
    Arrays.fill(buffer, 0, tail, (byte) 0);
    while (!Arrays.equals(buffer, 0, tail, LAST_REPLY, 0, tail)) {
      System.arraycopy(buffer, read(socket.getInputStream(), tail), buffer, 0, tail);
    }
  }

  private int read(InputStream in, int at) throws IOException {
    int n = in.read(buffer, at, buffer.length - at);
    if (n < 0) {
      throw new EOFException();
    }
    return n;
  }

  @Override
  public void close() throws IOException {
    for (Socket socket : sockets) {
      socket.close();
    }
  }
}
