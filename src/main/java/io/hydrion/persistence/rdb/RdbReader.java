package io.hydrion.persistence.rdb;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.persistence.rdb.encoding.Listpack;
import io.hydrion.persistence.rdb.encoding.PackedInput;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbInput;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.persistence.rdb.encoding.Ziplist;
import io.hydrion.persistence.rdb.encoding.Zipmap;
import io.hydrion.store.Partition;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.DoubleText;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Reads values in all encodings of every {@link RdbVersion}, treating the input as untrusted. */
public final class RdbReader {
  /** The latest expiry of a field that Redis can load, in ms since the epoch. */
  private static final long FIELD_EXPIRY_MAX = (1L << 48) - 1;

  private static final int QUICKLIST_PLAIN = 1;
  private static final int QUICKLIST_PACKED = 2;
  static final int ARRAY_STRING = 0;
  private static final int ARRAY_INTEGER = 1;
  private static final int ARRAY_DOUBLE = 2;
  private static final int ARRAY_SHORT_STRING = 3;
  private static final int NAN = 253;
  private static final int INFINITY = 254;
  private static final int MINUS_INFINITY = 255;

  private final RdbInput in;
  private int version;
  private ValueSink sink;
  private @Nullable HashTemplates templates;
  private final RdbString first = new RdbString();
  private final RdbString second = new RdbString();
  private final RdbString third = new RdbString();

  /** Creates a reader for an array range that holds data of the given RDB version. */
  public RdbReader(byte[] a, int from, int to, int version, ValueSink sink) {
    in = new RdbInput(a, from, to);
    this.version = version;
    this.sink = sink;
  }

  /** Creates a reader of a value that need not be in the heap, and takes up the whole buffer. */
  public RdbReader(ByteBuffer value, int version, ValueSink sink) {
    in = new RdbInput(new BufferInput(value), false, RdbInput.WINDOW);
    this.version = version;
    this.sink = sink;
  }

  RdbReader(RdbInput in) {
    this.in = in;
    sink = IgnoredValue.INSTANCE;
  }

  /**
   * Reads a type and its value; only the content type of a string may follow.
   *
   * @throws RdbFormatException when the value is invalid or empty
   */
  public void readValue() {
    readValueWithElementsUpTo(Long.MAX_VALUE);
  }

  /**
   * Reads a type and its value like {@link #readValue()}, with a limit on element size.
   *
   * @throws NoMemoryException if a collection element is longer than {@code elementBytes}
   */
  public void readValueWithElementsUpTo(long elementBytes) {
    int type = in.u8();
    RdbType.requireKnown(type, version);
    if (type != RdbType.STRING && type != RdbType.MODULE_2) {
      in.limitStrings(elementBytes);
    }
    if (!readValue(type)) {
      throw new RdbFormatException("an empty value");
    }
    if (type == RdbType.STRING && !in.isAtEnd()) {
      boolean isField = in.u8() == RdbOpcode.AUX;
      in.string(first);
      in.string(second);
      byte[] contentType = ContentTypes.read(first, second);
      if (!isField || contentType.length == 0) {
        throw new RdbFormatException("unexpected data after the value");
      }
      sink.contentType(contentType);
    }
    if (!in.isAtEnd()) {
      throw new RdbFormatException("unexpected data after the value");
    }
  }

  /**
   * Reads a value whose type has been read.
   *
   * @return false for an empty value other than a stream
   */
  boolean readValue(int type, int ofVersion, ValueSink to) {
    sink = to;
    version = ofVersion;
    return readValue(type);
  }

  private boolean readValue(int type) {
    return switch (type) {
      case RdbType.STRING -> {
        if (in.string(first, sink::longString)) {
          sink.string(first);
        }
        yield true;
      }
      case RdbType.LIST -> list() > 0;
      case RdbType.SET -> set() > 0;
      case RdbType.ZSET, RdbType.ZSET_2 -> sortedSet(type == RdbType.ZSET_2) > 0;
      case RdbType.HASH -> hash() > 0;
      case RdbType.HASH_METADATA -> hashWithExpiries(in.int64()) > 0;
      case RdbType.HASH_METADATA_DRAFT ->
          (RdbVersion.isValkey(version) ? valkeyHash() : hashWithExpiries(1)) > 0;
      case RdbType.HASH_LISTPACK_EX -> {
        in.int64(); // skip the hash's earliest expiry, which can be derived from its fields
        in.string(third);
        yield fieldsWithExpiries(new Listpack(third)) > 0;
      }
      case RdbType.LIST_QUICKLIST, RdbType.LIST_QUICKLIST_2 ->
          quicklist(type == RdbType.LIST_QUICKLIST_2) > 0;
      case RdbType.STREAM_LISTPACKS,
          RdbType.STREAM_LISTPACKS_2,
          RdbType.STREAM_LISTPACKS_3,
          RdbType.STREAM_LISTPACKS_4,
          RdbType.STREAM_LISTPACKS_5 -> {
        new RdbStreamReader(in, sink).read(type);
        yield true;
      }
      case RdbType.ARRAY -> array() > 0;
      case RdbType.HASH_TEMPLATE_LISTPACK,
          RdbType.HASH_TEMPLATE_LISTPACK_REFERENCE,
          RdbType.HASH_TEMPLATE_ARRAY,
          RdbType.HASH_TEMPLATE_ARRAY_REFERENCE -> {
        templates().readHash(type, sink);
        yield true;
      }
      case RdbType.MODULE_2 -> {
        RdbModules.read(in, in.length(), sink::object);
        yield true;
      }
      default -> {
        in.string(third);
        yield packed(type) > 0;
      }
    };
  }

