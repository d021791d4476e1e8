package io.hydrion.module.event.segment;

import static java.util.Objects.requireNonNull;

import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.persistence.wal.WalDirectory;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.FormatVersion;
import io.hydrion.util.io.NewerFormatException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * An event as a record of a segment. Numbers are little-endian.
 *
 * <pre>
 *    0  kind u8, flags u8
 *    2  length of the id u16, of the type u16, of the stream's name u16
 *    8  position u64
 *   16  version u64
 *   24  time in ms since the epoch u64
 *   32  stream, id and type in UTF-8
 *       with the flag 2: the length of the metadata u16, the metadata in UTF-8
 *       data
 * </pre>
 *
 * <p>The flag 1 says that the next record belongs to the same append, the flag 4 that this one was
 * copied from a store with other positions. The upper four bits of the flags are the version of the
 * record's format, which thus travels with it in replication, slot moves and backups. They are 0 in
 * all versions so far, because a replica of an earlier build must store the same bytes.
 *
 * <p>An instance is a reusable view of one record at a time. Not thread-safe.
 */
public final class EventRecord {
  /** The format of all records but those of consumer groups. */
  public static final FormatVersion FORMAT = new FormatVersion("event record", 1);

  public static final FormatVersion GROUP_FORMAT = new FormatVersion("consumer group record", 2);

  /** The maximum length of an event's ID, type, metadata or stream name, in bytes. */
  public static final int TEXT_MAX = 0xffff;

  /**
   * The stream of a record that only keeps its position taken. It is not UTF-8, so no client can
   * name it.
   */
  private static final byte[] NO_STREAM = {(byte) 0xff};

  private static final int HEAD = 32;
  private static final int CONTINUED = 1;
  private static final int METADATA = 2;
  private static final int MOVED = 4;
  private static final int VERSION_SHIFT = 4;

  /** The size of the shortest record. */
  static final int SIZE_MIN = WalDirectory.RECORD_HEAD + HEAD + 1;

  /** The maximum size of an event record's payload, in bytes. */
  static final int PAYLOAD_MAX = HEAD + 4 * TEXT_MAX + Short.BYTES + Event.DATA_MAX;

  /** The type of a record. */
  public enum Kind {
    EVENT(1),
    /**
     * A placeholder for an event whose content has been removed, for example by scavenging. It
     * keeps the event's ID from being reused.
     */
    ERASED(2),
    /** An event stream was deleted; the record's version is the stream's next version. */
    DELETION(3),
    SNAPSHOT(4),
    /** An event stream's snapshot was deleted. */
    NO_SNAPSHOT(5),
    /** The earlier records of an event stream no longer count: it begins again at version 0. */
    RESET(8),
    /**
     * Sets an event stream's retention limits. Events before this record's version are permanently
     * expired.
     */
    RETENTION(9),
    /**
     * The state of a consumer group, or a change to it. It belongs to no event stream. The version
     * of a change is the position after the group's previous record; that of a whole state is 0.
     */
    GROUP(10);

    /**
     * The record kinds, indexed by on-disk code. Codes 6 and 7 are used by {@link EventSegments}.
     */
    private static final @Nullable Kind[] BY_CODE = new Kind[GROUP.code + 1];

    static {
      for (Kind kind : values()) {
        BY_CODE[kind.code] = kind;
      }
    }

    /** The on-disk code. */
    final byte code;

    Kind(int code) {
      this.code = (byte) code;
    }

    public boolean isOfSnapshots() {
      return this == SNAPSHOT || this == NO_SNAPSHOT;
    }
  }

  private byte[] a = Bytes.EMPTY;
  private int at;
  private int length;

  /**
   * Whether a payload is an event record, rather than an internal one such as a sync mark or
   * segment trailer.
   */
  static boolean isEvent(byte[] a, int at, int length) {
    return length >= HEAD
        && a[at] > 0
        && a[at] < Kind.BY_CODE.length
        && Kind.BY_CODE[a[at]] != null;
  }

  /** Checks the version of a payload whose checksum is right. It may be of an unknown kind. */
  static void checkFormat(byte[] a, int at, int length) throws NewerFormatException {
    boolean isSyncMark = length > 0 && a[at] == '#';
    if (length > 1 && !isSyncMark) {
      (a[at] == Kind.GROUP.code ? GROUP_FORMAT : FORMAT).check((a[at + 1] & 0xff) >> VERSION_SHIFT);
    }
  }

  /** The parts of a record that vary in length. */
  public record Content(byte[] stream, byte[] id, byte[] type, byte[] metadata, byte[] data) {
    /**
     * Creates the content of a record that applies to a whole event stream, without ID, type or
     * metadata.
     */
    public Content(byte[] stream, byte[] data) {
      this(stream, Bytes.EMPTY, Bytes.EMPTY, Bytes.EMPTY, data);
    }

