package io.hydrion.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import io.hydrion.testing.Program;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests the launcher script on systems without Java or Maven. The script's PATH contains only what
 * each test puts there.
 */
@Integration
class LauncherTest {
  @TempDir Path home;

  @BeforeEach
  void copyTheLauncher() throws Exception {
    String script =
        """
        mkdir "$HOME/bin" "$HOME/release" && cp hydrion pom.xml "$HOME" &&
        cp release/checkout.sh "$HOME/release" &&
        for name in bash grep readlink; do ln -s "$(command -v $name)" "$HOME/bin"; done
        """;
    assertThat(shell(script, 0)).isEmpty();
  }

  private String shell(String script, int status) throws Exception {
    ProcessBuilder builder = Program.shell(script).redirectErrorStream(true);
    builder.environment().put("HOME", home.toString());
    Process process = builder.start();
    String printed = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(printed).isEqualTo(status);
    return printed;
  }

  private String launch(String arguments, int status) throws Exception {
    return shell("PATH=~/bin HYDRION_JAVA_HOME=~/jdk ~/hydrion " + arguments, status);
  }

  private void program(String path, String output) throws IOException {
    Path file = home.resolve(path);
    Files.createDirectories(file.getParent());
    Files.writeString(file, "#!/bin/sh\necho '" + output + "'\n");
    assertThat(file.toFile().setExecutable(true)).isTrue();
  }

  private void jdk(String version) throws IOException {
    program("jdk/bin/java", "");
    program("jdk/bin/javac", "");
    Files.writeString(home.resolve("jdk/release"), "JAVA_VERSION=\"" + version + "\"\n");
  }

  @ParameterizedTest
  @CsvSource({
    "apt-get, Version: 3.9.9, apt-get install openjdk-25-jdk-headless maven",
    "apt-get, Version: 3.6.3, sdk install java && sdk install maven",
    "apt-get, '', sdk install java && sdk install maven",
    "dnf, '', dnf install java-25-openjdk-devel maven",
    "brew, '', brew install openjdk maven",
    "unknown, '', sdk install java && sdk install maven"
  })
  void bothMissing_areNamedTogether_withOneCommand(String installer, String offered, String command)
      throws Exception {
    program("bin/" + installer, "");
    program("bin/apt-cache", offered);

    assertThat(launch("server", 1))
        .contains("JDK 25 or newer not found", "Maven 3.8 or newer not found")
        .endsWith(command + "\n");
  }

  @Test
  void oldJdk_isReportedToMavenToo() throws Exception {
    jdk("21.0.4");
    program("bin/mvn", "Apache Maven 3.9.9");
    program("bin/brew", "");

    assertThat(launch("java-home --for-maven", 1)).endsWith("brew install openjdk\n");
  }

  @Test
  void newerJdk_isAccepted_butNotAnOldMaven() throws Exception {
    jdk("27");
    program("bin/mvn", "Apache Maven 3.6.3");

    assertThat(launch("java-home", 0)).isEqualTo(home.resolve("jdk") + "\n");
    assertThat(launch("server", 1)).doesNotContain("JDK").endsWith("sdk install maven\n");
  }

  @Test
  void archiveWithoutASuitableJava_saysWhatToDo() throws Exception {
    Files.delete(home.resolve("pom.xml"));

    assertThat(shell("HYDRION_JAVA_HOME= ~/hydrion server", 1))
        .contains("not found in " + home.toRealPath().resolve("runtime"))
        .hasLineCount(1);
    jdk("17.0.2");
    assertThat(launch("server", 1)).contains("Java 25 or newer not found", "HYDRION_JAVA_HOME");
  }

  /** Makes the launcher that of an archive, whose Java is a shell script. */
  private void archive(String java) throws IOException {
    Files.delete(home.resolve("pom.xml"));
    program("runtime/bin/java", "");
    Files.writeString(home.resolve("runtime/bin/java"), "#!/bin/bash\n" + java);
  }

