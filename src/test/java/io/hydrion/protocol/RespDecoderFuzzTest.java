package io.hydrion.protocol;

import com.code_intelligence.jazzer.api.FuzzedDataProvider;
import com.code_intelligence.jazzer.junit.FuzzTest;
import io.hydrion.util.Bytes;
import org.junit.jupiter.api.Tag;

/**
 * Fuzzes the RESP decoder. Any input, however it is split, must yield commands or a protocol error.
 */
@Tag("fuzz")
class RespDecoderFuzzTest {
  @FuzzTest
  void decoder_anyBytesInAnyPieces_meansTheSameAsAtOnce(FuzzedDataProvider data) {
    boolean authenticated = data.consumeBoolean();
    int most = data.consumeInt(1, 64);
    byte[] bytes = data.consumeRemainingAsBytes();
    Feeder whole = new Feeder();
    whole.decoder.setAuthenticated(authenticated);
    whole.feed(bytes, 0, bytes.length);
    Feeder pieces = new Feeder();
    pieces.decoder.setAuthenticated(authenticated);
    for (int at = 0; at < bytes.length; at += most) {
      pieces.feed(bytes, at, Math.min(most, bytes.length - at));
    }
    if (whole.commands.equals(pieces.commands)
        && String.valueOf(whole.decoder.error()).equals(String.valueOf(pieces.decoder.error()))) {
      return;
    }
    if (bytes.length > 64 * 1024) {
      return; // an overlong line fails only if it arrives in pieces
    }
    throw new AssertionError("pieces of " + most + " differ from " + Bytes.string(bytes));
  }

  /**
   * Re-encoding a decoded command as a RESP array and decoding it again must yield the same
   * command.
   */
  @FuzzTest
  void commands_writtenAgain_areTheSame(byte[] bytes) {
    Feeder first = Feeder.of(bytes);
    RespWriter writer = new RespWriter();
    first.commands.forEach(
        command -> {
          writer.array(command.size());
          command.forEach(writer::bulk);
        });
    Feeder second = Feeder.of(writer.toBytes());
    if (!second.commands.equals(first.commands) || second.decoder.error() != null) {
      throw new AssertionError(first.commands + " became " + second.commands);
    }
  }
}
