package io.hydrion.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.persistence.log.Journal;
import io.hydrion.persistence.log.StagingBuffer;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class BacklogReaderTest {
  /**
   * The reader's lag must include staged records. Otherwise a slot migration would lose a write
   * whose pipeline has not finished.
   */
  @Test
  void behind_includesStagedRecords() throws IOException {
    Journal journal = new Journal();
    try (Backlog backlog = new Backlog(() -> {}, () -> null)) {
      journal.add(backlog);
      BacklogReader reader = new BacklogReader(journal, backlog, backlog.open(0), () -> {});
      byte[] command = RespWriter.command("DEL", "k");
      journal.tryStage(
          new StagingBuffer(),
          Bytes.concat(new byte[Journal.HEAD], command),
          command.length,
          false,
          0,
          Journal.ALL);
      assertThat(reader.behind()).isGreaterThan(command.length);
      assertThat(reader.read()).endsWith(command);
    }
  }
}
