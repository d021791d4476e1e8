package io.hydrion.execution;

import static java.util.Map.entry;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** The calls of administrative commands that {@link AdministrationMatrixTest} makes. */
final class AdministrativeCalls {
  /** The placeholder for the ID of the client that is being administered. */
  static final String CLIENT_ID = "<id>";

  /** The commands that administer the server, although they are not in the category @admin. */
  static final Set<String> UNFLAGGED =
      Set.of(
          "script|kill",
          "script|flush",
          "function|kill",
          "function|flush",
          "function|delete",
          "flushall",
          "flushdb",
          "swapdb");

  /** The commands that have no call, and why. A command's name also covers its subcommands. */
  static final Map<String, String> EXCLUDED =
      Map.ofEntries(
          entry("cluster", "needs a cluster"),
          entry("sentinel", "exists only on the Sentinel port"),
          entry("failover", "needs a connected replica"),
          entry("sync", "is part of the replication protocol, and has no RESP reply"),
          entry("psync", "is part of the replication protocol, and has no RESP reply"),
          entry("shutdown", "leaves no server to check; LockedShardTest covers it"),
          entry("config|rewrite", "needs a configuration file, and changes only that file"),
          entry("event.restore", "changes only the event store, which has no shards"),
          entry("event.scavenge", "changes only the event store, which has no shards"),
          entry("pfselftest", "computes for a long time, and touches no state of the server"));

  /** What a successful call may do to the client. */
  enum Effect {
    /** The client's commands succeed. */
    NONE,
    /** The client's commands succeed, but what they wrote may be deleted or moved. */
    REMOVES_DATA,
    /** A command of the client may fail. */
    FAILS_COMMAND,
    /** The running script ends without having written. */
    KILLS_SCRIPT,
    /** The client's writes are refused, unless they have begun. */
    REFUSES_WRITES,
    /** The client is closed, and its commands do not run unless they have begun. */
    DISCONNECTS
  }

  /** A call, with the steps around it. Each command is given as words separated by spaces. */
  static final class Call {
    final String command;
    Effect effect = Effect.NONE;
    List<String> before = List.of();
    List<String> after = List.of();
    List<String> errors = List.of();
    String aclFile = "";
    boolean keepsLog = true;
    boolean syncsLog;

    private Call(String command) {
      this.command = command;
    }

    private Call effect(Effect value) {
      effect = value;
      return this;
    }

    /** Sets the commands that run before the client connects. */
    private Call before(String... commands) {
      before = List.of(commands);
      return this;
    }

    /**
     * Sets the commands that undo the call or load what it has saved, before the data is checked.
     */
    private Call after(String... commands) {
      after = List.of(commands);
      return this;
    }

    /** Sets the beginnings of the errors with which the call itself may be answered. */
    private Call mayFailWith(String... prefixes) {
      errors = List.of(prefixes);
      return this;
    }

    private Call withAclFile(String line) {
      aclFile = line;
      return this;
    }

    /** Lets the call stop its event loop until the log is synced, as it stops Redis. */
    private Call syncingLog() {
      syncsLog = true;
      return this;
    }

    /** Turns the log off before the client connects. */
    private Call withoutLog() {
      keepsLog = false;
      return before("CONFIG SET appendonly no");
    }

    @Override
    public String toString() {
      return aclFile.isEmpty() ? command : command + " (" + aclFile + ")";
    }
  }

  private AdministrativeCalls() {}

  static List<Call> all() {
    return Stream.of(users(), clients(), scripts(), settings(), data(), reports())
        .flatMap(calls -> calls)
        .toList();
  }

  private static Call call(String command) {
    return new Call(command);
  }

  private static Stream<Call> users() {
    return Stream.of(
        call("ACL DELUSER app").effect(Effect.DISCONNECTS),
        call("ACL SETUSER app resetkeys").effect(Effect.REFUSES_WRITES),
        call("ACL SETUSER app -@all").effect(Effect.REFUSES_WRITES),
        call("ACL SETUSER app reset").effect(Effect.REFUSES_WRITES),
        call("ACL SETUSER app off"),
        call("ACL LOAD").withAclFile("user other off").effect(Effect.DISCONNECTS),
        call("ACL LOAD")
            .withAclFile("user app on nopass %R~app:* +@all")
            .effect(Effect.REFUSES_WRITES),
        call("ACL LOAD").withAclFile("user app on nopass ~app:* +@all"),
        call("ACL SAVE"));
  }

