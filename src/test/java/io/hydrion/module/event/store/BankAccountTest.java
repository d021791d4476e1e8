package io.hydrion.module.event.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the bank account example of the event store library. */
@Integration
class BankAccountTest {
  @TempDir Path directory;

  private String run(String... arguments) throws IOException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-XX:TieredStopAtLevel=1", "-Daccounts=" + directory));
    command.addAll(List.of("-cp", System.getProperty("java.class.path")));
    command.add("examples/bank-account/BankAccount.java");
    command.addAll(List.of(arguments));
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    return new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
  }

  @Test
  void bankAccount_opensDepositsWithdrawsAndReports() throws IOException {
    assertThat(run().replaceAll("demo-\\w+", "it"))
        .endsWith(
            """
            > open it
            > deposit it 100
            > withdraw it 30
            > balance it
            70
            > history it
            it opened +0
            it deposited +100
            it withdrawn -30
            > all
            it opened +0
            it deposited +100
            it withdrawn -30
            """);
    assertThat(run("withdraw", "nobody", "1")).contains("there is no account nobody");
  }

  @Test
  void bankAccount_keepsOwnersAndDescriptions() throws IOException {
    assertThat(run("open", "acc-001", "Alice")).isEmpty();
    assertThat(run("deposit", "acc-001", "100", "Opening deposit")).isEmpty();
    assertThat(run("withdraw", "acc-001", "30", "ATM withdrawal")).isEmpty();
    assertThat(run("history", "acc-001"))
        .isEqualTo(
            """
            acc-001 opened +0 Alice
            acc-001 deposited +100 Opening deposit
            acc-001 withdrawn -30 ATM withdrawal
            """);
  }
}
