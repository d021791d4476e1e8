package io.hydrion.cluster.gossip;

import io.scalecube.cluster.Member;
import io.scalecube.cluster.transport.api.Message;
import java.io.ByteArrayInputStream;
import java.io.Externalizable;
import java.io.IOException;
import java.io.ObjectInputFilter;
import java.io.ObjectInputStream;
import java.io.ObjectStreamClass;
import java.lang.reflect.Field;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Deserializes and validates a gossip message. The gossip library trusts its input: it allocates
 * whatever sizes are announced, and stops listening for good after a message with a missing field.
 */
final class GossipInput extends ObjectInputStream {
  private static final String LIBRARY = ".scalecube.";

  /**
   * The package prefix before {@code .scalecube.} in this build's class names. It differs between
   * embedded nodes and standalone servers.
   */
  private static final String PREFIX =
      Member.class.getName().substring(0, Member.class.getName().indexOf(LIBRARY));

  /**
   * The deserialization filter, which allows only the gossip library's classes and a few JDK
   * packages.
   */
  private static final ObjectInputFilter FILTER =
      ObjectInputFilter.Config.createFilter(
          "maxdepth=20;maxarray=1000000;"
              + PREFIX
              + LIBRARY
              + "cluster.**;java.util.*;java.lang.*;!*");

  /**
   * The upper bound for any integer in a gossip message. Apart from sizes, the only integers are
   * members' incarnation numbers.
   */
  private static final int SIZE_MAX = 1_000_000;

  /** The expected payload class of each gossip message type (qualifier). */
  private static final Map<String, String> MESSAGES =
      Map.of(
          "sc/fdetector/ping", "PingData",
          "sc/fdetector/pingReq", "PingData",
          "sc/fdetector/pingAck", "PingData",
          "sc/membership/sync", "SyncData",
          "sc/membership/syncAck", "SyncData",
          "sc/metadata/req", "GetMetadataRequest",
          "sc/metadata/resp", "GetMetadataResponse",
          "sc/gossip/req", "GossipRequest");

  /** The expected payload class of each message type nested in a {@code GossipRequest}. */
  private static final Map<String, String> GOSSIPS =
      Map.of("sc/membership/gossip", "MembershipRecord");

  private static final Set<String> OPTIONAL_FIELDS = Set.of("originalIssuer", "ackType");

  private GossipInput(byte[] bytes) throws IOException {
    super(new ByteArrayInputStream(bytes));
    setObjectInputFilter(FILTER);
  }

  static Message message(byte[] bytes) throws IOException, ReflectiveOperationException {
    try (GossipInput in = new GossipInput(bytes)) {
      Message message = new Message();
      message.readExternal(in);
      check(message, MESSAGES);
      return message;
    }
  }

  @Override
  protected Class<?> resolveClass(ObjectStreamClass type)
      throws IOException, ClassNotFoundException {
    int at = type.getName().indexOf(LIBRARY);
    return at < 0
        ? super.resolveClass(type)
        : Class.forName(
            PREFIX + type.getName().substring(at), false, Member.class.getClassLoader());
  }

  @Override
  public int readInt() throws IOException {
    int size = super.readInt();
    if (size < 0 || size > SIZE_MAX) {
      throw new IOException("a size of " + size);
    }
    return size;
  }

  private static void check(Message message, Map<String, String> classes)
      throws IOException, IllegalAccessException {
    Object data = message.data();
    String expected = classes.get(String.valueOf(message.qualifier()));
    if (data == null || !data.getClass().getSimpleName().equals(expected)) {
      throw new IOException("unexpected data for " + message.qualifier());
    }
    requireComplete(data);
  }

  /**
   * Checks recursively that no required field of a message is null. Uses reflection, because the
   * gossip library's classes are not public.
   */
  private static void requireComplete(@Nullable Object part)
      throws IOException, IllegalAccessException {
    if (part == null) {
      throw new IOException("a part is missing");
    } else if (part instanceof Message inner) {
      check(inner, GOSSIPS);
    } else if (part instanceof List<?> list) {
      for (Object element : list) {
        requireComplete(element);
      }
    } else if (part instanceof Member member) {
      requireComplete(member.alias());
    } else if (part instanceof Externalizable) {
      for (Field field : part.getClass().getDeclaredFields()) {
        if (!OPTIONAL_FIELDS.contains(field.getName())) {
          field.setAccessible(true);
          requireComplete(field.get(part));
        }
      }
    }
  }
}