  private static Stream<Call> clients() {
    return Stream.of(
        call("CLIENT KILL ID " + CLIENT_ID).effect(Effect.DISCONNECTS),
        call("CLIENT KILL USER app").effect(Effect.DISCONNECTS),
        call("CLIENT PAUSE 1000 WRITE"),
        call("CLIENT PAUSE 1000 ALL"),
        call("CLIENT UNPAUSE"),
        call("CLIENT UNBLOCK " + CLIENT_ID).effect(Effect.FAILS_COMMAND),
        call("CLIENT UNBLOCK " + CLIENT_ID + " ERROR").effect(Effect.FAILS_COMMAND),
        call("CLIENT NO-EVICT on"),
        call("MONITOR"),
        call("REPLCONF listening-port 1"));
  }

  private static Stream<Call> scripts() {
    return Stream.of(
        call("SCRIPT KILL").effect(Effect.KILLS_SCRIPT).mayFailWith("NOTBUSY", "UNKILLABLE"),
        call("FUNCTION KILL").effect(Effect.KILLS_SCRIPT).mayFailWith("NOTBUSY", "UNKILLABLE"),
        call("SCRIPT FLUSH"),
        call("FUNCTION FLUSH").effect(Effect.FAILS_COMMAND),
        call("FUNCTION DELETE bank").effect(Effect.FAILS_COMMAND));
  }

  private static Stream<Call> settings() {
    return Stream.of(
        call("CONFIG SET requirepass password").after("ACL SETUSER default nopass"),
        call("CONFIG SET maxmemory 1")
            .effect(Effect.REFUSES_WRITES)
            .after("CONFIG SET maxmemory 0"),
        call("CONFIG SET min-replicas-to-write 1")
            .effect(Effect.REFUSES_WRITES)
            .after("CONFIG SET min-replicas-to-write 0"),
        call("CONFIG SET appendonly no").syncingLog().after("CONFIG SET appendonly yes"),
        call("CONFIG SET appendonly yes").withoutLog().after("DEBUG LOADAOF"),
        call("CONFIG SET appendfsync no").after("CONFIG SET appendfsync always"),
        call("CONFIG SET shards 2").after("CONFIG SET shards 16"),
        call("CONFIG UNSET hz"),
        call("CONFIG RESETSTAT"),
        call("REPLICAOF 127.0.0.1 1").effect(Effect.REFUSES_WRITES).after("REPLICAOF NO ONE"),
        call("SLAVEOF NO ONE"),
        call("FT.CONFIG GET TIMEOUT"));
  }

  private static Stream<Call> data() {
    return Stream.of(
        call("FLUSHALL").effect(Effect.REMOVES_DATA),
        call("FLUSHDB ASYNC").effect(Effect.REMOVES_DATA),
        call("SWAPDB 0 1").effect(Effect.REMOVES_DATA),
        call("SAVE").effect(Effect.REMOVES_DATA).after("DEBUG RELOAD NOSAVE"),
        call("BGSAVE").effect(Effect.REMOVES_DATA).after("DEBUG RELOAD NOSAVE"),
        call("BGREWRITEAOF").after("DEBUG LOADAOF"),
        call("DEBUG RELOAD"),
        call("DISK.PURGE").after("DEBUG LOADAOF"),
        call("PFDEBUG TODENSE visitors").before("PFADD visitors a"),
        call("STORE.CREATE cache").after("STORE.DROP cache"),
        call("STORE.ALTER cache TTL 100").before("STORE.CREATE cache").after("STORE.DROP cache"),
        call("STORE.DROP cache").before("STORE.CREATE cache"));
  }

  /** The calls that only read or reset what the server has recorded. */
  private static Stream<Call> reports() {
    Stream<Call> withSteps =
        Stream.of(
            call("HOTKEYS START METRICS 1 CPU").after("HOTKEYS STOP", "HOTKEYS RESET"),
            call("HOTKEYS STOP").before("HOTKEYS START METRICS 1 CPU").after("HOTKEYS RESET"),
            call("LATENCY GRAPH command").mayFailWith("ERR No samples"),
            call("TABLE.KILL 1"));
    Stream<String> plain =
        Stream.of(
            "ACL DRYRUN app GET secret",
            "ACL GETUSER app",
            "ACL LIST",
            "ACL LOG",
            "ACL USERS",
            "CLIENT LIST",
            "COMMANDLOG GET 1 slow",
            "COMMANDLOG LEN slow",
            "COMMANDLOG RESET slow",
            "CONFIG GET maxmemory",
            "CONFIG SOURCES maxmemory",
            "HOTKEYS GET",
            "HOTKEYS RESET",
            "LASTSAVE",
            "LATENCY DOCTOR",
            "LATENCY HISTOGRAM eval",
            "LATENCY HISTORY command",
            "LATENCY LATEST",
            "LATENCY RESET",
            "MODULE LIST",
            "ROLE",
            "SLOWLOG GET",
            "SLOWLOG LEN",
            "SLOWLOG RESET",
            "TABLE.QUERIES");
    return Stream.concat(withSteps, plain.map(AdministrativeCalls::call));
  }
}
