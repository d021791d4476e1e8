package io.hydrion.script;

import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.script.AbstractValue.Kind;
import io.hydrion.script.lua.LuaString;
import io.hydrion.util.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Finds out whether a call of {@code redis.call} touches declared keys only. */
final class DeclaredKeys {
  /** Flags of commands that have no fixed key positions or that scripts may not run. */
  private static final int UNFIT =
      CommandFlags.MOVABLEKEYS
          | CommandFlags.UNDECLARED_KEYS
          | CommandFlags.ALL_SHARDS
          | CommandFlags.NOSCRIPT;

  /** The maximum length of a name that the script analysis looks up. */
  static final int NAME_MAX = 64;

  private DeclaredKeys() {}

  /**
   * Whether all keys of a command are elements of KEYS.
   *
   * @param arguments the command's name first
   * @param isOpen whether the last argument may expand to any number of values
   */
  static boolean areAllOf(CommandTable commands, List<AbstractValue> arguments, boolean isOpen) {
    CommandSpec command = command(commands, arguments);
    if (command == null || command.has(UNFIT) || command.mayWalk()) {
      return false;
    }
    for (KeySpec spec : command.keySpecs()) {
      if (spec.isKey() && !fits(spec, arguments, isOpen)) {
        return false;
      }
    }
    return true;
  }

  /** Returns the cost of the command that the arguments name; see {@link FunctionCost}. */
  static long steps(CommandTable commands, List<AbstractValue> arguments) {
    CommandSpec command = command(commands, arguments);
    if (command != null && (command.has(CommandTrait.QUERY) || command.has(CommandFlags.LONG))) {
      return FunctionCost.STEPS_MAX + 1;
    }
    return command != null && command.isConstantTime()
        ? FunctionCost.FAST_COMMAND_STEPS
        : FunctionCost.COMMAND_STEPS;
  }

  /**
   * Returns whether the arguments name a command that may access other keys that a value refers to,
   * such as time series compaction targets.
   */
  static boolean followsLinks(CommandTable commands, List<AbstractValue> arguments) {
    CommandSpec command = command(commands, arguments);
    return command != null && command.has(CommandFlags.FOLLOWS_LINKS);
  }

  private static @Nullable CommandSpec command(
      CommandTable commands, List<AbstractValue> arguments) {
    LuaString name = text(arguments, 0);
    CommandSpec command = name == null ? null : commands.find(name.bytes(), 0, name.length());
    if (command == null || command.subcommands().isEmpty()) {
      return command;
    }
    LuaString subcommand = text(arguments, 1);
    return subcommand == null || subcommand.length() > NAME_MAX
        ? null
        : command.subcommands().get(Bytes.lower(subcommand.toString()));
  }

  private static @Nullable LuaString text(List<AbstractValue> arguments, int i) {
    return i < arguments.size()
            && arguments.get(i) instanceof AbstractValue.Literal l
            && l.value() instanceof LuaString s
        ? s
        : null;
  }

  private static boolean fits(KeySpec spec, List<AbstractValue> arguments, boolean isOpen) {
    int count = arguments.size();
    int end = spec.beginIndex() + spec.last();
    if (spec.last() < 0) {
      end = isOpen ? Integer.MAX_VALUE : count + spec.last();
    }
    int single = isOpen ? count - 1 : count;
    for (int i = spec.beginIndex(); i <= end && i < single; i += spec.step()) {
      if (arguments.get(i) != Kind.KEY && arguments.get(i) != Kind.SEVERAL_KEYS) {
        return false;
      }
    }
    return end < single || !isOpen || arguments.getLast() == Kind.SEVERAL_KEYS;
  }
}
