package io.hydrion.command.server;

import io.hydrion.store.AggregateValue;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.array.ArrayValue;
import io.hydrion.store.hash.HashValue;
import io.hydrion.store.list.ListValue;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.store.set.SetValue;
import io.hydrion.store.stream.StreamCursor;
import io.hydrion.store.stream.StreamValue;
import io.hydrion.store.zset.SortedSetValue;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.DoubleText;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.HexFormat;

/**
 * Redis's digest of all keys and values, which does not depend on their order: the same data has
 * the same digest in both servers. Each key is hashed separately, and the hashes are combined by
 * exclusive or.
 */
final class DatasetDigest {
  private static final int SIZE = 20;
  private static final byte[] EXPIRES = Bytes.of("!!expire!!");
  private static final byte[] FIELD_EXPIRES = Bytes.of("!!hexpire!!");

  private static final byte[] NO_ELEMENT = Bytes.of("(null)");
  private static final long PLACEHOLDERS_MAX = 1_000_000;

  private final MessageDigest sha1;
  private final byte[] digest = new byte[SIZE];

  DatasetDigest() {
    try {
      sha1 = MessageDigest.getInstance("SHA-1");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e); // every JVM provides SHA-1
    }
  }

  /** Adds bytes to the digest by XOR, so that the order of calls does not matter. */
  private void join(ByteBuffer bytes, int off, int len) {
    sha1.update(bytes.slice(off, len));
    byte[] hash = sha1.digest();
    for (int i = 0; i < SIZE; i++) {
      digest[i] ^= hash[i];
    }
  }

  /** Adds bytes to the digest in an order-dependent way. */
  private void mix(ByteBuffer bytes, int off, int len) {
    join(bytes, off, len);
    byte[] hash = sha1.digest(digest);
    System.arraycopy(hash, 0, digest, 0, SIZE);
  }

  private void mixInt(int value) {
    byte[] bytes = {
      (byte) (value >>> 24), (byte) (value >>> 16), (byte) (value >>> 8), (byte) value
    };
    mix(ByteBuffer.wrap(bytes), 0, bytes.length);
  }

  /** Adds a database's number to the digest, before its keys. */
  void database(int index) {
    mixInt(index);
  }

  /** Adds a key and its value to the digest. Keys may be added in any order. */
  void key(Partition partition, Entry entry) {
    DatasetDigest one = new DatasetDigest();
    one.mix(ByteBuffer.wrap(entry.keyBytes()), entry.keyOffset(), entry.keyLength());
    one.value(partition, entry);
    join(ByteBuffer.wrap(one.digest), 0, SIZE);
  }

  /** Adds a value, and whether it has a TTL, to the digest. */
  void value(Partition partition, Entry entry) {
    partition.withValue(entry, this::plainValue);
  }

  private void plainValue(Partition partition, Entry entry) {
    mixInt(typeNumber(entry.type()));
    switch (entry.type()) {
      case SET -> ((SetValue) AggregateValue.of(partition, entry)).forEach(this::join);
      case HASH -> ((HashValue) AggregateValue.of(partition, entry)).forEach(fields());
      case SORTED_SET ->
          ((SortedSetValue) AggregateValue.of(partition, entry)).forEach(this::scored);
      case LIST -> ((ListValue) AggregateValue.of(partition, entry)).forEach(this::mix);
      case STREAM -> entries((StreamValue) AggregateValue.of(partition, entry));
      case ARRAY -> elements((ArrayValue) AggregateValue.of(partition, entry));
      case OBJECT -> object(partition.object(entry));
      case STRING -> mix(entry.bytes(), entry.valueOffset(), entry.valueLength());
    }
    if (entry.hasExpiry()) {
      join(ByteBuffer.wrap(EXPIRES), 0, EXPIRES.length);
    }
  }

  /**
   * Adds an array's elements to the digest in order, with a placeholder for each empty index, as
   * Redis does. For a huge index range, where that would take minutes, adds each element's index
   * instead.
   */
  private void elements(ArrayValue array) {
    boolean isSparse = Long.compareUnsigned(array.span(), PLACEHOLDERS_MAX) > 0;
    long index = 0;
    for (boolean more = array.seek(0, true); more; more = array.step(true)) {
      if (isSparse) {
        byte[] text = Bytes.of(Long.toUnsignedString(array.index()));
        mix(ByteBuffer.wrap(text), 0, text.length);
      } else {
        for (; index < array.index(); index++) {
          mix(ByteBuffer.wrap(NO_ELEMENT), 0, NO_ELEMENT.length);
        }
        index++;
      }
      mix(array.bytes(), array.offset(), array.length());
    }
  }

  private void object(ObjectValue value) {
    try {
      value.digest(new DigestOutputStream(OutputStream.nullOutputStream(), sha1));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    mix(ByteBuffer.wrap(sha1.digest()), 0, SIZE);
  }

  /** Adds a stream's entry IDs, fields and values to the digest, in order. */
  private void entries(StreamValue stream) {
    StreamCursor at = stream.cursor();
    at.seek(0, 0, -1, -1, false);
    while (at.next()) {
      byte[] id = Bytes.of(Long.toUnsignedString(at.ms()) + "." + Long.toUnsignedString(at.seq()));
      mix(ByteBuffer.wrap(id), 0, id.length);
      at.openFields();
      while (at.nextField()) {
        mix(at.bytes(), at.fieldOffset(), at.fieldLength());
        mix(at.bytes(), at.valueOffset(), at.valueLength());
      }
    }
  }

  /** Adds a sorted set member with its score to the digest, independently of member order. */
  private void scored(ByteBuffer a, int at, int n, double score) {
    DatasetDigest one = new DatasetDigest();
    byte[] text = new byte[DoubleText.LENGTH_MAX];
    one.mix(a, at, n);
    one.mix(ByteBuffer.wrap(text), 0, DoubleText.putWithExponent(text, 0, score));
    join(ByteBuffer.wrap(one.digest), 0, SIZE);
  }

  /**
   * Returns a visitor that adds each hash field with its value to the digest, independently of
   * field order.
   */
  private HashValue.FieldVisitor fields() {
    DatasetDigest one = new DatasetDigest();
    return (a, field, fieldLength, value, valueLength, expireAt) -> {
      Arrays.fill(one.digest, (byte) 0);
      one.mix(a, field, fieldLength);
      one.mix(a, value, valueLength);
      if (expireAt != Partition.NEVER) {
        one.join(ByteBuffer.wrap(FIELD_EXPIRES), 0, FIELD_EXPIRES.length);
      }
      join(ByteBuffer.wrap(one.digest), 0, SIZE);
    };
  }

  private static int typeNumber(ValueType type) {
    return switch (type) {
      case STRING -> 0;
      case LIST -> 1;
      case SET -> 2;
      case SORTED_SET -> 3;
      case HASH -> 4;
      case OBJECT -> 5;
      case STREAM -> 6;
      case ARRAY -> 7;
    };
  }

  @Override
  public String toString() {
    return HexFormat.of().formatHex(digest);
  }
}
