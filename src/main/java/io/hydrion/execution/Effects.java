package io.hydrion.execution;

import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.WorkMemory;
import io.hydrion.persistence.log.Journal;
import io.hydrion.protocol.LargeArgument;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.store.Entry;
import io.hydrion.store.Stores;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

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
 * <p>A record is bounded by work-memory. Space for a command's effects is {@linkplain #prepare
 * reserved} before it runs. If a record still outgrows the memory, it is dropped whole, and the
 * journal gets a {@linkplain Journal#appendGap gap} that only a snapshot can fill.
 */
public final class Effects {

  /** The maximum length of a number with its length prefix and line ends. */
  private static final int NUMBER_MAX = 32;

  private final Journal journal;
  private final JournalAppender appender;
  private final RecordBuffer buffer;
  private final WorkMemory work;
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
      int from, int to, int commands, int firstDatabase, int lastDatabase, int targets) {}

  private int partStart = Journal.HEAD;

  /**
   * Whether the journal record was dropped for lack of memory. Further effects then overwrite each
   * other in the buffer.
   */
  private boolean isLost;

  private int commands;
  private int firstDatabase;
  private int database;
  private boolean isNamed;

  /** The buffer offset of the command that is being encoded. */
  private int commandStart;

  /** The number of arguments still to be added to the command that is being encoded. */
  private int missing;

  Effects(ServerContext context, JournalAppender appender, boolean isDiscarding) {
    journal = context.journal();
    work = context.budget().work();
    buffer = new RecordBuffer(work);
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
    flatten();
    if (commands > 0 && !isLost) {
      parts.add(new Part(partStart, buffer.length, commands, firstDatabase, database, partTargets));
      commands = 0;
      partStart = buffer.length;
    }
  }

  /**
   * Reserves memory for logging a write that is about to run. A client's deletion is exempt, since
   * it may be what frees the memory. So is a NO_MULTI command, which later logs something other
   * than its arguments and makes its own reservation.
   *
   * @throws NoMemoryException when the memory cannot be reserved
   */
  void prepare(Request request) {
    long most =
        request.byteCount() + (long) NUMBER_MAX * request.argc() + RecordBuffer.OPTIONS_BYTES;
    if (buffer.length + most > Heap.UNCHECKED_MAX
        && !request.isReplaying()
        && !request.hasFlag(CommandFlags.NO_MULTI)
        && (request.command().has(CommandFlags.DENYOOM) || request.isNested())
        && !reserveFor(request)) {
      throw NoMemoryException.forWork(most);
    }
  }

  /**
   * Reserves buffer space for logging a request. A request or transaction that has already passed
   * admission control is not refused because other clients have taken memory since.
   */
  private boolean reserveFor(Request request) {
    long more = request.respLength() + RecordBuffer.OPTIONS_BYTES;
    if (isKept && !isLoadable(more)) {
      return false;
    }
    for (int i = 1; i < request.argc(); i++) {
      more -= request.largeArgument(i) == null ? 0 : request.length(i);
    }
    return !isKept
        || isLost
        || buffer.hasSpace(more)
        || buffer.grow(more, request.isCalledByScript());
  }

  /** Reserves memory for further effects of about this many bytes; false when there is none. */
  public boolean tryReserve(long more) {
    return !isKept
        || isLost
        || buffer.hasSpace(more + RecordBuffer.OPTIONS_BYTES)
        || (isLoadable(more) && buffer.grow(more + RecordBuffer.OPTIONS_BYTES, true));
  }

  /**
   * Whether the record would still be small enough to replay. A restart or a replica needs about
   * three times its size: for a growing read buffer, and for the stored data.
   */
  private boolean isLoadable(long more) {
    return buffer.length + more <= Math.max(work.max(), work.limit()) / 3;
  }

  /**
   * Drops the pending effects and all later ones. Called when the server closes in the middle of a
   * command.
   */
  public void abandon() {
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
      buffer.length = commandStart;
      buffer.inserts.truncate(buffer.length);
      isNamed = false;
    }
  }

  /**
   * Called when a command runs out of memory after a partial change. Unless it has supplied
   * explicit effects, its journal record is dropped, because a replay would run the whole command.
   */
  void failedHalfWay() {
    if (isKept && !isNamed) {
      lose();
    }
  }

  /**
   * Drops the journal record, leaving a gap in the journal. Called when effects were recorded for
   * changes that then did not happen.
   */
  public void retract() {
    if (isKept) {
      lose();
    }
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
      prepare(request);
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
    select(inDatabase);
    commands++;
    missing = argc;
    if (!reserve(NUMBER_MAX)) {
      throw new AssertionError("even the buffer of a lost record has space for a header");
    }
    commandStart = buffer.length;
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
    if (isKept && beginArgument(n)) {
      text.getBytes(0, n, buffer.bytes, buffer.length);
      buffer.length += n;
      buffer.putLineEnd();
    }
    return this;
  }

  /** Adds a number as an argument. */
  public Effects number(long value) {
    if (isKept && beginArgument(Bytes.decimalLength(value))) {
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
    if (large != null && mayInsert(arguments.length(i))) {
      missing--;
      if (reserve(NUMBER_MAX)) {
        buffer.putCount('$', arguments.length(i));
        buffer.inserts.add(buffer.length, large.bytes(), large.span());
        buffer.putLineEnd();
      }
      return this;
    }
    return bytes(arguments.buffer(i), arguments.offset(i), arguments.length(i));
  }

  /**
   * Whether a large argument may be referenced instead of copied. Not if the record has several
   * parts, which get copied, or if its length might overflow an int.
   */
  private boolean mayInsert(int more) {
    return parts.isEmpty()
        && buffer.length + buffer.inserts.length() + more < RecordBuffer.RECORD_MAX / 2;
  }

  /** Copies the large arguments that were only referenced into the record's buffer. */
  private void flatten() {
    int inserted = (int) buffer.inserts.length();
    if (inserted > 0 && reserve(inserted)) {
      buffer.copyInserts();
    }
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
    if (isKept && beginArgument(len)) {
      System.arraycopy(a, off, buffer.bytes, buffer.length, len);
      buffer.length += len;
      buffer.putLineEnd();
    }
    return this;
  }

  public Effects bytes(ByteBuffer a, int off, int len) {
    if (isKept && beginArgument(len)) {
      Buffers.copy(a, off, buffer.bytes, buffer.length, len);
      buffer.length += len;
      buffer.putLineEnd();
    }
    return this;
  }

  private boolean beginArgument(int len) {
    missing--;
    if (!reserve((long) NUMBER_MAX + len)) {
      return false;
    }
    buffer.putCount('$', len);
    return true;
  }

  /**
   * Reserves buffer space for {@code more} bytes, and drops the record if memory runs out. Returns
   * false if the bytes cannot be written.
   */
  private boolean reserve(long more) {
    if (buffer.hasSpace(more) || (!isLost && buffer.grow(more, false))) {
      return true;
    }
    lose();
    return buffer.hasSpace(more);
  }

  private void lose() {
    isLost = true;
    clear();
  }

  // ---- appending

  /**
   * Appends the effects to the journal as one atomic record. The locks of their keys must be held.
   */
  public void append() {

    if (parts.isEmpty()) {
      append(commands > 1, partTargets);
    } else {
      endPart();
      List<Part> all = List.copyOf(parts);
      byte[] from = buffer.detach();
      if (appender.isRelayed()) {
        appendParts(from, all, Journal.LOG); // the readers have the primary's commands
      } else {
        appendForEachTarget(from, all);
      }
      BufferPool.release(from);
    }
    forget();
  }

  /** Appends one record for the readers, and then one for the append log. */
  private void appendForEachTarget(byte[] from, List<Part> all) {
    journal.suspendMarkers();
    try {
      appendParts(from, all, Journal.READERS);
      if (!isLost) {
        appendParts(from, all, Journal.LOG);
      }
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
  private void appendParts(byte[] from, List<Part> all, int target) {
    commands = 0;
    clear();
    for (Part part : all) {
      if ((part.targets & target) != 0) {
        add(from, part);
      }
    }
    append(commands > 1, target);
  }

  private void add(byte[] from, Part part) {
    select(part.firstDatabase);
    if (reserve(part.to - part.from)) {
      System.arraycopy(from, part.from, buffer.bytes, buffer.length, part.to - part.from);
      buffer.length += part.to - part.from;
    }
    commands += part.commands;
    database = part.lastDatabase;
  }

  private void append(boolean isGroup, int to) {
    assert missing == 0 : missing + " arguments missing";
    if (isLost) {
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
    clear();
  }

  private void clear() {
    parts.clear();

    partStart = Journal.HEAD;
    commandStart = Journal.HEAD;
    buffer.clear();
  }
}
