package io.hydrion.security.acl;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.util.Bytes;
import java.math.BigInteger;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.ToIntFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The databases that a selector may use, by their numbers or as named stores. Immutable.
 *
 * @param numberOfStore maps a store name to its current database number, or to -1 if there is no
 *     such store
 */
record AllowedDatabases(
    ToIntFunction<String> numberOfStore, boolean areAll, Set<Integer> numbers, Set<String> names) {
  /** How the channels of keyspace notifications begin. */
  private static final Pattern NOTIFICATION = Pattern.compile("__(?:sub)?key[a-z]+@(\\d{1,9})__:");

  /**
   * The number of bytes of an argument that are examined: more than any store name or keyspace
   * notification prefix has.
   */
  private static final int TEXT_MAX = StoreDefinition.NAME_MAX + 1;

  static AllowedDatabases all(ToIntFunction<String> numberOfStore) {
    return new AllowedDatabases(numberOfStore, true, Set.of(), Set.of());
  }

  /** Returns a permission for all databases if {@code all} is true, otherwise for none. */
  AllowedDatabases reset(boolean all) {
    return new AllowedDatabases(numberOfStore, all, Set.of(), Set.of());
  }

  /**
   * Returns a permission for only the database numbers and store names in a comma-separated list.
   */
  AllowedDatabases only(String list) throws RuleException {
    Set<Integer> byNumber = new TreeSet<>();
    Set<String> byName = new TreeSet<>();
    for (String word : list.split(",", -1)) {
      if (StoreDefinition.isName(word)) {
        byName.add(word);
      } else if (!word.matches("-?\\d{1,19}")) {
        throw RuleException.syntax();
      } else if (word.startsWith("-") || new BigInteger(word).bitLength() >= Integer.SIZE) {
        throw RuleException.of("The provided database ID is out of range");
      } else {
        byNumber.add(Integer.valueOf(word));
      }
    }
    return new AllowedDatabases(numberOfStore, false, byNumber, byName);
  }

  boolean has(int database) {
    if (areAll || numbers.contains(database)) {
      return true;
    }
    for (String name : names) {
      if (database >= 0 && numberOfStore.applyAsInt(name) == database) {
        return true;
      }
    }
    return false;
  }

  /**
   * Returns false if the channel carries keyspace notifications of a database that is not allowed.
   */
  boolean hasChannel(byte[] a, int offset, int length) {
    if (areAll || length == 0 || a[offset] != '_') {
      return true;
    }
    Matcher channel = NOTIFICATION.matcher(Bytes.string(a, offset, Math.min(length, TEXT_MAX)));
    return !channel.lookingAt() || has(Integer.parseInt(channel.group(1)));
  }

  /** Why a command may not run while a database is selected; null when it may. */
  @Nullable Denial check(CommandSpec command, Arguments arguments, int selected) {
    if (areAll) {
      return null;
    } else if (command.has(CommandTrait.EXTERNAL_STATE)) {
      return unless(has(0));
    }
    return switch (command.fullName()) {
      case "select", "store.info", "store.filter", "store.alter", "store.drop" ->
          checkArgument(arguments, 1);
      case "swapdb" -> {
        Denial first = checkArgument(arguments, 1);
        yield first != null ? first : checkArgument(arguments, 2);
      }
      case "move" -> has(selected) ? checkArgument(arguments, 2) : Denial.DATABASE;
      case "copy" -> has(selected) ? checkCopy(arguments) : Denial.DATABASE;
      case "publish" -> checkChannels(arguments, 2);
      case "subscribe" -> checkChannels(arguments, arguments.argc());
      case "flushall", "store.create", "debug", "monitor", "sync", "psync" -> Denial.DATABASE;
      // Changing functions requires access to all databases, because a function runs with its
      // caller's permissions in any database.
      case "function|load", "function|restore", "function|delete", "function|flush" ->
          Denial.DATABASE;
      case "cluster|countkeysinslot", "cluster|getkeysinslot" -> unless(has(selected));
      default -> unless(has(selected) || !usesKeys(command));
    };
  }

  private static @Nullable Denial unless(boolean isAllowed) {
    return isAllowed ? null : Denial.DATABASE;
  }

  private static boolean usesKeys(CommandSpec command) {
    return command.has(CommandFlags.READONLY | CommandFlags.WRITE)
        || command.keySpecs().stream().anyMatch(KeySpec::isKey);
  }

  /**
   * Checks an argument that names a database. A nonexistent store is denied like a forbidden one,
   * so that store names cannot be probed.
   */
  private @Nullable Denial checkArgument(Arguments arguments, int i) {
    if (i >= arguments.argc()) {
      return null; // the argument is missing, so the command will fail its arity check
    }
    boolean isAllowed;
    if (arguments.isLong(i)) {
      isAllowed = has(Math.clamp(arguments.longAt(i), -1, Integer.MAX_VALUE));
    } else {
      int length = Math.min(arguments.length(i), TEXT_MAX);
      String name = Bytes.string(arguments.bytes(i), arguments.offset(i), length);
      isAllowed = names.contains(name) || has(numberOfStore.applyAsInt(name));
    }
    return isAllowed ? null : new Denial(Denial.Reason.DATABASE, i);
  }

  private @Nullable Denial checkCopy(Arguments arguments) {
    for (int i = 3; i < arguments.argc(); i++) {
      Denial denial = arguments.is(i, "db") ? checkArgument(arguments, ++i) : null;
      if (denial != null) {
        return denial;
      }
    }
    return null;
  }

  private @Nullable Denial checkChannels(Arguments arguments, int end) {
    for (int i = 1; i < Math.min(end, arguments.argc()); i++) {
      if (!hasChannel(arguments.bytes(i), arguments.offset(i), arguments.length(i))) {
        return new Denial(Denial.Reason.DATABASE, i);
      }
    }
    return null;
  }

  /** The rule that allows these databases. */
  @Override
  public String toString() {
    String list =
        Stream.concat(numbers.stream().map(String::valueOf), names.stream())
            .collect(Collectors.joining(","));
    if (list.isEmpty()) {
      return areAll ? "alldbs" : "resetdbs";
    }
    return "db=" + list;
  }
}
