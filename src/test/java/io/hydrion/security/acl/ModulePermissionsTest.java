package io.hydrion.security.acl;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.TestServers;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.security.limits.LimitedServer;
import io.hydrion.testing.RawSocket;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests ACL rules on the commands that find their keys by themselves. */
class ModulePermissionsTest extends LimitedServer {
  private RawSocket admin;

  @BeforeEach
  void fill() throws IOException {
    start("audit-logfile", "audit.log");
    admin = connect();
    assertThat(
            pipeline(
                admin,
                "FT.CREATE i PREFIX 1 p0: SCHEMA t TEXT",
                "HSET p0:1 t word",
                "TS.CREATE series LABELS l v",
                "EVENT.GROUP CREATE own PREFIX sale"))
        .noneMatch(reply -> reply.startsWith("-"));
  }

  private RawSocket user(String rules) throws IOException {
    assertThat(call(admin, "ACL SETUSER u reset on nopass +@all " + rules)).isEqualTo("+OK");
    RawSocket client = connect();
    assertThat(call(client, "AUTH u any")).isEqualTo("+OK");
    return client;
  }

  private List<String> aclLog() {
    return TestServers.engine(server).context().users().log().newest(100).reversed().stream()
        .map(each -> each.reason() + " " + each.context() + " " + each.object())
        .toList();
  }

  @Test
  void commandsOfAScript_knowThatItsUserIsRestricted() throws IOException {
    String script = "EVAL \"return redis.call('ft._createifnx', 'i', 'schema', 't', 'text')\" 0";
    assertThat(call(user("~own"), script)).startsWith("-NOPERM");
    assertThat(call(admin, script)).isEqualTo("+OK");
  }

  @Test
  void denials_areInTheAclLogAndTheAuditLog() throws IOException {
    pipeline(
        user("~own -scan"),
        "FT.SEARCH i *",
        "TS.MGET FILTER l=v",
        "EVENT.READALL PREFIX a",
        "EVENT.GROUP INFO own",
        "TABLE.LOAD own FROM KEYS *",
        "EVAL \"redis.pcall('ft.search', 'i', '*')\" 0",
        "MULTI",
        "SORT own GET *",
        "EXEC");
    assertThat(aclLog())
        .containsExactly(
            "KEY toplevel p0:*",
            "KEY toplevel series",
            "KEY toplevel a*",
            "KEY toplevel own",
            "COMMAND toplevel scan",
            "KEY lua p0:*",
            "KEY multi *");
    server.close();
    assertThat(Files.readAllLines(directory.resolve("audit.log")))
        .filteredOn(line -> line.contains("\"denied\"") && line.contains("\"user.name\":\"u\""))
        .map(line -> line.replaceAll(".*\"hydrion.command\":\"([^\"]*).*", "$1"))
        .containsExactly(
            "ft.search",
            "ts.mget",
            "event.readall",
            "event.group|info",
            "table.load",
            "ft.search",
            "sort");
  }

  @Test
  void listing_thatLeavesOutWhatIsDenied_recordsNothing() throws IOException {
    assertThat(call(admin, "TABLE.SQL 0 \"CREATE VIEW v AS SELECT 1 AS a\"")).doesNotStartWith("-");
    assertThat(
            pipeline(
                user("~own"),
                "EVENT.GROUP LIST",
                "TABLE.CATALOG \"SELECT * FROM information_schema.views\""))
        .noneMatch(reply -> reply.startsWith("-"));
    assertThat(aclLog()).isEmpty();
  }

  @Test
  void starWithinBrackets_allowsNoPrefix() throws IOException {
    assertThat(pipeline(user("~p0[:-]*"), "HGET p0:1 t", "FT.SEARCH i *"))
        .allMatch(reply -> reply.startsWith("-NOPERM"));
  }

  @Test
  void ruleOnACommand_coversTheNamesThatRedisReplicatesItUnder() throws IOException {
    List<CommandSpec> variants =
        TestServers.engine(server).context().commands().all().stream()
            .filter(command -> command.name().matches("_ft\\..*|ft\\._.*ifn?x"))
            .toList();
    assertThat(variants).isNotEmpty();
    for (CommandSpec variant : variants) {
      String name = variant.name().replaceAll("_|ifn?x$", "").replace("restore", "create");
      String arguments = String.join("", Collections.nCopies(Math.abs(variant.arity()) - 1, " i"));
      assertThat(call(user("~* -" + name), variant.name() + arguments))
          .as(variant.name())
          .startsWith("-NOPERM");
    }
  }

  @Test
  void dictionary_isGuardedLikeAKey() throws IOException {
    call(admin, "FT.DICTADD names ward");
    String[] reads = {"FT.DICTDUMP names", "FT.SPELLCHECK i wart TERMS INCLUDE names"};
    assertThat(pipeline(user("~p0:*"), reads)).allMatch(reply -> reply.startsWith("-NOPERM"));
    RawSocket reader = user("~p0:* %R~names");
    assertThat(pipeline(reader, reads)).allMatch(reply -> reply.contains("ward"));
    assertThat(pipeline(reader, "FT.DICTADD names a", "FT.DICTDEL names ward"))
        .allMatch(reply -> reply.startsWith("-NOPERM"));
    assertThat(call(user("~names"), "FT.DICTDEL names ward")).isEqualTo(":1");
  }
}
