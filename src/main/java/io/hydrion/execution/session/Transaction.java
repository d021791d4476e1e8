package io.hydrion.execution.session;

import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandTrait;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The commands that a client has queued since MULTI. */
public final class Transaction {
  /**
   * Any command of a module may be costly. From this many on, a transaction runs on a thread of its
   * own, as it does with a query; the handoff then costs little compared with the commands.
   */
  private static final int MODULE_COMMANDS_LONG = 8;

  private final List<QueuedCommand> commands = new ArrayList<>();
  private boolean failed;
  private int flags;
  private int moduleCommands;

  /**
   * The command flags, out of STALE and LOADING, that at least one queued command lacks. They
   * determine whether EXEC may run on stale or loading data.
   */
  private int lacking;

  private volatile long memory;
  private volatile int size;
  private final int firstDatabase;
  private int database;

  /** The bytes of queued DENYOOM writes per database, excluding the database selected at MULTI. */
  private final Map<Integer, Long> bytesElsewhere = new TreeMap<>();

  /** Begins a transaction of a client that has selected a database. */
  public Transaction(int selected) {
    firstDatabase = selected;
    database = selected;
  }

  /** The database in which the next queued command will run. */
  public int database() {
    return database;
  }

  /** Notes that a SELECT has been queued. */
  public void select(int number) {
    database = number;
  }

  public Map<Integer, Long> bytesElsewhere() {
    return bytesElsewhere;
  }

  // Only the session's own thread writes the volatile fields.
  public void add(QueuedCommand command) {
    commands.add(command);
    moduleCommands += command.command().has(CommandFlags.MODULE) ? 1 : 0;
    // A query computes for long, and a change of the cluster waits for other nodes.
    boolean isLong =
        command.command().has(CommandTrait.QUERY)
            || (command.command().has(CommandFlags.ADMIN)
                && command.command().group().equals("cluster"))
            || moduleCommands >= MODULE_COMMANDS_LONG;
    flags |= command.flags() | (isLong ? CommandFlags.LONG : 0);
    lacking |= ~command.flags() & (CommandFlags.STALE | CommandFlags.LOADING);
    memory += command.memory();
    size = commands.size();
    if (database != firstDatabase && (command.flags() & CommandFlags.DENYOOM) != 0) {
      bytesElsewhere.merge(database, command.memory(), Long::sum);
    }
  }

  public List<QueuedCommand> commands() {
    return commands;
  }

  public int size() {
    return size;
  }

  /** The size of the queued commands in bytes. */
  public long memory() {
    return memory;
  }

  /**
   * Marks the transaction as failed, because a command was refused when queued: EXEC will discard
   * it.
   */
  public void fail() {
    failed = true;
  }

  public boolean hasFailed() {
    return failed;
  }

  /**
   * The {@link CommandFlags} of the EXEC that runs this transaction: it does what any queued
   * command does, and may run on stale or loading data only if all of them may.
   */
  public int flagsOfExec(int own) {
    return (own | flags & ~CommandFlags.ALLOW_BUSY) & ~lacking;
  }
}
