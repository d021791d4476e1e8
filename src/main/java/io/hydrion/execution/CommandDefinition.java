package io.hydrion.execution;

import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.IntToLongFunction;
import java.util.function.ToLongBiFunction;
import org.jspecify.annotations.Nullable;

/** A row of the command table: a command and the code that runs it. */
public final class CommandDefinition {
  /** A placeholder command for key changes that no command makes, such as expiry and eviction. */
  public static final CommandSpec NONE =
      row("(none)", -1, "server", "1.0.0", 0)
          .summary("Represents changes that the server makes by itself.")
          .container()
          .command();

  private final CommandSpec command;
  private final CommandHandler handler;
  private final List<CommandDefinition> subcommands = new ArrayList<>();

  private CommandDefinition(CommandSpec command, CommandHandler handler) {
    this.command = command;
    this.handler = handler;
  }

  public CommandSpec command() {
    return command;
  }

  public CommandHandler handler() {
    return handler;
  }

  /** Returns the definitions of this command's subcommands. */
  public List<CommandDefinition> subcommands() {
    return Collections.unmodifiableList(subcommands);
  }

  /** Starts building a command definition. */
  public static Builder row(String name, int arity, String group, String since, int flags) {
    return new Builder(null, name, arity, group, since, flags);
  }

  /** Starts building a command definition with the given {@linkplain Builder#syntax syntax}. */
  public static Builder row(
      String name, int arity, String group, String since, int flags, String syntax) {
    return row(name, arity, group, since, flags).syntax(syntax);
  }

  /** Starts building the definition of a subcommand. */
  public Builder sub(String name, int arity, String since, int flags) {
    return new Builder(this, name, arity, command.group(), since, flags);
  }

  public Builder sub(String name, int arity, String since, int flags, String syntax) {
    return sub(name, arity, since, flags).syntax(syntax);
  }

  /** Starts building the definition of the HELP subcommand. */
  public Builder help(String since) {
    return sub("HELP", 2, since, CommandFlags.LOADING | CommandFlags.STALE)
        .complexity("O(1)")
        .summary("Lists the subcommands.");
  }

  /** Builds a command definition. */
  public static final class Builder extends CommandSpec.Builder<Builder> {
    private final @Nullable CommandDefinition container;

    private Builder(
        @Nullable CommandDefinition container,
        String name,
        int arity,
        String group,
        String since,
        int flags) {
      super(container == null ? null : container.command, name, arity, group, since, flags);
      this.container = container;
    }

    @Override
    protected Builder self() {
      return this;
    }

    /**
     * Declares a {@link CommandSpec.SizePrediction}, so that a transaction can be admitted for a
     * value that is larger than its arguments. It may throw a {@link
     * io.hydrion.protocol.CommandError}.
     */
    public Builder sizeAfter(ToLongBiFunction<Request, IntToLongFunction> bytes) {
      sizeAfter = (call, sizeBefore) -> bytes.applyAsLong((Request) call, sizeBefore);
      return this;
    }

    /** Completes the definition with the handler that runs the command. */
    public CommandDefinition run(CommandHandler handler) {
      CommandDefinition row = new CommandDefinition(build(), handler);
      if (container != null) {
        container.subcommands.add(row);
      }
      return row;
    }

    /** Completes the definition of a container command, which only has subcommands. */
    public CommandDefinition container() {
      return acl()
          .complexity("by subcommand")
          .run(
              (request, out) -> {
                throw new IllegalStateException("a container is not run");
              });
    }
  }
}
