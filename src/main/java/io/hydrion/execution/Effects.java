package io.hydrion.execution;

import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.memory.Span;
import io.hydrion.persistence.log.Journal;
import io.hydrion.persistence.log.ReadBuffers;
import io.hydrion.protocol.LargeArgument;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.store.Entry;
import io.hydrion.store.Stores;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The effects of one thread's commands on keys, as deterministic commands that can be replayed at
 * any time and on any server: the records of the {@link Journal}. Belongs to a worker.
 *
 * <p>A command that changes something is logged as the client sent it, unless its handler supplies
 * replacement commands ("named" effects), because its result depends on randomness, the clock or
 * blocking. Keys that expire or are evicted are logged as deletions. The effects of a command, and
 * of a transaction, form one record, in order, which is appended while the keys' locks are still
 * held.
 *
 * <p>While the journal has no reader, nothing is kept and naming an effect costs next to nothing.
 *
 * <p>A record may use the free memory, less a {@link #margin}. Whoever adds much to it asks for
 * {@linkplain #hasRoom room} before the first change; adding itself does not fail. A record that
 * cannot be replayed, because it has outgrown even the reserve or its command has failed half-way,
 * is dropped whole. The journal then gets a {@linkplain Journal#appendGap gap} that only a snapshot
 * can fill.
 */
public final class Effects {

  /** The maximum length of a number with its length prefix and line ends. */
  private static final int NUMBER_MAX = 32;

  /** The longest record that work is admitted for. The log's format has space for a little more. */
  private static final long RECORD_MAX = ReadBuffers.RECORD_MAX / 16 * 15;

  private static final String NO_ROOM = "there is no memory to log the command's changes.";

  private final Journal journal;
  private final JournalAppender appender;
  private final RecordBuffer buffer;
  private final MemoryBudget budget;
  private final SlabAllocator slabs;
  private final Settings settings;
  private final Stores stores;
  private final boolean isRenaming;

  /** Whether nothing is propagated, because the log is being replayed or the server is closing. */
  private boolean isDiscarding;

  private boolean isKept;

  /**
   * The destinations of subsequent effects: {@link Journal#LOG}, {@link Journal#READERS}, or both.
   */
  private int targets = Journal.ALL;

  /**
   * The destinations of the effects in the record's buffer. Excludes the append log if their store
   * is not persisted.
   */
  private int partTargets = Journal.ALL;

  /**
   * The earlier parts of this journal record. A new part begins whenever the destinations (append
   * log, replicas) change.
   */
  private final List<Part> parts = new ArrayList<>();

  /**
   * A range of buffered commands that share the same destinations (append log, replicas or both).
   */
  private record Part(
      long from, long to, int commands, int firstDatabase, int lastDatabase, int targets) {}

  private long partStart;

  /** Whether the record will be replaced by a gap. */
  private boolean isLost;

  private int commands;
  private int firstDatabase;
  private int database;
  private boolean isNamed;

  /** Where the command that is being encoded begins in the record. */
  private long commandStart;

  /** The number of arguments still to be added to the command that is being encoded. */
  private int missing;

  Effects(ServerContext context, JournalAppender appender, boolean isDiscarding) {
    journal = context.journal();
    budget = context.budget();
    slabs = context.keyspace().slabs();
    buffer = new RecordBuffer(slabs);
    this.appender = appender;
    settings = context.settings();
    stores = context.keyspace().stores();
    isRenaming = context.commands().isRenaming();
    this.isDiscarding = isDiscarding;
  }

  /**
   * Starts recording what a command propagates to the append log and replicas. The command's locks
   * are held.
   */
  public void begin() {
    isNamed = false;
    // Sub-replicas get the primary's replication stream verbatim, so on a replica only the append
    // log needs the effects.
    isKept =
        !isDiscarding
            && targets != 0
            && (appender.hasSource() ? journal.log() != null : journal.isRead());
  }

  /**
   * Sets whether subsequent effects go to the append log, the replicas or both, as redis.set_repl
   * does. Takes bits of {@link Journal#ALL}.
   */
  public void setTargets(int value) {
    targets = value;
    isKept = !isDiscarding && targets != 0 && journal.isRead();
  }

  public int targets() {
    return targets;
  }

  private void beginPart(int to) {
    if (to != partTargets) {
      endPart();
      partTargets = to;
    }
  }

  private void endPart() {
    if (commands > 0) {
      parts.add(new Part(partStart, buffer.size(), commands, firstDatabase, database, partTargets));
      commands = 0;
      partStart = buffer.size();
    }
  }

  /** Returns about how many bytes of a command its record has to copy. */
  long bytesFor(Request request) {
    long bytes = isKept ? request.respLength() : 0;
    for (int i = 1; isKept && i < request.argc(); i++) {
      bytes -= request.largeArgument(i) == null ? 0 : request.length(i);
    }
    return bytes;
  }

  /** Whether the record may grow by about this many bytes. */
  public boolean hasRoom(long more) {
    long size = buffer.size() + more;
    return !isKept
        || size <= SlabAllocator.SMALL_MAX
        // A record with several parts is copied for each destination.
        || (size <= RECORD_MAX
            && slabs.hasRoom(more + (parts.isEmpty() ? margin(size) : 2 * size)));
  }

  /** The memory that must stay free beside a record, since a restart reads it into one array. */
  static long margin(long recordBytes) {
    return recordBytes / 3;
  }

  /**
   * Admits effects of about this many bytes.
   *
   * @throws NoMemoryException unless there is {@linkplain #hasRoom room} for them
   */
  public void requireRoom(long more) {
    if (!hasRoom(more)) {
      throw NoMemoryException.forWork(NO_ROOM);
    }
  }

  /** Replaces the current record by a gap. */
  void dropRecord() {
    isLost = true;
  }

  /**
   * Drops the pending effects and all later ones. Called when the server closes in the middle of a
   * command.
   */
  public void abandon() {
    journal.markIncomplete();
    isDiscarding = true;
    isKept = false;
    forget();
  }

  /** Whether the current command's changes are being recorded for the append log or replicas. */
  public boolean isKept() {
    return isKept;
  }

  /**
   * Propagates only the replacement commands that the handler adds explicitly, not the current
   * command itself.
   */
  public Effects named() {
    isNamed = true;
    appender.setAwaited(true);
    return this;
  }

  /**
   * Propagates the current command, which has changed data, unless its handler has supplied
   * replacement commands.
   */
  void changed(Request request) {
    appender.setAwaited(true);
    if (!isNamed) {
      begin(request.propagation().effectDatabase(), request.argc())
          .name(request)
          .arguments(request, 1, request.argc());
    }
  }

  /** Logs the current command as the client sent it, even if it has changed nothing. */
  void asSent(Request request) {
    if (isKept && !isNamed) {
      changed(request);
      isNamed = true;
    }
  }

  /** Logs the removal of an expired hash field. */
  void deletedField(int inDatabase, Entry hash, ByteBuffer a, int off, int len) {
    int before = replaceTargets(Journal.ALL);
    if (isKept) {
      begin(inDatabase, 3)
          .word("HDEL")
          .bytes(hash.keyBytes(), hash.keyOffset(), hash.keyLength())
          .bytes(a, off, len);
    }
    replaceTargets(before);
  }

  /**
   * Logs the deletion of an expired or evicted key. Like that of a field, it ignores
   * redis.set_repl: the server has decided it, and later effects depend on it.
   *
   * @param lazily the name of the setting that decides between UNLINK and DEL
   */
  void deleted(int inDatabase, Entry entry, Directive<Boolean> lazily) {
    int before = replaceTargets(Journal.ALL);
    if (isKept) {
      begin(inDatabase, 2)
          .word(settings.get(lazily) ? "UNLINK" : "DEL")
          .bytes(entry.keyBytes(), entry.keyOffset(), entry.keyLength());
    }
    replaceTargets(before);
  }

  /** Sets the destinations if they differ, and returns the previous ones. */
  private int replaceTargets(int value) {
    int before = targets;
    if (value != before) {
      setTargets(value);
    }
    return before;
  }

  /**
   * Called when the handler has failed: drops an unfinished effect, and logs the command as sent if
   * it has changed something.
   */
  void dropUnfinished() {
    if (missing > 0) {
      missing = 0;
      commands--;
      try (RecordBuffer.Detached record = buffer.detach()) {
        record.putBack(0, commandStart);
      }
      isNamed = false;
    }
  }

  /**
   * Called when a command fails after a partial change. Unless it has supplied explicit effects,
   * its journal record is dropped, because a replay would run the whole command.
   */
  void failedHalfWay() {
    isLost |= isKept && !isNamed;
  }

  /**
   * Called after a nested command, so that the enclosing EXEC or script is not logged in addition
   * to it.
   */
  public void endNested() {
    isNamed = true;
  }

  /** Sends a command that changes no key to the replicas, but not to the append log. */
  void propagateToReplicas(Request request) {
    if (!journal.hasReaders()) {
      return;
    }
    // In a transaction or script, buffer the command with the surrounding writes, so that replicas
    // receive them in order.
    if (request.worker().isNested()) {
      int before = targets;
      setTargets(before & Journal.READERS);
      begin(request.propagation().effectDatabase(), request.argc())
          .name(request)
          .arguments(request, 1, request.argc());
      setTargets(before);
    } else {
      RespWriter command = new RespWriter();
      command.array(request.argc());
      for (int i = 0; i < request.argc(); i++) {
        command.bulk(request.buffer(i), request.offset(i), request.length(i));
      }
      journal.propagateToReplicas(command.toBytes());
    }
  }

  // ---- encoding effects

  /**
   * Begins encoding a command of {@code argc} arguments, including its name. The caller must add
   * them next.
   */
  public Effects begin(int inDatabase, int argc) {
    if (isKept) {
      beginPart(stores.options(inDatabase).persists() ? targets : targets & Journal.READERS);
      open(inDatabase, argc);
    }
    return this;
  }

  private void open(int inDatabase, int argc) {
    assert missing == 0 : missing + " arguments missing";
    // Effects that nobody could refuse, such as expiries, may be far larger than what causes them.
    isLost |=
        buffer.size() > SlabAllocator.SMALL_MAX
            && slabs.availableBytes() + 2 * budget.reserveBytes() < margin(buffer.size());
    if (isLost) {
      buffer.clear();
    }
    select(inDatabase);
    commands++;
    missing = argc;
    commandStart = buffer.size();
    buffer.makeSpace(NUMBER_MAX);
    buffer.putCount('*', argc);
  }

  private void select(int inDatabase) {
    if (commands == 0) {
      firstDatabase = inDatabase;
    } else if (database != inDatabase) {
      database = inDatabase;
      open(inDatabase, 2);
      word("SELECT").number(inDatabase);
    }
    database = inDatabase;
  }

  /**
   * Adds the current command's name as the client wrote it, or its original name if it has been
   * renamed.
   */
  public Effects name(Request request) {
    if (!isRenaming) {
      return argument(request, 0);
    }
    CommandSpec command = request.command();
    CommandSpec parent = command.parent();
    return word((parent == null ? command : parent).name());
  }

  /** Adds an ASCII word as an argument. */
  @SuppressWarnings("deprecation") // gets the ASCII bytes without an encoder
  public Effects word(String text) {
    int n = text.length();
    if (isKept) {
      beginArgument(n);
      text.getBytes(0, n, buffer.bytes, buffer.length);
      buffer.length += n;
      buffer.putLineEnd();
    }
    return this;
  }

  /** Adds a number as an argument. */
  public Effects number(long value) {
    if (isKept) {
      beginArgument(Bytes.decimalLength(value));
      buffer.length = Bytes.putDecimal(buffer.bytes, buffer.length, value);
      buffer.putLineEnd();
    }
    return this;
  }

  /** Adds a stream entry ID as an argument: two unsigned numbers. */
  public Effects id(long ms, long seq) {
    if (isKept) {
      word(Long.toUnsignedString(ms) + '-' + Long.toUnsignedString(seq));
    }
    return this;
  }

  /** Adds an argument of the current command. A large one is not copied. */
  public Effects argument(Arguments arguments, int i) {
    LargeArgument large =
        isKept && arguments instanceof Request request ? request.largeArgument(i) : null;
    if (large != null) {
      put(large.bytes(), 0, arguments.length(i), large.span());
      return this;
    }
    return bytes(arguments.buffer(i), arguments.offset(i), arguments.length(i));
  }

  /** Adds arguments of the current command. */
  public Effects arguments(Arguments arguments, int from, int to) {
    for (int i = from; i < to; i++) {
      argument(arguments, i);
    }
    return this;
  }

  public Effects bytes(byte[] a) {
    return bytes(a, 0, a.length);
  }

  public Effects bytes(byte[] a, int off, int len) {
    return isKept ? bytes(ByteBuffer.wrap(a), off, len) : this;
  }

  public Effects bytes(ByteBuffer a, int off, int len) {
    if (isKept && len > RecordBuffer.SPACE_MAX - NUMBER_MAX) {
      put(a, off, len, null);
    } else if (isKept) {
      beginArgument(len);
      Buffers.copy(a, off, buffer.bytes, buffer.length, len);
      buffer.length += len;
      buffer.putLineEnd();
    }
    return this;
  }

  /** Adds a large argument. */
  private void put(ByteBuffer a, int off, int len, @Nullable Span span) {
    missing--;
    buffer.makeSpace(NUMBER_MAX);
    buffer.putCount('$', len);
    buffer.put(a, off, len, span);
    buffer.makeSpace(NUMBER_MAX);
    buffer.putLineEnd();
  }

  /** Begins a short argument, and makes space for its bytes. */
  private void beginArgument(int len) {
    missing--;
    buffer.makeSpace(NUMBER_MAX + len);
    buffer.putCount('$', len);
  }

  // ---- appending

  /**
   * Appends the effects to the journal as one atomic record. The locks of their keys must be held.
   */
  public void append() {
    if (parts.isEmpty() || isLost) {
      append(commands > 1, partTargets);
    } else {
      endPart();
      try (RecordBuffer.Detached record = buffer.detach()) {
        if (appender.isRelayed()) {
          appendParts(record, Journal.LOG); // the readers have the primary's commands
        } else {
          appendForEachTarget(record);
        }
      }
    }
    forget();
  }

  /** Appends one record for the readers, and then one for the append log. */
  private void appendForEachTarget(RecordBuffer.Detached record) {
    journal.suspendMarkers();
    try {
      appendParts(record, Journal.READERS);
      appendParts(record, Journal.LOG);
    } finally {
      journal.resumeMarkers();
    }
  }

  /**
   * Appends the buffered commands to the journal individually, rather than as one atomic record.
   */
  void appendEach() {
    if (!parts.isEmpty()) {
      append();
    } else if (commands > 0 || isLost) {
      append(false, partTargets);
      forget();
    }
  }

  /**
   * Appends the effects meant for one destination (append log or replicas) as a single journal
   * record.
   */
  private void appendParts(RecordBuffer.Detached record, int target) {
    commands = 0;
    buffer.clear();
    for (Part part : parts) {
      if ((part.targets & target) != 0) {
        select(part.firstDatabase);
        record.putBack(part.from, part.to);
        commands += part.commands;
        database = part.lastDatabase;
      }
    }
    append(commands > 1, target);
  }

  private void append(boolean isGroup, int to) {
    assert missing == 0 : missing + " arguments missing";
    if (isLost || buffer.size() > ReadBuffers.RECORD_MAX - ReadBuffers.READ) {
      appender.appendGap();
    } else if (commands > 0) {
      appender.append(buffer, isGroup, firstDatabase, database, to);
    }
  }

  /** Discards the effects that have not been appended to the journal. */
  void forget() {
    commands = 0;
    missing = 0;
    appender.setAwaited(false);
    isLost = false;
    parts.clear();
    partStart = 0;
    buffer.clear();
  }
}
