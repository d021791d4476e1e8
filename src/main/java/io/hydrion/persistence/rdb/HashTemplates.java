package io.hydrion.persistence.rdb;

import io.hydrion.memory.Copies;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.persistence.rdb.encoding.Listpack;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbInput;
import io.hydrion.persistence.rdb.encoding.RdbOutput;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.store.Partition;
import io.hydrion.util.Bytes;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads the hashes of Redis 8.10 whose field names are stored apart from their values, in a
 * template. They become ordinary hashes. Each RDB reader has its own instance.
 */
final class HashTemplates {
  /*
   * A file defines each template once: its ID, the number of names, and the names. A payload of
   * DUMP has the names before the values instead, either in a listpack or counted in the same way.
   * The values are a listpack that begins with the template's ID, or one string for each name.
   */

  private static final int NAMES_PACKED = 0;
  private static final int NAMES_COUNTED = 1;

  private final RdbInput in;

  /** The names of each template, as consecutive RDB strings. Bounded by the free heap. */
  private final Map<Long, byte[]> byId = new HashMap<>();

  private final RdbString name = new RdbString();
  private final RdbString value = new RdbString();
  private final RdbString pack = new RdbString();

  HashTemplates(RdbInput in) {
    this.in = in;
  }

  /**
   * Reads the definition of a hash template, which follows the opcode {@link
   * RdbOpcode#HASH_TEMPLATE}.
   */
  void readDefinition() {
    long id = in.length();
    if (byId.put(id, readNames(NAMES_COUNTED)) != null) {
      throw new RdbFormatException("hash template " + id + " is defined twice");
    } else if (Heap.isExhausted()) {
      throw new NoMemoryException("the heap is too full for " + byId.size() + " hash templates");
    }
  }

  /** Reads a hash in one of the four RDB encodings that store field names in a template. */
  void readHash(int type, ValueSink sink) {
    switch (type) {
      case RdbType.HASH_TEMPLATE_ARRAY -> readFields(readNames(in.length()), in::string, sink);
      case RdbType.HASH_TEMPLATE_ARRAY_REFERENCE -> readFields(find(in.length()), in::string, sink);
      case RdbType.HASH_TEMPLATE_LISTPACK -> readPacked(readNames(in.length()), sink);
      default -> readPacked(null, sink);
    }
  }

  private void readPacked(byte @Nullable [] ownNames, ValueSink sink) {
    in.string(pack);
    Listpack values = new Listpack(pack);
    values.require(value);
    if (value.length() > Bytes.LONG_TEXT_MAX
        || !Bytes.isLong(value.bytes(), value.offset(), value.length())) {
      throw new RdbFormatException("the ID of a hash template is not a number");
    }
    long id = Bytes.parseLong(value.bytes(), value.offset(), value.length());
    readFields(ownNames == null ? find(id) : ownNames, values::require, sink);
    if (values.next(value)) {
      throw new RdbFormatException("a hash has more values than its template has fields");
    }
  }

  private void readFields(byte[] template, Consumer<RdbString> nextValue, ValueSink sink) {
    RdbInput names = new RdbInput(template, 0, template.length);
    while (!names.isAtEnd()) {
      names.string(name);
      nextValue.accept(value);
      sink.hashField(name, value, Partition.NEVER);
    }
  }

  private byte[] find(long id) {
    byte[] names = byId.get(id);
    if (names == null) {
      throw new RdbFormatException("unknown hash template " + id);
    }
    return names;
  }

  private byte[] readNames(long format) {
    RdbOutput names = new RdbOutput(false);
    if (format == NAMES_PACKED) {
      in.string(pack);
      Listpack packed = new Listpack(pack);
      while (packed.next(name)) {
        names.string(name.bytes(), name.offset(), name.length());
      }
    } else if (format == NAMES_COUNTED) {
      for (long left = in.count(1); left > 0; left--) {
        in.string(name);
        in.checkLength((long) names.size() + name.length());
        names.string(name.bytes(), name.offset(), name.length());
      }
    } else {
      throw new RdbFormatException("unknown format of a hash template: " + format);
    }
    if (names.size() == 0) {
      throw new RdbFormatException("a hash template has no fields");
    }
    return Copies.of(names.array(), 0, names.size());
  }
}
