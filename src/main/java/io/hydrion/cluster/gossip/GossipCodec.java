package io.hydrion.cluster.gossip;

import io.scalecube.cluster.Member;
import io.scalecube.cluster.membership.MemberStatus;
import io.scalecube.cluster.transport.api.Message;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.Externalizable;
import java.io.IOException;
import java.io.ObjectInput;
import java.io.ObjectOutput;
import java.io.OutputStream;
import java.lang.reflect.Constructor;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the gossip library's messages. The library trusts its input: it allocates whatever sizes
 * are announced, and stops listening for good after a message with a missing part. So the decoder
 * checks both.
 *
 * <p>A message is its qualifier, sender, correlation ID and payload. Each part begins with a flag
 * that says whether it is present. The qualifier determines the type of every part, so the input
 * never names a class. The payload classes are not public, and are therefore read and written
 * through {@link Externalizable}.
 */
final class GossipCodec {
  /*
   * The library's default is Java serialization, with which the sender chooses the classes that are
   * created, even behind a filter.
   */

  /** The namespace of all members, which is not sent. */
  static final String NAMESPACE = "default";

  /** The maximum size of a message, which is enough to list more members than there are slots. */
  static final int BYTES_MAX = 4 << 20;

  private static final Constructor<?> PING = constructor("fdetector.PingData");
  private static final Constructor<?> SYNC = constructor("membership.SyncData");
  private static final Constructor<?> RECORD = constructor("membership.MembershipRecord");
  private static final Constructor<?> METADATA_REQUEST = constructor("metadata.GetMetadataRequest");
  private static final Constructor<?> METADATA = constructor("metadata.GetMetadataResponse");
  private static final Constructor<?> RUMORS = constructor("gossip.GossipRequest");
  private static final Constructor<?> RUMOR = constructor("gossip.Gossip");
  static final Class<?> ACK_TYPE = libraryClass("fdetector.PingData$AckType");

  private final ByteArrayInputStream bytes;
  private final DataInputStream in;

  private GossipCodec(byte[] message) {
    bytes = new ByteArrayInputStream(message);
    in = new DataInputStream(bytes);
  }

