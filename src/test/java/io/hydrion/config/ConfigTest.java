package io.hydrion.config;

import static io.hydrion.config.Directives.ALWAYS_SHOW_LOGO;
import static io.hydrion.config.Directives.BIND;
import static io.hydrion.config.Directives.CLIENT_OUTPUT_BUFFER_LIMIT;
import static io.hydrion.config.Directives.DIR;
import static io.hydrion.config.Directives.ENABLE_DEBUG_COMMAND;
import static io.hydrion.config.Directives.HZ;
import static io.hydrion.config.Directives.LFU_LOG_FACTOR;
import static io.hydrion.config.Directives.LOGLEVEL;
import static io.hydrion.config.Directives.MAXMEMORY;
import static io.hydrion.config.Directives.MAXMEMORY_POLICY;
import static io.hydrion.config.Directives.PORT;
import static io.hydrion.config.Directives.PROTECTED_MODE;
import static io.hydrion.config.Directives.REQUIREPASS;
import static io.hydrion.config.Directives.SAVE;
import static io.hydrion.config.Directives.TIMEOUT;
import static io.hydrion.config.Directives.TRANSPORT;
import static io.hydrion.config.Directives.UNIXSOCKETPERM;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.hydrion.config.value.LogLevel;
import io.hydrion.config.value.MaxmemoryPolicy;
import io.hydrion.config.value.OutputBufferLimits;
import io.hydrion.config.value.SavePoint;
import io.hydrion.config.value.Transport;
import io.hydrion.util.text.ConfigText;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ConfigTest {
  @TempDir Path directory;

  private Config load(String content, String... args) throws Exception {
    return builder("test.conf", content, args).build();
  }

  private Config.Builder builder(String name, String content, String... args) throws Exception {
    Path file = Files.writeString(directory.resolve(name), content);
    return Config.builder().baseDirectory(directory).file(file).arguments(Arrays.asList(args));
  }

  private ConfigException fault(Config.Builder builder) {
    ConfigException e = catchThrowableOfType(ConfigException.class, builder::build);
    assertThat(e).isNotNull();
    return e;
  }

  @Test
  void defaults_areThoseOfRedis() {
    Config config = Config.defaults();
    assertThat(new Settings(config).get(PORT)).isEqualTo(6379);
    assertThat(new Settings(config).get(BIND)).containsExactly("*", "-::*");
    assertThat(new Settings(config).get(MAXMEMORY_POLICY)).isEqualTo(MaxmemoryPolicy.NOEVICTION);
    assertThat(new Settings(config).get(LOGLEVEL)).isEqualTo(LogLevel.NOTICE);
    assertThat(new Settings(config).get(TRANSPORT)).isEqualTo(Transport.AUTO);
    assertThat(new Settings(config).getOrNull(REQUIREPASS)).isNull();
    assertThat(new Settings(config).get(SAVE))
        .containsExactly(
            new SavePoint(3600, 1), new SavePoint(300, 100), new SavePoint(60, 10_000));
    assertThat(new Settings(config).get(CLIENT_OUTPUT_BUFFER_LIMIT))
        .isEqualTo(OutputBufferLimits.DEFAULT);
    assertThat(new Settings(config).get(DIR)).isAbsolute();
    assertThat(config.warnings()).isEmpty();
    assertThat(config.file()).isNull();
    assertThat(new Settings(config).get(ENABLE_DEBUG_COMMAND).allows(true)).isFalse();
  }

  @Test
  void builder_addsUpSaveLines_butSetReplacesThem() {
    Config.Builder builder =
        Config.builder().set("save", "7 7").line("save 900 1").line("save 60 5");
    assertThat(new Settings(builder.build()).text(SAVE)).isEqualTo("900 1 60 5");
    assertThat(new Settings(builder.line("save \"\"").build()).get(SAVE)).isEmpty();
    builder.line("save 8 8").set("save", "1 2");
    assertThat(new Settings(builder.build()).text(SAVE)).isEqualTo("1 2");
  }

  @Test
  void builder_setsAndChecks() {
    Config config =
        Config.builder().port(0).set("maxmemory", "100mb").bind("127.0.0.1").maxmemory(5).build();
    assertThat(new Settings(config).get(PORT)).isZero();
    assertThat(new Settings(config).isEphemeral(PORT)).isTrue();
    assertThat(new Settings(config).get(MAXMEMORY)).isEqualTo(5);
    assertThat(new Settings(config).isExplicit(MAXMEMORY)).isTrue();
    assertThat(new Settings(config).isExplicit(TIMEOUT)).isFalse();
    assertThat(new Settings(Config.builder().set("port", "0").build()).isEphemeral(PORT)).isFalse();
    assertThatThrownBy(() -> Config.builder().set("maxmemory", "x").build())
        .isInstanceOf(ConfigException.class)
        .hasMessage("argument must be a memory value");
    assertThat(fault(Config.builder().set("timeout")).report("Hydrion 1"))
        .isEqualTo(
            "\n*** FATAL CONFIG FILE ERROR (Hydrion 1) ***\n"
                + "Reading the builder\n>>> 'timeout'\nwrong number of arguments\n");
  }

  @Test
  void file_error_namesFileLineAndDirective() throws Exception {
    Config.Builder builder = builder("test.conf", "port 1\n\n# x\n  Timeout  abc \n");
    ConfigException e = fault(builder);
    assertThat(e.directive()).isEqualTo("Timeout");
    assertThat(e.report("Hydrion 0.1.0"))
        .isEqualTo(
            "\n*** FATAL CONFIG FILE ERROR (Hydrion 0.1.0) ***\n"
                + "Reading the configuration file, at line 4 of "
                + directory.resolve("test.conf")
                + "\n>>> 'Timeout  abc'\nargument couldn't be parsed into an integer\n");
  }

  @Test
  void file_missing_saysSo() {
    assertThat(fault(Config.builder().file(directory.resolve("none.conf"))))
        .hasMessage(
            "Fatal error, can't open config file '"
                + directory.resolve("none.conf")
                + "': No such file or directory");
  }

  @Test
  void file_bytesThatAreNotUtf8_arePreserved() throws Exception {
    Path file = directory.resolve("bytes.conf");
    Files.write(file, "requirepass \"\\xff\\xc3\\xa4".getBytes(StandardCharsets.ISO_8859_1));
    Files.write(file, new byte[] {(byte) 0xfe, '"', '\n'}, java.nio.file.StandardOpenOption.APPEND);
    Config config = Config.builder().file(file).build();
    assertThat(ConfigText.encode(new Settings(config).get(REQUIREPASS)))
        .containsExactly(0xff, 0xc3, 0xa4, 0xfe);
    assertThat(new Settings(config).getOrNull(REQUIREPASS)).contains("ä");
  }

  @Test
  void include_readsInPlaceAndGlobsInOrder() throws Exception {
    Files.createDirectories(directory.resolve("d"));
    Files.writeString(directory.resolve("d/1.conf"), "timeout 1\nmaxmemory 1");
    Files.writeString(directory.resolve("d/2.conf"), "timeout 2\n");
    Files.writeString(directory.resolve("d/3.yaml"), "hz: 33\n");
    Config config =
        load("maxmemory 5\ninclude d/*.conf\ninclude d/3.yaml\ninclude none*\nmaxmemory 7\n");
    assertThat(new Settings(config).get(TIMEOUT)).isEqualTo(2);
    assertThat(new Settings(config).get(MAXMEMORY)).isEqualTo(7);
    assertThat(new Settings(config).get(HZ)).isEqualTo(33);
  }

  @Test
  void include_missingOrEndless_isAnError() throws Exception {
    assertThat(fault(builder("test.conf", "include none.conf\n")).report("x"))
        .contains("at line 1", ">>> 'include none.conf'", "No such file or directory");
    assertThat(fault(builder("test.conf", "include test.conf\n"))).hasMessageContaining("nested");
  }

  @Test
  void precedence_fileThenStdinThenEnvironmentThenFlags() throws Exception {
    InputStream stdin =
        new ByteArrayInputStream(
            "timeout 2\nhz 2\nlfu-log-factor 2\n".getBytes(StandardCharsets.UTF_8));
    Config config =
        builder(
                "test.conf",
                "timeout 1\nhz 1\nlfu-log-factor 1\nmaxmemory 1\n",
                "--timeout",
                "4",
                "-")
            .stdin(stdin)
            .environment(Map.of("HYDRION_TIMEOUT", "3", "HYDRION_HZ", "3"))
            .build();
    assertThat(new Settings(config).get(TIMEOUT)).isEqualTo(4);
    assertThat(new Settings(config).get(HZ)).isEqualTo(3);
    assertThat(new Settings(config).get(LFU_LOG_FACTOR)).isEqualTo(2);
    assertThat(new Settings(config).get(MAXMEMORY)).isEqualTo(1);
  }

  @Test
  void load_fileAsFirstArgument_isReadRelativeToTheDirectory() throws Exception {
    Files.writeString(directory.resolve("x.conf"), "timeout 9\n");
    Config config = Config.builder().baseDirectory(directory).arguments(List.of("x.conf")).build();
    assertThat(new Settings(config).get(TIMEOUT)).isEqualTo(9);
    assertThat(config.file()).isEqualTo(directory.resolve("x.conf"));
  }

  @Test
  void environment_lists_statementsAndForeignVariables() {
    Config config =
        Config.builder()
            .environment(
                Map.of(
                    "HYDRION_BIND", "127.0.0.1 -::1",
                    "HYDRION_SAVE", "",
                    "HYDRION_CLIENT_OUTPUT_BUFFER_LIMIT", "normal 1 2 3 pubsub 4 5 6",
                    "HYDRION_RENAME_COMMAND", "CONFIG c2\nDEBUG \"\"",
                    "HYDRION_PORT", "tcp://10.0.0.1:6379",
                    "HYDRION_SERVICE_HOST", "10.0.0.1",
                    "HYDRION_PORT_6379_TCP_ADDR", "10.0.0.1",
                    "HYDRION_JAVA_OPTS", "-Xmx1g",
                    "HYDRION_NOSUCH", "1",
                    "OTHER", "x"))
            .build();
    assertThat(new Settings(config).get(BIND)).containsExactly("127.0.0.1", "-::1");
    assertThat(new Settings(config).get(SAVE)).isEmpty();
    assertThat(new Settings(config).text(CLIENT_OUTPUT_BUFFER_LIMIT))
        .isEqualTo("normal 1 2 3 slave 268435456 67108864 60 pubsub 4 5 6");
    assertThat(new Settings(config).renamedCommands())
        .extracting(RenameCommand::from, RenameCommand::to)
        .containsExactly(
            org.assertj.core.groups.Tuple.tuple("CONFIG", "c2"),
            org.assertj.core.groups.Tuple.tuple("DEBUG", ""));
    assertThat(new Settings(config).get(PORT)).isEqualTo(6379);
    assertThat(config.warnings()).hasSize(2).allMatch(w -> w.contains("is ignored"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"CLUSTER", "CLUSTER_PROXY", "TLS", "HTTP", "SENTINEL", "HEADLESS"})
  void environment_linksOfAnyService_areIgnored(String service) {
    String prefix = "HYDRION_" + service;
    Map<String, String> links =
        Map.of(
            prefix + "_PORT", "tcp://10.0.0.1:6379",
            prefix + "_PORT_6379_TCP", "tcp://10.0.0.1:6379",
            prefix + "_PORT_6379_TCP_PORT", "6379",
            prefix + "_SERVICE_HOST", "10.0.0.1",
            prefix + "_SERVICE_PORT_RESP", "6379");

    Config config = Config.builder().environment(links).build();

    assertThat(new Settings(config).get(List.of("*port")))
        .isEqualTo(new Settings(Config.builder().build()).get(List.of("*port")));
    assertThat(config.warnings()).allMatch(warning -> warning.contains("a service's address"));
  }

  @Test
  void environment_error_namesTheVariableButNoSecret() {
    assertThat(
            fault(Config.builder().environment(Map.of("HYDRION_TIMEOUT", "x"))).report("Hydrion 1"))
        .contains("Reading the environment\n>>> 'HYDRION_TIMEOUT=x'\n");
  }

  @Test
  void yaml_andJson_sayTheSame() throws Exception {
    String yaml =
        """
        # comment
        port: 7001
        bind: [127.0.0.1, "-::1"]
        MaxMemory: 100mb
        unixsocketperm: 0770
        protected-mode: false
        always-show-logo: yes
        save: [900 1, 300 10]
        client-output-buffer-limit:
          normal: 1 2 3
          replica: [256mb, 64mb, 60]
        rename-command:
          FLUSHALL: ""
          CONFIG: admin
        requirepass: 0123
        notify-keyspace-events:
        """;
    String json =
        """
        {"port": 7001, "bind": "127.0.0.1 -::1", "maxmemory": 104857600,
         "unixsocketperm": "770", "protected-mode": "no", "always-show-logo": true,
         "save": [[900, 1], [300, 10]], "client-output-buffer-limit": ["normal 1 2 3"],
         "rename-command": [["FLUSHALL", ""], "CONFIG admin"], "requirepass": "0123"}
        """;
    Config first = builder("a.yaml", yaml).build();
    Config second = builder("a.JSON", json).build();
    for (Directive<?> directive : Directive.all()) {
      assertThat(new Settings(first).value(directive))
          .as(directive.name())
          .isEqualTo(new Settings(second).value(directive));
    }
    assertThat(new Settings(first).get(UNIXSOCKETPERM)).isEqualTo(0770);
    assertThat(new Settings(first).get(PROTECTED_MODE)).isFalse();
    assertThat(new Settings(first).get(ALWAYS_SHOW_LOGO)).isTrue();
    assertThat(new Settings(first).getOrNull(REQUIREPASS)).isEqualTo("0123");
    assertThat(new Settings(first).get(SAVE))
        .containsExactly(new SavePoint(900, 1), new SavePoint(300, 10));
    for (Config config : List.of(first, second)) {
      assertThat(new Settings(config).renamedCommands())
          .extracting(RenameCommand::from, RenameCommand::to)
          .containsExactly(
              org.assertj.core.groups.Tuple.tuple("FLUSHALL", ""),
              org.assertj.core.groups.Tuple.tuple("CONFIG", "admin"));
    }
  }

  @Test
  void yaml_sections_groupDirectives() throws Exception {
    String yaml =
        """
        server:
          port: 7001
          bind: [127.0.0.1]
        storage: {maxmemory: 1gb}
        persistence: {appendfsync: always}
        cluster: {}
        logging:
          loglevel: debug
        databases: 3
        """;
    Settings settings = new Settings(builder("a.yaml", yaml).build());
    assertThat(Stream.of("port", "appendfsync", "loglevel", "databases").map(settings::text))
        .containsExactly("7001", "always", "debug", "3");
    assertThatThrownBy(builder("b.yaml", "server: 1")::build).hasMessageContaining("a section is");
  }

  @Test
  void yaml_aliasesAndCustomTags_areRefused() throws Exception {
    for (String yaml :
        List.of(
            "masterauth: &password secret\nrequirepass: *password",
            "masterauth: &rule '>secret'\nuser: {alice: [*rule]}",
            "requirepass: !env PASSWORD")) {
      assertThat(fault(builder("a.yaml", yaml))).hasMessageContaining("aliases and custom tags");
    }
    Config config = builder("a.yaml", "requirepass: &unused !!str 12").build();
    assertThat(new Settings(config).get(REQUIREPASS)).isEqualTo("12");
  }

  @Test
  void yaml_textThatLooksLikeABoolean_isTakenLiterally() throws Exception {
    for (String word : List.of("True", "off", "NO")) {
      Config config = builder("a.yaml", "requirepass: " + word).build();
      assertThat(new Settings(config).get(REQUIREPASS)).isEqualTo(word);
    }
  }

  @Test
  void yaml_rulesOnAndOff_areTakenLiterally() throws Exception {
    Config config = builder("a.yaml", "user: {alice: [on, '~*'], default: off}").build();
    assertThat(new Settings(config).userStatements())
        .extracting(UserStatement::rules)
        .containsExactly(List.of("on", "~*"), List.of("off"));
  }

  @Test
  void emptyVariable_doesNotRemoveTheAclFile() throws Exception {
    Config config =
        builder("a.conf", "aclfile users.acl").environment(Map.of("HYDRION_ACLFILE", "")).build();
    assertThat(new Settings(config).get(Directives.ACLFILE)).isEqualTo("users.acl");
  }

  @Test
  void yaml_errors_nameFileAndLine() throws Exception {
    assertThat(fault(builder("a.yml", "port: 1\ntimeout: x\n")).report("x"))
        .contains("at line 2 of " + directory.resolve("a.yml"), ">>> 'timeout x'");
    assertThat(fault(builder("a.yml", "port: 1\nnosuch: 1\n")).report("x"))
        .contains("at line 2", "Bad directive");
    assertThat(fault(builder("a.yml", "port: 1\nport: 2\n"))).hasMessageContaining("Duplicate");
    assertThat(fault(builder("a.yml", "- port\n"))).hasMessageContaining("object");
    assertThat(fault(builder("a.yml", "port: [1, 2]\n"))).hasMessage("wrong number of arguments");
    assertThat(fault(builder("a.json", "{\"port\": "))).isNotNull();
    assertThat(fault(builder("a.json", "{} {}"))).isNotNull();
    assertThat(new Settings(builder("empty.yaml", "").build()).get(PORT)).isEqualTo(6379);
  }

  @Test
  void unsupported_isWarnedOfOnceAndOnlyWhenItAsksForMore() throws Exception {
    Config config =
        load(
            "daemonize yes\ndaemonize yes\nsave 900 1\nsave 300 1\nreplicaof no one\n"
                + "cluster-enabled no\nloadmodule a.so\nloadmodule b.so\nset-proc-title no\n"
                + "tls-port 0\nappendfsync always\n");
    assertThat(config.warnings())
        .hasSize(2)
        .anyMatch(w -> w.contains("'daemonize'") && w.contains("test.conf:2)"))
        .anyMatch(w -> w.contains("'loadmodule'"));
    assertThat(load("cluster-enabled no\nsave \"\"\n").warnings()).isEmpty();
  }

  @Test
  void legacyDirectives_areStillAccepted() throws Exception {
    assertThat(load("lua-replicate-commands yes\nlist-max-ziplist-value 64\n").warnings())
        .isEmpty();
    assertThat(fault(builder("test.conf", "lua-replicate-commands\n"))).isNotNull();
    assertThat(fault(builder("test.conf", "module.option 1\n"))).hasMessageContaining("Module");
  }

  @Test
  void dir_isResolvedWhereItStands() throws Exception {
    Files.createDirectories(directory.resolve("a/b"));
    Config config = load("dir a\ndir b\n");
    assertThat(new Settings(config).get(DIR)).isEqualTo(directory.toRealPath().resolve("a/b"));
    assertThat(new Settings(config).resolve("x.log"))
        .isEqualTo(new Settings(config).get(DIR).resolve("x.log"));
    assertThat(fault(builder("test.conf", "dir test.conf\n"))).hasMessage("Not a directory");
  }

  @Test
  void renameCommand_twiceTheSame_isAnError() throws Exception {
    Config.Builder builder = builder("test.conf", "rename-command get a\nrename-command GET b\n");
    assertThat(fault(builder)).hasMessage("No such command in rename-command");
    ConfigException e =
        new Settings(load("rename-command x y")).renamedCommands().getFirst().origin().error("m");
    assertThat(e.report("x")).contains("at line 1 of", ">>> 'rename-command x y'\nm\n");
  }
}
