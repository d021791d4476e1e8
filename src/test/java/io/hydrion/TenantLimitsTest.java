package io.hydrion;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.execution.ServerContext;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.testing.CommandSamples;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Nightly;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.StoreServers;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a user of one small store can neither end the server nor evict the keys of others. */
class TenantLimitsTest extends StoreServers {
  private static final long STORE_BYTES = 1 << 20;
  private static final long MAXMEMORY = 60 << 20;
  private static final long OTHER_KEYS = 100;
  private static final String OTHER_VALUE = "v".repeat(80_000);
  private static final int ARGUMENT_BYTES = 30_000;
  private static final int REPLY_MILLIS = 20;

  /** These commands end the connection, or change which of its commands get a reply. */
  private static final Set<String> LEFT_OUT = Set.of("quit", "reset", "multi", "client|reply");

  private Hydrion server;
  private HydrionClient small;
  private ServerContext context;
  private RawSocket tenant;
  private int serial;

  @BeforeEach
  void start() throws IOException {
    server = start("a", "maxmemory " + MAXMEMORY, "maxmemory-policy allkeys-lru");
    context = TestServers.engine(server).context();
    script(
        server.client(),
        """
        STORE.CREATE small MAXMEMORY 1mb; STORE.CREATE other POLICY allkeys-lru
        ACL SETUSER tenant on nopass ~* &* db=small +@all -@admin -@dangerous\
        """);
    for (HydrionClient client : List.of(server.client(), in(server, "other"))) {
      for (int i = 0; i < OTHER_KEYS; i++) {
        check(client, "SET key" + i + " " + OTHER_VALUE, "OK");
      }
    }
    small = in(server, "small");
    connect();
  }

  private void connect() throws IOException {
    tenant = new RawSocket(server.port());
    assertThat(tenant.call("AUTH", "tenant", "any")).startsWith("+OK");
    assertThat(tenant.call("SELECT", "small")).startsWith("+OK");
  }

  @AfterEach
  void othersKeepTheirKeys() throws IOException {
    tenant.close();
    check(server.client(), "DBSIZE", OTHER_KEYS);
    check(in(server, "other"), "DBSIZE", OTHER_KEYS);
  }

