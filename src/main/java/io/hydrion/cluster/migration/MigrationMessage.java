package io.hydrion.cluster.migration;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.hydrion.memory.Copies;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.BitSet;

/**
 * A message from the source of a slot move to its target, or one of a few other inter-node
 * messages: {@code [kind, 1 byte][number of the move, 8][body]}. Most answers are empty.
 */
record MigrationMessage(Kind kind, long move, byte[] body) {
  private static final int HEADER = 1 + Long.BYTES;
  private static final int ID = 40;

  /**
   * The message types. Those of a slot migration come first, in the order in which they are sent.
   */
  enum Kind {
    /**
     * Starts a slot migration. The body contains the source node's ID and a bitmap of the slots.
     */
    BEGIN(1),

    /** A chunk of the commands that create and update the migrating keys. */
    COMMANDS(2),

    /** Asks the migration target to reply once everything that it has received is durable. */
    SETTLE(3),

    /** Tells the migration target that it now owns the slots. */
    TAKE(4),

    /** Aborts the migration; the slots stay on the source node. */
    DROP(5),

    /** A replica, whose id is the body, asks its primary to hand its role over. */
    CEDE(6),

    /** Tells a node to fetch a newer topology from the node whose ID is the body. */
    LEARN(7),
    /** Records of the event streams in the migrating slots. */
    EVENTS(8),
    /** A request to the receiving node's event store. */
    STREAM(9),

    /** A question about the code of function libraries. */
    LIBRARIES(32),

    /** The question of a {@link io.hydrion.cluster.SettingsSurvey}. */
    SETTINGS(40),

    /**
     * Asks a replica to take over from its primary. The response is empty on success, or the reason
     * for refusing.
     */
    SUCCEED(10),

    /**
     * Asks a node to apply the named stores from the topology of the sender, whose ID is the body.
     * The response is the revision of the stores.
     */
    STORES(11),

    /** Asks a replica whether it could take over. The response is as for {@link #SUCCEED}. */
    PROBE(13),

    /** Asks the source whether it still runs a migration. The response is empty if it does not. */
    RUNNING(14); // 12, 15 and 16 have been used

    private final int id;

    Kind(int id) {
      this.id = id;
    }

    private static Kind of(int id) throws IOException {
      for (Kind kind : values()) {
        if (kind.id == id) {
          return kind;
        }
      }
      throw new IOException("unknown message " + id + " about a move of slots");
    }
  }

  static MigrationMessage begin(long move, String from, BitSet slots) {
    byte[] bits = slots.toByteArray();
    ByteBuffer body = ByteBuffer.allocate(ID + bits.length).put(from.getBytes(US_ASCII)).put(bits);
    return new MigrationMessage(Kind.BEGIN, move, body.array());
  }

  /** Creates a message that contains only the sender's id. */
  static MigrationMessage of(Kind kind, String id) {
    return new MigrationMessage(kind, 0, id.getBytes(US_ASCII));
  }

  /**
   * The sender's node ID, read from the body. The messages that follow BEGIN in a migration do not
   * contain it.
   */
  String from() throws IOException {
    if (body.length < ID) {
      throw new IOException("a slot migration without a source node");
    }
    return new String(body, 0, ID, US_ASCII);
  }

  /** Returns the slots listed in a message such as {@link Kind#BEGIN}. */
  BitSet slots() throws IOException {
    int start = Math.min(ID, body.length);
    BitSet slots = BitSet.valueOf(ByteBuffer.wrap(body, start, body.length - start));
    if (slots.isEmpty() || slots.length() > Slots.COUNT) {
      throw new IOException("a move of slots that do not exist");
    }
    return slots;
  }

  /**
   * Serializes the message.
   *
   * @throws NoMemoryException if there is not enough memory for a large message
   */
  byte[] toBytes() {
    return Copies.make(body.length, () -> ByteBuffer.allocate(HEADER + body.length))
        .put((byte) kind.id)
        .putLong(move)
        .put(body)
        .array();
  }

  static MigrationMessage read(byte[] bytes) throws IOException {
    if (bytes.length < HEADER) {
      throw new IOException("a slot migration message is too short");
    }
    ByteBuffer in = ByteBuffer.wrap(bytes);
    Kind kind = Kind.of(in.get());
    long move = in.getLong();
    try {
      return new MigrationMessage(kind, move, Copies.of(bytes, HEADER, in.remaining()));
    } catch (NoMemoryException e) {
      throw new IOException(e.getMessage(), e);
    }
  }
}
