package io.hydrion.util.logging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

class BridgeLoggerTest {
  @Test
  void lines_reachThePlatform_withParametersAndCauses() {
    List<LogRecord> records = new ArrayList<>();
    Logger platform = Logger.getLogger(getClass().getName());
    platform.setFilter(record -> !records.add(record));
    BridgeLogger log = BridgeLoggers.getLogger(getClass());
    IOException cause = new IOException("full");

    log.debug("hidden {}", 1);
    log.warn("{} can't {}: {}", "{}", null, cause);
    log.error("failed at {}", 7, cause);

    platform.setFilter(null);
    assertThat(records)
        .map(LogRecord::getMessage)
        .containsExactly("{} can't null: java.io.IOException: full", "failed at 7");
    assertThat(records).map(LogRecord::getLevel).containsExactly(Level.WARNING, Level.SEVERE);
    assertThat(records).map(LogRecord::getThrown).containsExactly(null, cause);
  }
}
