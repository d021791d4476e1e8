package io.hydrion.execution;

import io.hydrion.commandspec.Arguments;
import io.hydrion.commandspec.CommandSpec;
import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.memory.BufferPool;
import io.hydrion.persistence.log.Journal;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Stores;
import io.hydrion.util.Bytes;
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
 */
public final class Effects {
  private static final int KEPT_MAX = 64 * 1024;

  /** The maximum length of a number with its length prefix and line ends. */
  private static final int NUMBER_MAX = 32;

  /** Room for the small arguments after a large one, and for the journal's tail. */
  private static final int OPTIONS_BYTES = 256;

  private final Journal journal;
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

  private record Part(
      byte[] bytes, int commands, int firstDatabase, int lastDatabase, int targets) {}

  private byte[] bytes = new byte[1024];

  /** The worker's own array, while {@link #bytes} is a larger one from the pool. */
  private byte[] kept = bytes;

  private int length = Journal.HEAD;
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

  /** The bytes of the primary's stream that the running command ends; empty for all others. */
  private byte[] source = Bytes.EMPTY;

  private int sourceFrom;
  private int sourceLength;

  /**
   * @param never whether effects are dropped even when the journal has a reader
   */
  Effects(ServerContext context, boolean never) {
    journal = context.journal();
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

  private void beginPart(int to) {
    if (to != partTargets) {
      endPart();
      partTargets = to;
    }
  }

  private void endPart() {
    if (commands > 0) {
      byte[] copy = Arrays.copyOfRange(bytes, Journal.HEAD, length);
      parts.add(new Part(copy, commands, firstDatabase, database, partTargets));
      commands = 0;
      length = Journal.HEAD;
    }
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
  void deletedField(int inDatabase, Entry hash, byte[] a, int off, int len) {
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
      isNamed = false;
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
      int before = targets;
      setTargets(before & Journal.READERS);
      Effects unused =
          begin(request.effectDatabase(), request.argc())
              .name(request)
              .arguments(request, 1, request.argc());
      setTargets(before);
    } else {
      RespWriter command = new RespWriter();
      command.array(request.argc());
      for (int i = 0; i < request.argc(); i++) {
        command.bulk(request.bytes(), request.offset(i), request.length(i));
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
    commandStart = length;
    reserve(NUMBER_MAX);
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
    if (isKept) {
      int n = text.length();
      beginArgument(n);
      text.getBytes(0, n, bytes, length);
      length += n;
      putLineEnd();
    }
    return this;
  }

  /** Adds a number as an argument. */
  public Effects number(long value) {
    if (isKept) {
      beginArgument(Bytes.decimalLength(value));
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

  /** Adds an argument of the current command. */
  public Effects argument(Arguments arguments, int i) {
    return bytes(arguments.bytes(), arguments.offset(i), arguments.length(i));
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
    if (isKept) {
      beginArgument(len);
      System.arraycopy(a, off, bytes, length, len);
      length += len;
      putLineEnd();
    }
    return this;
  }

  private void beginArgument(int len) {
    missing--;
    reserve(NUMBER_MAX + len);
    putCount('$', len);
  }

  /** Makes room for this many bytes, and for what the journal appends to them. */
  private void reserve(int more) {
    if (bytes.length - length < more + Journal.TAIL) {
      long wanted = Math.max((long) length + more + OPTIONS_BYTES, bytes.length * 3L / 2);
      grow((int) Math.min(wanted, Integer.MAX_VALUE - 128));
    }
  }

  private void grow(int capacity) {
    byte[] old = bytes;
    bytes = capacity <= KEPT_MAX ? new byte[capacity] : BufferPool.take(capacity);
    System.arraycopy(old, 0, bytes, 0, length);
    if (old != kept) {
      BufferPool.release(old);
    } else if (capacity <= KEPT_MAX) {
      kept = bytes;
    }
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
  public void setSource(byte[] a, int off, int len) {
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
      journal.pass(source, sourceFrom, sourceLength);
      setSource(Bytes.EMPTY, 0, 0);
    }
  }

  /** Appends the effects as one record, under the locks of their keys: they are atomic. */
  public void append() {
    if (collects) {
      return;
    }
    if (!parts.isEmpty()) {
      endPart();
      appendParts(Journal.READERS);
      appendParts(Journal.LOG);
      forget();
    } else if (commands > 0) {
      append(commands > 1, partTargets);
      forget();
    } else {
      isAwaited = false;
    }
  }

  /** Appends the effects as separate records. */
  void appendEach() {
    if (!parts.isEmpty()) {
      append();
    } else if (commands > 0) {
      append(false, partTargets);
      forget();
    }
  }

  /** Appends the parts that are meant for a target as one record. */
  private void appendParts(int target) {
    commands = 0;
    length = Journal.HEAD;
    for (Part part : parts) {
      if ((part.targets & target) != 0) {
        add(part);
      }
    }
    if (commands > 0) {
      append(commands > 1, target);
    }
  }

  private void add(Part part) {
    select(part.firstDatabase);
    reserve(part.bytes.length);
    System.arraycopy(part.bytes, 0, bytes, length, part.bytes.length);
    length += part.bytes.length;
    commands += part.commands;
    database = part.lastDatabase;
  }

  /** From now on, keeps the effects of the primary's commands for {@link #takeOver}. */
  public void collect() {
    collects = true;
  }

  boolean isCollecting() {
    return collects;
  }

  /** Moves the effects that another worker has collected into this record. */
  public void takeOver(Effects other) {
    other.endPart();
    for (Part part : other.parts) {
      beginPart(part.targets);
      add(part);
    }
    other.forget();
  }

  private void append(boolean isGroup, int to) {
    assert missing == 0 : missing + " arguments missing";
    int from = Journal.HEAD;
    long end = journal.append(bytes, from, length - from, isGroup, firstDatabase, database, to);
    if (isAwaited && (to & Journal.LOG) != 0) {
      position = end;
    }
  }

  /** Drops what has not been appended. */
  void forget() {
    parts.clear();
    commands = 0;
    missing = 0;
    length = Journal.HEAD;
    isAwaited = false;
    if (bytes != kept) {
      BufferPool.release(bytes);
      bytes = kept;
    }
  }

  /**
   * The append log position that a reply has to wait for; 0: nothing has been appended since {@link
   * #takePosition}.
   */
  long position() {
    return position;
  }

  /** Returns {@link #position} and resets it to 0. */
  public long takePosition() {
    long taken = position;
    if (taken != 0) {
      position = 0;
    }
    return taken;
  }
}
