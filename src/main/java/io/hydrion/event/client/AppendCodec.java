package io.hydrion.event.client;

import static com.google.protobuf.CodedOutputStream.computeBoolSize;
import static com.google.protobuf.CodedOutputStream.computeByteArraySize;
import static com.google.protobuf.CodedOutputStream.computeInt64Size;
import static com.google.protobuf.CodedOutputStream.computeStringSize;
import static com.google.protobuf.CodedOutputStream.computeUInt32Size;
import static com.google.protobuf.WireFormat.WIRETYPE_LENGTH_DELIMITED;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import io.hydrion.event.AppendResult;
import io.hydrion.event.NewEvent;
import io.hydrion.event.store.EventStore;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Encodes and decodes the messages of {@code AppendMany}, with the field numbers of {@code
 * eventstore.proto}. Dynamic messages would cost more time than the appends, and could not limit
 * the number of events in a batch.
 */
public final class AppendCodec {
  /** How many events a batch may have. */
  public static final int EVENTS_MAX = 10_000;

  /** A tag is the field's number, shifted by three bits, and one of these wire types. */
  private static final int NUMBER = 0;

  private static final int BYTES = WIRETYPE_LENGTH_DELIMITED;

  private AppendCodec() {}

  /** An element of a batch or of its response. */
  public sealed interface Item {
    /** The length of its encoding in bytes. */
    int size();

    void write(CodedOutputStream out) throws IOException;
  }

  /** The message {@code AppendRequest}. */
  public record Append(String stream, NewEvent event, long expectedVersion) implements Item {
    @Override
    public int size() {
      return computeStringSize(1, stream)
          + computeStringSize(2, event.id())
          + computeByteArraySize(3, event.data())
          + computeInt64Size(4, expectedVersion)
          + computeStringSize(5, event.type());
    }

    @Override
    public void write(CodedOutputStream out) throws IOException {
      out.writeString(1, stream);
      out.writeString(2, event.id());
      out.writeByteArray(3, event.data());
      out.writeInt64(4, expectedVersion);
      out.writeString(5, event.type());
    }
  }

  /** The message {@code AppendResult}. */
  public sealed interface Result extends Item {}

  /** The result for an event that the store has. */
  public record Accepted(AppendResult where) implements Result {
    @Override
    public int size() {
      return computeInt64Size(1, where.position())
          + computeInt64Size(2, where.version())
          + computeBoolSize(3, where.isDuplicate());
    }

    @Override
    public void write(CodedOutputStream out) throws IOException {
      out.writeInt64(1, where.position());
      out.writeInt64(2, where.version());
      out.writeBool(3, where.isDuplicate());
    }
  }

  /**
   * The result for an event that was refused.
   *
   * @param reason see {@link AppendErrors}
   */
  public record Refused(String reason, String message, long currentVersion) implements Result {
    @Override
    public int size() {
      return computeStringSize(4, reason)
          + computeStringSize(5, message)
          + computeInt64Size(6, currentVersion);
    }

    @Override
    public void write(CodedOutputStream out) throws IOException {
      out.writeString(4, reason);
      out.writeString(5, message);
      out.writeInt64(6, currentVersion);
    }
  }

  /** Encodes an {@code AppendBatch} or {@code AppendResults}. */
  public static byte[] encode(List<? extends Item> items) {
    int total = 0;
    for (Item item : items) {
      int size = item.size();
      total += computeUInt32Size(1, size) + size;
    }
    byte[] message = new byte[total];
    CodedOutputStream out = CodedOutputStream.newInstance(message);
    try {
      for (Item item : items) {
        out.writeTag(1, BYTES);
        out.writeUInt32NoTag(item.size());
        item.write(out);
      }
    } catch (IOException e) {
      throw new IllegalStateException("an item is longer than its size", e);
    }
    return message;
  }

  /** Decodes an {@code AppendBatch}. */
  public static List<Append> batch(byte[] message) throws IOException {
    return decode(message, AppendCodec::append);
  }

  /** Decodes {@code AppendResults}. */
  static List<Result> results(byte[] message) throws IOException {
    return decode(message, AppendCodec::result);
  }

  private interface Reader<T> {
    T read(CodedInputStream in) throws IOException;
  }

  private static <T> List<T> decode(byte[] message, Reader<T> reader) throws IOException {
    CodedInputStream in = CodedInputStream.newInstance(message);
    List<T> items = new ArrayList<>();
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      if (tag != (1 << 3 | BYTES)) {
        skip(in, tag);
      } else if (items.size() == EVENTS_MAX) {
        throw new IOException("a batch has more than " + EVENTS_MAX + " events");
      } else {
        int outer = in.pushLimit(in.readRawVarint32());
        items.add(reader.read(in));
        in.popLimit(outer);
      }
    }
    return items;
  }

  private static Append append(CodedInputStream in) throws IOException {
    String stream = "";
    String id = "";
    String type = "";
    byte[] data = Bytes.EMPTY;
    long expected = EventStore.ANY_VERSION;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      switch (tag) {
        case 1 << 3 | BYTES -> stream = in.readStringRequireUtf8();
        case 2 << 3 | BYTES -> id = in.readStringRequireUtf8();
        case 3 << 3 | BYTES -> data = in.readByteArray();
        case 4 << 3 | NUMBER -> expected = in.readInt64();
        case 5 << 3 | BYTES -> type = in.readStringRequireUtf8();
        default -> skip(in, tag);
      }
    }
    return new Append(stream, new NewEvent(id, type, data), expected);
  }

  private static Result result(CodedInputStream in) throws IOException {
    long position = 0;
    long version = 0;
    boolean isDuplicate = false;
    String reason = "";
    String message = "";
    long currentVersion = 0;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      switch (tag) {
        case 1 << 3 | NUMBER -> position = in.readInt64();
        case 2 << 3 | NUMBER -> version = in.readInt64();
        case 3 << 3 | NUMBER -> isDuplicate = in.readBool();
        case 4 << 3 | BYTES -> reason = in.readString();
        case 5 << 3 | BYTES -> message = in.readString();
        case 6 << 3 | NUMBER -> currentVersion = in.readInt64();
        default -> skip(in, tag);
      }
    }
    return reason.isEmpty()
        ? new Accepted(new AppendResult(position, version, isDuplicate))
        : new Refused(reason, message, currentVersion);
  }

  private static void skip(CodedInputStream in, int tag) throws IOException {
    if (!in.skipField(tag)) {
      throw new IOException("a group ends that has not begun");
    }
  }
}
