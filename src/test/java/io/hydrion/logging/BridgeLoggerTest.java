package io.hydrion.logging;

import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

class BridgeLoggerTest {
  /** Only a process runs these, and the library has no Log4j for them. */
  private static final String OF_THE_PROCESS =
      "io\\.hydrion\\.(cli\\..*|engine\\.(ServerLog|LogRotationPolicy|RepeatedFaultFilter).*)";

  @Test
  void allThatTheLibraryUsesOfLog4j_hasAStandIn() {
    JavaClasses classes =
        new ClassFileImporter()
            .importUrl(BridgeLogger.class.getProtectionDomain().getCodeSource().getLocation());
    Set<String> offered =
        classes.getPackage("io.hydrion.logging").getClasses().stream()
            .flatMap(type -> type.getMembers().stream())
            .map(member -> member.getFullName().replace("io.hydrion.logging.Bridge", ""))
            .collect(toSet());
    Set<String> used =
        classes.stream()
            .filter(type -> !type.getName().matches(OF_THE_PROCESS))
            .flatMap(type -> type.getAccessesFromSelf().stream())
            .map(access -> access.getTarget().getFullName())
            .filter(name -> name.startsWith("org.apache.logging."))
            .map(name -> name.replace("org.apache.logging.log4j.", ""))
            .map(name -> name.replace("LogManager", "Loggers"))
            .collect(toSet());
    assertThat(used).isNotEmpty().isSubsetOf(offered);
  }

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
