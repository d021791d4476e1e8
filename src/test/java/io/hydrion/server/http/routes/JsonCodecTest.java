package io.hydrion.server.http.routes;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.json.JsonWriteFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import io.hydrion.protocol.RespWriter;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Tests parsing commands from JSON and writing replies as JSON, with Jackson as the reference. */
class JsonCodecTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String[] PIECES = {
    "a", "key:", " ", "\"", "\\", "/", "\n", "\r\n", "\t", "\0", "\u001f", "\u007f", "é", "\u2028",
    "漢", "😀", "\ufffd", "]", "{", ","
  };

  private final long seed = TestSeed.get();
  private final Random random = new Random(seed);

  private String text() {
    StringBuilder text = new StringBuilder();
    for (int i = random.nextInt(8); i > 0; i--) {
      text.append(PIECES[random.nextInt(PIECES.length)]);
    }
    return text.toString();
  }

  @Integration
  @Test
  void commands_areReadAsJacksonWritesThem() throws JsonProcessingException {
    for (int round = 0; round < 5000; round++) {
      ArrayNode commands = JSON.createArrayNode();
      RespWriter expected = new RespWriter();
      for (int i = random.nextInt(4); i > 0; i--) {
        ArrayNode command = commands.addArray();
        int count = 1 + random.nextInt(random.nextInt(20) == 0 ? 1200 : 12);
        expected.array(count);
        for (int j = 0; j < count; j++) {
          switch (random.nextInt(5)) {
            case 0 -> command.add(random.nextLong());
            case 1 -> command.add(random.nextBoolean());
            case 2 -> command.add(random.nextGaussian() * Math.pow(10, random.nextInt(40) - 20));
            default -> command.add(text());
          }
          expected.bulk(Bytes.utf8(command.get(j).asText()));
        }
      }
      String json =
          random.nextBoolean()
              ? commands.toPrettyString()
              : JSON.writer().with(JsonWriteFeature.ESCAPE_NON_ASCII).writeValueAsString(commands);
      OutputBuffer read = new OutputBuffer(16);
      assertThat(JsonCommandParser.commands(new OutputBuffer(0).add(Bytes.utf8(json)), read, false))
          .isEqualTo(commands.size());
      assertThat(read.toBytes()).as("seed %d: %s", seed, json).isEqualTo(expected.toBytes());
    }
  }

  /** Writes a random reply, and returns it as JSON. */
  private JsonNode reply(RespWriter out, int depth) {
    switch (random.nextInt(depth > 4 ? 3 : 5)) {
      case 0 -> {
        long number = random.nextLong();
        out.integer(number);
        return JSON.getNodeFactory().numberNode(number);
      }
      case 1 -> {
        out.nil();
        return JSON.getNodeFactory().nullNode();
      }
      case 2 -> {
        String text = text();
        out.bulk(Bytes.utf8(text));
        return JSON.getNodeFactory().textNode(text);
      }
      default -> {
        ArrayNode array = JSON.createArrayNode();
        int count = random.nextInt(5);
        out.array(count);
        for (int i = 0; i < count; i++) {
          array.add(reply(out, depth + 1));
        }
        return array;
      }
    }
  }

  @Test
  void replies_areWrittenAsJacksonReadsThem() throws IOException {
    for (int round = 0; round < 5000; round++) {
      RespWriter replies = new RespWriter();
      JsonNode expected = reply(replies, 0);
      OutputBuffer out = new OutputBuffer(16);
      new JsonReplyWriter(new OutputBuffer(0).add(replies.toBytes()), out, false).writeNext();
      assertThat(JSON.readTree(out.toBytes()).get("result"))
          .as("seed %d", seed)
          .isEqualTo(expected);
    }
  }

  @Test
  void binaryReplies_areValidJson() throws IOException {
    for (int round = 0; round < 5000; round++) {
      byte[] bytes = new byte[random.nextInt(20)];
      random.nextBytes(bytes);
      OutputBuffer out = new OutputBuffer(16).string(bytes, 0, bytes.length);
      assertThat(JSON.readTree(out.toBytes()).isTextual()).as("seed %d", seed).isTrue();
    }
    byte[] invalid = {'a', (byte) 0xff, (byte) 0xc3, 'b', (byte) 0xed, (byte) 0xa0, (byte) 0x80};
    OutputBuffer out = new OutputBuffer(16).string(invalid, 0, invalid.length);
    assertThat(JSON.readTree(out.toBytes()).asText()).isEqualTo("a\ufffd\ufffdb\ufffd\ufffd\ufffd");
  }

  /** Scripts can nest replies so deeply that a recursive writer would overflow the stack. */
  @Test
  void deepReplies_takeNoStack() {
    byte[] replies = Bytes.of("*1\r\n".repeat(200_000) + ":1\r\n");
    OutputBuffer out = new OutputBuffer(16);
    new JsonReplyWriter(new OutputBuffer(0).add(replies), out, false).writeNext();
    assertThat(out.length()).isEqualTo(400_000 + "{\"result\":1}".length());
  }
}
