package io.hydrion.formats;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.engine.Modules;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.service.TableValue;
import io.hydrion.store.object.ObjectType;
import io.hydrion.util.io.FormatVersion;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The bytes of a module's value change only with the version of its type. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class WrittenValuesTest {
  /** For each type, the commands that make the keys {@code a} and {@code b}. */
  private static final Map<String, String> COMMANDS =
      Map.ofEntries(
          entry(
              "ReJSON-RL",
              """
              JSON.SET a $ '{"s":"t","n":1,"x":1.5,"l":[true,null,{}]}'
              JSON.SET b $ 1e30
              """),
          entry(
              "trietype0",
              """
              FT.SUGADD a river 2 PAYLOAD water
              FT.SUGADD a rival 1
              FT.SUGADD b stone 1.5
              """),
          entry(
              "TSDB-TYPE",
              """
              TS.CREATE a RETENTION 100000 DUPLICATE_POLICY LAST LABELS room attic
              TS.CREATE b ENCODING UNCOMPRESSED CHUNK_SIZE 64
              TS.CREATERULE a b AGGREGATION avg 10
              TS.MADD a 1 1.5 a 5 2 a 12 -3 a 1000 1e10
              """),
          entry(
              "CMSk-TYPE",
              """
              CMS.INITBYDIM a 8 2
              CMS.INCRBY a x 5 y 2
              CMS.INITBYPROB b 0.5 0.5
              """),
          entry(
              "MBbloom--",
              """
              BF.INSERT a CAPACITY 2 ERROR 0.01 ITEMS v w x y z
              BF.INSERT b CAPACITY 4 NONSCALING ITEMS x
              """),
          entry(
              "MBbloomCF",
              """
              CF.INSERT a CAPACITY 16 ITEMS x y z
              CF.DEL a z
              CF.RESERVE b 8 BUCKETSIZE 4 EXPANSION 2
              """),
          entry(
              "TDIS-TYPE",
              """
              TDIGEST.CREATE a COMPRESSION 20
              TDIGEST.ADD a 1 2.5 7
              TDIGEST.CREATE b
              """),
          entry(
              "TopK-TYPE",
              """
              TOPK.RESERVE a 2 8 3 0.9
              TOPK.INCRBY a x 9 y 5
              TOPK.RESERVE b 1
              """),
          entry(
              "vectorset",
              """
              VADD a VALUES 2 1 0 x SETATTR '{"year":1979}'
              VADD a VALUES 2 0 1 y
              VADD b VALUES 2 3 4 x NOQUANT
              """),
          entry(
              "hyd-table",
              """
              TABLE.CREATE a SCHEMA 7 b BOOL i I32 NULL l I64 f F32 d F64 m DECIMAL(10,2) t TEXT DICT
              TABLE.INSERT a NULL - ROWS 2 true - 9007199254740993 1.5 0.1 12.34 x false 7 0 0 0 0 x
              TABLE.INDEX a t
              TABLE.CREATE b SCHEMA 7 d DATE s TIMESTAMP z TIMESTAMPTZ t TEXT y BYTES n NUMERIC k I16 TRIM t DEFAULT t x PRIMARY p 1 k UNIQUE u 2 t d
              TABLE.INSERT b ROWS 1 2026-01-05 "2026-01-05 10:00:00" "2026-01-05 10:00:00+02" text bytes -12.50 7
              """));

  private Hydrion server;

  @BeforeAll
  void start(@TempDir Path directory) {
    server = KeptSamples.start(directory);
  }

  @AfterAll
  void stop() {
    server.close();
  }

  static List<ObjectType> types() {
    return Modules.ALL.stream().flatMap(module -> module.types().stream()).toList();
  }

  @ParameterizedTest
  @MethodSource("types")
  void value_hasTheBytesOfItsVersion(ObjectType type) throws IOException {
    assertThat(COMMANDS).as("each type needs a sample").containsKey(type.moduleName());
    Object name = KeptSamples.run(server, "DEL a b\n" + COMMANDS.get(type.moduleName()) + "TYPE a");
    assertThat(name).isEqualTo(type.name());
    FormatVersion format =
        type.equals(TableValue.TYPE) // has its version in its bytes
            ? TableLog.FORMAT
            : new FormatVersion(type.moduleName(), type.version());
    KeptSamples.check(format, KeptSamples.values(server, "a", "b"));
  }
}
