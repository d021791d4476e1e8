package io.hydrion.execution;

import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.Reservation;
import io.hydrion.memory.WorkMemory;
import io.hydrion.persistence.log.Inserts;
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
import java.util.Arrays;
import java.util.List;

/**
 * The effects of one thread's commands on keys, as deterministic commands that can be replayed at
 * any time and on any server: the records of the {@link Journal}. Belongs to a worker.
 *
 * <p>A command that changes something is logged as the client sent it, unless its handler names
 * other commands, because its result depends on randomness, the clock or blocking. Keys that expire
 * or are evicted are logged as deletions. The effects of a command, and of a transaction, form one
 * record, in order, which is appended while the keys' locks are still held.
 *
 * <p>While the journal has no reader, nothing is kept and naming an effect costs next to nothing.
 *
 * <p>A record is bounded by work-memory. Space for a command's effects is {@linkplain #prepare
 * reserved} before it runs. If a record still outgrows the memory, it is dropped whole, and the
 * journal gets a {@linkplain Journal#appendGap gap} that only a snapshot can fill.
 */
public final class Effects {
  private static final int KEPT_MAX = 64 * 1024;

  /** The maximum length of a number with its length prefix and line ends. */
  private static final int NUMBER_MAX = 32;

  /** Space for the small arguments after a large one, and for the journal's tail. */
  private static final int OPTIONS_BYTES = 256;

  private static final long RECORD_MAX = Integer.MAX_VALUE - 128;

  private final Journal journal;
  private final WorkMemory work;
  private final Reservation reservation;
  private final Settings settings;
  private final Stores stores;
  private final boolean isRenaming;
  private boolean never;
  private boolean isKept;
  private boolean collects;

  /** Who gets the following effects: {@link Journal#LOG}, {@link Journal#READERS}, or both. */
  private int targets = Journal.ALL;

  /** Who gets the effects in {@link #bytes}: not the log, if their store is not persisted. */
  private int partTargets = Journal.ALL;

  /** The earlier effects of this record, if their targets have changed in between. */
  private final List<Part> parts = new ArrayList<>();

  /** A range of {@link #bytes}. */
  private record Part(
      int from, int to, int commands, int firstDatabase, int lastDatabase, int targets) {}

  private byte[] bytes = new byte[1024];

  /** The worker's own array, while {@link #bytes} is a larger one from the pool. */
  private byte[] kept = bytes;

  /**
   * The large arguments that belong between these bytes. They end with their command, as it does.
   */
  private final Inserts inserts = new Inserts();

  private int length = Journal.HEAD;
  private int partStart = Journal.HEAD;

  /**
   * Whether the record has outgrown the memory. Further effects are then written over each other.
   */
  private boolean isLost;

  private int commands;
  private int firstDatabase;
  private int database;
  private boolean isNamed;

  /** Where the command begun last starts. */
  private int commandStart;

  /** How many arguments of the command begun last are still missing. */
  private int missing;

  /** Whether a reply waits for the effects; none does for expiry and eviction. */
  private boolean isAwaited;

  private long position;

  /** Whether small records are only staged in the journal, until {@link #endStaging}. */
  private boolean isStaging;

  // What the journal has returned for the last staged record, the last awaited one, and the last
  // committed one.
  private long staged;
  private long stagedAwaited;
  private long committed;

  /** The bytes of the primary's stream that the running command ends; empty for all others. */
  private byte[] source = Bytes.EMPTY;

  private int sourceFrom;
  private int sourceLength;
  private Inserts sourceInserts = Inserts.NONE;

  /**
   * @param never whether effects are dropped even when the journal has a reader
   */
  Effects(ServerContext context, boolean never) {
    journal = context.journal();
    work = context.budget().work();
    reservation = work.reservation(MemoryBudget.Part.LOG);
    settings = context.settings();
    stores = context.keyspace().stores();
    isRenaming = context.commands().isRenaming();
    this.never = never;
  }

  /** Begins a command, whose locks are held. */
  public void begin() {
    isNamed = false;
    // Replicas of a replica get the source; only an append log needs the effects.
    isKept =
        !never
            && targets != 0
            && ((collects || hasSource()) ? journal.log() != null : journal.isRead());
  }

