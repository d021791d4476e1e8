package io.hydrion.security.acl;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.ChannelAccess;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.DatabaseSpec;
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
    } else if (command.namesKeys() && !has(selected)) {
      return Denial.DATABASE;
    } else if (command.channels() != ChannelAccess.NONE) {
      return checkChannels(command, arguments);
    }
    DatabaseSpec databases = command.databases();
    if (databases == null) {
      return unless(has(selected) || !command.has(CommandFlags.READONLY | CommandFlags.WRITE));
    }
    return switch (databases) {
      case DatabaseSpec.Selected() -> unless(has(selected));
      case DatabaseSpec.All() -> Denial.DATABASE;
      case DatabaseSpec.Range range -> checkRange(arguments, range);
      case DatabaseSpec.Keyword keyword -> checkKeyword(arguments, keyword);
    };
  }

  private static @Nullable Denial unless(boolean isAllowed) {
    return isAllowed ? null : Denial.DATABASE;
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

  private @Nullable Denial checkRange(Arguments arguments, DatabaseSpec.Range range) {
    for (int i = range.first(); i <= range.last(); i++) {
      Denial denial = checkArgument(arguments, i);
      if (denial != null) {
        return denial;
      }
    }
    return null;
  }

  private @Nullable Denial checkKeyword(Arguments arguments, DatabaseSpec.Keyword keyword) {
    for (int i = keyword.from(); i < arguments.argc(); i++) {
      Denial denial = arguments.is(i, keyword.word()) ? checkArgument(arguments, ++i) : null;
      if (denial != null) {
        return denial;
      }
    }
    return null;
  }

  private @Nullable Denial checkChannels(CommandSpec command, Arguments arguments) {
    // Skip the database permission check for shard channels, which carry no keyspace notifications,
    // and for channel patterns, which name no particular database.
    if (command.usesShardChannels() || command.channels() == ChannelAccess.SUBSCRIBE_PATTERNS) {
      return null;
    }
    for (int i = 1; i <= command.channels().count(arguments); i++) {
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
