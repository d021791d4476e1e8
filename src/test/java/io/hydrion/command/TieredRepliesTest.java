package io.hydrion.command;

import io.hydrion.testing.Nightly;
import io.hydrion.testing.Transcript;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that the replies still match the recorded ones when every value is forced to disk after
 * each command.
 */
@ParameterizedClass
@ValueSource(strings = {"hybrid", "disk"})
@Nightly
class TieredRepliesTest extends RecordedRepliesTest {
  @Parameter String engine;

  @Override
  String engine() {
    return engine;
  }

  @Override
  boolean runs(Transcript.Section section) {
    // A value of 512 MB takes longer than the transcripts wait for a reply.
    return !section.title().equals("numbers: BITFIELD SET offset")
        // Saving a t-digest sorts its nodes, which TDIGEST.INFO shows.
        && !section.title().equals("nodes after merging");
  }
}
