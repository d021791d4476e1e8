import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.module.event.client.EventClient;
import io.hydrion.module.event.store.EventStore;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Benchmarks an embedded or a remote event store. The first argument names the benchmark case, and
 * the second is a directory or the server's address. Prints one line per result, with its name and
 * value.
 */
final class EventLoad {
  private static final int STREAMS = 10_000;
  private static final byte[] DATA = "x".repeat(32).getBytes();

  /** The number of event appends that one thread keeps in flight. */
  private static final int WINDOW = 20_000;

  /** The number of event appends kept in flight to a remote server. */
  private static final int REMOTE_WINDOW = 4_000;

  private final Path directory;

  private EventLoad(Path directory) {
    this.directory = directory;
  }

  public static void main(String[] args) throws Exception {
    EventLoad load = new EventLoad(Path.of(args[1]));
    switch (args[0]) {
      case "remote" -> remote(URI.create(args[1]), Double.parseDouble(args[2]));
      case "remote-clients" -> {
        try (EventClient client = EventClient.open(URI.create(args[1]))) {
          measure(client::append, Integer.parseInt(args[2]), Double.parseDouble(args[3]));
        }
      }
      case "synced" -> {
        try (EventStore store = EventStore.open(load.directory)) {
          measure(store::append, Integer.parseInt(args[2]), Double.parseDouble(args[3]));
        }
      }
      case "async" -> load.async(Integer.parseInt(args[2]));
      case "open" -> load.open(Integer.parseInt(args[2]));
      case "live" -> load.live(Integer.parseInt(args[2]), Double.parseDouble(args[3]));
      case "many" ->
          many(URI.create(args[1]), Integer.parseInt(args[2]), Double.parseDouble(args[3]));
      default -> throw new IllegalArgumentException(args[0]);
    }
  }

  /**
   * Returns the total CPU time of this process, which other processes affect less than wall-clock
   * time.
   */
  private static long cpuNs() {
    return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toNanos();
  }

  private static void print(String name, double value) {
    System.out.println(name + " " + value);
  }

  private static void printLatencies(String name, long[] ns, int count) {
    Arrays.sort(ns, 0, count);
    print(name + "-p50-us", ns[count / 2] / 1e3);
    print(name + "-p99-us", ns[(int) (count * 0.99)] / 1e3);
    print(name + "-max-us", ns[count - 1] / 1e3);
  }

  // ---- appends

  /** An embedded or remote event store. */
  private interface Target {
    CompletableFuture<?> append(String stream, NewEvent event, long expectedVersion);
  }

  /** Measures clients that each wait for an append to complete before sending the next. */
  private static void measure(Target store, int clients, double seconds) throws Exception {
    for (int round = 0; round < 2; round++) { // the first round is a warm-up
      AtomicLong count = new AtomicLong();
      long begin = System.nanoTime();
      long end = begin + (long) (seconds * 1e9);
      List<Thread> threads = new ArrayList<>();
      for (int i = 0; i < clients; i++) {
        String stream = "client-" + i + "-" + round;
        threads.add(
            Thread.startVirtualThread(
                () -> {
                  for (long n = 0; System.nanoTime() < end; n++) {
                    store.append(stream, new NewEvent("id-" + n, "added", DATA), n).join();
                    count.incrementAndGet();
                  }
                }));
      }
      for (Thread thread : threads) {
        thread.join();
      }
      if (round == 1) {
        print("appends-per-s", count.get() / ((System.nanoTime() - begin) / 1e9));
      }
    }
  }

  /** Measures a single thread that keeps many appends in flight. */
  private void async(int events) throws IOException {
    SyncPolicy durability = SyncPolicy.async(Duration.ofMillis(10), 16 << 20);
    try (EventStore store = EventStore.open(directory, durability)) {
      String[] streams = new String[STREAMS];
      Arrays.setAll(streams, i -> "stream-" + i);
      CompletableFuture<?>[] window = new CompletableFuture<?>[WINDOW];
      int warm = events / 10;
      long begin = 0;
      long cpu = 0;
      for (int i = 0; i < events; i++) {
        CompletableFuture<?> before = window[i % WINDOW];
        if (before != null && !before.isDone()) {
          // Await half of the pending appends, to save wake-ups.
          window[(i + WINDOW / 2) % WINDOW].join();
        }
        if (i == warm) {
          begin = System.nanoTime();
          cpu = cpuNs();
        }
        NewEvent event = new NewEvent("id-" + i, "added", DATA);
        window[i % WINDOW] = store.append(streams[i % STREAMS], event, EventStore.ANY_VERSION);
      }
      CompletableFuture.allOf(window).join();
      print("appends-per-s", (events - warm) / ((System.nanoTime() - begin) / 1e9));
      print("cpu-us-per-append", (cpuNs() - cpu) / 1e3 / (events - warm));
    }
  }

