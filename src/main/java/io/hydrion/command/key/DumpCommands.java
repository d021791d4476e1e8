package io.hydrion.command.key;

import static io.hydrion.config.Directives.LAZYFREE_LAZY_SERVER_DEL;
import static io.hydrion.config.Directives.RDBCOMPRESSION;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.MemoryCheck;
import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.persistence.rdb.IgnoredValue;
import io.hydrion.persistence.rdb.RdbReader;
import io.hydrion.persistence.rdb.RdbType;
import io.hydrion.persistence.rdb.RdbVersion;
import io.hydrion.persistence.rdb.RdbWriter;
import io.hydrion.persistence.rdb.ValueBuilder;
import io.hydrion.persistence.rdb.ValueSink;
import io.hydrion.persistence.rdb.encoding.Crc64;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.policy.EvictionPolicy;
import io.hydrion.store.type.ValueDraft;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.NewerFormatException;
import io.hydrion.util.text.UserData;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** DUMP, RESTORE and RESTORE-ASKING: values as bytes, in Redis's RDB format. */
public final class DumpCommands {
  private static final Logger LOG = LoggerFactory.getLogger(DumpCommands.class);

  public static final List<CommandDefinition> TABLE =
      List.of(
          row("DUMP", 2, "generic", "2.6.0", READONLY, "key")
              .keys(1, 1, 1, "RO ACCESS")
              .tips("nondeterministic_output")
              .complexity("O(N*M), N = parts of the value, M = their average size")
              .summary("Serializes a value in a form that RESTORE accepts.")
              .run(DumpCommands::dump),
          restores("RESTORE", "generic", "2.6.0", WRITE | DENYOOM)
              .summary("Creates a key from a value serialized by DUMP.")
              .run(DumpCommands::restore),
          restores("RESTORE-ASKING", "server", "3.0.0", WRITE | DENYOOM | ASKING)
              // RESTORE-ASKING is never forwarded to the slot's owner, because that would send the
              // key back to MIGRATE's source.
              .trait(CommandTrait.BINDS_CONNECTION)
              .summary("Works like RESTORE. MIGRATE sends it in a cluster.")
              .syscmd()
              .run(DumpCommands::restore));

  /*
   * A DUMP payload consists of the value's type and the value as in an RDB file, the RDB version (2
   * bytes), the CRC-64 of everything before it (8).
   */
  private static final int FOOT_BYTES = 10;

  private static final int PIECE_BYTES = 16 * 1024;
  private static final int SHORT_BYTES = 4096;
  private static final int FREQUENCY_MAX = 255;

  private DumpCommands() {}

  private static CommandDefinition.Builder restores(
      String name, String group, String since, int flags) {
    return row(name, -4, group, since, flags)
        .syntax(
            "key ttl serialized-value [REPLACE]^3.0.0 [ABSTTL]^5.0.0 [IDLETIME seconds]^5.0.0"
                + " [FREQ frequency]^5.0.0")
        .keys(1, 1, 1, "OW UPDATE")
        .acl("keyspace", "dangerous")
        .complexity(
            "O(N*M), N = parts of the value, M = their average size; O(N*M*log(N)) for a sorted"
                + " set")
        .history("3.0.0", "option REPLACE")
        .history("5.0.0", "option ABSTTL")
        .history("5.0.0", "options IDLETIME and FREQ");
  }

  private static void dump(Request request, RespWriter out) {
    Entry entry = request.key(1);
    if (!request.db().read(entry)) {
      out.nil();
      return;
    }
    RdbOutput payload = payload(request, entry, false);
    out.bulk(payload.array(), 0, payload.size());
  }

  /**
   * Serializes a key that has just been looked up as a DUMP payload, including its links to other
   * keys, such as time series rules.
   */
  static RdbOutput payload(Request request, Entry entry) {
    return payload(request, entry, true);
  }

