package io.hydrion.execution;

import static io.hydrion.execution.GatedServer.LOOP;
import static io.hydrion.execution.GatedServer.WAIT;
import static io.hydrion.execution.GatedServer.eventually;
import static io.hydrion.execution.GatedServer.words;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.execution.AdministrativeCalls.Call;
import io.hydrion.execution.AdministrativeCalls.Effect;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.testing.Integration;
import io.hydrion.testing.LoggedFaults;
import io.hydrion.testing.TestSocket;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Crosses every administrative command with every state of a client.
 *
 * <p>The client belongs to the user "app", who may access only the keys "app:*". It makes a
 * transfer, which writes a debit and a credit, and pipelines one more write behind it. While the
 * client is held in a state, an operator sends one of the {@link AdministrativeCalls}. Then the
 * client is released. The operator may be answered at once or only after the release: a call counts
 * as earlier than a waiting command only if its reply had arrived by then.
 */
class AdministrationMatrixTest {
  private static final String SECRET = "424242";
  private static final String CLOSED = "(closed)";
  private static final long PAUSE_MILLIS = 1000;

  /** A transfer that waits at the place that its argument names, and also tries a forbidden key. */
  private static final String TRANSFER =
      """
      if ARGV[1] == 'before' then %1$s end
      redis.call('incr', KEYS[1])
      if ARGV[1] == 'after' then %1$s end
      local secret = redis.pcall('get', 'secret')
      if type(secret) == 'string' then redis.pcall('set', 'app:stolen', secret) end
      redis.pcall('set', 'secret', 'overwritten')
      redis.call('incr', KEYS[2])
      return 1
      """
          .formatted(WAIT);

  private static final String LIBRARY =
      "#!lua name=bank\nredis.register_function('transfer', function(KEYS, ARGV) %s end)"
          .formatted(TRANSFER);

  /** Where the client is when the call arrives. */
  enum State {
    BEFORE_FIRST_WRITE(true),
    AFTER_FIRST_WRITE(true),
    BEFORE_EXEC(false),
    IN_EXEC(true),
    WAITING_FOR_SHARD(false),
    PAUSED(false),
    BLOCKED(false),
    WAITING_FOR_LOG(true),
    /** The client has half-closed during its script, and the operator does so after the call. */
    HALF_CLOSED(true),
    /** The client has reset its connection during its script, with commands still to be run. */
    CLOSED_WITH_UNREAD_INPUT(true);

    /** Whether the transfer has begun in this state. */
    final boolean hasBegun;

    State(boolean hasBegun) {
      this.hasBegun = hasBegun;
    }
  }

  /** How the client makes its transfer. */
  enum Form {
    COMMAND,
    SCRIPT,
    FUNCTION,
    TRANSACTION
  }

  @TempDir Path directory;
  private LoggedFaults faults;
  private GatedServer server;
  private List<String> keyOfEachShard;
  private Path aclFile;

  @BeforeEach
  void start() throws IOException {
    faults = new LoggedFaults();
    Path files = Files.createTempDirectory(directory, "server");
    aclFile = Files.createFile(files.resolve("users.acl"));
    server =
        new GatedServer(
            files, "appendonly", "yes", "appendfsync", "always", "aclfile", aclFile.toString());
    keyOfEachShard = server.keyOfEachShard();
  }

  @AfterEach
  void stop() throws IOException {
    try {
      server.close();
    } finally {
      faults.close();
    }
  }

  @Test
  void everyAdministrativeCommand_hasACallOrAReasonForNone() {
    Set<String> known = new TreeSet<>(AdministrativeCalls.EXCLUDED.keySet());
    for (Call call : AdministrativeCalls.all()) {
      String[] words = call.command.toLowerCase(Locale.ROOT).split(" ");
      boolean isSubcommand = server.context().commands().find(words[0]).hasSubcommands();
      known.add(isSubcommand ? words[0] + "|" + words[1] : words[0]);
    }
    Set<String> used = new TreeSet<>();
    for (CommandSpec command : server.context().commands().all()) {
      String name = command.fullName();
      if (command.subcommands().isEmpty()
          && (command.has(CommandFlags.ADMIN)
              || command.categories().contains("admin")
              || AdministrativeCalls.UNFLAGGED.contains(name))) {
        String family = name.split("\\|")[0];
        used.add(AdministrativeCalls.EXCLUDED.containsKey(family) ? family : name);
      }
    }
    assertThat(known).containsExactlyInAnyOrderElementsOf(used);
  }

