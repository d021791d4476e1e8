import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.module.event.client.EventClient;
import io.hydrion.module.event.store.EventStore;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.StringJoiner;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.ToIntFunction;

/**
 * The tasks of benchmarks/all that need Java: the embedded API, Caffeine, the gRPC client and
 * DuckDB. An input line has a case and its arguments, and an output line "done" and the answers.
 * Tabs separate the words.
 */
final class InProcess {
  private static final int APPENDS_IN_FLIGHT = 50;

  private interface Reader {
    List<Event> read(Selection stream) throws IOException;
  }

  private Hydrion server;
  private Cache<String, byte[]> caffeine;
  private byte[] value;
  private int keys;
  private EventStore events;
  private EventClient grpc;
  private Connection duck;

  public static void main(String[] args) {
    InProcess cases = new InProcess();
    for (String line; (line = IO.readln()) != null; ) {
      try {
        IO.println("done\t" + cases.run(line.split("\t")));
      } catch (IOException | SQLException | RuntimeException e) {
        IO.println("failed\t" + e);
      }
    }
    System.exit(0);
  }

  private Object run(String[] words) throws IOException, SQLException {
    return switch (words[0]) {
      case "start" -> "";
      case "fill" -> fill(Integer.parseInt(words[1]), words[2]);
      case "store-get" -> sum(words, key -> server.store().get(key.getBytes(UTF_8)).length);
      case "store-set" -> sum(words, this::store);
      case "client-get" -> sum(words, key -> server.client().get(key).length());
      case "caffeine-get" -> sum(words, key -> caffeine.getIfPresent(key).length);
      case "caffeine-set" -> sum(words, this::cache);
      case "open-events" -> openEvents(Path.of(words[1]), URI.create(words[2]));
      case "embedded-append" ->
          append(words, (stream, event) -> events.append(stream, event, EventStore.ANY_VERSION));
      case "grpc-append" ->
          append(words, (stream, event) -> grpc.append(stream, event, EventStore.ANY_VERSION));
      case "embedded-read" -> read(words, stream -> events.read(stream, 100));
      case "grpc-read" -> read(words, stream -> grpc.read(stream, 100).join());
      case "duckdb" -> query(words[1]);
      default -> throw new IllegalArgumentException(words[0]);
    };
  }

  /** Gives a new embedded server and a new cache the same keys, and the same limit. */
  private String fill(int count, String text) {
    if (server != null) {
      server.close();
    }
    server =
        Hydrion.start(Config.builder().bind("127.0.0.1").port(0).set("maxmemory", "1gb").build());
    caffeine =
        Caffeine.newBuilder()
            .maximumWeight(1 << 30)
            .<String, byte[]>weigher((key, bytes) -> key.length() + bytes.length)
            .build();
    keys = count;
    value = text.getBytes(UTF_8);
    for (int i = 0; i < keys; i++) {
      store("user:" + i);
      cache("user:" + i);
    }
    return "";
  }

  private int store(String key) {
    server.store().set(key.getBytes(UTF_8), value.clone());
    return value.length;
  }

  private int cache(String key) {
    caffeine.put(key, value.clone());
    return value.length;
  }

  /** Runs an operation on random keys. The arguments are their count and a seed. */
  private long sum(String[] words, ToIntFunction<String> operation) {
    SplittableRandom random = new SplittableRandom(Long.parseLong(words[2]));
    long sum = 0;
    for (int left = Integer.parseInt(words[1]); left > 0; left--) {
      sum += operation.applyAsInt("user:" + random.nextInt(keys));
    }
    return sum;
  }

  private String openEvents(Path directory, URI address) throws IOException {
    if (events == null) {
      events = EventStore.open(directory, SyncPolicy.everySecond());
      grpc = EventClient.open(address);
    }
    return "";
  }

  /**
   * Appends an event to each of some streams, and sums the versions. The arguments are the streams'
   * count and prefix, and the data.
   */
  private static long append(
      String[] words, BiFunction<String, NewEvent, CompletableFuture<AppendResult>> store) {
    int streams = Integer.parseInt(words[1]);
    NewEvent event = new NewEvent("", "placed", words[3].getBytes(UTF_8));
    long sum = 0;
    for (int first = 0; first < streams; first += APPENDS_IN_FLIGHT) {
      List<CompletableFuture<AppendResult>> pending = new ArrayList<>();
      for (int i = first; i < Math.min(streams, first + APPENDS_IN_FLIGHT); i++) {
        pending.add(store.apply(words[2] + i, event));
      }
      sum += pending.stream().mapToLong(result -> result.join().version()).sum();
    }
    return sum;
  }

  /** Reads some streams, and sums the lengths of their data. */
  private static long read(String[] words, Reader store) throws IOException {
    long sum = 0;
    for (int i = 0; i < Integer.parseInt(words[1]); i++) {
      for (Event event : store.read(Selection.stream(words[2] + i, 0))) {
        sum += event.data().length;
      }
    }
    return sum;
  }

  private StringJoiner query(String sql) throws SQLException {
    if (duck == null) {
      duck = DriverManager.getConnection("jdbc:duckdb:");
    }
    StringJoiner cells = new StringJoiner("\t");
    try (Statement statement = duck.createStatement()) {
      if (statement.execute(sql)) {
        ResultSet rows = statement.getResultSet();
        int columns = rows.getMetaData().getColumnCount();
        while (rows.next()) {
          for (int column = 1; column <= columns; column++) {
            cells.add(rows.getString(column));
          }
        }
      }
    }
    return cells;
  }
}
