package io.hydrion.command.server;

import static io.hydrion.config.Directives.PROTO_MAX_BULK_LEN;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.Help;
import io.hydrion.command.MatchPattern;
import io.hydrion.command.Offload;
import io.hydrion.command.info.MemoryReport;
import io.hydrion.command.key.DumpCommands;
import io.hydrion.command.key.ObjectCommands;
import io.hydrion.durability.Persistence;
import io.hydrion.durability.RdbSaver;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.expiry.ActiveExpiry;
import io.hydrion.execution.metrics.Monitors;
import io.hydrion.execution.session.Sessions;
import io.hydrion.persistence.rdb.RdbWriter;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.DatabaseSpec;
import io.hydrion.replication.Replication;
import io.hydrion.store.ColdKeys;
import io.hydrion.store.ColdRecord;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import io.hydrion.util.text.UserData;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The DEBUG command, for tests. It has a single definition, so COMMAND does not list its
 * subcommands.
 */
public final class DebugCommands {
  private final ServerContext context;
  private final Persistence persistence;
  private final Replication replication;
  private final ActiveExpiry expiry;

  public DebugCommands(
      ServerContext context,
      Persistence persistence,
      Replication replication,
      ActiveExpiry expiry) {
    this.context = context;
    this.persistence = persistence;
    this.replication = replication;
    this.expiry = expiry;
  }

