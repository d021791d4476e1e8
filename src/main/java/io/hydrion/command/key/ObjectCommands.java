package io.hydrion.command.key;

import static io.hydrion.config.Directives.MAXMEMORY;
import static io.hydrion.config.Directives.MAXMEMORY_POLICY;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.Help;
import io.hydrion.config.value.MaxmemoryPolicy;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import java.util.List;

/** OBJECT: how values are stored and how they are used. */
public final class ObjectCommands {
  public static final List<CommandDefinition> TABLE = List.of(object());

  /** The maximum length of strings that Redis reports as "embstr". */
  private static final int EMBEDDED_MAX = 44;

  /**
   * Redis uses shared objects for integers with up to this many digits, which shows in OBJECT
   * REFCOUNT.
   */
  private static final int SHARED_DIGITS = 4;

  private static final String LFU_SELECTED =
      "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when"
          + " switching between policies at runtime LRU and LFU data will take some time to"
          + " adjust.";
  private static final String LFU_NOT_SELECTED =
      "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that"
          + " when switching between policies at runtime LRU and LFU data will take some time to"
          + " adjust.";

  private ObjectCommands() {}

  private static CommandDefinition object() {
    CommandDefinition command =
        row("OBJECT", -2, "generic", "2.2.3", 0)
            .summary("Shows how values are stored and used.")
            .container();
    command
        .sub("ENCODING", 3, "2.2.3", READONLY, "key")
        .keys(2, 2, 1, "RO")
        .tips("nondeterministic_output")
        .complexity("O(1)")
        .summary("Returns the encoding of a value.")
        .run(ObjectCommands::encoding);
    command
        .sub("FREQ", 3, "4.0.0", READONLY, "key")
        .keys(2, 2, 1, "RO")
        .tips("nondeterministic_output")
        .ignoresValues()
        .complexity("O(1)")
        .summary("Returns the LFU counter of a key.")
        .run(ObjectCommands::frequency);
    command.help("6.2.0").run(Help::subcommands);
    command
        .sub("IDLETIME", 3, "2.2.3", READONLY, "key")
        .keys(2, 2, 1, "RO")
        .tips("nondeterministic_output")
        .ignoresValues()
        .complexity("O(1)")
        .summary("Returns how many seconds ago a key was last used.")
        .run(ObjectCommands::idleTime);
    command
        .sub("REFCOUNT", 3, "2.2.3", READONLY, "key")
        .keys(2, 2, 1, "RO")
        .tips("nondeterministic_output")
        .complexity("O(1)")
        .summary("Returns the reference count of a value.")
        .run(ObjectCommands::referenceCount);
    return command;
  }

  private static void encoding(Request request, RespWriter out) {
    Entry entry = request.key(2);
    if (!request.db().inspect(entry)) {
      out.nil();
    } else {
      out.bulk(encodingOf(request, entry));
    }
  }

  /** The name of a value's encoding in Redis. */
  public static String encodingOf(Request request, Entry entry) {
    return switch (entry.encoding()) {
      case INT -> "int";
      case RAW, TYPED -> entry.valueLength() <= EMBEDDED_MAX ? "embstr" : "raw";
      case EDITED, HANDLE, COLD, COMPRESSED -> "raw";
      case INTEGERS -> "intset";
      case PACKED, LINKED -> encodingOfCollection(request, entry);
    };
  }

  private static String encodingOfCollection(Request request, Entry entry) {
    return switch (entry.type()) {
      case STRING, OBJECT -> "raw";
      case LIST -> fitsListpack(request, entry) ? "listpack" : "quicklist";
      case SET -> entry.isLinked() ? "hashtable" : "listpack";
      case HASH ->
          entry.isLinked() ? "hashtable" : entry.hasFieldExpiry() ? "listpackex" : "listpack";
      case SORTED_SET -> entry.isLinked() ? "skiplist" : "listpack";
      case STREAM -> "stream";
      case ARRAY -> "sliced-array";
    };
  }

  private static boolean fitsListpack(Request request, Entry entry) {
    return request.values().list(entry).fitsListpack();
  }

  private static void frequency(Request request, RespWriter out) {
    Entry entry = request.key(2);
    if (!request.db().inspect(entry)) {
      out.nil();
    } else {
      reply(out, request.db().policy().frequency(entry.access(), request.now()), LFU_NOT_SELECTED);
    }
  }

  /**
   * Replies with an idle time or access frequency, or with the given error if the eviction policy
   * does not track it.
   */
  private static void reply(RespWriter out, long figure, String otherwise) {
    if (figure < 0) {
      out.error(otherwise);
    } else {
      out.integer(figure);
    }
  }

  private static void idleTime(Request request, RespWriter out) {
    Entry entry = request.key(2);
    if (!request.db().inspect(entry)) {
      out.nil();
    } else {
      reply(out, request.db().policy().idleSeconds(entry.access(), request.now()), LFU_SELECTED);
    }
  }

  /**
   * Implements OBJECT REFCOUNT. Hydrion never shares values, but replies like Redis, which shares
   * small integers.
   */
  private static void referenceCount(Request request, RespWriter out) {
    Entry entry = request.key(2);
    if (!request.db().inspect(entry)) {
      out.nil();
    } else {
      out.integer(
          entry.encoding() == Encoding.INT && sharesNumber(request, entry) ? Integer.MAX_VALUE : 1);
    }
  }

  /**
   * Whether Redis would use a shared object for this integer. It cannot with an LRU or LFU policy,
   * where each value needs its own access data.
   */
  private static boolean sharesNumber(Request request, Entry entry) {
    MaxmemoryPolicy policy = request.settings().get(MAXMEMORY_POLICY);
    boolean aged = request.settings().get(MAXMEMORY) > 0 && (policy.lru() || policy.lfu());
    return !aged
        && entry.valueLength() <= SHARED_DIGITS
        && entry.bytes().get(entry.valueOffset()) != '-';
  }
}
