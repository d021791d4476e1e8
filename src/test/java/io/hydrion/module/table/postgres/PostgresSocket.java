package io.hydrion.module.table.postgres;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.util.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.stream.IntStream;

/**
 * A client that sends any message of PostgreSQL's protocol, and shows the answers as short texts.
 */
final class PostgresSocket implements AutoCloseable {
  static final int VERSION = 3 << 16;
  static final int CANCEL_REQUEST = 80877102;
  static final int SSL_REQUEST = 80877103;
  static final short NONE = 0;
  static final short ONE = 1;

  final Socket socket;
  final DataInputStream in;
  final Map<String, String> settings = new HashMap<>();
  String lastError = "";
  int processId;
  int secret;

  PostgresSocket(int port) throws IOException {
    socket = new Socket("127.0.0.1", port);
    socket.setSoTimeout(120_000);
    socket.setTcpNoDelay(true);
    in = new DataInputStream(new BufferedInputStream(socket.getInputStream()));
  }

  /** Connects as a user who needs no password. */
  static PostgresSocket open(int port, String user) throws IOException {
    PostgresSocket client = new PostgresSocket(port);
    assertThat(client.startUp("user", user)).isEqualTo("R0 ZI");
    return client;
  }

  /** Encodes a message. The type 0 is left out, as in the first message. */
  static byte[] message(int type, Object... fields) {
    ByteBuf out = type == 0 ? Unpooled.buffer() : Unpooled.buffer().writeByte(type);
    int start = out.writerIndex();
    out.writeInt(0);
    for (Object field : fields) {
      switch (field) {
        case Character letter -> out.writeByte(letter);
        case Short number -> out.writeShort(number);
        case Integer number -> out.writeInt(number);
        case String text -> out.writeBytes(Bytes.utf8(text)).writeByte(0);
        default -> out.writeBytes((byte[]) field);
      }
    }
    return ByteBufUtil.getBytes(out.setInt(start, out.writerIndex() - start));
  }

  PostgresSocket send(int type, Object... fields) throws IOException {
    return write(message(type, fields));
  }

  PostgresSocket write(byte[] bytes) throws IOException {
    socket.getOutputStream().write(bytes);
    return this;
  }

  String startUp(String... parameters) throws IOException {
    return send(0, VERSION, String.join("\0", parameters), "").answers();
  }

  String query(String text) throws IOException {
    return send('Q', text).answers();
  }

  /** Sends Parse and Bind for a statement without parameters. */
  PostgresSocket bind(String portal, String text) throws IOException {
    return send('P', "", text, NONE).send('B', portal, "", NONE, NONE, NONE);
  }

  String sync() throws IOException {
    return send('S').answers();
  }

  void cancel(int withSecret) throws IOException {
    try (PostgresSocket other = new PostgresSocket(socket.getPort())) {
      assertThat(other.send(0, CANCEL_REQUEST, processId, withSecret).answers())
          .isEqualTo("closed");
    }
  }

  /** Reads messages until the server waits for the client, or closes the connection. */
  String answers() throws IOException {
    StringJoiner all = new StringJoiner(" ");
    for (String answer = ""; !answer.matches("Z.|R3|G|closed"); all.add(answer)) {
      answer = next();
    }
    return all.toString();
  }

  String next() throws IOException {
    try {
      char type = (char) in.readByte();
      ByteBuffer body = ByteBuffer.wrap(in.readNBytes(in.readInt() - Integer.BYTES));
      String text = new String(body.array(), UTF_8);
      String[] strings = text.split("\0", -1);
      return switch (type) {
        case 'R' -> "R" + body.getInt();
        case 'Z' -> "Z" + text;
        case 'C', 'd' -> "<" + strings[0] + ">";
        case 'D' -> row(body);
        case 't' -> "t" + IntStream.generate(body::getInt).limit(body.getShort()).boxed().toList();
        case 'E' -> {
          lastError = text;
          yield "E" + strings[2].substring(1);
        }
        case 'S' -> {
          settings.put(strings[0], strings[1]);
          yield next();
        }
        case 'K' -> {
          processId = body.getInt();
          secret = body.getInt();
          yield next();
        }
        default -> "" + type;
      };
    } catch (EOFException | SocketException e) {
      return "closed";
    }
  }

  private static String row(ByteBuffer body) {
    List<String> values = new ArrayList<>();
    for (int n = body.getShort(); n > 0; n--) {
      int length = body.getInt();
      values.add(length < 0 ? null : new String(body.array(), body.position(), length, UTF_8));
      body.position(body.position() + Math.max(0, length));
    }
    return values.toString();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
