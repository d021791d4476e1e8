package io.hydrion.command;

import io.hydrion.testing.Transcript;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;

/** The same replies with every value forced to disk after each command. */
@Tag("long")
@ParameterizedClass
@ValueSource(strings = {"hybrid", "disk"})
class TieredRepliesTest extends RecordedRepliesTest {
  private static final Set<String> LEFT_OUT =
      Set.of(
          // These show where a stream's blocks end, and a stream is packed anew when it is loaded.
          "streams: ids",
          "streams: XADD MAXLEN and MINID",
          "streams: blocks by entries",
          "streams: blocks by bytes",
          // A value of 512 MB takes longer than the transcripts wait for a reply.
          "numbers: BITFIELD SET offset");

  @Parameter String engine;

  @Override
  String engine() {
    return engine;
  }

  @Override
  boolean runs(Transcript.Section section) {
    return !LEFT_OUT.contains(section.title());
  }
}
