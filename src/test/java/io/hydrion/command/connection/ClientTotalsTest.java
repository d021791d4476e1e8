package io.hydrion.command.connection;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.RawSocket;
import io.hydrion.testing.StoreServers;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

class ClientTotalsTest extends StoreServers {
  @Test
  void commandsOfTransactionsAndScripts_count_andRejectedOnesDoNot() {
    HydrionClient client = start("server").newClient();
    List.of("NOSUCH", "GET", "MULTI", "PING", "EXEC", "MGET a b")
        .forEach(each -> run(client, each));
    // The loop makes the script run on another thread.
    CommandTest.run(client, "EVAL", "while redis.call('incr', 'n') < 3 do end", "0");
    assertThat(run(client, "CLIENT INFO")).asString().contains("tot-cmds=8\n");
  }

  @Test
  void embeddedClientsAndPrimaries_areCounted() {
    Hydrion primary = start("primary");
    HydrionClient client = primary.newClient();
    run(client, "PING");
    assertThat(run(client, "CLIENT INFO")).asString().contains("tot-net-in=40 tot-net-out=7 ");
    Hydrion replica = start("replica", "replicaof 127.0.0.1 " + primary.port());
    awaitSync(primary, replica);
    run(client, "SET k " + "v".repeat(100_000));
    awaitSync(primary, replica);
    assertThat(run(client, "CLIENT LIST TYPE replica"))
        .asString()
        .containsPattern("tot-net-out=10\\d{4} ");
    await()
        .untilAsserted(
            () ->
                assertThat(run(replica.client(), "CLIENT LIST TYPE master"))
                    .asString()
                    .containsPattern("tot-net-in=10\\d{4} .* tot-cmds=[1-9]"));
  }

  @Test
  void bytesAndCommands_areCountedForEachClient() throws IOException {
    Hydrion server = start("server");
    try (RawSocket client = new RawSocket(server.port());
        RawSocket other = new RawSocket(server.port())) {
      client.call("SET", "k", "v");
      client.call("GET", "k");
      assertThat(other.call("CLIENT", "LIST"))
          .contains(
              "tot-net-in=47 tot-net-out=12 tot-cmds=2\n",
              "tot-net-in=26 tot-net-out=0 tot-cmds=0\n");
      other.call("CONFIG", "RESETSTAT");
      client.send(Bytes.of("PING\r\nCLIENT INFO\r\n"));
      assertThat(client.reply(60_000)).contains("PONG");
      assertThat(client.reply(60_000)).contains("tot-net-in=66 ", "tot-cmds=3\n");
    }
  }
}
