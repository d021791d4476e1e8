package io.hydrion.cli.backup;

import static io.hydrion.cluster.TwoNodes.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.testing.Program;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.TestPorts;
import java.nio.file.Files;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;

/** The base class for tests that run a live import. */
abstract class Imports extends Deployments {
  record Running(LiveImport tool, FutureTask<Boolean> result) {
    void finish() throws Exception {
      tool.finish();
      assertThat(result.get(AWAIT_TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    }

    void assertFailsWith(String why) {
      assertThatThrownBy(() -> result.get(AWAIT_TIMEOUT.toSeconds(), TimeUnit.SECONDS))
          .hasMessageContaining(why);
    }
  }

  LiveImport.Options plain() {
    return new LiveImport.Options(UserRules.Mode.ADD, 0, false, List.of(), false, directory);
  }

  LiveImport.Options switching(String... command) {
    return new LiveImport.Options(UserRules.Mode.ADD, 0, true, List.of(command), false, directory);
  }

  Running follow(Deployment source, Hydrion target) {
    return follow(source, deployment(target.port()), plain());
  }

  /** Starts a live import, and waits until it has compared all keys. */
  Running follow(Deployment source, Deployment target, LiveImport.Options options) {
    LiveImport tool = new LiveImport(source, target, options, progress());
    started.add(tool);
    FutureTask<Boolean> result =
        new FutureTask<>(
            () -> {
              tool.run();
              return true;
            });
    printed.reset();
    Thread.startVirtualThread(result);
    soon().until(() -> output().contains("press Enter") || result.isDone());
    return new Running(tool, result);
  }

  int real(Program program, boolean isCluster) throws Exception {
    int port = TestPorts.free();
    String arguments = "--port %d --bind 127.0.0.1 --repl-diskless-sync-delay 0".formatted(port);
    // PINGs would change the replication offset.
    arguments += " --repl-ping-replica-period 3600 --repl-timeout 7200";
    arguments += " --enable-debug-command yes";
    if (isCluster) {
      arguments += " --cluster-enabled yes --cluster-port " + TestPorts.free();
    }
    started.add(
        RealRedis.startProgram(
            program, Files.createTempDirectory(directory, "real"), port, arguments.split(" ")));
    return port;
  }

  static void run(int port, String... commands) {
    for (String command : commands) {
      assertThat(direct(port, command))
          .as(command)
          .doesNotContainPattern("^(ERR|MOVED|CLUSTERDOWN)");
    }
  }
}