  @Test
  void failedStartUpCache_isTriedAgainLater() throws Exception {
    archive("[[ $* != *AOTCacheOutput* ]]");
    String launcher = "HYDRION_JAVA_HOME= ~/hydrion ";

    assertThat(shell(launcher + "server", 0)).contains("no start-up cache");
    assertThat(shell(launcher + "server", 0)).doesNotContain("preparing");
    assertThat(shell(launcher + "build", 0)).contains("preparing");
    assertThat(shell("touch -t 200001010000 ~/*.failed; " + launcher + "server", 0))
        .contains("preparing");
  }

  @Test
  void startUpCache_isThatOfANode_whereverTheClusterIsConfigured() throws Exception {
    archive(
        """
        for each; do
          case $each in
            -XX:AOTCacheOutput=*) echo cache >"${each#*=}" ;;
            -XX:AOTCache=*) each=${each##*/} && echo "${each%-*}" ;;
            /dev/*) cat "$each" ;;
          esac
        done
        """);
    String script =
        """
        cd && unset HYDRION_JAVA_HOME && touch -t 200001010000 hydrion.jar
        start() { ./hydrion server "$@" 2>/dev/null; }
        printf 'port 1\\r\\nCluster-Enabled "yes"\\r\\n' >node.conf
        printf 'include %s\\n' ~/outer.conf ~/'no*.conf' >outer.conf
        printf '# cluster-enabled yes\\ncluster-file ""\\ncluster-file-node a\\n' >single.conf
        printf 'cluster:\\n  cluster-shards: 1\\n' >node.yaml
        echo '{"port": 1, "cluster-enabled": true}' >node.json
        for file in node.conf outer.conf node.yaml node.json; do start $file; done
        start --dev node.conf
        HYDRION_CLUSTER_SHARDS=1 start
        start --cluster-file nodes.json
        echo
        start single.conf --port 1
        start node.conf --cluster-enabled no
        HYDRION_CLUSTER_ENABLED=no start node.conf
        echo unread | start /dev/stdin
        """;

    assertThat(shell(script, 0))
        .isEqualTo("node\n".repeat(7) + "\n" + "server\n".repeat(4) + "unread\n");
  }

  @Test
  void help_listsBuildOnlyInACheckout() throws Exception {
    archive("exec '" + System.getProperty("java.home") + "/bin/java' \"$@\"");
    Files.writeString(home.resolve("runtime/release"), "JAVA_VERSION=\"25\"\n");
    Files.writeString(home.resolve("classpath"), System.getProperty("java.class.path"));
    String launcher =
        "HYDRION_JAVA_HOME=~/runtime HYDRION_CLASSPATH=\"$(cat ~/classpath)\" ~/hydrion ";

    assertThat(shell(launcher + "--help", 0)).contains("  backup ").doesNotContain("  build ");
    shell("cd && mkdir -p src/main target/lib && touch pom.xml && touch target/hydrion.jar", 0);
    assertThat(shell(launcher + "--help", 0)).contains("  backup ", "  build ");
    assertThat(shell(launcher + "build --help", 0)).startsWith("Usage: hydrion build");
  }

  @Test
  void toolsOutput_hasNoWarningOfTheJvm_andNeedsNoInstalledLocale() throws Exception {
    archive("exec '" + System.getProperty("java.home") + "/bin/java' \"$@\"");
    Files.writeString(home.resolve("classpath"), System.getProperty("java.class.path"));
    String script =
        """
        unset LC_ALL LC_CTYPE HYDRION_JAVA_HOME
        export HYDRION_CLASSPATH="$(cat ~/classpath)" HYDRION_JAVA_OPTS='-Xmx64m -Xmn64m'
        LANG=xx_XX.UTF-8 ~/hydrion "$(printf 'Zo\\303\\253')" 2>~/errors
        """;

    assertThat(shell(script, 1)).contains("Zoë").doesNotContain("[warning]");
    assertThat(home.resolve("errors")).content().contains("[warning]");
  }
}