  /** Chooses who gets the following effects, as scripts may: bits of {@link Journal#ALL}. */
  public void setTargets(int value) {
    targets = value;
    isKept = !never && targets != 0 && journal.isRead();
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
      parts.add(new Part(partStart, length, commands, firstDatabase, database, partTargets));
      commands = 0;
      partStart = length;
    }
  }

  /**
   * Reserves memory for the effects of a write that is about to run. A client's deletion goes on
   * without, since it may be what frees the memory. So does a command that runs alone: it logs
   * other bytes than it was sent, after a wait, and reserves for them itself.
   *
   * @throws NoMemoryException when there is none
   */
  void prepare(Request request) {
    long most = request.byteCount() + (long) NUMBER_MAX * request.argc() + OPTIONS_BYTES;
    if (length + most > Heap.UNCHECKED_MAX
        && !request.isReplaying()
        && !request.hasFlag(CommandFlags.NO_MULTI)
        && (request.command().has(CommandFlags.DENYOOM) || request.isNested())
        && !reserveFor(request)) {
      throw NoMemoryException.forWork(most);
    }
  }

  /**
   * A request or transaction that has waited for its admission is not refused for what others have
   * taken since.
   */
  private boolean reserveFor(Request request) {
    long more = request.respLength() + OPTIONS_BYTES;
    if (isKept && !isLoadable(more)) {
      return false;
    }
    for (int i = 1; i < request.argc(); i++) {
      more -= request.largeArgument(i) == null ? 0 : request.length(i);
    }
    return !isKept || isLost || hasSpace(more) || grow(more, request.isCalledByScript());
  }

  /** Reserves memory for further effects of about this many bytes; false when there is none. */
  public boolean tryReserve(long more) {
    return !isKept
        || isLost
        || hasSpace(more + OPTIONS_BYTES)
        || (isLoadable(more) && grow(more + OPTIONS_BYTES, true));
  }

  /**
   * A restart or a replica needs the record in a buffer that grows, and in the store beside that.
   */
  private boolean isLoadable(long more) {
    return length + more <= Math.max(work.max(), work.limit()) / 3;
  }

  /** Drops these and all later effects: the server is closing amid a command. */
  public void abandon() {
    never = true;
    isKept = false;
    forget();
  }

  /** Whether the effects of the current command are kept. */
  public boolean isKept() {
    return isKept;
  }

  /** Logs only the named effects for the current command, not the command itself. */
  public Effects named() {
    isNamed = true;
    isAwaited = true;
    return this;
  }

  /** Logs the current command, which has changed something, unless it names other effects. */
  void changed(Request request) {
    isAwaited = true;
    if (!isNamed) {
      begin(request.effectDatabase(), request.argc())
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
    if (isKept) {
      begin(inDatabase, 3)
          .word("HDEL")
          .bytes(hash.keyBytes(), hash.keyOffset(), hash.keyLength())
          .bytes(a, off, len);
    }
  }

  /**
   * Logs the deletion of an expired or evicted key.
   *
   * @param lazily the name of the setting that decides between UNLINK and DEL
   */
  void deleted(int inDatabase, Entry entry, Directive<Boolean> lazily) {
    if (isKept) {
      begin(inDatabase, 2)
          .word(settings.get(lazily) ? "UNLINK" : "DEL")
          .bytes(entry.keyBytes(), entry.keyOffset(), entry.keyLength());
    }
  }

  /**
   * Called when the handler has failed: drops an unfinished effect, and logs the command as sent if
   * it has changed something.
   */
  void dropUnfinished() {
    if (missing > 0) {
      missing = 0;
      commands--;
      length = commandStart;
      inserts.truncate(length);
      isNamed = false;
    }
  }

  /**
   * Called when memory has run out after a change. A command that has not named what it did cannot
   * be logged as it was sent, since it would run to its end.
   */
  void failedHalfWay() {
    if (isKept && !isNamed) {
      lose();
    }
  }

  /** Called when effects have been named, but have not happened: the stream gets a gap. */
  public void retract() {
    if (isKept) {
      lose();
    }
  }

  /** Called after a nested command: the outer one is not logged as well. */
  public void endNested() {
    isNamed = true;
  }

  /** Tells replicas of a command that changes no key, and thus is not logged. */
  void propagateToReplicas(Request request) {
    if (!journal.hasReaders()) {
      return;
    }
    if (request.worker().isNested()) { // it keeps its place among the changes around it
      prepare(request);
      int before = targets;
      setTargets(before & Journal.READERS);
      begin(request.effectDatabase(), request.argc())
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

  // ---- naming effects

  /** Begins a command of {@code argc} arguments, including its name; they must follow. */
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
    commandStart = length;
    putCount('*', argc);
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
      text.getBytes(0, n, bytes, length);
      length += n;
      putLineEnd();
    }
    return this;
  }

  /** Adds a number as an argument. */
  public Effects number(long value) {
    if (isKept && beginArgument(Bytes.decimalLength(value))) {
      length = Bytes.putDecimal(bytes, length, value);
      putLineEnd();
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
        putCount('$', arguments.length(i));
        inserts.add(length, large.bytes(), large.span());
        putLineEnd();
      }
      return this;
    }
    return bytes(arguments.buffer(i), arguments.offset(i), arguments.length(i));
  }

  /** Parts are copied around, and a record's length is an int. */
  private boolean mayInsert(int more) {
    return parts.isEmpty() && length + inserts.length() + more < RECORD_MAX / 2;
  }

  /** Copies the inserts into the array. */
  private void flatten() {
    int inserted = (int) inserts.length();
    if (inserted > 0 && reserve(inserted)) {
      List<ByteBuffer> pieces = inserts.pieces(bytes, 0, length);
      length += inserted;
      int end = length;
      for (ByteBuffer piece : pieces.reversed()) {
        end -= piece.remaining();
        Buffers.copy(piece, piece.position(), bytes, end, piece.remaining());
      }
      inserts.truncate(0);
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
      System.arraycopy(a, off, bytes, length, len);
      length += len;
      putLineEnd();
    }
    return this;
  }

  public Effects bytes(ByteBuffer a, int off, int len) {
    if (isKept && beginArgument(len)) {
      Buffers.copy(a, off, bytes, length, len);
      length += len;
      putLineEnd();
    }
    return this;
  }

  private boolean beginArgument(int len) {
    missing--;
    if (!reserve((long) NUMBER_MAX + len)) {
      return false;
    }
    putCount('$', len);
    return true;
  }

  /** Reserves space for this many bytes, or loses the record; false when they cannot be written. */
  private boolean reserve(long more) {
    if (hasSpace(more) || (!isLost && grow(more, false))) {
      return true;
    }
    lose();
    return hasSpace(more);
  }

  private void lose() {
    isLost = true;
    clear();
  }

  /** Whether this many bytes fit, and what the journal appends to them. */
  private boolean hasSpace(long more) {
    return bytes.length - length >= more + Journal.TAIL;
  }

  private long capacityFor(long more) {
    long wanted = length + more + Journal.TAIL + OPTIONS_BYTES;
    return Math.max(wanted, Math.min(bytes.length * 3L / 2, RECORD_MAX));
  }

  /**
   * @param mayFail false: it may take more than work-memory has free
   */
  private boolean grow(long more, boolean mayFail) {
    long capacity = capacityFor(more);
    if (capacity <= KEPT_MAX) {
      kept = Arrays.copyOf(bytes, (int) capacity);
      bytes = kept;
      return true;
    } else if (!mayFail || capacity <= Heap.UNCHECKED_MAX) {
      reservation.add(capacity);
    } else if (!reservation.tryGrow(capacity)) {
      return false;
    }
    byte[] larger = capacity > RECORD_MAX ? null : BufferPool.tryTake((int) capacity);
    reservation.add((larger == null ? 0 : larger.length) - capacity);
    if (larger != null) {
      System.arraycopy(bytes, 0, larger, 0, length);
      BufferPool.release(takePooled());
      bytes = larger;
    }
    return larger != null;
  }

  /** Returns to the worker's own array; gives the pool's one to the caller, or an empty one. */
  private byte[] takePooled() {
    byte[] pooled = bytes;
    if (pooled == kept) {
      return Bytes.EMPTY;
    }
    reservation.add(-pooled.length);
    bytes = kept;
    return pooled;
  }

  private void putCount(char prefix, int n) {
    bytes[length++] = (byte) prefix;
    if (n < 10) {
      bytes[length++] = (byte) ('0' + n);
    } else {
      length = Bytes.putDecimal(bytes, length, n);
    }
    putLineEnd();
  }

  private void putLineEnd() {
    bytes[length++] = '\r';
    bytes[length++] = '\n';
  }

  // ---- appending

  /**
   * Sets the bytes of the primary's stream that the next command ends. They are passed on to
   * replicas together with its effects, so that the keys and the offset always match.
   */
  public void setSource(byte[] a, int off, int len, Inserts between) {
    sourceInserts = between;
    source = a;
    sourceFrom = off;
    sourceLength = len;
  }

  /** Whether there are bytes for {@link #passSource}. */
  boolean hasSource() {
    return sourceLength > 0;
  }

  /** Passes the bytes set by {@link #setSource} on, unless that has been done. */
  public void passSource() {
    if (hasSource()) {
      journal.pass(source, sourceFrom, sourceLength, sourceInserts);
      setSource(Bytes.EMPTY, 0, 0, Inserts.NONE);
    }
  }

  /** Appends the effects as one record, under the locks of their keys: they are atomic. */
  public void append() {
    if (collects) {
      return;
    }
    if (parts.isEmpty()) {
      append(commands > 1, partTargets);
    } else {
      endPart();
      List<Part> all = List.copyOf(parts);
      byte[] from = bytes == kept ? Arrays.copyOf(kept, length) : takePooled();
      appendParts(from, all, Journal.READERS);
      if (!isLost) {
        appendParts(from, all, Journal.LOG);
      }
      BufferPool.release(from);
    }
    forget();
  }

  /** Appends the effects as separate records. */
  void appendEach() {
    if (!parts.isEmpty()) {
      append();
    } else if (commands > 0 || isLost) {
      append(false, partTargets);
      forget();
    }
  }

  /** Appends the parts that are meant for a target as one record. */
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
      System.arraycopy(from, part.from, bytes, length, part.to - part.from);
      length += part.to - part.from;
    }
    commands += part.commands;
    database = part.lastDatabase;
  }

  /** From now on, keeps the effects of the primary's commands for {@link #takeOver}. */
  public void collect() {
    collects = true;
  }

  public boolean isCollecting() {
    return collects;
  }

  /** Moves the effects that another worker has collected into this record. */
  public void takeOver(Effects other) {
    other.endPart();
    for (Part part : other.parts) {
      beginPart(part.targets);
      add(other.bytes, part);
    }
    if (other.isLost) {
      lose();
    }
    other.forget();
  }

  private void append(boolean isGroup, int to) {
    assert missing == 0 : missing + " arguments missing";
    if (isLost) {
      long end = journal.appendGap();
      position = isAwaited ? end : position;
    } else if (commands > 0 && !tryStage(isGroup, to)) {
      byte[] a = bytes;
      boolean isPooled = takePooled().length > 0;
      int len = length - Journal.HEAD;
      long end = journal.append(a, len, inserts, isPooled, isGroup, firstDatabase, database, to);
      if (isAwaited && (to & Journal.LOG) != 0) {
        position = end;
      }
    }
  }

  private boolean tryStage(boolean isGroup, int to) {
    if (!isStaging || to == 0 || !inserts.isEmpty() || firstDatabase != database) {
      return false;
    }
    long end = journal.tryStage(bytes, length - Journal.HEAD, isGroup, database, to, staged);
    if (end == Journal.NOT_STAGED) {
      return false;
    }
    staged = end;
    if (isAwaited && (to & Journal.LOG) != 0) {
      stagedAwaited = end;
    }
    return true;
  }

  /**
   * Lets the records of a pipeline share one acquisition of the journal's lock, at the end of the
   * turn.
   */
  public void beginStaging() {
    isStaging = true;
  }

  void endStaging() {
    isStaging = false;
    commit();
  }

  private void commit() {
    if (committed != staged) {
      long end = journal.commit(staged);
      position = stagedAwaited > committed ? Math.max(position, end) : position;
      committed = staged;
    }
  }

  /** Drops what has not been appended. */
  void forget() {
    commands = 0;
    missing = 0;
    isAwaited = false;
    isLost = false;
    clear();
  }

  private void clear() {
    parts.clear();
    inserts.truncate(0);
    length = Journal.HEAD;
    partStart = Journal.HEAD;
    commandStart = Journal.HEAD;
    BufferPool.release(takePooled());
  }

  /**
   * The append log position that a reply has to wait for; 0: nothing has been appended since {@link
   * #takePosition}.
   */
  long position() {
    commit();
    return position;
  }

  /** Returns {@link #position} and resets it to 0. */
  public long takePosition() {
    long taken = position();
    if (taken != 0) {
      position = 0;
    }
    return taken;
  }
}
