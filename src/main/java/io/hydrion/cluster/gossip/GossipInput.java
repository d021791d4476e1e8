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
 * Reads a message of the gossip library, which trusts its input: it allocates by announced sizes,
 * and stops listening for good after a message that lacks a part.
 */
final class GossipInput extends ObjectInputStream {
  private static final String LIBRARY = ".scalecube.";

  /** What precedes that in our class names. Embedded nodes and servers differ in it. */
  private static final String PREFIX =
      Member.class.getName().substring(0, Member.class.getName().indexOf(LIBRARY));

  /** The messages are serialized objects of the library, and of few other classes. */
  private static final ObjectInputFilter FILTER =
      ObjectInputFilter.Config.createFilter(
          "maxdepth=20;maxarray=1000000;"
              + PREFIX
              + LIBRARY
              + "cluster.**;java.util.*;java.lang.*;!*");

  /** The only integers besides sizes count how often a member has changed. */
  private static final int SIZE_MAX = 1_000_000;

  /** The class of a message's data, by its qualifier. */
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

  /** The same for the messages within a {@code GossipRequest}. */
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

  /** The library's classes are not public. */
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
