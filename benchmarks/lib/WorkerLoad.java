import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The workers of benchmarks/workers. Each input line starts a round: "redis" or "hydrion", a port,
 * a COUNT and a number of events. The output line has the events acknowledged and the time in ns.
 */
public final class WorkerLoad {
  private static final int WORKERS = 3;

  private final Socket socket;
  private final byte[] buffer = new byte[1 << 16];
  private int at;
  private int limit;

  private WorkerLoad(Socket socket) throws IOException {
    this.socket = socket;
    socket.setTcpNoDelay(true);
  }

  public static void main(String[] args) throws Exception {
    try (var threads = Executors.newFixedThreadPool(WORKERS)) {
      for (String line; (line = IO.readln()) != null; ) {
        String[] words = line.split(" ");
        AtomicLong handled = new AtomicLong();
        List<Callable<Void>> workers = new ArrayList<>();
        for (int i = 0; i < WORKERS; i++) {
          String name = "worker-" + i;
          workers.add(() -> work(words, name, handled));
        }
        long began = System.nanoTime();
        for (Future<Void> worker : threads.invokeAll(workers)) {
          worker.get();
        }
        IO.println(handled + " " + (System.nanoTime() - began));
      }
    }
  }

  private static Void work(String[] round, String name, AtomicLong handled) throws IOException {
    try (Socket socket = new Socket("127.0.0.1", Integer.parseInt(round[1]))) {
      WorkerLoad worker = new WorkerLoad(socket);
      for (long events = Long.parseLong(round[3]); handled.get() < events; ) {
        handled.addAndGet(worker.handleBatch(round[0].equals("redis"), name, round[2]));
      }
    }
    return null;
  }

  private long handleBatch(boolean isRedis, String name, String count) throws IOException {
    List<?> events =
        (List<?>)
            call(
                isRedis
                    ? List.of(
                        "XREADGROUP", "GROUP", "g", name, "COUNT", count, "STREAMS", "orders", ">")
                    : List.of("EVENT.READGROUP", "g", name, "COUNT", count));
    if (events.isEmpty()) {
      return 0;
    }
    List<String> ack =
        new ArrayList<>(isRedis ? List.of("XACK", "orders", "g") : List.of("EVENT.ACK", "g", name));
    for (Object event : isRedis ? (List<?>) ((List<?>) events.getFirst()).get(1) : events) {
      ack.add(((List<?>) event).getFirst().toString());
    }
    return (Long) call(ack);
  }

  private Object call(List<String> command) throws IOException {
    StringBuilder out = new StringBuilder("*" + command.size() + "\r\n");
    command.forEach(
        word -> out.append('$').append(word.length()).append("\r\n").append(word).append("\r\n"));
    socket.getOutputStream().write(out.toString().getBytes(ISO_8859_1));
    return reply();
  }

  private Object reply() throws IOException {
    byte kind = next();
    if (kind == '-') {
      throw new IOException(new String(buffer, at, limit - at, ISO_8859_1));
    }
    long number = number();
    if (kind == ':') {
      return number;
    } else if (kind == '$') {
      byte[] text = new byte[(int) number + 2];
      for (int i = 0; i < text.length; i++) {
        text[i] = next();
      }
      return new String(text, 0, (int) number, ISO_8859_1);
    }
    List<Object> elements = new ArrayList<>();
    while (elements.size() < number) {
      elements.add(reply());
    }
    return elements;
  }

  /**
   * Reads the rest of a line as a number. The -1 of a null array comes out as some negative one.
   */
  private long number() throws IOException {
    long number = 0;
    for (byte digit; (digit = next()) != '\r'; ) {
      number = 10 * number + digit - '0';
    }
    next();
    return number;
  }

  private byte next() throws IOException {
    if (at == limit) {
      at = 0;
      limit = socket.getInputStream().read(buffer);
      if (limit < 0) {
        throw new EOFException();
      }
    }
    return buffer[at++];
  }
}
