package io.hydrion.util.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.Integration;
import io.hydrion.testing.StoreServers;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;

/** IPv6 addresses are written as Redis writes them, and compared in any notation. */
class AddressesTest extends StoreServers {
  @ParameterizedTest
  @CsvSource({
    "0:0:0:0:0:0:0:1, [::1]:7",
    "2001:DB8:0:0:1:0:0:1, [2001:db8::1:0:0:1]:7",
    "fe80:0:0:0:0:0:0:1%1, [fe80::1%1]:7",
    "::ffff:10.0.0.1, 10.0.0.1:7"
  })
  void text_isTheShortestNotation(String host, String expected) {
    assertThat(Addresses.text(new InetSocketAddress(host, 7))).isEqualTo(expected);
    assertThat(Addresses.isSame("[" + host + "]:7", expected)).isTrue();
    assertThat(Addresses.isSame("[" + host + "]:77", expected)).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", ":", "7", ":7", "[:7", "[::2]:7", "[::1:7", "[:%]:7", "localhost:7"})
  void otherTexts_areNotTheSame(String text) {
    assertThat(Addresses.isSame(text, "[::1]:7")).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"*, 2001:db8::1, false", "::*, 192.0.2.1, true"})
  void reachableAddress_isOfTheFamilyOfTheWildcard(String bind, String peer, boolean isIpv6)
      throws UnknownHostException {
    String host = Addresses.reachable(List.of(bind), List.of(InetAddress.getByName(peer)));
    assertThat(host.contains(":")).as(host).isEqualTo(isIpv6);
  }

  /** This is an integration test because it needs IPv6 on the loopback interface. */
  @Test
  @Integration
  void clientsAndReplicas_areShownAndFoundByAddress() {
    Hydrion primary = start("primary", "bind ::1");
    HydrionClient client = primary.client();
    for (String host : List.of("[::1]", "[0:0:0:0:0:0:0:1]")) {
      try (Jedis other = new Jedis("::1", primary.port())) {
        String info = other.clientInfo();
        assertThat(info).contains(" addr=[::1]:", " laddr=[::1]:" + primary.port());
        assertThat(run(client, "CLIENT LIST IP 0::1")).asString().contains(" addr=[::1]:");
        String port = info.replaceAll("(?s).* addr=\\S+(:\\d+) .*", "$1");
        check(client, "CLIENT KILL ADDR " + host + port, 1L);
      }
    }
    Hydrion replica = start("replica", "bind ::1", "replicaof ::1 " + primary.port());
    awaitSync(primary, replica);
    await()
        .untilAsserted(
            () ->
                assertThat(run(client, "INFO replication"))
                    .asString()
                    .contains("ip=::1,", "state=online"));
    check(
        replica.client(),
        "REPLICAOF 0::1 " + primary.port(),
        "OK Already connected to specified master");
    check(client, "FAILOVER TO 0::1 " + replica.port(), "OK");
  }
}