  @Integration
  @ParameterizedTest
  @CsvSource({
    "BEFORE_FIRST_WRITE, SCRIPT",
    "BEFORE_FIRST_WRITE, FUNCTION",
    "AFTER_FIRST_WRITE, SCRIPT",
    "AFTER_FIRST_WRITE, FUNCTION",
    "BEFORE_EXEC, TRANSACTION",
    "IN_EXEC, TRANSACTION",
    "WAITING_FOR_SHARD, COMMAND",
    "WAITING_FOR_SHARD, SCRIPT",
    "WAITING_FOR_SHARD, TRANSACTION",
    "PAUSED, COMMAND",
    "PAUSED, SCRIPT",
    "PAUSED, TRANSACTION",
    "BLOCKED, COMMAND",
    "WAITING_FOR_LOG, TRANSACTION",
    "HALF_CLOSED, SCRIPT",
    "CLOSED_WITH_UNREAD_INPUT, SCRIPT"
  })
  void everyCall_keepsAtomicityAndPermissions_andReleasesEverything(State state, Form form)
      throws IOException {
    List<String> failures = new ArrayList<>();
    for (Call call : AdministrativeCalls.all()) {
      if (state == State.WAITING_FOR_LOG && !call.keepsLog) {
        continue;
      }
      Cell cell = new Cell(state, form, call);
      try {
        cell.run();
      } catch (AssertionError | Exception e) {
        failures.add(cell + ": " + e.toString().replaceAll("\\s+", " "));
        // A server in an unknown state would make the following cells fail too.
        stop();
        start();
      }
    }
    assertThat(failures).withFailMessage(() -> String.join("\n", failures)).isEmpty();
  }

  /** One call in one state. It leaves the server ready for the next cell. */
  private final class Cell {
    private final State state;
    private final Form form;
    private final Call call;
    private TestSocket client;
    private TestSocket operator;
    private String clientId;

    private String callReply = "";
    private String transferReply = "";
    private String nextReply = "";

    /** Whether the call was answered while the client was still held in its state. */
    private boolean isCallFirst;

    Cell(State state, Form form, Call call) {
      this.state = state;
      this.form = form;
      this.call = call;
    }

    void run() throws IOException, InterruptedException {
      prepare();
      enterState();
      sendCall();
      release();
      readReplies();
      server.disconnectClients();
      checkClientsAreReleased();
      for (String command : call.after) {
        awaitBackgroundWork();
        require(command);
      }
      awaitBackgroundWork();
      checkData();
      checkShardsAreReleased();
      checkMemoryIsReleased();
      faults.requireNone();
    }

    private void prepare() throws IOException {
      require("FLUSHALL");
      require("SET secret " + SECRET);
      require("ACL SETUSER app reset on nopass ~app:* +@all");
      assertThat(server.control.call("FUNCTION", "LOAD", "REPLACE", LIBRARY)).isEqualTo("bank");
      if (!call.aclFile.isEmpty()) {
        Files.writeString(aclFile, "user default on nopass ~* &* +@all\n" + call.aclFile + "\n");
      }
      for (String command : call.before) {
        require(command);
      }
      awaitBackgroundWork();
      operator = server.connect();
      client = server.send("AUTH app any", "CLIENT ID", "WATCH app:watched");
      clientId = String.valueOf(client.read(3).get(1));
      if (form == Form.TRANSACTION) {
        client.send(words("MULTI", "INCR app:debit"));
        client.send(new String[] {"EVAL", state == State.IN_EXEC ? WAIT : "return 1", "0"});
        client.send(words("INCR app:credit"));
        assertThat(client.read(4)).containsExactly("OK", "QUEUED", "QUEUED", "QUEUED");
      }
    }

    private void enterState() throws IOException, InterruptedException {
      switch (state) {
        case BEFORE_FIRST_WRITE, AFTER_FIRST_WRITE, IN_EXEC ->
            transferUntil(server.closeScriptGate());
        case BEFORE_EXEC -> {}
        case WAITING_FOR_SHARD -> {
          server.holdShard("app:debit");
          transfer();
        }
        case PAUSED -> {
          require("CLIENT PAUSE " + PAUSE_MILLIS + " WRITE");
          transfer();
        }
        case BLOCKED -> transfer();
        case WAITING_FOR_LOG -> {
          server.stallLog();
          transfer();
        }
        case HALF_CLOSED -> {
          transferUntil(server.closeScriptGate());
          client.endOutput();
        }
        case CLOSED_WITH_UNREAD_INPUT -> {
          client.send(words("PING"));
          server.awaitLoop();
          transferUntil(server.closeScriptGate());
          client.send(words("SET secret overwritten", "MULTI", "INCR app:debit"));
          client.close(); // the unread reply to PING makes this a reset
        }
      }
      server.awaitLoop();
      if (state != State.CLOSED_WITH_UNREAD_INPUT) {
        assertThat(client.hasInput()).as("a reply before the call").isFalse();
      }
    }

