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
 * messages: {@code [kind, 1 byte][number of the move, 8][body]}. An answer is empty.
 */
record MigrationMessage(Kind kind, long move, byte[] body) {
  private static final int HEADER = 1 + Long.BYTES;
  private static final int ID = 40;

  /** In the order in which they are sent. */
  enum Kind {
    /** Slots are about to come. The body has the id of the old node, and a bit for each slot. */
    BEGIN(1),

    /** A part of the commands that create and change the keys. */
    COMMANDS(2),

    /** Answered when the new node would not lose what it has received. */
    SETTLE(3),

    /** The slots belong to the new node. */
    TAKE(4),

    /** They stay where they were. */
    DROP(5),

    /** A replica, whose id is the body, asks its primary to hand its role over. */
    CEDE(6),

    /** The node whose id is the body has a newer topology. */
    LEARN(7),
    /** Records of the event streams in the slots. */
    EVENTS(8),
    /** A question for the event store, which answers it. */
    STREAM(9),

    /** A primary that stops asks a replica to take over. The answer is empty, or says why not. */
    SUCCEED(10),

    /**
     * The node whose id is the body asks for the stores of its topology. The answer is their
     * revision.
     */
    STORES(11),

    /**
     * Asks for keys outside database 0 in the slot that stands for the number of the move. The
     * answer is empty, or the number of a database.
     */
    KEYS_LEFT(12);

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
    byte[] body = new byte[ID + bits.length];
    System.arraycopy(from.getBytes(US_ASCII), 0, body, 0, ID);
    System.arraycopy(bits, 0, body, ID, bits.length);
    return new MigrationMessage(Kind.BEGIN, move, body);
  }

  /** Creates a message that contains only the sender's id. */
  static MigrationMessage of(Kind kind, String id) {
    return new MigrationMessage(kind, 0, id.getBytes(US_ASCII));
  }

  /** The id of the node that it is from; not for messages about a move that has begun. */
  String from() throws IOException {
    if (body.length < ID) {
      throw new IOException("a move from nowhere");
    }
    return new String(body, 0, ID, US_ASCII);
  }

  /** The slots, of {@link Kind#BEGIN}. */
  BitSet slots() throws IOException {
    int start = Math.min(ID, body.length);
    BitSet slots = BitSet.valueOf(ByteBuffer.wrap(body, start, body.length - start));
    if (slots.isEmpty() || slots.length() > Slots.COUNT) {
      throw new IOException("a move of slots that do not exist");
    }
    return slots;
  }

  /**
   * The message as it is sent.
   *
   * @throws NoMemoryException when there is no memory for a long one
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
      throw new IOException("too short a message about a move of slots");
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
