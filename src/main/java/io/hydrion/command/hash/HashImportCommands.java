package io.hydrion.command.hash;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.Help;
import io.hydrion.command.MemoryCheck;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.execution.session.Fieldsets;
import io.hydrion.execution.session.Fieldsets.Field;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.hash.HashValue;
import io.hydrion.store.type.ValueDraft;
import io.hydrion.util.ByteKey;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** HIMPORT of Redis 8.10, with which a client sends the field names of many hashes only once. */
public final class HashImportCommands {
  public static final List<CommandDefinition> TABLE = List.of(himport());

  private static final String SINCE = "8.10.0";

  /** The order in which Redis stores the fields of an imported hash. */
  private static final Comparator<Field> FIELD_ORDER =
      Comparator.comparingInt((Field field) -> field.name().length)
          .thenComparing(Field::name, Arrays::compareUnsigned);

  private HashImportCommands() {}

  private static CommandDefinition himport() {
    CommandDefinition command =
        row("HIMPORT", -2, "hash", SINCE, 0)
            .summary("Creates many hashes that have the same fields.")
            .container();
    sub(command, "PREPARE", -4, 0, "fieldset field [field ...]")
        .tips("request_policy:all_shards")
        .summary("Defines a list of field names for this connection.")
        .run(HashImportCommands::prepare);
    sub(command, "SET", -5, WRITE | DENYOOM, "key fieldset value [value ...]")
        .keys(2, 2, 1, "OW UPDATE")
        .summary("Creates or replaces a hash, with one value for each field of a fieldset.")
        .run(HashImportCommands::set);
    sub(command, "DISCARD", 3, 0, "fieldset")
        .tips("request_policy:all_shards")
        .summary("Removes a fieldset of this connection.")
        .run(
            (request, out) ->
                out.integer(request.session().fieldsets().remove(name(request, 2)) ? 1 : 0));
    sub(command, "DISCARDALL", 2, 0, "")
        .tips("request_policy:all_shards")
        .summary("Removes all fieldsets of this connection.")
        .run((request, out) -> out.integer(request.session().fieldsets().clear()));
    command.help(SINCE).run(Help::subcommands);
    return command;
  }

  private static CommandDefinition.Builder sub(
      CommandDefinition command, String name, int arity, int flags, String syntax) {
    return command
        .sub(name, arity, SINCE, flags | NOSCRIPT, syntax)
        .trait(CommandTrait.BINDS_CONNECTION)
        .complexity("O(N), N = fields");
  }

  private static ByteKey name(Request request, int i) {
    return new ByteKey(request.copy(i));
  }

  private static void prepare(Request request, RespWriter out) {
    request
        .budget()
        .reserve(request.byteCount() + (long) Fieldsets.OVERHEAD_BYTES * request.argc());
    Set<Field> fields = new TreeSet<>(FIELD_ORDER);
    for (int i = 3; i < request.argc(); i++) {
      if (!fields.add(new Field(request.copy(i), i - 3))) {
        throw new CommandError("ERR duplicate field name in fieldset");
      }
    }
    request.session().fieldsets().put(name(request, 2), List.copyOf(fields));
    request.worker().context().clientMemory().update(request.session());
    out.ok();
  }

  private static void set(Request request, RespWriter out) {
    Entry entry = request.writeKey(2);
    Database.require(entry, ValueType.HASH);
    List<Field> fields = request.session().fieldsets().get(name(request, 3));
    if (fields == null) {
      throw new CommandError("ERR no such fieldset");
    } else if (fields.size() != request.argc() - 4) {
      throw new CommandError("ERR value count does not match fieldset field count");
    }
    reserve(request, fields);
    boolean replaces = entry.exists();
    try (ValueDraft draft = new ValueDraft(request.settings(), request.keyspace())) {
      HashValue hash = draft.hash();
      for (Field field : fields) {
        int value = 4 + field.position();
        hash.put(
            ByteBuffer.wrap(field.name()),
            0,
            field.name().length,
            request.buffer(value),
            request.offset(value),
            request.length(value),
            Partition.NEVER);
      }
      request.db().storeDraft(entry, draft, Partition.NEVER, "hset", fields.size());
    }
    propagate(request, fields, replaces, entry.isBlessed());
    out.ok();
  }

  /** Checks that the hash and its log record fit, which may be far larger than the command. */
  private static void reserve(Request request, List<Field> fields) {
    long bytes = request.respLength();
    for (Field field : fields) {
      bytes += RespWriter.bulkBytes(field.name().length);
    }
    request.db().requireFit(bytes);
    MemoryCheck.forValue(request, bytes);
    request.worker().effects().requireRoom(2 * bytes + 2L * request.length(2));
  }

  /** Logs the hash with its field names, since a replica does not have the client's fieldsets. */
  private static void propagate(
      Request request, List<Field> fields, boolean replaces, boolean isBlessed) {
    if (replaces) {
      request.propagation().deletionEffect(2, false);
    }
    Effects effect =
        request.propagation().effect(2 + 2 * fields.size()).word("HSET").argument(request, 2);
    for (Field field : fields) {
      effect.bytes(field.name()).argument(request, 4 + field.position());
    }
    if (isBlessed) {
      request.propagation().blessingEffect(2, true);
    }
  }
}