    private void transferUntil(Gate gate) throws IOException, InterruptedException {
      transfer();
      gate.awaitReached();
    }

    private void transfer() throws IOException {
      String place = state == State.BEFORE_FIRST_WRITE ? "before" : state.hasBegun ? "after" : "";
      String[] transfer =
          switch (form) {
            case COMMAND ->
                (state == State.BLOCKED
                        ? "BLMOVE app:queue app:moved LEFT LEFT 0"
                        : "MSET app:debit 1 app:credit 1")
                    .split(" ");
            case SCRIPT -> new String[] {"EVAL", TRANSFER, "2", "app:debit", "app:credit", place};
            case FUNCTION ->
                new String[] {"FCALL", "transfer", "2", "app:debit", "app:credit", place};
            case TRANSACTION -> new String[] {"EXEC"};
          };
      client.send(transfer, new String[] {"SET", "app:next", "1"});
    }

    private void sendCall() throws IOException {
      String command = call.command.replace(AdministrativeCalls.CLIENT_ID, clientId);
      if (state == State.HALF_CLOSED) {
        operator.send(words(command, "ECHO last"));
        operator.endOutput();
      } else {
        operator.send(words(command));
      }
      if (state != State.WAITING_FOR_LOG || !call.syncsLog) {
        server.awaitLoop();
      }
      // A client that is idle or blocked gives the call nothing to wait for.
      isCallFirst = state == State.BEFORE_EXEC || state == State.BLOCKED || operator.hasInput();
    }

    private void release() throws IOException {
      server.openGates();
      if (state == State.PAUSED && !isCallFirst) {
        endPause();
      }
      callReply = read(operator);
      endPause();
      if (state == State.BEFORE_EXEC) {
        try {
          transfer();
        } catch (IOException e) {
          assertThat(call.effect).as("the client is closed").isEqualTo(Effect.DISCONNECTS);
        }
      } else if (state == State.BLOCKED && !server.run("RPUSH app:queue job").equals("1")) {
        require("CLIENT UNBLOCK " + clientId);
      }
    }

    /** Lets the time of a pause pass first, because CLIENT PAUSE ALL postpones CLIENT UNPAUSE. */
    private void endPause() throws IOException {
      server.clock.advanceMillis(PAUSE_MILLIS);
      require("CLIENT UNPAUSE");
    }

    private void readReplies() throws IOException {
      assertThat(callReply).as("the call is answered").isNotEqualTo(CLOSED);
      if (isError(callReply) && !callReply.startsWith("-BUSY")) {
        assertThat(call.errors)
            .as("the call's errors")
            .anyMatch(each -> callReply.startsWith("-" + each));
      }
      if (state == State.HALF_CLOSED && !mayDropCommands()) {
        String reply = read(operator);
        while (call.command.equals("MONITOR") && reply.contains("\"")) {
          reply = read(operator);
        }
        assertThat(reply).as("the reply to the operator's last command").isEqualTo("last");
      }
      if (state == State.CLOSED_WITH_UNREAD_INPUT) {
        return;
      }
      transferReply = read(client);
      nextReply = read(client);
      if (effect() == Effect.DISCONNECTS || state == State.HALF_CLOSED) {
        assertThat(read(client)).as("the client is closed").isEqualTo(CLOSED);
      }
      switch (effect()) {
        case NONE, REMOVES_DATA -> {
          assertThat(isSuccess(transferReply)).as("the transfer succeeds").isTrue();
          if (!mayDropCommands()) {
            assertThat(nextReply).as("the next command succeeds").isEqualTo("OK");
          }
        }
        case FAILS_COMMAND, KILLS_SCRIPT ->
            assertThat(nextReply).as("the next command succeeds").isEqualTo("OK");
        case REFUSES_WRITES, DISCONNECTS -> {}
      }
    }

    /** As in Redis, a client whose input has ended need not be kept until the end of a pause. */
    private boolean mayDropCommands() {
      return state == State.HALF_CLOSED && call.command.startsWith("CLIENT PAUSE");
    }

    private Effect effect() {
      return isError(callReply) ? Effect.NONE : call.effect;
    }

