package io.hydrion.module.sketch.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.CommandTest;
import io.hydrion.testing.RawSocket;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Test;

/**
 * Tests that other clients are notified of changes to sketches, for example through WATCH and
 * keyspace notifications.
 */
class SketchSignalsTest extends CommandTest {
  @Test
  void everyChange_failsAWatch_andIsPublished() throws IOException {
    String changes =
        """
        BF.RESERVE b 0.1 9; BF.ADD b 1; BF.MADD b 2; BF.INSERT b ITEMS 3; BF.LOADCHUNK b 2 x; CF.RESERVE c 9
        CF.ADD c 1; CF.ADDNX c 2; CF.INSERT c ITEMS 3; CF.INSERTNX c ITEMS 4; CF.DEL c 1; CF.COMPACT c
        CF.LOADCHUNK c 2 x; CMS.INITBYDIM m 4 1; CMS.INITBYPROB n 0.5 0.5; CMS.INCRBY m x 1; CMS.MERGE n 1 m
        TOPK.RESERVE k 1; TOPK.ADD k x; TOPK.INCRBY k x 2; TDIGEST.CREATE t; TDIGEST.ADD t 1
        TDIGEST.MERGE u 1 t; TDIGEST.RESET t
        """;
    check("OK", "CONFIG", "SET", "notify-keyspace-events", "Kd");
    try (RawSocket listener = new RawSocket(server.port())) {
      listener.call("PSUBSCRIBE", "*");
      for (String change : changes.split("; |\n", 0)) {
        String[] words = change.split(" ", 0);
        run("WATCH", words[1]);
        run(words);
        run("MULTI");
        assertThat(run("EXEC")).as(change).isNull();
        assertThat(listener.reply(10_000))
            .contains("__:" + words[1], words[0].toLowerCase(Locale.ROOT));
      }
    }
  }

  @Test
  void itemThatIsThere_changesNothing() {
    run("BF.ADD", "b", "x");
    run("WATCH", "b");
    check(0L, "BF.ADD", "b", "x");
    run("MULTI");
    run("BF.ADD", "b", "y");
    run("BF.CARD", "b");
    check(list(1L, 2L), "EXEC");
  }

  @Test
  void module_isNamed() {
    String module = "[name, bf, ver, 80008, path, , args, []]";
    assertThat(run("MODULE", "LIST")).asString().containsOnlyOnce(module);
    assertThat(run("HELLO")).asString().contains(module);
    assertThat(run("INFO")).asString().contains("module:name=bf,ver=80008,");
    assertThat((List<?>) run("COMMAND", "LIST", "FILTERBY", "MODULE", "bf")).hasSize(52);
  }
}
