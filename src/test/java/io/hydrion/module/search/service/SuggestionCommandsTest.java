package io.hydrion.module.search.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.ServerModule;
import io.hydrion.module.search.suggest.SuggestionDictionary;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.testing.CommandTest;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SuggestionCommandsTest {
  private static final class Suggestions implements ServerModule {
    @Override
    public String name() {
      return "search";
    }

    @Override
    public List<ObjectType> types() {
      return List.of(SuggestionDictionary.TYPE);
    }

    @Override
    public void load(ModuleContext context) {
      context.addCommands(SuggestionCommands.TABLE);
    }
  }

  @TempDir Path directory;

  private Hydrion start() {
    Config.Builder config = Config.builder().port(0).bind("127.0.0.1").dir(directory);
    return TestServers.start(
        config.set("appendonly", "yes").build(), List.of(new Suggestions()), null);
  }

  /** Runs lines of the form {@code command => expected reply}. */
  private static void check(Hydrion server, String transcript) {
    for (String line : transcript.lines().toList()) {
      String[] sides = line.split(" => ");
      Object reply = CommandTest.run(server.client(), sides[0].split(" "));
      assertThat(String.valueOf(reply)).as(sides[0]).isEqualTo(sides[1]);
    }
  }

  @Test
  void commands_replyAsRedisDoes_andSurviveARestart() {
    try (Hydrion server = start()) {
      check(
          server,
          """
          FT.SUGGET k a => []
          FT.SUGDEL k a => 0
          FT.SUGADD k hello 1 PAYLOAD p => 1
          FT.SUGADD k hello 9 INCR => 1
          FT.SUGADD k Hellish 4 => 2
          FT.SUGADD k yellow 50 => 3
          FT.SUGADD k yellow 1 => 3
          FT.SUGGET k HELL WITHSCORES WITHPAYLOADS => [hello, 7.071067810058594, p, Hellish, 2, null]
          FT.SUGGET k hello WITHSCORES => [hello, 2147483648]
          FT.SUGGET k hell FUZZY => [hello, Hellish, yellow]
          FT.SUGGET k hell FUZZY MAX 1 => [hello]
          TYPE k => trietype0
          COPY k copy => 1
          FT.SUGDEL k hellish => 0
          FT.SUGDEL k Hellish => 1
          FT.SUGADD one a inf => 1
          FT.SUGADD one a -inf INCR => -ERR invalid score
          FT.SUGDEL one a => 1
          FT.SUGADD one a x => -ERR invalid score
          FT.SUGADD one a 1 PAYLOAD => -Invalid payload: Expected an argument, but none provided
          FT.SUGADD one a 1 MORE => -Unknown argument `MORE`
          FT.SUGGET k a FUZZ => -Unrecognized argument: FUZZ
          FT.SUGGET k a MAX 0 => -MAX: Value is outside acceptable bounds
          SET s 1 => OK
          FT.SUGLEN s => -WRONGTYPE Operation against a key holding the wrong kind of value
          """);
      check(server, "FT.SUGGET k " + "a".repeat(100) + " => -Invalid query");
      check(server, "FT.SUGADD k " + "a".repeat(5000) + " 1 => -ERR suggestion is too long");
    }
    try (Hydrion server = start()) {
      check(
          server,
          """
          EXISTS one => 0
          FT.SUGLEN k => 2
          FT.SUGGET copy hell WITHSCORES WITHPAYLOADS => [hello, 7.071067810058594, p, Hellish, 2, null]
          """);
    }
  }

  private static ObjectValue load(int version, long bytesMax, Object... items) throws IOException {
    return SuggestionDictionary.TYPE
        .loader()
        .load(ListedItems.of("trietype0", version, items), bytesMax);
  }

  private static List<Object> saved(ObjectValue value) throws IOException {
    List<Object> items = new ArrayList<>();
    value.save(
        new ModuleOutput() {
          @Override
          public void unsigned(long number) {
            items.add((int) number);
          }

          @Override
          public void real(double number) {
            items.add(number);
          }

          @Override
          public void string(long length, Content content) throws IOException {
            ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            content.writeTo(bytes);
            items.add(Bytes.string(bytes.toByteArray()));
          }
        });
    return items;
  }

  @Test
  void everyEncoding_isRead_andTheCommonOneWritten() throws IOException {
    List<Object> items = List.of(2, "a\0", 1.5, "p\0", "b\0", 2.0, "\0");
    assertThat(saved(load(1, 1000, items))).isEqualTo(items);
    assertThat(saved(load(2, 1000, 2, "b\0", 2.0, "\0", 0, "a\0", 1.5, "p\0", 0))).isEqualTo(items);
    assertThat(saved(load(0, 1000, 1, "b\0", 2.0))).containsExactly(1, "b\0", 2.0, "\0");
    assertThatThrownBy(() -> load(1, 200, items)).isInstanceOf(NoMemoryException.class);
    assertThatThrownBy(() -> load(0, 1000, 1, "", 2.0)).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> load(0, 1000, 1, "a\0", Double.NaN)).isInstanceOf(IOException.class);
  }
}
