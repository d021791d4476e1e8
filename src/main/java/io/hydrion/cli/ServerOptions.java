package io.hydrion.cli;

import io.hydrion.cli.backup.Deployment;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of the tools that reach all nodes of a server or cluster. */
final class ServerOptions {
  @Option(names = "--host", description = "of any node; default: ${DEFAULT-VALUE}")
  private String host = "127.0.0.1";

  @Option(names = "--port", description = "default: ${DEFAULT-VALUE}")
  private int port = 6379;

  @Option(names = "--user", description = "an ACL user with all permissions")
  private @Nullable String user;

  @Option(names = "--password", description = "default: $HYDRION_REQUIREPASS")
  private @Nullable String password = System.getenv("HYDRION_REQUIREPASS");

  @Mixin private TlsOptions tls = new TlsOptions();

  /** What is wrong with the options; null: nothing. */
  @Nullable String validate() {
    return tls.validate();
  }

  Deployment deployment() throws IOException {
    return new Deployment(tls.network(), host, port, user, password);
  }
}