  static byte[] encode(Message message) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    new Output(bytes).writeObject(message);
    return bytes.toByteArray();
  }

  /**
   * @throws IOException if the bytes are not exactly one complete message
   */
  static Message decode(byte[] bytes) throws IOException {
    if (bytes.length > BYTES_MAX) {
      throw new IOException("the message has more than " + BYTES_MAX + " bytes");
    }
    GossipCodec codec = new GossipCodec(bytes);
    try {
      Message message = codec.message(false);
      if (codec.bytes.available() > 0) {
        throw new IOException("there are bytes after the message");
      }
      return message;
    } catch (EOFException e) {
      throw new IOException("the message is truncated", e);
    }
  }

  /**
   * @param isRumor whether the message is inside another one
   */
  private Message message(boolean isRumor) throws IOException {
    require("message");
    String qualifier = in.readUTF();
    Message.Builder message = Message.withQualifier(qualifier);
    if (in.readBoolean()) {
      message.sender(in.readUTF());
    } else if (!isRumor) {
      throw new IOException("the sender is missing");
    }
    if (in.readBoolean()) {
      message.correlationId(in.readUTF());
    }
    if (isRumor != qualifier.equals("sc/membership/gossip")) {
      throw new IOException("a message of this type is not allowed here");
    }
    return message.data(isRumor ? record() : payload(qualifier)).build();
  }

  private Object payload(String qualifier) throws IOException {
    require("payload");
    return switch (qualifier) {
      case "sc/fdetector/ping", "sc/fdetector/pingReq", "sc/fdetector/pingAck" ->
          create(
              PING,
              this::member,
              this::member,
              () -> in.readBoolean() ? memberFields() : null,
              () -> in.readBoolean() ? constant(ACK_TYPE) : null);
      case "sc/membership/sync", "sc/membership/syncAck" -> {
        checkNextSize();
        yield create(SYNC, this::record);
      }
      case "sc/gossip/req" -> {
        checkNextSize();
        yield create(RUMORS, this::rumor);
      }
      case "sc/metadata/req" -> create(METADATA_REQUEST, this::member);
      case "sc/metadata/resp" -> create(METADATA, this::memberBeforeSize);
      default -> throw new IOException("the type of the message is unknown");
    };
  }

  private Object rumor() throws IOException {
    require("rumor");
    return create(RUMOR, () -> message(true));
  }

  private Object record() throws IOException {
    require("membership record");
    return create(RECORD, this::member, this::status);
  }

  private Object status() throws IOException {
    require("status");
    return constant(MemberStatus.class);
  }

  private Member member() throws IOException {
    require("member");
    return memberFields();
  }

  private Member memberBeforeSize() throws IOException {
    Member member = member();
    checkNextSize();
    return member;
  }

  private Member memberFields() throws IOException {
    return new Member(in.readUTF(), in.readUTF(), in.readUTF(), NAMESPACE);
  }

  private Object constant(Class<?> type) throws IOException {
    Object[] constants = type.getEnumConstants();
    int ordinal = in.readUnsignedByte();
    if (ordinal >= constants.length) {
      throw new IOException("there is no " + type.getSimpleName() + " " + ordinal);
    }
    return constants[ordinal];
  }

  private void require(String part) throws IOException {
    if (!in.readBoolean()) {
      throw new IOException("the " + part + " is missing");
    }
  }

  /** Checks the size that the library is about to read and allocate, without consuming it. */
  private void checkNextSize() throws IOException {
    bytes.mark(Integer.BYTES);
    int size = in.readInt();
    if (size < 0 || size > bytes.available()) {
      throw new IOException("a size of " + size + " does not fit the message");
    }
    bytes.reset();
  }

  /**
   * Creates an object of the library, which reads its numbers and strings itself.
   *
   * @param parts read the objects that it contains, in order; the last one repeats for a list
   */
  private Object create(Constructor<?> constructor, Part... parts) throws IOException {
    try {
      Externalizable object = (Externalizable) constructor.newInstance();
      object.readExternal(new Input(bytes, parts));
      return object;
    } catch (ReflectiveOperationException e) {
      throw unsupportedLibrary(e);
    }
  }

  private interface Part {
    @Nullable Object read() throws IOException;
  }

  private static final class Input extends DataInputStream implements ObjectInput {
    private final Part[] parts;
    private int next;

    Input(ByteArrayInputStream bytes, Part[] parts) {
      super(bytes);
      this.parts = parts;
    }

    @Override
    public @Nullable Object readObject() throws IOException {
      return parts[Math.min(next++, parts.length - 1)].read();
    }
  }

  private static final class Output extends DataOutputStream implements ObjectOutput {
    Output(OutputStream bytes) {
      super(bytes);
    }

    @Override
    public void writeObject(@Nullable Object part) throws IOException {
      writeBoolean(part != null);
      switch (part) {
        case null -> {}
        case String text -> writeUTF(text);
        case Enum<?> constant -> writeByte(constant.ordinal());
        case Member member -> {
          writeUTF(member.id());
          writeUTF(member.alias());
          writeUTF(member.address());
        }
        case Message message -> {
          writeUTF(message.qualifier());
          writeObject(message.sender());
          writeObject(message.correlationId());
          writeObject(message.data());
        }
        default -> ((Externalizable) part).writeExternal(this);
      }
    }
  }

  /** Returns the public constructor of a class that is not public itself. */
  private static Constructor<?> constructor(String name) {
    try {
      Constructor<?> constructor = libraryClass(name).getConstructor();
      constructor.setAccessible(true);
      return constructor;
    } catch (NoSuchMethodException e) {
      throw unsupportedLibrary(e);
    }
  }

  /** Finds a class by its relative name, because the embedded library relocates the package. */
  private static Class<?> libraryClass(String name) {
    try {
      return Class.forName(Member.class.getPackageName() + "." + name);
    } catch (ClassNotFoundException e) {
      throw unsupportedLibrary(e);
    }
  }

  private static LinkageError unsupportedLibrary(ReflectiveOperationException cause) {
    return new LinkageError("this version of scalecube-cluster is not supported", cause);
  }
}