    /** How many bytes the whole record has. */
    public int size() {
      int texts = stream.length + id.length + type.length;
      int optional = metadata.length == 0 ? 0 : Short.BYTES + metadata.length;
      return WalDirectory.RECORD_HEAD + HEAD + texts + optional + data.length;
    }
  }

  /**
   * Writes a whole record; returns the index after it.
   *
   * @param isContinued whether the next record belongs to the same append
   */
  public static int put(
      byte[] to,
      int from,
      Kind kind,
      AppendResult where,
      long timeMillis,
      Content content,
      boolean isContinued) {
    int at = from + WalDirectory.RECORD_HEAD;
    to[at] = kind.code;
    to[at + 1] =
        (byte) ((isContinued ? CONTINUED : 0) | (content.metadata.length > 0 ? METADATA : 0));
    Bytes.putShort(to, at + 2, content.id.length);
    Bytes.putShort(to, at + 4, content.type.length);
    Bytes.putShort(to, at + 6, content.stream.length);
    Bytes.putLong(to, at + 8, where.position());
    Bytes.putLong(to, at + 16, where.version());
    Bytes.putLong(to, at + 24, timeMillis);
    int end = copy(content.type, to, copy(content.id, to, copy(content.stream, to, at + HEAD)));
    if (content.metadata.length > 0) {
      Bytes.putShort(to, end, content.metadata.length);
      end = copy(content.metadata, to, end + Short.BYTES);
    }
    end = copy(content.data, to, end);
    putHead(to, from, end - at);
    return end;
  }

  /** Marks a record that {@link #put} has written as copied from a store with other positions. */
  public static void markMoved(byte[] a, int from) {
    int flags = from + WalDirectory.RECORD_HEAD + 1;
    a[flags] = (byte) (a[flags] | MOVED);
    putHead(a, from, Bytes.getInt(a, from));
  }

  private static int copy(byte[] part, byte[] to, int at) {
    System.arraycopy(part, 0, to, at, part.length);
    return at + part.length;
  }

  /** Writes the length and checksum before a payload. */
  static void putHead(byte[] to, int from, int length) {
    Bytes.putInt(to, from, length);
    Bytes.putInt(to, from + 4, WalDirectory.sum(to, from + WalDirectory.RECORD_HEAD, length));
  }

  // ---- reading

  /** Points this view at the given payload. */
  void wrap(byte[] bytes, int off, int len) {
    a = bytes;
    at = off;
    length = len;
  }

  /**
   * Points this view at a complete record written by {@link #put}.
   *
   * @param end where the bytes end
   * @throws IOException if the bytes are not a record
   */
  public void read(byte[] bytes, int from, int end) throws IOException {
    int payload = from + WalDirectory.RECORD_HEAD;
    int size = payload > end ? -1 : Bytes.getInt(bytes, from);
    boolean isIntact =
        size >= 0
            && size <= end - payload
            && Bytes.getInt(bytes, from + 4) == WalDirectory.sum(bytes, payload, size);
    if (isIntact) {
      checkFormat(bytes, payload, size);
    }
    if (!isIntact || !isEvent(bytes, payload, size) || !holdsItsTexts(bytes, payload, size)) {
      throw new IOException("no record of an event at byte " + from);
    }
    wrap(bytes, payload, size);
  }

  private static boolean holdsItsTexts(byte[] a, int at, int size) {
    int end = HEAD + textLength(a, at);
    if ((a[at + 1] & METADATA) == 0) {
      return end <= size;
    }
    return end + Short.BYTES <= size && end + Short.BYTES + Bytes.getShort(a, at + end) <= size;
  }

  /** Whether the next record belongs to the same append. */
  public boolean isContinued() {
    return (a[at + 1] & CONTINUED) != 0;
  }

  /** Whether this record was copied from another event store, where it had a different position. */
  public boolean isMoved() {
    return (a[at + 1] & MOVED) != 0;
  }

  public Kind kind() {
    return requireNonNull(Kind.BY_CODE[a[at]]);
  }

  public long position() {
    return position(a, at);
  }

  static long position(byte[] a, int at) {
    return Bytes.getLong(a, at + 8);
  }

  public long version() {
    return Bytes.getLong(a, at + 16);
  }

  public long timeMillis() {
    return Bytes.getLong(a, at + 24);
  }

  /** How many bytes id, type and name take together. */
  private static int textLength(byte[] a, int at) {
    return Bytes.getShort(a, at + 2) + Bytes.getShort(a, at + 4) + Bytes.getShort(a, at + 6);
  }