  HashTemplates templates() {
    if (templates == null) {
      templates = new HashTemplates(in);
    }
    return templates;
  }

  /** A value that is encoded as one string, in one of the packed encodings. */
  private long packed(int type) {
    try {
      return packedParts(type);
    } catch (RdbFormatException e) {
      String kind = type == RdbType.ZSET_ZIPLIST || type == RdbType.ZSET_LISTPACK ? "Zset " : "";
      String reason = kind.isEmpty() ? e.reason() : kind + Bytes.lower(e.reason());
      throw new RdbFormatException(reason);
    }
  }

  private long packedParts(int type) {
    return switch (type) {
      case RdbType.HASH_ZIPMAP -> fields(new Zipmap(third));
      case RdbType.HASH_ZIPLIST -> fields(new Ziplist(third));
      case RdbType.HASH_LISTPACK -> fields(new Listpack(third));
      case RdbType.HASH_LISTPACK_EX_DRAFT -> fieldsWithExpiries(new Listpack(third));
      case RdbType.ZSET_ZIPLIST -> scores(new Ziplist(third));
      case RdbType.ZSET_LISTPACK -> scores(new Listpack(third));
      case RdbType.LIST_ZIPLIST -> elements(new Ziplist(third));
      case RdbType.SET_LISTPACK -> members(new Listpack(third));
      case RdbType.SET_INTSET -> intset();
      default -> throw new RdbFormatException("unknown type " + type);
    };
  }

  private long list() {
    long n = in.count(1);
    for (long i = 0; i < n; i++) {
      in.string(first);
      sink.listElement(first);
    }
    return n;
  }

  private long quicklist(boolean hasKinds) {
    long nodes = in.count(1);
    long elements = 0;
    for (long i = 0; i < nodes; i++) {
      long kind = hasKinds ? in.length() : QUICKLIST_PACKED;
      in.string(third);
      if (kind == QUICKLIST_PLAIN && third.length() == 0) {
        throw new RdbFormatException("an empty node of a list");
      } else if (kind == QUICKLIST_PLAIN) {
        sink.listElement(third);
        elements++;
      } else if (kind == QUICKLIST_PACKED) {
        elements += elements(hasKinds ? new Listpack(third) : new Ziplist(third));
      } else {
        throw new RdbFormatException("unknown kind of list node " + kind);
      }
    }
    return elements;
  }

  private long elements(PackedInput packed) {
    long n = 0;
    while (packed.next(first)) {
      sink.listElement(first);
      n++;
    }
    return n;
  }

  private long array() {
    long n = in.count(3);
    long hasNext = in.length();
    if (hasNext != 0 && hasNext != 1) {
      throw new RdbFormatException("invalid cursor of an array");
    }
    long next = hasNext == 0 ? 0 : in.length() + 1;
    for (long i = 0; i < n; i++) {
      long index = in.length();
      if (index == -1) {
        throw new RdbFormatException("invalid index of an array");
      }
      long kind = in.length();
      if (kind == ARRAY_INTEGER) {
        first.set(in.int64());
      } else if (kind == ARRAY_DOUBLE) {
        setDouble(first, in.binaryDouble());
      } else if (kind == ARRAY_STRING || kind == ARRAY_SHORT_STRING) {
        in.string(first);
      } else {
        throw new RdbFormatException("unknown kind of array element " + kind);
      }
      sink.arrayElement(index, first);
    }
    if (n > 0) {
      sink.arrayNext(next);
    }
    return n;
  }

  /**
   * Converts an array element stored as a double back to text. Appends ".0" if the text would look
   * like an integer, because Redis uses this encoding only for text with a decimal point or an
   * exponent.
   */
  private static void setDouble(RdbString to, double number) {
    byte[] text = new byte[DoubleText.LENGTH_MAX + 2];
    int n = DoubleText.put(text, 0, number);
    boolean isWhole = Double.isFinite(number);
    for (int i = 0; i < n; i++) {
      isWhole &= text[i] != '.' && text[i] != 'e';
    }
    if (isWhole) {
      text[n++] = '.';
      text[n++] = '0';
    }
    to.set(text, 0, n);
  }

  private long set() {
    long n = in.count(1);
    for (long i = 0; i < n; i++) {
      in.string(first);
      sink.setMember(first);
    }
    return n;
  }