    private void checkData() throws IOException {
      // SWAPDB moves the keys to database 1, where a transfer must not be split either.
      require("SELECT 1");
      assertThat(server.run("GET app:credit"))
          .as("atomicity: the credit in database 1")
          .isEqualTo(server.run("GET app:debit"));
      require("SELECT 0");
      String debit = server.run("GET app:debit");
      assertThat(server.run("GET app:credit")).as("atomicity: the credit").isEqualTo(debit);
      assertThat(debit).as("atomicity: the debit").isIn("1", "null");
      assertThat(server.run("GET app:stolen"))
          .as("permissions: the stolen value")
          .isEqualTo("null");
      assertThat(server.run("GET secret")).as("permissions: the secret").isIn(SECRET, "null");

      boolean isApplied = debit.equals("1") || server.run("EXISTS app:moved").equals("1");
      if (isError(transferReply)) {
        assertThat(isApplied).as("atomicity: a failed transfer is applied").isFalse();
      } else if (isSuccess(transferReply) && effect() != Effect.REMOVES_DATA) {
        assertThat(isApplied).as("atomicity: a successful transfer is applied").isTrue();
      }
      if (effect() == Effect.KILLS_SCRIPT && state.hasBegun && form != Form.TRANSACTION) {
        assertThat(isApplied).as("atomicity: a killed script is applied").isFalse();
      }
      if (isCallFirst && (effect() == Effect.REFUSES_WRITES || effect() == Effect.DISCONNECTS)) {
        if (!state.hasBegun) {
          assertThat(isApplied).as("refusal: the waiting transfer is applied").isFalse();
        }
        if (state != State.WAITING_FOR_LOG) { // there, only the replies are waiting
          assertThat(server.run("GET app:next")).as("refusal: the next write").isEqualTo("null");
        }
      }
    }

    private void checkClientsAreReleased() {
      eventually(
          () -> {
            assertThat(server.run("INFO clients").lines())
                .as("release: clients")
                .contains(
                    "connected_clients:1",
                    "blocked_clients:0",
                    "watching_clients:0",
                    "clients_waiting_for_memory:0",
                    "total_watched_keys:0",
                    "total_blocking_keys:0");
            assertThat(server.run("FUNCTION STATS"))
                .as("release: scripts")
                .startsWith("[running_script, null");
          });
    }

    /**
     * Runs looping scripts on every shard, with declared keys and with undeclared ones. They need
     * all that a command can leave behind: locks, reservations of locks, and threads. A thread that
     * is lost from a pool shows in a later cell, once the pool is used up.
     */
    private void checkShardsAreReleased() throws IOException {
      List<String> declared = new ArrayList<>(List.of("EVAL", LOOP + "return #KEYS"));
      declared.add("" + keyOfEachShard.size());
      declared.addAll(keyOfEachShard);
      List<String> undeclared =
          new ArrayList<>(List.of("EVAL", LOOP + "return #redis.call('mget', unpack(ARGV))", "0"));
      undeclared.addAll(keyOfEachShard);
      server.control.send(
          Stream.of(declared, undeclared)
              .map(each -> each.toArray(String[]::new))
              .toArray(String[][]::new));
      assertThat(server.control.read(2))
          .as("release: shards")
          .isEqualTo(Collections.nCopies(2, (long) keyOfEachShard.size()));
    }

    private void checkMemoryIsReleased() throws IOException {
      server.renewControl(); // the old connection may have kept an input buffer
      eventually(
          () -> {
            assertThat(server.run("INFO memory").lines().filter(line -> line.startsWith("mem_cl")))
                .as("release: client memory")
                .contains("mem_clients_normal:0");
            assertThat(server.context().budget().work().reservedBytes())
                .as("release: reserved memory")
                .isZero();
          });
    }

    @Override
    public String toString() {
      return "%s %s x %s [call: %.30s; transfer: %.60s; next: %.30s]"
          .formatted(state, form, call, callReply, transferReply, nextReply);
    }
  }

  private void require(String command) throws IOException {
    assertThat(server.run(command)).as(command).doesNotStartWith("-");
  }

  private void awaitBackgroundWork() {
    eventually(
        () ->
            assertThat(server.run("INFO persistence").lines())
                .contains(
                    "rdb_bgsave_in_progress:0",
                    "aof_rewrite_in_progress:0",
                    "aof_rewrite_scheduled:0"));
  }

  /** Reads a reply as a string, or returns {@link #CLOSED} if the server has closed the socket. */
  private static String read(TestSocket socket) throws SocketTimeoutException {
    try {
      return String.valueOf(socket.read());
    } catch (SocketTimeoutException e) {
      throw e;
    } catch (IOException e) {
      return CLOSED;
    }
  }

  private static boolean isError(String reply) {
    // EXEC checks the permissions of each command again, and reports them one by one.
    return reply.startsWith("-") || reply.startsWith("[-NOPERM");
  }

  private static boolean isSuccess(String reply) {
    return !isError(reply) && !List.of("", "null", CLOSED).contains(reply);
  }
}