  private static RdbOutput payload(Request request, Entry entry, boolean hasLinks) {
    RdbOutput payload = new RdbOutput(request.settings().get(RDBCOMPRESSION));
    RdbWriter writer = new RdbWriter(payload);
    if (!hasLinks) {
      writer.omitLinks();
    }
    writer.writeValue(request.db().partition(entry), entry);
    RdbWriter.endPayload(payload, writer.version());
    return payload;
  }

  /** The length of a value in a snapshot, without its type. */
  public static int serializedLength(Request request, Entry entry) {
    return payload(request, entry).size() - 1 - FOOT_BYTES;
  }

  /** The parsed options of RESTORE; {@code error} is empty if they are valid. */
  private static final class Options {
    boolean replaces;
    boolean isAbsolute;
    long idleSeconds = -1;
    long frequency = -1;
    String error = "";

    Options(Request request) {
      for (int i = 4; i < request.argc() && error.isEmpty(); i++) {
        boolean hasNext = i + 1 < request.argc();
        if (request.is(i, "replace")) {
          replaces = true;
        } else if (request.is(i, "absttl")) {
          isAbsolute = true;
        } else if (request.is(i, "idletime") && hasNext && frequency == -1) {
          idleSeconds = number(request, ++i, Long.MAX_VALUE, "IDLETIME value, must be >= 0");
        } else if (request.is(i, "freq") && hasNext && idleSeconds == -1) {
          frequency = number(request, ++i, FREQUENCY_MAX, "FREQ value, must be >= 0 and <= 255");
        } else {
          error = Errors.SYNTAX;
        }
      }
    }

    private long number(Request request, int i, long max, String range) {
      if (!request.isLong(i)) {
        error = Errors.NOT_INTEGER;
        return -1;
      }
      long n = request.longAt(i);
      if (n < 0 || n > max) {
        error = "ERR Invalid " + range;
      }
      return n;
    }
  }

  private static void restore(Request request, RespWriter out) {
    Options options = new Options(request);
    if (!options.error.isEmpty()) {
      throw new CommandError(options.error);
    }
    Entry entry = request.key(1);
    if (request.db().write(entry) && !options.replaces) {
      throw new CommandError("BUSYKEY Target key name already exists.");
    }
    long ttl = request.integer(2);
    if (ttl < 0) {
      throw new CommandError("ERR Invalid TTL value, must be >= 0");
    }
    ByteBuffer payload = request.buffer(3).slice(request.offset(3), request.length(3));
    if (!isWhole(payload, request.worker().context().flags().skipsChecksums())) {
      throw new CommandError("ERR DUMP payload version or checksum are wrong");
    }
    store(request, entry, parse(request, entry, payload), options, ttl);
    out.ok();
  }

  /** Keeps a string that has no media type. */
  private static final class PlainString extends IgnoredValue {
    @Nullable RdbString value;

    @Override
    public void string(RdbString read) {
      value = read;
    }

    @Override
    public void contentType(byte[] type) {
      value = null;
    }
  }

  /** Reads a payload, and returns the step that stores its value with a given expiry time. */
  private static LongConsumer parse(Request request, Entry entry, ByteBuffer payload) {
    Database db = request.db();
    // Most keys of an import are short strings, for which a draft would be most of the work.
    if (!entry.exists() && payload.get(0) == RdbType.STRING && payload.limit() <= SHORT_BYTES) {
      PlainString plain = new PlainString();
      read(request, payload, plain);
      RdbString text = plain.value;
      if (text != null) {
        return at -> db.strings().setQuietly(entry, text.bytes(), text.offset(), text.length(), at);
      }
    }
    ValueDraft draft = request.values().draft();
    read(
        request,
        payload,
        new ValueBuilder(draft, draft.partition(), draft.entry())
            .limitObjects(MemoryCheck.valueBytesMax(request)));
    Authorization.requireLinkedKeys(request, draft.partition(), draft.entry());
    return at -> db.storeDraft(entry, draft, at);
  }