  /**
   * Appends events to a server for the given number of seconds, with many in flight. The first half
   * of the time is a warm-up.
   */
  private static void remote(URI server, double seconds) throws Exception {
    try (EventClient client = EventClient.open(server)) {
      Semaphore window = new Semaphore(REMOTE_WINDOW);
      AtomicInteger done = new AtomicInteger();
      long begin = System.nanoTime();
      int doneBefore = 0;
      for (int half = 1; half <= 2; half++) {
        doneBefore = done.get();
        begin = System.nanoTime();
        long end = begin + (long) (seconds / 2 * 1e9);
        for (int i = 0; System.nanoTime() < end; i++) {
          window.acquire();
          NewEvent event = new NewEvent(half + "-" + i, "added", DATA);
          client
              .append("stream-" + i % STREAMS, event, EventStore.ANY_VERSION)
              .whenComplete(
                  (where, failure) -> {
                    if (failure == null) {
                      done.incrementAndGet();
                    }
                    window.release();
                  });
        }
      }
      print("appends-per-s", (done.get() - doneBefore) / ((System.nanoTime() - begin) / 1e9));
    }
  }

  // ---- reads

  private static long heap() {
    for (int i = 0; i < 3; i++) {
      System.gc();
    }
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }

  /**
   * Opens an event store that {@link #async} has filled, and measures the first reads of its event
   * streams.
   */
  private void open(int events) throws IOException {
    long before = heap();
    long cpu = cpuNs();
    long begin = System.nanoTime();
    try (EventStore store = EventStore.open(directory)) {
      print("open-s", (System.nanoTime() - begin) / 1e9);
      print("open-cpu-s", (cpuNs() - cpu) / 1e9);
      print("heap-bytes-per-event", (heap() - before) / (double) events);
      int reads = 200;
      cpu = cpuNs();
      long[] ns = new long[reads];
      for (int i = 0; i < reads; i++) {
        begin = System.nanoTime();
        int count = store.read(Selection.stream("stream-" + i * 37, 0), 1000).size();
        ns[i] = System.nanoTime() - begin;
        if (count != Math.min(1000, events / STREAMS)) {
          throw new IllegalStateException("read " + count + " events");
        }
      }
      print("read-cpu-us", (cpuNs() - cpu) / 1e3 / reads);
      print("first-read-ms", ns[0] / 1e6);
      printLatencies("read", ns, reads);
      begin = System.nanoTime();
      long from = 0;
      int read = 0;
      while (read < Math.min(events, 2_000_000)) {
        List<Event> page = store.read(Selection.all(from), 1000);
        read += page.size();
        from = page.getLast().position() + 1;
      }
      print("all-events-per-s", read / ((System.nanoTime() - begin) / 1e9));
    }
  }

  // ---- subscriptions

  /** A subscriber that records the delivery latency of each event. */
  private static final class Listener implements Flow.Subscriber<Event> {
    private final long[] ns;
    private final AtomicInteger count;
    private volatile Flow.Subscription subscription;

    Listener(long[] ns, AtomicInteger count) {
      this.ns = ns;
      this.count = count;
    }

    @Override
    public void onSubscribe(Flow.Subscription made) {
      subscription = made;
      made.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(Event event) {
      ns[count.getAndIncrement()] = System.nanoTime() - ByteBuffer.wrap(event.data()).getLong();
    }

    @Override
    public void onError(Throwable thrown) {
      throw new IllegalStateException(thrown);
    }

    @Override
    public void onComplete() {}
  }

  /** Appends at a fixed rate, with one subscriber. */
  private void live(int rate, double seconds) throws Exception {
    try (EventStore store = EventStore.open(directory, SyncPolicy.everySecond())) {
      measureLive(store, rate, (int) (rate * seconds)); // warm-up run
      long[] ns = measureLive(store, rate, (int) (rate * seconds));
      printLatencies("live", ns, ns.length);
    }
  }

