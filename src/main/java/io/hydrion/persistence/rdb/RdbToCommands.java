package io.hydrion.persistence.rdb;

import io.hydrion.config.value.StoreDefinition;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.store.Partition;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.util.ByteRanges;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.text.DoubleText;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Converts an RDB file to commands that create the same keys, as Redis 7.0 writes them when it
 * rewrites its log without an RDB preamble; for hash fields that expire, as Redis 7.4 does. Not
 * thread-safe.
 *
 * <p>Memory is bounded: only the elements of one command are buffered, at most 64. If they are very
 * large, a command has fewer than Redis's would.
 */
public final class RdbToCommands {
  private static final int ITEMS_MAX = 64;

  /** When the buffered elements exceed this size, they are written without waiting for more. */
  private static final int GATHERED_MAX = 1 << 20;

  private final CommandFileWriter out;
  private final Keys keys = new Keys();
  private final Value value = new Value();
  private final BooleanSupplier isAborted;

  private int database = -1;
  private byte[] key = Bytes.EMPTY;
  private boolean isBlessed;
  private long expireAt;

  private @Nullable ModulePayloads payloads;

  /** An RDB file that can be read several times. */
  public interface Source {
    Disk.Input open() throws IOException;
  }

  private RdbToCommands(Disk.Output output, BooleanSupplier isAborted) {
    out = new CommandFileWriter(output);
    this.isAborted = isAborted;
  }