  private String repeatUntilRefused(IntFunction<String> command) throws IOException {
    for (int i = 0; i < 5000; i++) {
      String reply = tenant.call(command.apply(i).split(" "));
      if (reply.startsWith("-")) {
        return reply;
      }
    }
    throw new AssertionError("never refused: " + command.apply(0));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "FT.CREATE i# PREFIX 1 p#: SCHEMA t TEXT",
        "FT.CREATE i# PREFIX 1 p#: STOPWORDS 1 @ SCHEMA t TEXT",
        "FT.ALIASADD @# index",
        "FT.SYNUPDATE index # @",
        "FT.ALTER index SCHEMA ADD @# TAG",
        "FT.DICTADD d# @",
        "TABLE.APPLYVIEW v# VALUES'@' v# a TEXT"
      })
  @Integration
  void definitions_takeAQuarterOfTheirStore_andLeaveRoomForThoseOfOthers(String command)
      throws IOException {
    check(small, "FT.CREATE index PREFIX 1 doc: SCHEMA t TEXT", "OK");
    String text = command.replace("@", "x".repeat(10_000));
    assertThat(repeatUntilRefused(i -> text.replace("#", Integer.toString(i))))
        .startsWith("-OOM indexes, dictionaries and views may take a quarter of the MAXMEMORY");
    assertThat(number(server, "small", "used_memory")).isBetween(STORE_BYTES / 5, STORE_BYTES);
    script(
        server.client(),
        """
        FT.CREATE index PREFIX 1 doc: SCHEMA t TEXT; FT.DICTADD words a
        STORE.ALTER small MAXMEMORY 512kb => -ERR MAXMEMORY must be four times…\
        """);
    script(small, "SET key value; FLUSHDB; FT.DICTADD words a");
  }

  @Test
  void definitionsOfAllDatabases_takeAQuarterOfTheServer() {
    String term = "x".repeat(1 << 20);
    HydrionClient other = in(server, "other");
    for (int i = 0; i < 7; i++) {
      check(i % 2 == 0 ? other : server.client(), "FT.DICTADD d" + i + " " + term, 1L);
    }
    assertThat(run(other, "FT.DICTADD more " + term))
        .asString()
        .startsWith("-OOM indexes, dictionaries and views may take a quarter of the server's");
    check(server.client(), "CONFIG SET maxmemory 50mb", "OK");
    check(other, "FT.DICTDEL d0 " + term, 1L);
  }

  @Test
  void numberOfDefinitions_isLimitedInEachDatabase() {
    context
        .keyspace()
        .catalog()
        .replace(
            IntStream.range(0, 4096)
                .mapToObj(i -> List.of("FT.DICTADD", "d" + i, "a"))
                .map(words -> new CatalogEntry(0, words.get(1), List.of(words)))
                .toList());
    script(
        server.client(),
        """
        FT.CREATE i SCHEMA t TEXT => -ERR a database may have 4096 indexes, dictionaries and views
        FT.DICTADD d0 b; FT.DICTDEL d1 a; FT.CREATE i SCHEMA t TEXT\
        """);
    script(small, "FT.CREATE i SCHEMA t TEXT");
  }

  private static String words(int document) {
    return IntStream.range(0, 100)
        .mapToObj(i -> "w" + document + "x" + i)
        .collect(Collectors.joining(","));
  }

  @ParameterizedTest
  @ValueSource(strings = {"HSET doc:# t @", "TS.CREATE series:# LABELS a # b # c #"})
  void indexes_countTowardsTheirStore(String command) {
    check(small, "FT.CREATE index PREFIX 1 doc: SCHEMA t TAG", "OK");
    long empty = number(server, "small", "used_memory");
    for (int i = 0; i < 100; i++) {
      script(small, command.replace("#", Integer.toString(i)).replace("@", words(i)));
    }
    long keys = context.keyspace().sum(16, partition -> partition.memory());
    assertThat(number(server, "small", "used_memory") - empty - keys).isGreaterThan(5000);
    script(small, "SWAPDB 16 1; FLUSHDB; SELECT 1; FLUSHDB");
    assertThat(number(server, "small", "used_memory")).isLessThan(empty);
  }

  @Test
  @Integration
  void indexesThatAreBuiltInTheBackground_stayWithinTheirStore() throws IOException {
    check(small, "STORE.ALTER small POLICY noeviction", "OK");
    for (int i = 0; i < 600; i++) {
      script(small, "HSET doc:" + i + " t " + words(i));
    }
    check(server.client(), "MULTI", "OK");
    check(server.client(), "SELECT small", "QUEUED");
    for (int i = 0; i < 32; i++) {
      check(server.client(), "FT.CREATE i" + i + " SCHEMA t TEXT WITHSUFFIXTRIE", "QUEUED");
    }
    script(server.client(), "SELECT 0; EXEC");
    await()
        .until(() -> String.valueOf(run(server.client(), "INFO.WARNINGS")).contains("The index"));
    assertThat(number(server, "small", "used_memory")).isLessThan(3 * STORE_BYTES);
    check(small, "DBSIZE", 600L);
  }

  // ---- every command

  /** A sample call, and the position of the argument that is new and long in each repetition. */
  private record Variant(List<String> words, int position) {}

  @Test
  @Nightly
  void everyCommand_withNewLongArguments_isRefusedOrStopsTakingMemory() throws IOException {
    // What a connection holds is limited by work-memory, whose default follows this JVM's heap.
    check(server.client(), "CONFIG SET work-memory " + MAXMEMORY, "OK");
    long before = memory();
    List<String> faults = new ArrayList<>();
    for (CommandSpec command : CommandSamples.commands(context.commands())) {
      if (!LEFT_OUT.contains(command.fullName()) && !stopsGrowing(variants(command))) {
        faults.add(command.fullName());
      }
      tenant.close();
      connect();
    }
    assertThat(faults).as("the commands that keep taking memory").isEmpty();
    assertThat(memory() - before).as("growth in bytes").isLessThan(2 * MAXMEMORY);
  }

  /** Gives the tenant's store its sample keys again, and returns the calls to repeat. */
  private List<Variant> variants(CommandSpec command) {
    check(small, "FLUSHDB", "OK");
    List<List<String>> setup = new ArrayList<>(CommandSamples.definitions(0));
    CommandSamples.setup("", "1", 4).values().forEach(setup::addAll);
    setup.forEach(words -> CommandTest.run(small, words.toArray(String[]::new)));
    List<Variant> variants = new ArrayList<>();
    String original = command.variantOf();
    CommandSpec sampled =
        original == null ? command : requireNonNull(context.commands().find(original));
    for (CommandSamples.Call call : CommandSamples.calls(sampled, any -> true)) {
      List<String> words = new ArrayList<>(call.words());
      words.set(0, original == null ? words.getFirst() : command.name());
      for (int i = command.fullName().split("\\|").length; i < words.size(); i++) {
        variants.add(new Variant(words, i));
      }
    }
    return variants;
  }

  /** Repeats the calls in ever longer rounds, and drops each call once it has been refused. */
  private boolean stopsGrowing(List<Variant> variants) throws IOException {
    long first = variants.isEmpty() ? 0 : memory();
    long before = first;
    for (int repetitions = 16; !variants.isEmpty(); repetitions *= 2) {
      List<Variant> accepted = new ArrayList<>();
      for (Variant variant : variants) {
        int done = 0;
        while (done < repetitions && isAccepted(variant)) {
          done++;
        }
        if (done == repetitions) {
          accepted.add(variant);
        }
      }
      long after = memory();
      if (after - first > 2 * MAXMEMORY) {
        return false;
      } else if (after - before < (long) repetitions * ARGUMENT_BYTES / 2) {
        break;
      }
      before = after;
      variants = accepted;
    }
    return true;
  }

  private boolean isAccepted(Variant variant) throws IOException {
    String[] words = variant.words.toArray(String[]::new);
    String word = words[variant.position];
    String text = "x".repeat(ARGUMENT_BYTES) + serial++;
    // Lua code stays valid, and a function library gets a new name.
    words[variant.position] =
        word.startsWith("#!lua")
            ? word.replaceAll("\\bb\\b", "b" + serial) + " --" + text
            : word.startsWith("return") ? word + " --" + text : word + text;
    tenant.send(words);
    String reply = tenant.reply(REPLY_MILLIS);
    for (int i = 0; reply == null && i < 1000; i++) {
      clock.advanceMillis(1000); // ends the wait of a blocking command
      reply = tenant.reply(REPLY_MILLIS);
    }
    assertThat(reply).as("the reply to %s", variant).isNotNull();
    if (reply.equals(RawSocket.CLOSED)) {
      tenant.close();
      connect();
      return false;
    }
    return !reply.startsWith("-");
  }

  /** Returns the live heap, which includes what nobody has counted, plus the native memory. */
  private long memory() {
    System.gc();
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed()
        + context.keyspace().slabs().activeBytes();
  }
}