  private static void read(Request request, ByteBuffer payload, ValueSink sink) {
    try {
      int length = payload.limit() - FOOT_BYTES;
      int version = Bytes.getShort(foot(payload), 0);
      int from = request.offset(3);
      RdbReader reader =
          payload.hasArray()
              ? new RdbReader(request.bytes(3), from, from + length, version, sink)
              : new RdbReader(payload.slice(0, length), version, sink);
      reader.readValueWithElementsUpTo(request.memory().elementLengthMax());
    } catch (RdbFormatException corrupt) {
      if (corrupt.getCause() instanceof NewerFormatException newer) {
        throw new CommandError("ERR " + newer.getMessage());
      }
      LOG.warn("RESTORE of a bad payload: {}", new UserData(String.valueOf(corrupt.getMessage())));
      throw new CommandError("ERR Bad data format");
    }
  }

  private static void store(
      Request request, Entry entry, LongConsumer value, Options options, long ttl) {
    long expireAt = ttl == 0 || options.isAbsolute ? ttl : request.now() + ttl;
    if (expireAt < 0 || expireAt == Partition.NEVER) {
      expireAt = Partition.NEVER - 1;
    }
    if (expireAt != 0 && request.isPast(expireAt)) {
      if (entry.exists()) {
        request.db().delete(entry, "del");
        request.propagation().deletionEffect(1, request.settings().get(LAZYFREE_LAZY_SERVER_DEL));
      }
      return;
    }
    ValueType old = Database.typeOf(entry);
    value.accept(expireAt == 0 ? Partition.NEVER : expireAt);
    request.db().signals().changed(entry, KeyspaceEvents.GENERIC, "restore");
    EvictionPolicy policy = request.db().policy();
    long now = request.now();
    if ((options.frequency >= 0 && policy.frequency(0, now) >= 0)
        || (options.idleSeconds >= 0 && policy.idleSeconds(0, now) >= 0)) {
      entry.setAccess(policy.restored(options.idleSeconds, (int) options.frequency, now));
    }
    request.db().signals().overwritten(entry, old);
    if (ttl != 0 && !options.isAbsolute) {
      Effects effect =
          request
              .propagation()
              .effect(request.argc() + 1)
              .name(request)
              .argument(request, 1)
              .number(expireAt);
      effect.arguments(request, 3, request.argc()).word("ABSTTL");
    }
  }

  /** Whether a payload has a valid version and, if that is checked, a valid checksum. */
  public static boolean isWhole(byte[] a, int off, int len, boolean skipsSum) {
    return isWhole(ByteBuffer.wrap(a, off, len).slice(), skipsSum);
  }

  private static boolean isWhole(ByteBuffer payload, boolean skipsSum) {
    if (payload.limit() < FOOT_BYTES) {
      return false;
    }
    byte[] foot = foot(payload);
    long sum = Bytes.getLong(foot, 2);
    int version = Bytes.getShort(foot, 0);
    // Redis 8.10 replicates HIMPORT as a RESTORE without a checksum.
    boolean hasNoSum = sum == 0 && RdbVersion.hasTemplates(version);
    return RdbVersion.isValid(version) && (skipsSum || hasNoSum || sum == checksum(payload));
  }

  private static byte[] foot(ByteBuffer payload) {
    byte[] foot = new byte[FOOT_BYTES];
    payload.get(payload.limit() - FOOT_BYTES, foot);
    return foot;
  }

  /** Computes a payload's checksum a piece at a time, since a large one is not in the heap. */
  private static long checksum(ByteBuffer payload) {
    int end = payload.limit() - Long.BYTES;
    byte[] piece = new byte[Math.min(end, PIECE_BYTES)];
    long sum = 0;
    for (int at = 0, length; at < end; at += length) {
      length = Math.min(piece.length, end - at);
      payload.get(at, piece, 0, length);
      sum = Crc64.update(sum, piece, 0, length);
    }
    return sum;
  }
}
