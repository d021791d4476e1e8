package io.hydrion.tool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.tool.ReplyAggregator.Nil;
import io.hydrion.util.Bytes;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.DecoderException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReplyAggregatorTest {
  private static final int BYTES_MAX = 10_000;

  private final EmbeddedChannel channel = new EmbeddedChannel(RespConnection.decoders(BYTES_MAX));

  private void write(String text) {
    channel.writeInbound(Unpooled.wrappedBuffer(Bytes.of(text.replace("|", "\r\n"))));
  }

  @Test
  void replies_inAnyPieces_areJoined_andEachHasItsOwnLimit() {
    for (int i = 0; i < 100; i++) {
      "*5|$3|abc|*2|*0|*-1|$-1|$0||:-7|".chars().forEach(c -> write(Character.toString(c)));
      assertThat(channel.<List<Object>>readInbound())
          .containsExactly(Bytes.of("abc"), List.of(List.of(), Nil.NIL), Nil.NIL, Bytes.EMPTY, -7L);
    }
  }

  @ParameterizedTest
  @CsvSource({"+, x", "$500000000|, x", "*2000000000|, :1|", "*2000000000|, *0|", "*9|, *1|"})
  void endlessReply_isRefused(String beginning, String piece) {
    write(beginning);
    assertThatThrownBy(
            () -> {
              for (int i = 0; i < 2 * BYTES_MAX; i++) {
                write(piece);
              }
            })
        .isInstanceOf(DecoderException.class);
  }
}