  private long members(PackedInput packed) {
    long n = 0;
    while (packed.next(first)) {
      sink.setMember(first);
      n++;
    }
    return n;
  }

  private long intset() {
    byte[] a = third.bytes();
    int at = third.offset();
    int width = third.length() < 8 ? 0 : Bytes.getInt(a, at);
    long n = third.length() < 8 ? 0 : Bytes.getInt(a, at + 4) & 0xffffffffL;
    if ((width != 2 && width != 4 && width != 8) || n * width != third.length() - 8) {
      throw new RdbFormatException("Intset integrity check failed");
    }
    long before = 0;
    for (int i = 0; i < n; i++) {
      int from = at + 8 + i * width;
      long value =
          switch (width) {
            case 2 -> (short) Bytes.getShort(a, from);
            case 4 -> Bytes.getInt(a, from);
            default -> Bytes.getLong(a, from);
          };
      if (i > 0 && value <= before) {
        throw new RdbFormatException("Intset integrity check failed");
      }
      before = value;
      first.set(value);
      sink.setMember(first);
    }
    return n;
  }

  private long sortedSet(boolean isBinary) {
    long n = in.count(2);
    for (long i = 0; i < n; i++) {
      in.string(first);
      in.hold(first);
      double score = isBinary ? in.binaryDouble() : writtenDouble();
      in.release();
      score(first, score);
    }
    return n;
  }

  private void score(RdbString member, double score) {
    if (Double.isNaN(score)) {
      throw new RdbFormatException("a score is not a number");
    }
    sink.sortedSetMember(member, score);
  }

  private double writtenDouble() {
    int n = in.u8();
    return switch (n) {
      case NAN -> Double.NaN;
      case INFINITY -> Double.POSITIVE_INFINITY;
      case MINUS_INFINITY -> Double.NEGATIVE_INFINITY;
      default -> {
        int from = in.skip(n);
        yield parseDouble(in.array(), from, n);
      }
    };
  }

  private static double parseDouble(byte[] a, int off, int len) {
    String text = Bytes.string(a, off, len);
    try {
      return switch (text) {
        case "inf" -> Double.POSITIVE_INFINITY;
        case "-inf" -> Double.NEGATIVE_INFINITY;
        default -> Double.parseDouble(text);
      };
    } catch (NumberFormatException e) {
      throw new RdbFormatException("a score is not a number");
    }
  }

  private long scores(PackedInput packed) {
    long n = 0;
    for (; packed.next(first); n++) {
      packed.require(second);
      score(first, parseDouble(second.bytes(), second.offset(), second.length()));
    }
    return n;
  }

  private long hash() {
    long n = in.count(2);
    for (long i = 0; i < n; i++) {
      in.string(first);
      in.hold(first);
      in.string(second);
      in.release();
      sink.hashField(first, second, Partition.NEVER);
    }
    return n;
  }

  private long fields(PackedInput packed) {
    long n = 0;
    for (; packed.next(first); n++) {
      packed.require(second);
      sink.hashField(first, second, Partition.NEVER);
    }
    return n;
  }

  /**
   * Reads a hash with field expiries. Each expiry is stored as its distance from the earliest one
   * plus 1, or 0 for none. Release candidates of Redis 7.4 stored absolute times.
   */
  private long hashWithExpiries(long earliest) {
    long n = in.count(3);
    for (long i = 0; i < n; i++) {
      long distance = in.length();
      in.string(first);
      in.hold(first);
      in.string(second);
      in.release();
      sink.hashField(
          first, second, distance == 0 ? Partition.NEVER : expiry(earliest + distance - 1));
    }
    return n;
  }

  /** Reads a Valkey hash: triples of field, value and absolute expiry time (-1 for none). */
  private long valkeyHash() {
    long n = in.count(10);
    for (long i = 0; i < n; i++) {
      in.string(first);
      in.hold(first);
      in.string(second);
      in.hold(second);
      long at = in.int64();
      in.release();
      if (at < -1) {
        throw new RdbFormatException("invalid expiry of a field");
      }
      sink.hashField(first, second, at == -1 ? Partition.NEVER : at);
    }
    return n;
  }

  /** Reads packed hash entries: triples of field, value and expiry time (0 for none). */
  private long fieldsWithExpiries(PackedInput packed) {
    long n = 0;
    RdbString expiry = new RdbString();
    for (; packed.next(first); n++) {
      packed.require(second);
      packed.require(expiry);
      int length = expiry.length();
      long at =
          length <= Bytes.LONG_TEXT_MAX && Bytes.isLong(expiry.bytes(), expiry.offset(), length)
              ? Bytes.parseLong(expiry.bytes(), expiry.offset(), length)
              : -1;
      sink.hashField(first, second, at == 0 ? Partition.NEVER : expiry(at));
    }
    return n;
  }

  private static long expiry(long at) {
    if (at < 0 || at > FIELD_EXPIRY_MAX) {
      throw new RdbFormatException("invalid expiry of a field");
    }
    return at;
  }
}