  private int idLength() {
    return Bytes.getShort(a, at + 2);
  }

  private int typeLength() {
    return Bytes.getShort(a, at + 4);
  }

  private int streamLength() {
    return Bytes.getShort(a, at + 6);
  }

  private int idAt() {
    return at + HEAD + streamLength();
  }

  public byte[] streamBytes() {
    return Bytes.copy(a, at + HEAD, streamLength());
  }

  public byte[] idBytes() {
    return Bytes.copy(a, idAt(), idLength());
  }

  private int metadataAt() {
    return at + HEAD + textLength(a, at) + ((a[at + 1] & METADATA) == 0 ? 0 : Short.BYTES);
  }

  private int metadataLength() {
    return (a[at + 1] & METADATA) == 0 ? 0 : Bytes.getShort(a, metadataAt() - Short.BYTES);
  }

  public Content content() {
    return new Content(
        streamBytes(),
        idBytes(),
        Bytes.copy(a, idAt() + idLength(), typeLength()),
        Bytes.copy(a, metadataAt(), metadataLength()),
        data());
  }

  public boolean isOf(byte[] stream) {
    return streamLength() == stream.length && Bytes.equal(a, at + HEAD, stream, 0, stream.length);
  }

  public boolean hasId(byte[] id) {
    return idLength() == id.length && Bytes.equal(a, idAt(), id, 0, id.length);
  }

  public boolean hasId() {
    return idLength() > 0;
  }

  /** Whether this record has nothing left but its position; see {@link #putBlank}. */
  public boolean isBlank() {
    return isOf(NO_STREAM);
  }

  /** Whether a stream's name is that of {@linkplain #isBlank() blank} records. */
  public static boolean isBlank(byte[] stream) {
    return Arrays.equals(stream, NO_STREAM);
  }

  /** Whether another store's record is the same as this one, as far as purges have left them. */
  public boolean isSameAs(Kind kind, long version, long timeMillis, byte[] stream, byte[] id) {
    boolean lacksId =
        (kind() == Kind.ERASED && !hasId()) || (kind == Kind.ERASED && id.length == 0);
    return isBlank()
        || isBlank(stream)
        || (version() == version
            && timeMillis() == timeMillis
            && isOf(stream)
            && (lacksId || hasId(id)));
  }

  public Digest stream(Digest seed) {
    return Digest.of(a, at + HEAD, streamLength(), seed);
  }

  public Digest id(Digest stream) {
    return Digest.of(a, idAt(), idLength(), stream);
  }

  public String type() {
    return text(idAt() + idLength(), typeLength());
  }

  public String streamName() {
    return text(at + HEAD, streamLength());
  }

  private String text(int from, int len) {
    return len == 0 ? "" : new String(a, from, len, StandardCharsets.UTF_8);
  }

  public byte[] data() {
    int from = metadataAt() + metadataLength();
    return EventCopies.of(a, from, at + length - from);
  }

  public Event event() {
    return event(streamName());
  }

  /**
   * @param stream the stream's name, which the caller already knows
   */
  public Event event(String stream) {
    return new Event(
        position(),
        stream,
        version(),
        text(idAt(), idLength()),
        type(),
        timeMillis(),
        data(),
        text(metadataAt(), metadataLength()),
        kind() == Kind.DELETION);
  }

  /** Rewrites the record without type, metadata and data; returns the index after it. */
  public int putErased(byte[] to, int from, boolean keepsId) {
    int payload = from + WalDirectory.RECORD_HEAD;
    int kept = HEAD + streamLength() + (keepsId ? idLength() : 0);
    System.arraycopy(a, at, to, payload, kept);
    to[payload] = (kind().isOfSnapshots() ? Kind.NO_SNAPSHOT : Kind.ERASED).code;
    to[payload + 1] = (byte) (a[at + 1] & MOVED);
    Bytes.putShort(to, payload + 2, keepsId ? idLength() : 0);
    Bytes.putShort(to, payload + 4, 0);
    putHead(to, from, kept);
    return payload + kept;
  }

  /** Writes a record without effect at this one's position; returns the index after it. */
  public int putBlank(byte[] to, int from) {
    AppendResult where = new AppendResult(position(), 0, false);
    return put(to, from, Kind.RESET, where, 0, new Content(NO_STREAM, Bytes.EMPTY), false);
  }

  /** Writes the record as it is; returns the index after it. */
  public int put(byte[] to, int from) {
    System.arraycopy(a, at, to, from + WalDirectory.RECORD_HEAD, length);
    putHead(to, from, length);
    return from + WalDirectory.RECORD_HEAD + length;
  }

  /** How many bytes the record has. */
  public int size() {
    return WalDirectory.RECORD_HEAD + length;
  }
}
