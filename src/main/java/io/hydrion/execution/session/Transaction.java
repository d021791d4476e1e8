package io.hydrion.execution.session;

import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import java.nio.ByteBuffer;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.function.Supplier;

/** The commands that a client has queued since MULTI. */
public final class Transaction {
  /**
   * Any command of a module may be costly. From this many on, a transaction runs on a thread of its
   * own, as it does with a query; the handoff then costs little compared with the commands.
   */
  private static final int MODULE_COMMANDS_LONG = 8;

  private final List<Supplier<QueuedCommand>> commands = new ArrayList<>();
  private boolean failed;
  private boolean isWithinLimits;
  private int flags;
  private int moduleCommands;

  /**
   * The command flags, out of STALE and LOADING, that at least one queued command lacks. They
   * determine whether EXEC may run on stale or loading data.
   */
  private int lacking;

  private long bytes;
  private volatile long memory;
  private volatile int size;
  private final int firstDatabase;
  private int database;

  /** The bytes of queued commands that may add data, per database other than the first one. */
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

  /** Whether EXEC checks the limit of this database's store. */
  public boolean isCheckedFor(int number) {
    return number == firstDatabase || bytesElsewhere.containsKey(number);
  }

  /** Whether the data was within its memory limits when EXEC was checked. */
  public boolean isWithinLimits() {
    return isWithinLimits;
  }

  public void setWithinLimits(boolean value) {
    isWithinLimits = value;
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
    bytes += command.memory();
    memory += command.memory();
    size = commands.size();
    int adds =
        CommandFlags.DENYOOM | (command.command().runsScript() ? CommandFlags.MAY_REPLICATE : 0);
    if (database != firstDatabase && (command.flags() & adds) != 0) {
      bytesElsewhere.merge(database, command.memory(), Long::sum);
    }
  }

  /**
   * Gives up the copy of the latest command's arguments.
   *
   * @param argument returns a buffer whose position is at an argument, whenever the command is read
   */
  public void referToLast(IntFunction<ByteBuffer> argument) {
    QueuedCommand copy = commands.removeLast().get();
    CommandSpec command = copy.command();
    int commandFlags = copy.flags();
    int[] offsets = copy.offsets();
    int[] lengths = copy.lengths();
    int length = Arrays.stream(lengths).sum();
    BufferPool.release(copy.bytes());
    memory -= length;
    commands.add(
        () -> {
          byte[] all = Heap.newBytes(length);
          for (int i = 0; i < offsets.length; i++) {
            argument.apply(i).get(all, offsets[i], lengths[i]);
          }
          return new QueuedCommand(command, commandFlags, all, offsets, lengths);
        });
  }

  public List<QueuedCommand> commands() {
    return new AbstractList<>() {
      @Override
      public QueuedCommand get(int index) {
        return commands.get(index).get();
      }

      @Override
      public int size() {
        return commands.size();
      }
    };
  }

  /** Recycles the buffers of the queued commands. */
  public void release() {
    for (Supplier<QueuedCommand> command : commands) {
      if (command instanceof QueuedCommand copy) {
        BufferPool.release(copy.bytes());
      }
    }
  }

  public int size() {
    return size;
  }

  /** The size of the queued commands in bytes, which is also about that of their log record. */
  public long bytes() {
    return bytes;
  }

  /** The bytes that the queued commands take on the heap. */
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