  /**
   * Reads an RDB file that is not compressed as a whole, and writes the commands.
   *
   * @param timestamp a timestamp to write before the commands, in s since the epoch; -1: none
   * @param isAborted checked repeatedly; if true, the conversion fails
   * @throws IOException when the file cannot be read, or the commands cannot be written
   */
  public static void convert(
      Source rdb, Disk.Output output, long timestamp, BooleanSupplier isAborted)
      throws IOException {
    RdbToCommands converter = new RdbToCommands(output, isAborted);
    try (Disk.Input file = rdb.open();
        Disk.Input again = rdb.open()) {
      if (timestamp >= 0) {
        converter.out.timestamp(timestamp);
      }
      RdbFileReader reader = new RdbFileReader(file, true);
      converter.payloads = new ModulePayloads(reader, again);
      reader.read(converter.keys);
      converter.out.flush();
    } catch (RdbFormatException e) {
      throw new IOException("the snapshot cannot be read: " + e.getMessage(), e);
    } catch (NoMemoryException e) {
      throw new IOException(
          "no memory for a copy of a large value; a log with aof-use-rdb-preamble needs none", e);
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }

  /** Writes what {@link #convert} would write for a file with only functions. */
  public static void writeEmpty(Disk.Output output, long timestamp, List<byte[]> functions)
      throws IOException {
    RdbToCommands converter = new RdbToCommands(output, () -> false);
    try {
      if (timestamp >= 0) {
        converter.out.timestamp(timestamp);
      }
      for (byte[] code : functions) {
        converter.function(code, 0, code.length);
      }
      converter.out.flush();
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }

  private void function(byte[] a, int off, int len) {
    begin("FUNCTION", 3);
    out.argument("LOAD").bytes(a, off, len);
  }

  private void begin(String name, int argc) {
    out.begin(name, argc);
  }

  private final class Keys implements RdbFileSink {
    @Override
    public ValueSink beginKey(
        int inDatabase, RdbString name, long expiry, long idleSeconds, int frequency) {
      select(inDatabase);
      key = name.copy();
      isBlessed = false;
      expireAt = expiry;
      return value;
    }

    @Override
    public void blessKey() {
      isBlessed = true;
    }

    private void select(int inDatabase) {
      if (inDatabase != database) {
        database = inDatabase;
        begin("SELECT", 2);
        out.number(inDatabase);
      }
    }

    @Override
    public void catalogEntry(CatalogEntry entry) {
      select(entry.database());
      for (List<String> words : entry.commands()) {
        begin(words.getFirst(), words.size());
        words.stream().skip(1).map(Bytes::of).forEach(out::bytes);
      }
    }

    @Override
    public void endKey() {
      value.end();
      if (isBlessed) {
        begin("BLESS", 4);
        out.argument("SET").bytes(key).argument("NO-EVICT");
      }
      if (expireAt != Partition.NEVER) {
        begin("PEXPIREAT", 3);
        out.bytes(key).number(expireAt);
      }
    }

    @Override
    public void dropKey() {
      // An empty collection produced no commands, so there is nothing to undo.
    }

    @Override
    public void auxField(RdbString name, RdbString text) {
      if (name.text().equals(RdbFileWriter.STORE_FIELD)) {
        List<String> words = StoreDefinition.of(text.text()).command();
        begin(words.getFirst(), words.size());
        words.subList(1, words.size()).forEach(out::argument);
      }
    }

    @Override
    public void function(RdbString code) {
      RdbToCommands.this.function(code.bytes(), code.offset(), code.length());
    }

    @Override
    public void progress(long bytes) {
      if (isAborted.getAsBoolean()) {
        throw new UncheckedIOException(new IOException("the rewrite was aborted"));
      }
    }
  }

  /** Converts the current key's value to commands. */
  private final class Value implements ValueSink {
    private String command = "";
    private final byte[] digits = new byte[32];
    private final RdbString number = new RdbString();

    /** The elements of the next command: their strings, concatenated, and where they end. */
    private byte[] gathered = new byte[1024];

    private int used;
    private final int[] ends = new int[2 * ITEMS_MAX];
    private int strings;

    private byte[] group = Bytes.EMPTY;
    private byte[] consumer = Bytes.EMPTY;
    private boolean isIdle;
    private byte[] contentType = Bytes.EMPTY;

    // ---- strings and collections

    @Override
    public void contentType(byte[] type) {
      contentType = type;
    }

    @Override
    public void string(RdbString s) {
      if (contentType.length == 0) {
        begin("SET", 3);
        out.bytes(key).bytes(s);
      } else {
        restore(ContentTypes.payload(s.bytes(), s.offset(), s.length(), contentType));
        contentType = Bytes.EMPTY;
      }
    }

    @Override
    public void object(ModuleInput saved) {
      begin("RESTORE", 4);
      out.bytes(key).number(0);
      Objects.requireNonNull(payloads).write(saved, out);
    }

    private void restore(RdbOutput payload) {
      begin("RESTORE", 4);
      out.bytes(key).number(0).bytes(payload.array(), 0, payload.size());
    }

    @Override
    public void listElement(RdbString element) {
      add("RPUSH", element);
    }

    @Override
    public void setMember(RdbString member) {
      add("SADD", member);
    }

    @Override
    public void sortedSetMember(RdbString member, double score) {
      number.set(digits, 0, DoubleText.putWithExponent(digits, 0, score));
      add("ZADD", number, member);
    }

    @Override
    public void hashField(RdbString field, RdbString of, long fieldExpireAt) {
      boolean expires = fieldExpireAt != Partition.NEVER;
      if (expires) {
        write();
      }
      add("HMSET", field, of);
      if (expires) {
        write();
        begin("HPEXPIREAT", 6);
        out.bytes(key).number(fieldExpireAt).argument("FIELDS").number(1).bytes(field);
      }
    }

    @Override
    public void arrayElement(long index, RdbString element) {
      number.set(digits, 0, Bytes.putUnsigned(digits, 0, index));
      add("ARMSET", number, element);
    }

    @Override
    public void arrayNext(long index) {
      write();
      if (index != 0) {
        begin("ARSEEK", 3);
        out.bytes(key).argument(Long.toUnsignedString(index));
      }
    }

    /**
     * Buffers a collection element for the next command. A large element is written as its own
     * command, without copying.
     */
    private void add(String name, RdbString... element) {
      long bytes = 0;
      for (RdbString s : element) {
        bytes += s.length();
      }
      if (strings == element.length * ITEMS_MAX || used + bytes > GATHERED_MAX) {
        write();
      }
      if (bytes > GATHERED_MAX) {
        begin(name, 2 + element.length);
        out.bytes(key);
        Arrays.stream(element).forEach(out::bytes);
        return;
      }
      command = name;
      if (used + bytes > gathered.length) {
        gathered = Arrays.copyOf(gathered, (int) Math.min(2 * (used + bytes), GATHERED_MAX));
      }
      for (RdbString s : element) {
        System.arraycopy(s.bytes(), s.offset(), gathered, used, s.length());
        used += s.length();
        ends[strings++] = used;
      }
    }

    /** Writes the command for the buffered elements. */
    private void write() {
      if (strings == 0) {
        return;
      }
      begin(command, 2 + strings);
      out.bytes(key);
      int from = 0;
      for (int i = 0; i < strings; i++) {
        out.bytes(gathered, from, ends[i] - from);
        from = ends[i];
      }
      strings = 0;
      used = 0;
    }

    // ---- streams

    @Override
    public void streamEntry(long ms, long seq, ByteRanges words, int count) {
      begin("XADD", 3 + count);
      out.bytes(key).id(ms, seq);
      for (int i = 0; i < count; i++) {
        out.bytes(words.bytes(i), words.offset(i), words.length(i));
      }
    }

    @Override
    public void stream(StreamState state) {
      if (state.length() == 0) {
        begin("XADD", 7);
        out.bytes(key).argument("MAXLEN").number(0).id(0, 1).argument("x").argument("y");
      }
      begin("XSETID", 7);
      out.bytes(key).id(state.lastMs(), state.lastSeq());
      out.argument("ENTRIESADDED").number(state.entriesAdded());
      out.argument("MAXDELETEDID").id(state.maxDeletedMs(), state.maxDeletedSeq());
    }

    @Override
    public void streamGroup(RdbString name, long lastMs, long lastSeq, long entriesRead) {
      endConsumer();
      group = name.copy();
      begin("XGROUP", 7);
      out.argument("CREATE").bytes(key).bytes(group).id(lastMs, lastSeq);
      out.argument("ENTRIESREAD").number(entriesRead == UNSPECIFIED ? -1 : entriesRead);
    }

    @Override
    public void streamConsumer(RdbString name, long seenAt, long activeAt) {
      endConsumer();
      consumer = name.copy();
      isIdle = true;
    }

    @Override
    public void streamPending(long ms, long seq, long deliveredAt, long deliveries) {
      isIdle = false;
      begin("XCLAIM", 12);
      out.bytes(key).bytes(group).bytes(consumer).number(0).id(ms, seq);
      out.argument("TIME").number(deliveredAt);
      out.argument("RETRYCOUNT").number(deliveries);
      out.argument("JUSTID").argument("FORCE");
    }

    @Override
    public void streamReleased(long ms, long seq, long deliveries) {
      endConsumer();
      begin("XNACK", 10);
      out.bytes(key).bytes(group).argument("FAIL").argument("IDS").number(1).id(ms, seq);
      out.argument("RETRYCOUNT").number(deliveries).argument("FORCE");
    }

    @Override
    public void idempotencySettings(int seconds, int sizeMax) {
      endConsumer();
      begin("XCFGSET", 6);
      out.bytes(key)
          .argument("IDMP-DURATION")
          .number(seconds)
          .argument("IDMP-MAXSIZE")
          .number(sizeMax);
    }

    @Override
    public void idempotentId(byte[] producer, RdbString mark, long ms, long seq) {
      begin("XIDMPRECORD", 5);
      out.bytes(key).bytes(producer).bytes(mark).id(ms, seq);
    }

    @Override
    public void idempotencyCounts(long added, long duplicates) {
      // No command can restore a stream's idempotency counters.
    }

    /**
     * Writes XGROUP CREATECONSUMER for a consumer without pending entries, which no earlier command
     * has created.
     */
    private void endConsumer() {
      if (isIdle) {
        isIdle = false;
        begin("XGROUP", 5);
        out.argument("CREATECONSUMER").bytes(key).bytes(group).bytes(consumer);
      }
    }

    /**
     * Finishes the current key's value by writing the commands for any elements or stream consumer
     * that are still buffered.
     */
    void end() {
      write();
      endConsumer();
    }
  }
}