  private static final Logger LOG = LoggerFactory.getLogger(DebugCommands.class);

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        row("DEBUG", -2, "server", "1.0.0", ADMIN | NOSCRIPT | LOADING | STALE | PROTECTED)
            .databases(new DatabaseSpec.All())
            .complexity("by subcommand")
            .summary("Provides tools for testing the server.")
            .syscmd()
            .run(this::debug));
  }

  private static final Pattern MEMORY = Pattern.compile("(\\d{1,18})([kmg]?b?)");
  private static final long GIB = 1L << 30;
  private static final int LOGGED_BYTES_MAX = 4096;

  /** A DEBUG subcommand. The argument counts include DEBUG and the subcommand's name. */
  private record Tool(int argcMin, int argcMax, CommandHandler handler) {}

  private final Map<String, Tool> tools =
      Map.ofEntries(
          Map.entry("abort-snapshot", new Tool(2, 2, this::abortSnapshot)),
          Map.entry("aof-flush-sleep", new Tool(3, 3, this::delayLog)),
          Map.entry("assert", new Tool(2, 2, DebugCommands::refuse)),
          Map.entry("change-repl-id", new Tool(2, 2, this::changeReplicationId)),
          Map.entry("config-rewrite-force-all", new Tool(2, 2, this::rewriteConfig)),
          Map.entry("crash-and-recover", new Tool(2, 3, DebugCommands::refuse)),
          Map.entry("digest", new Tool(2, 2, DebugCommands::digest)),
          Map.entry("digest-value", new Tool(2, Integer.MAX_VALUE, DebugCommands::digestValue)),
          Map.entry("error", new Tool(3, 3, (request, out) -> out.error(request.text(2)))),
          Map.entry("help", new Tool(2, 2, DebugCommands::help)),
          Map.entry("htstats", new Tool(3, 4, DebugCommands::tableStatistics)),
          Map.entry("jmap", new Tool(2, 2, DebugCommands::heap)),
          Map.entry("listpack", new Tool(3, 3, DebugCommands::listpack)),
          Map.entry("loadaof", new Tool(2, 2, this::loadLog)),
          Map.entry("log", new Tool(3, 3, DebugCommands::log)),
          Map.entry("object", new Tool(3, 4, this::object)),
          Map.entry("oom", new Tool(2, 2, DebugCommands::refuse)),
          Map.entry("panic", new Tool(2, 2, DebugCommands::refuse)),
          Map.entry("pause-cron", new Tool(3, 3, this::pauseCron)),
          Map.entry("populate", new Tool(3, 5, DebugCommands::populate)),
          Map.entry("protocol", new Tool(3, 3, DebugProtocol::reply)),
          Map.entry("quicklist-packed-threshold", new Tool(3, 3, DebugCommands::packedThreshold)),
          Map.entry("reload", new Tool(2, Integer.MAX_VALUE, this::reload)),
          Map.entry("replybuffer", new Tool(4, 4, this::replyBuffer)),
          Map.entry("restart", new Tool(2, 3, DebugCommands::refuse)),
          Map.entry("sdslen", new Tool(3, 3, DebugCommands::stringLength)),
          Map.entry("segfault", new Tool(2, 2, DebugCommands::refuse)),
          Map.entry("set-active-expire", new Tool(3, 3, this::activeExpire)),
          Map.entry("set-disable-deny-scripts", new Tool(3, 3, this::disableScriptChecks)),
          Map.entry("set-skip-checksum-validation", new Tool(3, 3, this::skipChecksums)),
          Map.entry("sleep", new Tool(3, 3, DebugCommands::sleep)),
          Map.entry("stringmatch-len", new Tool(4, 4, DebugCommands::stringMatch)));

  private void debug(Request request, RespWriter out) {
    Tool tool = tools.get(Bytes.lower(request.text(1)));
    if (tool == null || request.argc() < tool.argcMin || request.argc() > tool.argcMax) {
      unknown(request, out);
    } else {
      tool.handler.handle(request, out);
    }
  }

  private void reload(Request request, RespWriter out) {
    boolean saves = true;
    boolean empties = true;
    boolean replaces = false;
    for (int i = 2; i < request.argc(); i++) {
      if (request.is(i, "nosave")) {
        saves = false;
      } else if (request.is(i, "noflush")) {
        empties = false;
      } else if (request.is(i, "merge")) {
        replaces = true;
      } else {
        throw new CommandError(
            "ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.");
      }
    }
    Keyspace keyspace = request.keyspace();
    if (saves
        && empties
        && keyspace.stores().all().stream()
            .anyMatch(
                store -> !store.options().persists() && keyspace.size(store.database()) > 0)) {
      throw new CommandError("ERR DEBUG RELOAD would lose the keys of a store with PERSIST no");
    }
    boolean isSaved = saves;
    boolean isEmptied = empties;
    boolean isMerged = replaces;
    RdbSaver rdbSaver = persistence.rdbSaver();
    Offload.run(
        request,
        out,
        () -> rdbSaver.reload(isSaved, isEmptied, isMerged),
        (ended, reply) -> {
          switch (ended) {
            case DONE -> reply.ok();
            case NOT_SAVED -> reply.error("ERR");
            case NOT_LOADED -> reply.error("ERR Error trying to load the RDB dump");
          }
        });
  }

  private void loadLog(Request request, RespWriter out) {
    Offload.replyOk(
        request,
        out,
        () ->
            persistence.durability().reload()
                ? null
                : "ERR Error trying to load the AOF files, check server logs.");
  }

  private void rewriteConfig(Request request, RespWriter out) {
    String error = context.settings().rewriteAll();
    if (error == null) {
      out.ok();
    } else {
      out.error(error);
    }
  }

  private void abortSnapshot(Request request, RespWriter out) {
    persistence.snapshots().abort();
    out.ok();
  }

  private void skipChecksums(Request request, RespWriter out) {
    context.flags().setSkipsChecksums(!request.is(2, "0"));
    out.ok();
  }

  private void disableScriptChecks(Request request, RespWriter out) {
    context.flags().setScriptChecksDisabled(!request.is(2, "0"));
    out.ok();
  }

  private void delayLog(Request request, RespWriter out) {
    if (request.isLong(2)) {
      persistence.durability().delayWrites(request.longAt(2));
      out.ok();
    } else {
      out.error(Errors.NOT_INTEGER);
    }
  }

  private static void unknown(Request request, RespWriter out) {
    String name = request.textUpToNul(1);
    out.error(
        "ERR unknown subcommand or wrong number of arguments for '"
            + name.substring(0, Math.min(128, name.length()))
            + "'. Try DEBUG HELP.");
  }

  /**
   * Rejects the DEBUG subcommands that would crash the process, which other embedded servers may
   * share.
   */
  private static void refuse(Request request, RespWriter out) {
    out.error(
        "ERR DEBUG " + request.text(1) + " is refused: this server does not crash on request");
  }

  private void changeReplicationId(Request request, RespWriter out) {
    replication.history().rename();
    out.ok();
  }

  /**
   * Passes a key of any shard to a consumer under the lock of its shard; false when it does not
   * exist.
   */
  private static boolean withKey(Request request, int argument, Consumer<Entry> to) {
    Entry entry = request.key(argument);
    Shard shard = request.keyspace().shardOfSlot(entry.slot());
    request.locks().beginStep(shard.index());
    try {
      Partition partition = shard.partition(request.db().index());
      // Unlike a normal lookup, this also finds keys that have expired but are not yet deleted.
      boolean found = partition != null && partition.find(entry);
      if (found) {
        ColdKeys cold = entry.isCold() && partition != null ? partition.cold() : null;
        if (cold != null) {
          cold.load(entry);
        }
        if (entry.isCompressed()) {
          ColdRecord.pointAtDecompressed(entry);
        }
        to.accept(entry);
      }
      return found;
    } finally {
      request.locks().endStep(shard.index());
    }
  }

  private static void digest(Request request, RespWriter out) {
    Keyspace keyspace = request.keyspace();
    DatasetDigest digest = new DatasetDigest();
    Entry entry = request.walker();
    for (int db = 0; db < keyspace.databases(); db++) {
      if (keyspace.size(db) == 0) {
        continue;
      }
      digest.database(db);
      for (int i = 0; i < keyspace.shardCount(); i++) {
        Shard shard = keyspace.shard(i);
        request.locks().beginStep(shard.index());
        try {
          Partition partition = shard.partition(db);
          for (int s = 0; partition != null && s < shard.slots(); s++) {
            long cursor = 0;
            do {
              cursor =
                  partition
                      .scanner()
                      .scan(
                          shard.firstSlot() + s, cursor, entry, key -> digest.key(partition, key));
            } while (cursor != 0);
          }
        } finally {
          request.locks().endStep(shard.index());
        }
      }
    }
    out.simple(digest.toString());
  }

  private static void digestValue(Request request, RespWriter out) {
    out.array(request.argc() - 2);
    for (int i = 2; i < request.argc(); i++) {
      DatasetDigest digest = new DatasetDigest();
      withKey(request, i, entry -> digest.value(request.db().partition(entry), entry));
      out.simple(digest.toString());
    }
  }

  private static void tableStatistics(Request request, RespWriter out) {
    Keyspace keyspace = request.keyspace();
    long db = request.integer(2);
    if (!keyspace.stores().exists(db)) {
      throw new CommandError("ERR Out of range database");
    }
    StringBuilder text = new StringBuilder();
    text.append("keys: ").append(keyspace.size((int) db));
    text.append("\nkeys with an expiry: ").append(keyspace.expiring((int) db));
    text.append("\nbytes of tables: ").append(keyspace.indexBytes((int) db));
    text.append("\nshards: ").append(keyspace.shardCount()).append('\n');
    out.verbatim("txt", Bytes.of(text.toString()));
  }

  private static void heap(Request request, RespWriter out) {
    StringBuilder text = new StringBuilder();
    MemoryReport.heap(text);
    out.verbatim("txt", Bytes.utf8(text.toString()));
  }

  private static void log(Request request, RespWriter out) {
    LOG.warn("DEBUG LOG: {}", Printable.line(request.text(2)));
    out.ok();
  }

  /** Implements DEBUG LISTPACK, which writes the value's RDB encoding to the server log. */
  private static void listpack(Request request, RespWriter out) {
    StringBuilder text = new StringBuilder();
    boolean found =
        withKey(
            request,
            2,
            entry -> {
              if (ObjectCommands.encodingOf(request, entry).startsWith("listpack")) {
                RdbOutput value = new RdbOutput(false);
                new RdbWriter(value).writeValue(request.db().partition(entry), entry);
                int shown = Math.min(value.size(), LOGGED_BYTES_MAX);
                Monitors.quote(text, ByteBuffer.wrap(value.array()), 0, shown);
                text.append(", ").append(value.size()).append(" bytes");
              }
            });
    if (!found) {
      out.error(Errors.NO_SUCH_KEY);
    } else if (text.isEmpty()) {
      out.error("ERR Not a listpack encoded object.");
    } else {
      LOG.warn("DEBUG LISTPACK: {}", new UserData(text.toString()));
      out.simple("Listpack structure printed on stdout");
    }
  }

  private void object(Request request, RespWriter out) {
    StringBuilder text = new StringBuilder();
    boolean found =
        withKey(
            request,
            2,
            entry -> {
              long shard = context.keyspace().shardIndexOfSlot(entry.slot());
              long place = shard << 35 | (entry.place() & 0xffffffffL) << 3;
              text.append("Value at:0x").append(Long.toHexString(place));
              text.append(" refcount:1 encoding:")
                  .append(ObjectCommands.encodingOf(request, entry));
              text.append(" serializedlength:")
                  .append(
                      entry.isString()
                          ? serializedLength(entry)
                          : DumpCommands.serializedLength(request, entry));
              text.append(" lru:").append(entry.access());
              text.append(" lru_seconds_idle:");
              text.append(
                  Math.max(0, request.db().policy().idleSeconds(entry.access(), request.now())));
            });
    if (found) {
      out.simple(text.toString());
    } else {
      out.error(Errors.NO_SUCH_KEY);
    }
  }

  /** The length of a string in an uncompressed snapshot. */
  private static long serializedLength(Entry entry) {
    int n = entry.valueLength();
    if (entry.isInteger()) {
      long value = Buffers.parseLong(entry.bytes(), entry.valueOffset(), n);
      if (value == (byte) value) {
        return 2;
      } else if (value == (short) value) {
        return 3;
      } else if (value == (int) value) {
        return 5;
      }
    }
    return n + (n < 1 << 6 ? 1L : n < 1 << 14 ? 2 : 5);
  }

  private void pauseCron(Request request, RespWriter out) {
    expiry.setPaused(!request.is(2, "0"));
    out.ok();
  }

  private static void populate(Request request, RespWriter out) {
    if (!isNotNegative(request, 2) || (request.argc() == 5 && !isNotNegative(request, 4))) {
      throw new CommandError(Errors.NOT_POSITIVE);
    }
    long count = request.longAt(2);
    long size = request.argc() == 5 ? request.longAt(4) : 0;
    if (size > request.settings().get(PROTO_MAX_BULK_LEN)) {
      throw new CommandError(Errors.STRING_TOO_LONG);
    }
    String prefix = request.argc() > 3 ? request.text(3) : "key";
    Keyspace keyspace = request.keyspace();
    Entry entry = new Entry();
    for (long i = 0; i < count; i++) {
      byte[] key = Bytes.of(prefix + ":" + i);
      byte[] value = Bytes.of("value:" + i);
      if (size > 0) {
        value = java.util.Arrays.copyOf(value, (int) size);
      }
      entry.key(key, 0, key.length, keyspace.seed());
      Shard shard = keyspace.shardOfSlot(entry.slot());
      request.locks().beginStep(shard.index());
      try {
        if (!keyspace.stores().exists(request.db().index())) {
          throw new CommandError(Errors.STORE_DROPPED);
        } else if (!request.db().peek(entry)) {
          request.db().strings().resizeQuietly(entry, value.length, Encoding.RAW);
          Buffers.copy(value, 0, entry.bytes(), entry.valueOffset(), value.length);
          // Invalidate any WATCH on the key, without incrementing the dirty counter.
          request.db().signals().signalChange(entry, 0, "");
        }
      } finally {
        request.locks().endStep(shard.index());
      }
    }
    out.ok();
  }

  private static boolean isNotNegative(Request request, int i) {
    return request.isLong(i) && request.longAt(i) >= 0;
  }

  /**
   * Accepts DEBUG QUICKLIST-PACKED-THRESHOLD for compatibility. Redis stores larger list elements
   * separately; in Hydrion the threshold has no effect.
   */
  private static void packedThreshold(Request request, RespWriter out) {
    Matcher memory = MEMORY.matcher(Bytes.lower(request.text(2)));
    if (!memory.matches() || bytes(memory) > 4 * GIB) {
      out.error("ERR argument must be a memory value bigger than 1 and smaller than 4gb");
    } else {
      out.ok();
    }
  }

  /**
   * Converts a memory size to bytes. The units kb, mb and gb are powers of 1024; k, m and g are
   * powers of 1000.
   */
  private static double bytes(Matcher memory) {
    double number = Long.parseLong(memory.group(1));
    return switch (memory.group(2)) {
      case "k" -> number * 1000;
      case "kb" -> number * (1 << 10);
      case "m" -> number * 1_000_000;
      case "mb" -> number * (1 << 20);
      case "g" -> number * 1e9;
      case "gb" -> number * GIB;
      default -> number;
    };
  }

  private void replyBuffer(Request request, RespWriter out) {
    if (request.is(2, "peak-reset-time")) {
      if (request.is(3, "never")) {
        context.sessions().setReplyPeakResetMillis(-1);
      } else if (request.is(3, "reset")) {
        context.sessions().setReplyPeakResetMillis(Sessions.REPLY_PEAK_RESET_MILLIS);
      } else if (request.isLong(3)) {
        context.sessions().setReplyPeakResetMillis(request.longAt(3));
      } else {
        throw new CommandError(Errors.NOT_INTEGER);
      }
      out.ok();
    } else if (request.is(2, "resizing")) {
      context.sessions().setReplyBufferResizing(!request.is(3, "0"));
      out.ok();
    } else {
      unknown(request, out);
    }
  }

  private static void stringLength(Request request, RespWriter out) {
    StringBuilder text = new StringBuilder();
    boolean found =
        withKey(
            request,
            2,
            entry -> {
              if (entry.isString() && !entry.isInteger()) {
                text.append("key_sds_len:").append(entry.keyLength());
                text.append(", key_sds_avail:0, key_zmalloc: ").append(entry.keyLength());
                text.append(", val_sds_len:").append(entry.valueLength());
                text.append(", val_sds_avail:0, val_zmalloc: ").append(entry.blockBytes());
              }
            });
    if (!found) {
      out.error(Errors.NO_SUCH_KEY);
    } else if (text.isEmpty()) {
      out.error("ERR Not an sds encoded string.");
    } else {
      out.simple(text.toString());
    }
  }

  private void activeExpire(Request request, RespWriter out) {
    expiry.setActive(!request.is(2, "0"));
    out.ok();
  }

  /**
   * Implements DEBUG SLEEP, which blocks this client's thread and all other clients on that thread.
   */
  private static void sleep(Request request, RespWriter out) {
    double seconds;
    try {
      seconds = Double.parseDouble(request.text(2));
    } catch (NumberFormatException e) {
      seconds = 0;
    }
    try {
      TimeUnit.NANOSECONDS.sleep((long) (seconds * 1e9));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    out.ok();
  }

  private static void stringMatch(Request request, RespWriter out) {
    out.integer(MatchPattern.matches(request.copy(2), request.copy(3)) ? 1 : 0);
  }

  private static void help(Request request, RespWriter out) {
    Help.reply(
        out,
        "DEBUG",
        """
        ABORT-SNAPSHOT
            Makes the current save or rewrite fail.
        AOF-FLUSH-SLEEP <microseconds>
            Delays each write to the AOF.
        CHANGE-REPL-ID
            Changes the replication ID that INFO shows.
        CONFIG-REWRITE-FORCE-ALL
            Writes all settings to the configuration file, defaults too.
        DIGEST
            Returns a digest of all keys and values.
        DIGEST-VALUE <key> [<key> ...]
            Returns the digest of each key's value.
        ERROR <string>
            Replies with that error.
        HTSTATS <dbid>
            Shows statistics of the hash tables of a database.
        JMAP
            Shows the memory pools and garbage collectors.
        LISTPACK <key>
            Writes a small collection to the server's log, as database files contain it.
        LOG <message>
            Writes to the server's log.
        OBJECT <key>
            Shows where and how a value is stored.
        PAUSE-CRON <0|1>
            Pauses or resumes background work.
        POPULATE <count> [<prefix>] [<size>]
            Creates <count> keys, <prefix>:0 and so on; the default prefix is 'key'.
        PROTOCOL <type>
            Replies with a value of a type: string, integer, double, bignum, null, array, set, map,
            attrib, push, verbatim, true, false.
        QUICKLIST-PACKED-THRESHOLD <size>
            Has no effect: list elements of all sizes are stored alike.
        REPLYBUFFER PEAK-RESET-TIME <NEVER||RESET|time>
            Sets after how many milliseconds a client's peak reply size is forgotten.
        REPLYBUFFER RESIZING <0|1>
            Turns the resizing of reply buffers off or on.
        SDSLEN <key>
            Returns the lengths of a key and its string.
        SET-ACTIVE-EXPIRE <0|1>
            Turns active expiry off or on.
        SET-SKIP-CHECKSUM-VALIDATION <0|1>
            Makes RESTORE accept payloads with a wrong checksum.
        SLEEP <seconds>
            Blocks the thread that serves this client; decimals are allowed.
        STRINGMATCH-LEN <pattern> <string>
            Checks whether a glob pattern matches.
        ASSERT, CRASH-AND-RECOVER, OOM, PANIC, RESTART, SEGFAULT
            Not supported: this server does not crash on request.
        """);
  }
}
