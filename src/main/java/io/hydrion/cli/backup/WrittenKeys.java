package io.hydrion.cli.backup;

import static java.util.stream.Collectors.toMap;

import io.hydrion.cli.backup.ChangedKeys.Key;
import io.hydrion.cluster.proxy.DatabaseArguments;
import io.hydrion.config.value.StoreDefinition;
import io.hydrion.engine.Commands;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.WordArguments;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/** Finds the keys that a replicated command writes, by its row. Immutable. */
final class WrittenKeys {
  private final Map<String, CommandSpec> rows =
      Commands.ON_KEYS.stream()
          .map(CommandDefinition::command)
          .collect(toMap(CommandSpec::name, command -> command));

  /**
   * Returns at least one key. A command without such a row, as that of a module, counts as writing
   * its first argument.
   *
   * @param name the command's name in lower case
   * @param database the selected database
   * @param stores the named stores, whose names may stand for their databases
   */
  List<Key> of(String name, byte[][] words, int database, Collection<StoreDefinition> stores) {
    CommandSpec command = rows.get(name);
    if (command != null && command.hasSubcommands() && words.length > 1) {
      command = command.subcommands().get(Bytes.lower(Bytes.string(words[1])));
    }
    List<Key> keys = new ArrayList<>(2);
    if (command != null
        && (!command.hasOneKey() || command.databases() != null)
        && command.accepts(words.length)) {
      Arguments call = new WordArguments(Arrays.stream(words).map(Bytes::string).toList());
      int named = DatabaseArguments.databaseArgument(command, call);
      command.keys(
          call,
          (position, flags) -> {
            if (!flags.contains("RO")) {
              keys.add(new Key(database, new ByteKey(words[position])));
              if (named > 0) {
                keys.add(new Key(databaseAt(call, named, stores), new ByteKey(words[position])));
              }
            }
          });
    }
    if (keys.isEmpty()) {
      keys.add(new Key(database, new ByteKey(words[Math.min(1, words.length - 1)])));
    }
    return keys;
  }

  private static int databaseAt(Arguments call, int i, Collection<StoreDefinition> stores) {
    if (call.isLong(i)) {
      return (int) call.longAt(i);
    }
    String name = Bytes.string(call.bytes(i), call.offset(i), call.length(i));
    return stores.stream()
        .filter(store -> store.name().equals(name))
        .findAny()
        .orElse(StoreDefinition.DEFAULT)
        .number();
  }
}
