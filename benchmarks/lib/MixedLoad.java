import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.SplittableRandom;

/**
 * A load generator that mixes GET and SET, which redis-benchmark cannot: one thread, some
 * connections, one request at a time on each, and exact latencies.
 *
 * <p>Arguments: port, connections, keys, percent of GETs, requests per second (0: as fast as the
 * connections go), seconds of warm-up, seconds, seed. With a rate, a latency counts from the moment
 * its request was due, so that a pause of the server counts for every request it delays.
 *
 * <p>Properties: {@code value.bytes} (64); {@code skew}, Zipf's exponent below 1 (0: uniform); and
 * {@code varied}, which makes the sizes log-normal with a median of 200 bytes, up to {@code
 * value.bytes}, and gives each value a TTL between a second and an hour. {@code ttl} gives each
 * value a TTL of an hour instead. With {@code rounds}, the connections stay open, and a round of
 * the given length runs for each line of the standard input; it prints its number of requests.
 *
 * <p>Prints a line for GET and one for SET: name, requests per second, p50, p99, p99.9, longest
 * (µs). Runs from source: {@code java MixedLoad.java …}, Java 17 or newer.
 */
final class MixedLoad {
  private static final int VALUE_BYTES = Integer.getInteger("value.bytes", 64);
  private static final double SKEW = Double.parseDouble(System.getProperty("skew", "0"));
  private static final byte[] VALUE = "x".repeat(VALUE_BYTES).getBytes();
  private static final boolean VARIED = Boolean.getBoolean("varied");
  private static final boolean TTL = Boolean.getBoolean("ttl");
  private static final boolean ROUNDS = Boolean.getBoolean("rounds");
  // A nil reply has the same length as +OK.
  private static final int SHORT_BYTES = "+OK\r\n".length();
  private static final int LATENCY_US_MAX = 2_000_000;

  private static final class Connection {
    final SocketChannel channel;
    final ByteBuffer in = ByteBuffer.allocateDirect(4096 + VALUE_BYTES);
    long dueNs;
    boolean read;

    Connection(SocketChannel channel) {
      this.channel = channel;
    }
  }

  /** A latency histogram with buckets of 1 µs. */
  private static final class Histogram {
    final int[] counts = new int[LATENCY_US_MAX + 1];
    long total;

    void add(long latencyNs) {
      counts[(int) Math.min(LATENCY_US_MAX, latencyNs / 1000)]++;
      total++;
    }

    int percentileUs(double percent) {
      long rank = (long) Math.ceil(total * percent / 100);
      long seen = 0;
      for (int us = 0; us < counts.length; us++) {
        seen += counts[us];
        if (seen >= rank) {
          return us;
        }
      }
      return LATENCY_US_MAX;
    }

    void print(String name, double seconds) {
      System.out.printf(
          "%s %.0f %d %d %d %d%n",
          name,
          total / seconds,
          percentileUs(50),
          percentileUs(99),
          percentileUs(99.9),
          percentileUs(100));
    }
  }

  private final ByteBuffer out = ByteBuffer.allocateDirect(512 + VALUE_BYTES);
  private final byte[] key = "key:000000000000".getBytes();
  private final Histogram gets = new Histogram();
  private final Histogram sets = new Histogram();
  private final ArrayDeque<Connection> idle = new ArrayDeque<>();
  private final SplittableRandom random;
  private final int keys;
  private final int readPercent;

  private MixedLoad(int keys, int readPercent, long seed) {
    this.keys = keys;
    this.readPercent = readPercent;
    this.random = new SplittableRandom(seed);
  }

  public static void main(String[] args) throws IOException {
    int port = Integer.parseInt(args[0]);
    int connections = Integer.parseInt(args[1]);
    MixedLoad load =
        new MixedLoad(
            Integer.parseInt(args[2]), Integer.parseInt(args[3]), Long.parseLong(args[7]));
    load.run(
        port,
        connections,
        Double.parseDouble(args[4]),
        Double.parseDouble(args[5]),
        Double.parseDouble(args[6]));
  }

  private void run(int port, int connections, double rate, double warmS, double seconds)
      throws IOException {
    try (Selector selector = Selector.open()) {
      for (int i = 0; i < connections; i++) {
        SocketChannel channel = SocketChannel.open(new InetSocketAddress("127.0.0.1", port));
        channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
        channel.configureBlocking(false);
        Connection c = new Connection(channel);
        channel.register(selector, SelectionKey.OP_READ, c);
        idle.add(c);
      }
      // Otherwise the first collection of a round would copy the histograms. That takes tens of
      // milliseconds, which would count as the server's latency.
      System.gc();
      if (ROUNDS) {
        while (System.in.read() == '\n') {
          System.out.println(runRound(selector, rate, warmS, seconds));
        }
      } else {
        runRound(selector, rate, warmS, seconds);
        gets.print("GET", seconds);
        sets.print("SET", seconds);
      }
      for (Connection c : idle) {
        c.channel.close();
      }
    }
  }

