package io.hydrion.cli;

import io.hydrion.cli.shell.ShellSession;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of the tools that are ordinary clients. */
final class SessionOptions {
  @Option(names = "--host", description = "default: ${DEFAULT-VALUE}")
  private String host = "127.0.0.1";

  @Option(
      names = {"-p", "--port"},
      description = "default: ${DEFAULT-VALUE}")
  private int port = 6379;

  @Option(names = "--user", description = "an ACL user")
  private @Nullable String user;

  @Option(
      names = {"-a", "--password"},
      description = "default: $HYDRION_REQUIREPASS")
  private @Nullable String password = System.getenv("HYDRION_REQUIREPASS");

  @Option(names = "-n", description = "a database's number or a store's name")
  private String database = "0";

  @Mixin private TlsOptions tls = new TlsOptions();

  /** What is wrong with the options; null: nothing. */
  @Nullable String validate() {
    if (port < 1 || port > 0xffff) {
      return "no port " + port;
    }
    return user != null && password == null ? "--user needs --password" : tls.validate();
  }

  ShellSession open() throws IOException {
    List<String> credentials =
        Stream.of(user, password).filter(Objects::nonNull).map(ShellSession::bytes).toList();
    return new ShellSession(host, port, tls.context(), credentials, ShellSession.bytes(database));
  }
}