  private static long[] measureLive(EventStore store, int rate, int events) throws Exception {
    long[] ns = new long[events];
    AtomicInteger count = new AtomicInteger();
    Listener listener = new Listener(ns, count);
    store.subscribe(Selection.all(store.end())).subscribe(listener);
    long begin = System.nanoTime();
    for (int i = 0; i < events; i++) {
      long due = begin + i * 1_000_000_000L / rate;
      for (long left; (left = due - System.nanoTime()) > 0; ) {
        LockSupport.parkNanos(left);
      }
      byte[] data = ByteBuffer.allocate(1000).putLong(System.nanoTime()).array();
      store.append("s", new NewEvent("", "t", data), EventStore.ANY_VERSION);
    }
    for (int i = 0; i < 3000 && count.get() < ns.length; i++) {
      Thread.sleep(10);
    }
    if (count.get() < ns.length) {
      throw new IllegalStateException("came: " + count + " of " + ns.length);
    }
    listener.subscription.cancel();
    return ns;
  }

  /**
   * Measures delivery to subscribers that use server-sent events, first alone and then alongside
   * stalled subscribers that read nothing.
   */
  private static void many(URI server, int rate, double seconds) throws Exception {
    try (EventClient client = EventClient.open(server);
        Selector readers = Selector.open()) {
      for (int i = 0; i < 200; i++) { // append more data than the socket buffers can hold
        client
            .append("old", new NewEvent("", "t", new byte[64 << 10]), EventStore.ANY_VERSION)
            .join();
      }
      for (int i = 0; i < 900; i++) {
        subscribe(server, "$").configureBlocking(false).register(readers, SelectionKey.OP_READ);
      }
      int events = (int) (rate * seconds);
      fanOut(client, readers, rate, events); // warm-up run
      long[] alone = fanOut(client, readers, rate, events);
      printLatencies("alone", alone, alone.length);
      List<SocketChannel> stuck = new ArrayList<>();
      for (int i = 0; i < 100; i++) {
        stuck.add(subscribe(server, "0"));
      }
      fanOut(client, readers, rate, events / 2); // fills the stalled subscribers' buffers
      long[] beside = fanOut(client, readers, rate, events);
      printLatencies("beside", beside, beside.length);
      try (InputStream in = server.resolve("/info/memory").toURL().openStream()) {
        String bytes =
            new String(in.readAllBytes()).split("mem_clients_normal:")[1].split("\\D")[0];
        print("clients-mib", Long.parseLong(bytes) / 1048576.0);
      }
      for (SocketChannel socket : stuck) {
        socket.close();
      }
    }
  }

  /** Subscribes to all events, and waits for the headers of the response. */
  private static SocketChannel subscribe(URI server, String from) throws IOException {
    SocketChannel socket =
        SocketChannel.open(new InetSocketAddress(server.getHost(), server.getPort()));
    String request = "GET /subscribe/all?from=" + from + " HTTP/1.1\r\nHost: localhost\r\n\r\n";
    socket.write(ByteBuffer.wrap(request.getBytes()));
    socket.read(ByteBuffer.allocate(1024));
    return socket;
  }

  /** Appends one event after the other; returns how long each took to reach each reader. */
  private static long[] fanOut(EventClient client, Selector readers, int rate, int events)
      throws IOException {
    int subscribers = readers.keys().size();
    long[] ns = new long[events * subscribers];
    NewEvent event = new NewEvent("", "t", new byte[1000]);
    ByteBuffer buffer = ByteBuffer.allocateDirect(8192);
    for (int count = 0; count < ns.length; ) {
      long begin = System.nanoTime();
      client.append("s", event, EventStore.ANY_VERSION);
      for (int end = count + subscribers; count < end; readers.selectedKeys().clear()) {
        if (readers.select(30_000) == 0 || System.nanoTime() - begin > 30e9) {
          throw new IOException((end - count) + " subscribers did not get an event");
        }
        for (SelectionKey key : readers.selectedKeys()) {
          if (((SocketChannel) key.channel()).read(buffer.clear()) > 1000) { // ignore heartbeats
            ns[count++] = System.nanoTime() - begin;
          }
        }
      }
      LockSupport.parkNanos(begin + 1_000_000_000L / rate - System.nanoTime());
    }
    return ns;
  }
}
