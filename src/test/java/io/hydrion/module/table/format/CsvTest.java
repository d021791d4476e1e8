package io.hydrion.module.table.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.memory.Budget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.RandomTables;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.TableTest;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import io.hydrion.util.time.Clock;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CsvTest {
  private static final Schema SCHEMA =
      Schema.builder().nullable("a", Type.I32).nullable("b", Type.TEXT).build();

  private static List<List<Object>> read(String csv) {
    return TableTest.all(SCHEMA, to -> TestFiles.open(Bytes.utf8(csv)).read(SCHEMA, to));
  }

  private static List<Object> row(Object... values) {
    List<Object> row = new ArrayList<>();
    for (Object value : values) {
      row.add(value);
    }
    return row;
  }

  @Test
  void read_takesQuotesAndLineEndsOfAllKinds() {
    assertThat(read("b,a\r\n\"x \"\"y\"\", \r\nz\",1\r\n,2\n\"\",\nlast,3"))
        .containsExactly(row(1L, "x \"y\", \r\nz"), row(2L, null), row(null, ""), row(3L, "last"));
    assertThat(read("a\n1\n\n")).containsExactly(row(1L, null), row(null, null));
  }

  @Test
  void read_tellsTheLineOfAnError() {
    assertThatThrownBy(() -> read("a,b\n1,x\nz,y\n"))
        .hasMessage("line 3, column 1 (a): 'z' is not a valid I32");
    assertThatThrownBy(() -> read("a,b\n1,2,3\n"))
        .hasMessage("line 2, column 3: the first line has 2 fields, and this one 3");
    assertThatThrownBy(() -> read("a,b\n1,\"2\n")).hasMessageContaining("not closed");
    assertThatThrownBy(() -> read("a,c\n")).hasMessage("there is no column 'c'");
  }

  @Test
  void ofSeveralErrors_thatOfTheFirstLineIsTold() {
    Schema numbers = Schema.builder().column("a", Type.I32).column("b", Type.I32).build();
    for (int good : new int[] {0, 1, CsvScanner.BATCH_RECORDS_MAX - 1}) {
      byte[] text = Bytes.of("a,b\n" + "1,2\n".repeat(good) + "3,x\ny,4\n");
      assertThatThrownBy(() -> TestFiles.open(text).read(numbers, any -> {}))
          .hasMessageStartingWith("line %s, column 2 (b): 'x'", good + 2);
    }
  }

  @Test
  void fieldsThatARowLeavesOut_areNullOnlyWithPad() throws IOException {
    for (String delimiter : List.of(",", ";", "\t")) {
      byte[] text = Bytes.of("a,b,c\n1,x\n2,y,3\n4".replace(",", delimiter));
      assertThatThrownBy(() -> TestFiles.csv(TestFiles.open(text)))
          .hasMessageStartingWith("line 2 has only 2 of 3 fields");
      TableFile file = padded(text, null);
      assertThat(file.schema().column("c").type()).isEqualTo(Type.I64);
      assertThat(TestFiles.csv(file)).isEqualTo("a,b,c\n1,x,\n2,y,3\n4,,\n");
    }
    assertThat(TestFiles.csv(padded(Bytes.of("1,x\n2,y,3\n"), false)))
        .endsWith("column3\n1,x,\n2,y,3\n");
    Schema required = Schema.builder().column("a", Type.I32).column("b", Type.I32).build();
    assertThatThrownBy(() -> padded(Bytes.of("a,b\n1,2\n3\n"), null).read(required, any -> {}))
        .hasMessage("line 3, column 2 (b): the column can't be NULL");
  }

  private static TableFile padded(byte[] text, @Nullable Boolean hasHeader) {
    return TestFiles.open(text, hasHeader, CsvOptions.Flag.PAD);
  }

  @Test
  void errors_countTheLinesInQuotes() {
    assertThatThrownBy(() -> read("b,a\n\"x\ny\",1\n\n\"x\ny\",z\n"))
        .hasMessage("line 6, column 2 (a): 'z' is not a valid I32");
    assertThatThrownBy(() -> read("a,b\n1,\"x\"y\n"))
        .hasMessage("line 2, column 2: there is text after a closing quote");
  }

  @Test
  void read_findsRecordsWhereverAWindowEnds() {
    String tail = "\"\r\n2,\"\"\"\n\"\"\"\r\n3,\r\n";
    for (int shift = 0; shift <= tail.length(); shift++) {
      String head = "a,b\r\n1,\"";
      String padding = "x".repeat(CsvScanner.WINDOW - head.length() - shift);
      assertThat(read(head + padding + tail))
          .isEqualTo(List.of(row(1L, padding), row(2L, "\"\n\""), row(3L, null)));
    }
    String longer = "\n".repeat(3 * CsvScanner.WINDOW);
    assertThat(read("a,b\n1,\"" + longer + "\"")).isEqualTo(List.of(row(1L, longer)));
  }

  /**
   * Each test case gives a CSV column's values, the type that should be inferred, and how the
   * values are written back.
   */
  @ParameterizedTest
  @CsvSource(
      delimiter = '>',
      textBlock =
          """
          1_ -2_NA_                              > I64           > 1_-2__
          9223372036854775807                    > I64           >
          9223372036854775808                    > NUMERIC       >
          1_00501                                > TEXT          >
          +4930123456                            > TEXT          >
          1_.5_+2.5e3_nan                        > F64           > 1.0_0.5_2500.0_NaN
          0.30000000000000004                    > F64           >
          1.000000000000000056e-01               > F64           > 0.1
          9007199254740993.0_0.5                 > DECIMAL(18,1) >
          0.1234567890123456789                  > NUMERIC       >
          123456789012345678_0.5                 > NUMERIC       >
          1e999                                  > TEXT          >
          1e-999                                 > TEXT          >
          Nan_Inf                                > TEXT          >
          DE_NA_None                             > TEXT          >
          1_NA_-                                 > TEXT          >
          TRUE_false_NULL                        > BOOL          > true_false_
          2024-02-29_\\N                         > DATE          > 2024-02-29_
          2023-02-29                             > TEXT          >
          01/02/2024_03/04/2024                  > TEXT          >
          01/02/2024_13/04/2024                  > DATE          > 2024-02-01_2024-04-13
          01/02/2024_4/13/2024                   > DATE          > 2024-01-02_2024-04-13
          13/02/2024_02/13/2024                  > TEXT          >
          13/02/24                               > TEXT          >
          Jan 1 2000_march 15 2001               > DATE          > 2000-01-01_2001-03-15
          2015/01/02_2015/01/02 3:04             > TIMESTAMP     > 2015-01-02 00:00:00_2015-01-02 03:04:00
          1/31/2024 12:05:01 AM_2/1/2024 1:00 pm > TIMESTAMP     > 2024-01-31 00:05:01_2024-02-01 13:00:00
          2024-01-01T00:00:00.120000000+01:30    > TIMESTAMPTZ   > 2023-12-31 22:30:00.12+00
          2024-01-01T00:00:00.123456789Z         > TEXT          >
          """)
  void inferredType_keepsEveryValue(String values, String type, @Nullable String written)
      throws IOException {
    TableFile file = TestFiles.open(Bytes.utf8("v\n" + values.replace('_', '\n') + "\n"));
    assertThat(file.schema().column("v").type()).hasToString(type);
    assertThat(TestFiles.csv(file))
        .isEqualTo("v\n" + (written == null ? values : written).replace('_', '\n') + "\n");
  }

  @Test
  void inferredType_followsTheLastRowToo() {
    TableFile file = TestFiles.open(Bytes.utf8("a,b\n" + "1,1\n".repeat(100_000) + "1.5,x\n"));
    assertThat(file.schema().columns())
        .extracting(Column::type)
        .containsExactly(Type.F64, Type.TEXT);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '>',
      textBlock =
          """
          a;b_1,5;2,5        > a,b_1.5,2.5
          a|b_1|x            > a,b_1,x
          a\tb, c_1\tx, y    > a,"b, c"_1,"x, y"
          "a;b",c_"x;y",2    > "a;b",c_"x;y",2
          1,x_2,y            > column1,column2_1,x_2,y
          007,x_2,y          > column1,column2_007,x_2,y
          NA,1_2,3           > column1,column2_,1_2,3
          x,y_z,w            > x,y_z,w
          c,2020,2021_x,1,2  > c,2020,2021_x,1,2
          c,1950,2010_x,1,2  > c,1950,2010_x,1,2
          c,1950_x,2010      > column1,column2_c,1950_x,2010
          2020,2021_1999,    > column1,column2_2020,2021_1999,
          ,a,A,2020_0,1,2,3  > column1,a,A-2,2020_0,1,2,3
          __a,b__1,2__       > a,b_1,2
          """)
  void delimiterAndHeader_areInferred(String text, String written) throws IOException {
    for (String lineEnd : List.of("\n", "\r\n", "\r")) {
      assertThat(TestFiles.csv(TestFiles.open(Bytes.utf8(text.replace("_", lineEnd)))))
          .isEqualTo(written.replace('_', '\n').replace('-', '_') + "\n");
    }
  }

  @Test
  void fastPath_readsDatesAsTheJdkDoes() {
    Random random = new Random(TestSeed.get());
    for (int i = 0; i < 5000; i++) {
      LocalDate date = LocalDate.ofEpochDay(random.nextLong(Type.DATE.min(), Type.DATE.max() + 1));
      byte[] text = Bytes.of(date + "T23:59:58");
      assertThat(PlainValues.day(text, 0, 10)).isEqualTo(date.toEpochDay());
      assertThat(PlainValues.micros(text, 0, text.length))
          .isEqualTo(date.atTime(23, 59, 58).toEpochSecond(ZoneOffset.UTC) * 1_000_000);
    }
  }

  @Test
  void fastPath_refusesWhatIsNoDate() {
    String texts =
        "2023-02-29 1900-02-29 2024-02-30 2024-04-31 2024-13-01 2024-00-10 2024-01-00 0000-01-01"
            + " 2024/01-01 2024-01,01 2024.01.01 20:4-01-01 2024-0/-01 2024-01-1x";
    for (String text : texts.split(" ")) {
      assertThat(PlainValues.day(Bytes.of(text), 0, 10)).as(text).isEqualTo(PlainValues.NONE);
    }
    assertThat(PlainValues.day(Bytes.of("2000-02-29"), 0, 10))
        .isEqualTo(LocalDate.of(2000, 2, 29).toEpochDay());
  }

  @Test
  void shortTextsThatDifferInOneByte_stayApart() {
    List<String> texts =
        new ArrayList<>(List.of("\0", "a", "a\0", "abcdefg", "abcdefgh", "abcdefgi"));
    IntStream.range(0, 2000).forEach(i -> texts.add("k" + i));
    List<List<Object>> rows = new ArrayList<>();
    StringBuilder csv = new StringBuilder("a,b\n");
    Random random = new Random(TestSeed.get());
    for (int i = 0; i < 6000; i++) {
      String text = texts.get(random.nextInt(i % 2 == 0 ? 6 : texts.size()));
      rows.add(row(1L, text));
      csv.append("1,").append(text).append('\n');
    }
    assertThat(read(csv.toString())).isEqualTo(rows);
  }

  @Test
  void fastPath_readsNumbersAsTheJdkDoes() {
    Random random = new Random(TestSeed.get());
    String characters = "0123456789".repeat(5) + "...-/:,\260";
    for (int i = 0; i < 20_000; i++) {
      StringBuilder all = new StringBuilder();
      random.ints(24, 0, characters.length()).forEach(at -> all.append(characters.charAt(at)));
      int start = random.nextInt(all.length());
      int end = random.nextInt(start, Math.min(all.length(), start + 15)) + 1;
      String text = all.substring(start, end);
      byte[] bytes = Bytes.of(all.toString());
      assertThat(PlainValues.integer(bytes, start, end))
          .as(text)
          .isEqualTo(text.matches("-?\\d+") ? Long.parseLong(text) : PlainValues.NONE);
      assertThat((Object) PlainValues.toDouble(bytes, start, end))
          .as(text)
          .isEqualTo(text.matches("-?\\d+\\.?\\d*") ? Double.parseDouble(text) : Double.NaN);
    }
  }

  /** A record is split in another way if it has a quote, or lies at the end of a window. */
  @Test
  void recordsOfAnyLength_areSplitAsWritten() {
    Random random = new Random(TestSeed.get());
    String characters = "xxxxxxxx-+\t\13\1 é\"";
    StringBuilder csv = new StringBuilder("a,b\n");
    List<List<Object>> rows = new ArrayList<>();
    for (long i = 0; i < 5000; i++) {
      StringBuilder text = new StringBuilder("-");
      random
          .ints(random.nextInt(150), 0, characters.length() - random.nextInt(2))
          .forEach(at -> text.append(characters.charAt(at)));
      csv.append(i)
          .append(',')
          .append(text)
          .append(List.of("\n", "\r\n", "\r").get(random.nextInt(3)));
      rows.add(row(i, Bytes.string(Bytes.utf8(text.toString()))));
    }
    assertThat(read(csv.toString())).isEqualTo(rows);
  }

  @Test
  @Integration
  void chunks_agreeOnTheirTypes_andReportTheFirstError() {
    String rows = "1;01/02/2024;1.200;NA\n".repeat(RowGroup.ROWS);
    byte[] text = Bytes.of("a;b;c;d\n" + rows + "2024-01-01;13/02/2024;2,5;-\n" + rows);
    Query query =
        new Query(task -> Thread.ofVirtual().start(task), 3, new Budget(), Clock.system());
    TableFile file = TestFiles.open(text, query);
    assertThat(file.schema().columns())
        .extracting(Column::type)
        .containsExactly(Type.TEXT, Type.DATE, Type.F64, Type.TEXT);
    assertThat(file.map(file.schema(), group -> group.vector(2).get(0)))
        .containsExactly(1200.0, 2.5, 1200.0);
    assertThat(file.notes()).anyMatch(note -> note.contains("'2024-01-01' in line 61442"));

    byte[] wrong = Bytes.of("a,b\n" + "1,x\n".repeat(RowGroup.ROWS - 1) + "y,x\n".repeat(2));
    assertThatThrownBy(() -> TestFiles.open(wrong, query).map(SCHEMA, Rows::size))
        .hasMessageStartingWith("line 61441,");
  }

  @Test
  void threadsThatLackMemory_leaveTheWorkToOne() {
    byte[] text = Bytes.of("a,b\n" + "1,x\n".repeat(3 * RowGroup.ROWS));
    AtomicInteger calls = new AtomicInteger();
    List<Integer> sizes =
        TestFiles.open(text)
            .map(
                SCHEMA,
                rows -> {
                  if (calls.incrementAndGet() == 2) {
                    throw NoMemoryException.forWork(1);
                  }
                  return rows.size();
                });
    assertThat(sizes).containsExactly(RowGroup.ROWS, RowGroup.ROWS, RowGroup.ROWS);
    assertThat(calls).hasValue(4);
  }

  @Test
  void written_isReadBack() throws IOException {
    long seed = TestSeed.get();
    Schema.Builder schema = Schema.builder();
    for (Type type : RandomTables.TYPES) {
      schema.nullable("c" + type.kind(), type);
    }
    Table table = Table.empty(schema.build());
    table = new RandomTables(new Random(seed)).fill(table, new ArrayList<>(), 3000);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    CsvWriter.write(CpuEngine.execute(new Scan("t", table), Query.unlimited()), out);
    Schema all = table.schema();
    assertThat(TableTest.all(all, to -> TestFiles.open(out.toByteArray()).read(all, to)))
        .as("seed %d", seed)
        .isEqualTo(TableTest.all(table));
  }

  @Test
  void read_skipsAByteOrderMark_andAcceptsAZeroFraction() {
    assertThat(read("\ufeffa,b\r\n-1.00,x\r\n")).containsExactly(row(-1L, "x"));
    assertThatThrownBy(() -> read("a\n1.50\n")).hasMessageContaining("not a valid I32");
  }

  @Test
  void read_startsEachRowGroupEmpty() {
    byte[] text = Bytes.of("a,b\n" + ",\n".repeat(RowGroup.ROWS) + "1,x\n");
    TableFile file = TestFiles.open(text, null, CsvOptions.Flag.STRICT);
    List<List<Object>> rows = TableTest.all(SCHEMA, to -> file.read(SCHEMA, to));
    assertThat(rows).hasSize(RowGroup.ROWS + 1);
    assertThat(rows.getLast()).isEqualTo(row(1L, "x"));
  }
}
