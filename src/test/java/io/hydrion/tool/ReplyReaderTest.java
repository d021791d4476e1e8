package io.hydrion.tool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.protocol.RespReader.ReplyError;
import io.hydrion.tool.ReplyReader.Nil;
import io.hydrion.util.Bytes;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.ProtocolException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ReplyReaderTest {
  private static final int BYTES_MAX = 10_000;
  private static final String NESTED = "*5|$3|abc|*2|*0|*-1|$-1|$0||:-7|";

  /** Returns a reader whose source delivers one byte at a time. */
  private static ReplyReader reader(String text) {
    return new ReplyReader(
        new ByteArrayInputStream(Bytes.utf8(text.replace("|", "\r\n"))) {
          @Override
          public synchronized int read(byte[] into, int off, int len) {
            return super.read(into, off, Math.min(len, 1));
          }
        },
        BYTES_MAX);
  }

  @Test
  void replies_inAnyPieces_areJoined_andEachHasItsOwnLimit() throws IOException {
    ReplyReader reader = reader(NESTED.repeat(100));
    for (int i = 0; i < 100; i++) {
      reader.awaitReply();
      assertThat(((List<?>) reader.next()).toArray())
          .containsExactly(Bytes.of("abc"), List.of(List.of(), Nil.NIL), Nil.NIL, Bytes.EMPTY, -7L);
    }
    assertThatThrownBy(reader::awaitReply).isInstanceOf(EOFException.class);
  }

  @Test
  void lines_areUtf8() throws IOException {
    ReplyReader reader = reader("+Zürich|+|-ERR ü|");
    assertThat(List.of(reader.next(), reader.next(), reader.next()))
        .containsExactly("Zürich", "", new ReplyError("ERR ü"));
  }

  @Test
  void replyThatIsCutOff_isAClosedConnection() {
    for (int length = 0; length < NESTED.length(); length++) {
      assertThatThrownBy(reader(NESTED.substring(0, length))::next)
          .isInstanceOf(EOFException.class);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"H", "%0|", ":x|", "$-2|", "*4294967297|", "$1|ab|", "+OK\n", "+\n"})
  void invalidReply_isRefused(String text) {
    assertThatThrownBy(reader(text)::next).isInstanceOf(ProtocolException.class);
  }

  @ParameterizedTest
  @CsvSource({"+, x", "$500000000|, x", "*2000000000|, :1|", "*2000000000|, *0|", "*9|, *1|"})
  void endlessReply_isRefused(String beginning, String piece) {
    assertThatThrownBy(reader(beginning + piece.repeat(2 * BYTES_MAX))::next)
        .isInstanceOf(ProtocolException.class);
  }
}