  /** Sends requests for the given time, awaits their replies, and returns their number. */
  private long runRound(Selector selector, double rate, double warmS, double seconds)
      throws IOException {
    int connections = idle.size();
    boolean paced = rate > 0;
    double intervalNs = paced ? 1e9 / rate : 0;
    long beginNs = System.nanoTime();
    long countFromNs = beginNs + (long) (warmS * 1e9);
    long endNs = countFromNs + (long) (seconds * 1e9);
    long sent = 0;
    for (long nowNs; (nowNs = System.nanoTime()) < endNs || idle.size() < connections; ) {
      while (nowNs < endNs && !idle.isEmpty()) {
        long dueNs = paced ? beginNs + (long) (sent * intervalNs) : System.nanoTime();
        if (dueNs > nowNs && paced) {
          break;
        }
        send(idle.poll(), dueNs);
        sent++;
      }
      // The load generator has a core to itself, so it polls. A server on another machine would
      // not have to wake it either.
      selector.selectNow(ready -> receive((Connection) ready.attachment(), countFromNs));
    }
    return sent;
  }

  private void receive(Connection c, long countFromNs) {
    try {
      if (replied(c)) {
        if (c.dueNs >= countFromNs) {
          (c.read ? gets : sets).add(System.nanoTime() - c.dueNs);
        }
        idle.add(c);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void send(Connection c, long dueNs) throws IOException {
    c.dueNs = dueNs;
    c.read = random.nextInt(100) < readPercent;
    long number = SKEW == 0 ? random.nextInt(keys) : zipf();
    for (int at = key.length - 1; at >= 4; at--) {
      key[at] = (byte) ('0' + number % 10);
      number /= 10;
    }
    out.clear();
    out.put(c.read ? GET : SET).put(key).put(CRLF);
    if (!c.read && VARIED) {
      int size = (int) Math.min(VALUE_BYTES, 200 * Math.exp(1.2 * random.nextGaussian()));
      String ttl = Integer.toString((int) Math.pow(3600, random.nextDouble()));
      out.put(("$" + size + "\r\n").getBytes()).put(VALUE, 0, size);
      out.put(("\r\n$2\r\nEX\r\n$" + ttl.length() + "\r\n" + ttl + "\r\n").getBytes());
    } else if (!c.read) {
      out.put(VALUE_SIZE).put(VALUE).put(TTL ? ONE_HOUR : CRLF);
    }
    out.flip();
    while (out.hasRemaining()) {
      c.channel.write(out);
    }
  }

  /**
   * Picks a Zipf-distributed key by inverting the continuous form of the distribution. The ranks
   * are scattered so that hot keys are not adjacent.
   */
  private long zipf() {
    double low = Math.pow(0.5, 1 - SKEW);
    double high = Math.pow(keys + 0.5, 1 - SKEW);
    long rank = Math.round(Math.pow(low + random.nextDouble() * (high - low), 1 / (1 - SKEW)));
    return rank * 2_654_435_761L % keys;
  }

  private static final byte[] GET = "*2\r\n$3\r\nGET\r\n$16\r\n".getBytes();
  private static final byte[] SET =
      ((VARIED || TTL ? "*5" : "*3") + "\r\n$3\r\nSET\r\n$16\r\n").getBytes();
  private static final byte[] VALUE_SIZE = ("$" + VALUE_BYTES + "\r\n").getBytes();
  private static final byte[] ONE_HOUR = "\r\n$2\r\nEX\r\n$4\r\n3600\r\n".getBytes();
  private static final byte[] CRLF = "\r\n".getBytes();

  /**
   * Reads from the connection and returns whether the reply is complete. If so, the input buffer is
   * cleared.
   */
  private static boolean replied(Connection c) throws IOException {
    if (c.channel.read(c.in) < 0) {
      throw new IOException("the server closed a connection");
    }
    int size = c.in.position();
    if (size < SHORT_BYTES) {
      return false;
    }
    if (c.in.get(0) == '-') {
      throw new IOException("the server answered an error");
    }
    if (c.in.get(0) == '$' && c.in.get(1) != '-') {
      int at = 1;
      int length = 0;
      for (; at < size && c.in.get(at) != '\r'; at++) {
        length = length * 10 + c.in.get(at) - '0';
      }
      if (size < at + length + 2 * CRLF.length) {
        return false;
      }
    }
    c.in.clear();
    return true;
  }
}
