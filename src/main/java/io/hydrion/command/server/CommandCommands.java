package io.hydrion.command.server;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.Help;
import io.hydrion.command.MatchPattern;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.KeySpec;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** COMMAND: documentation and metadata of commands, all taken from their definitions. */
public final class CommandCommands {
  public static final List<CommandDefinition> TABLE = List.of(command());

  private CommandCommands() {}

  private static CommandDefinition command() {
    CommandDefinition container =
        row("COMMAND", -1, "server", "2.8.13", LOADING | STALE)
            .acl("connection")
            .tips("nondeterministic_output_order")
            .trait(CommandTrait.SAFE_FOR_HTTP_GET)
            .complexity("O(N), N = commands")
            .summary("Describes all commands in machine-readable form.")
            .run(CommandCommands::all);
    container
        .sub("COUNT", 2, "2.8.13", LOADING | STALE)
        .acl("connection")
        .complexity("O(1)")
        .summary("Counts the commands.")
        .run((request, out) -> out.integer(table(request).commands().size()));
    container
        .sub("DOCS", -2, "7.0.0", LOADING | STALE, "[command-name [command-name ...]]")
        .acl("connection")
        .tips("nondeterministic_output_order")
        .trait(CommandTrait.MONITORING)
        .complexity("O(N), N = commands asked for")
        .summary("Returns the documentation of commands.")
        .run(CommandCommands::docs);
    container
        .sub("GETKEYS", -3, "2.8.13", LOADING | STALE, "command [arg [arg ...]]")
        .acl("connection")
        .complexity("O(N), N = arguments")
        .summary("Finds the keys among the arguments of a command.")
        .run(CommandCommands::getKeys);
    container
        .sub("GETKEYSANDFLAGS", -3, "7.0.0", LOADING | STALE, "command [arg [arg ...]]")
        .acl("connection")
        .complexity("O(N), N = arguments")
        .summary("Finds the keys among the arguments of a command and how it accesses them.")
        .run(CommandCommands::getKeysAndFlags);
    container.help("5.0.0").acl("connection").run(Help::subcommands);
    container
        .sub("INFO", -2, "2.8.13", LOADING | STALE, "[command-name [command-name ...]]")
        .acl("connection")
        .tips("nondeterministic_output_order")
        .complexity("O(N), N = commands asked for")
        .summary("Describes the given commands in machine-readable form.")
        .history("7.0.0", "without arguments it describes all commands")
        .run(CommandCommands::info);
    container
        .sub("LIST", -2, "7.0.0", LOADING | STALE)
        .syntax("[FILTERBY filterby=<MODULE module-name | ACLCAT category | PATTERN pattern>]")
        .acl("connection")
        .tips("nondeterministic_output_order")
        .complexity("O(N), N = commands")
        .summary("Lists the names of the commands.")
        .run(CommandCommands::list);
    return container;
  }

  private static CommandTable table(Request request) {
    return request.worker().context().commands();
  }

  private static void all(Request request, RespWriter out) {
    out.array(table(request).commands().size());
    for (CommandSpec command : table(request).commands()) {
      CommandReplies.info(command, out);
    }
  }

  private static void docs(Request request, RespWriter out) {
    List<CommandSpec> wanted = new ArrayList<>();
    if (request.argc() == 2) {
      wanted.addAll(table(request).commands());
    }
    for (int i = 2; i < request.argc(); i++) {
      CommandSpec command = table(request).find(request.text(i));
      if (command != null) {
        wanted.add(command);
      }
    }
    out.map(wanted.size());
    for (CommandSpec command : wanted) {
      out.bulk(command.fullName());
      CommandReplies.docs(command, out);
    }
  }

  private static void getKeys(Request request, RespWriter out) {
    List<byte[]> keys = new ArrayList<>();
    String error = findKeys(request, (key, flags) -> keys.add(key));
    if (error != null) {
      throw new CommandError(error);
    }
    out.array(keys.size());
    keys.forEach(out::bulk);
  }

  private static void getKeysAndFlags(Request request, RespWriter out) {
    List<byte[]> keys = new ArrayList<>();
    List<String> flags = new ArrayList<>();
    String error =
        findKeys(
            request,
            (key, keyFlags) -> {
              keys.add(key);
              flags.add(keyFlags);
            });
    if (error != null) {
      throw new CommandError(error);
    }
    out.array(keys.size());
    for (int i = 0; i < keys.size(); i++) {
      out.array(2);
      out.bulk(keys.get(i));
      CommandReplies.keyFlags(flags.get(i), out);
    }
  }

  /**
   * For COMMAND GETKEYS, passes each key of the given command and its access flags to the consumer.
   * Returns an error, or null.
   */
  private static @Nullable String findKeys(Request request, BiConsumer<byte[], String> to) {
    CommandSpec command = table(request).find(request.text(2));
    if (command != null && !command.subcommands().isEmpty() && request.argc() > 3) {
      command = command.subcommands().get(Bytes.lower(request.text(3)));
    }
    if (command == null) {
      return "ERR Invalid command specified";
    }
    if (command.keySpecs().stream().noneMatch(KeySpec::isKey)) {
      return "ERR The command has no key arguments";
    }
    Request inner = request.tail(command, 2);
    if (!command.accepts(inner.argc())) {
      return "ERR Invalid number of arguments specified for command";
    }
    int[] found = {0};
    boolean fits =
        inner.keys(
            (position, flags) -> {
              found[0]++;
              to.accept(inner.copy(position), inner.command().keyFlags(inner, flags));
            });
    boolean isEnough = found[0] == 0 ? command.has(NO_MANDATORY_KEYS) : fits;
    return isEnough ? null : "ERR Invalid arguments specified for command";
  }

  private static void info(Request request, RespWriter out) {
    if (request.argc() == 2) {
      all(request, out);
      return;
    }
    out.array(request.argc() - 2);
    for (int i = 2; i < request.argc(); i++) {
      CommandSpec command = table(request).find(request.text(i));
      if (command == null) {
        out.nil();
      } else {
        CommandReplies.info(command, out);
      }
    }
  }

  private static void list(Request request, RespWriter out) {
    Predicate<CommandSpec> filter;
    if (request.argc() == 2) {
      filter = command -> true;
    } else if (request.argc() == 5 && request.is(2, "filterby")) {
      filter = filter(request);
    } else {
      filter = null;
    }
    if (filter == null) {
      throw new CommandError(Errors.SYNTAX);
    }
    List<CommandSpec> found = table(request).all().stream().filter(filter).toList();
    out.array(found.size());
    found.forEach(command -> out.bulk(command.fullName()));
  }

  private static @Nullable Predicate<CommandSpec> filter(Request request) {
    byte[] wanted = Bytes.of(Bytes.lower(request.text(4)));
    if (request.is(3, "module")) {
      String name = request.text(4);
      List<CommandSpec> own =
          table(request).modules().stream()
              .filter(module -> module.name().equals(name))
              .flatMap(module -> module.commands().stream())
              .toList();
      return command -> own.contains(command.parent() == null ? command : command.parent());
    } else if (request.is(3, "aclcat")) {
      String category = Bytes.lower(request.text(4));
      return command -> command.categories().contains(category);
    } else if (request.is(3, "pattern")) {
      return command -> MatchPattern.matches(wanted, Bytes.of(command.fullName()));
    }
    return null;
  }
}
