package io.hydrion.module.table.service;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.CommandTest;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests TABLE.LOAD with files as people and spreadsheets save them, and TABLE.MERGE. */
class SavedFilesTest extends CommandTest {
  private String load(byte[] file, @Nullable String options) {
    List<String> words = new ArrayList<>(List.of("TABLE.LOAD", "t", Bytes.string(file)));
    words.addAll(options == null ? List.of() : List.of(options.split(" ")));
    return text(run(words.toArray(String[]::new)));
  }

  private String load(String file, @Nullable String options) {
    return load(Bytes.utf8(file.replace('_', '\n')), options);
  }

  private static String text(@Nullable Object reply) {
    return new String(Bytes.of(String.valueOf(reply)), StandardCharsets.UTF_8);
  }

  /** Returns the table as CSV, with underscores between its lines. */
  private String table() {
    return text(run("TABLE.QUERY", "1", "t", "FORMAT", "CSV")).stripTrailing().replace('\n', '_');
  }

  /** Each case has a file, its options, the table, and a part of the note if there is one. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '>',
      quoteCharacter = '`',
      textBlock =
          """
          qty;price_1.200;2,50_3;10,25     >              > qty,price_1200,2.5_3,10.25 > '1.200' in line 2, column qty
          city;price_Rom;9,5_Oslo;10,25    >              > city,price_Rom,9.5_Oslo,10.25 > decimal comma
          a;b_1.200;x                      > DECIMAL ,    > a,b_1200,x          >
          a;b_1.200;x                      > DECIMAL .    > a,b_1.2,x           >
          a;b_1.200;2.5                    >              > a,b_1.2,2.5         >
          a\tb_1.200\tx                    >              > a,b_1.2,x           > DECIMAL ,
          a,b_1.200,x                      >              > a,b_1.2,x           >
          n,s_900,x_"1,200",y              >              > n,s_900,x_1200,y    > '1,200' in line 3
          n;s_−1\u00a0200,5;x              >              > n,s_-1200.5,x       > decimal mark ','
          n,s_1 200,x                      >              > n,s_1 200,x         > TYPE n I64
          n,s_1 200,x                      > TYPE n I64   > n,s_1200,x          >
          n,s_1,x_#DIV/0!,y                >              > n,s_1,x_#DIV/0!,y   > n is TEXT because of '#DIV/0!' in line 3: if it stands for no value, give NULL '#DIV/0!'
          n,s_1,x_#DIV/0!,y                > NULL #DIV/0! > n,s_1,x_,y          >
          n,s_1.5,x_007,y                  >              > n,s_1.5,x_007,y     > TYPE n NUMERIC
          n_12345678901234567890.5_2       >              > n_12345678901234567890.5_2 >
          {"n": 12345678901234567890}      >              > n_12345678901234567890 >
          {"s": "?\\ud83d\\ude00"}          >              > s_?😀                >
          n,s_$5,x_$7,y                    >              > n,s_$5,x_$7,y       > because of '$5' in line 2
          day,s_05.01.2026,x               >              > day,s_2026-01-05,x  > day first
          day,s_05/01/2026,x               >              > day,s_05/01/2026,x  > DATEFORMAT %d/%m/%Y or
          Sales,_city,qty_Rome,9           >              > city,qty_Rome,9     > begins in line 2
          Sales,_,_city,land_Rome,Italy    >              > city,land_Rome,Italy > begins in line 3
          Sales__city,qty_Rome,9           >              > city,qty_Rome,9     > SKIP
          `# today_city,land_Rome,Italy`   >              > city,land_Rome,Italy > SKIP
          Sales,_city,qty_Rome,9           > SKIP 0       > Sales,column2_city,qty_Rome,9 > 'qty' in line 2
          Land;Tons;_land;2024;2025_Peru;1;2 >            > land,2024,2025_Peru,1,2 > begins in line 2
          {"d": "05.01.2026"}              >              > d_05.01.2026        > d is TEXT
          sep=;_city;qty_Rome;9            >              > city,qty_Rome,9     >
          name,2025_Rome,1_Oslo,2          >              > name,2025_Rome,1_Oslo,2 > NOHEADER
          Rome,1_Oslo,2                    >              > column1,column2_Rome,1_Oslo,2 > give HEADER
          a,b_1,x_ , _,_2,y                >              > a,b_1,x_2,y         > line 3, are skipped (2 in all): STRICT
          a,b_1,x_,_2,y                    > STRICT       > a,b_1,x_,_2,y       >
          a,b_1,x_   __2,y                 >              > a,b_1,x_2,y         >
          ,a,b,_,1,x,_,2,y                 >              > a,b_1,x_2,y         >
          a,b_1,x,_2,y,                    >              > a,b_1,x_2,y         >
          a, b, c_1, x, "y, z"             >              > a,b,c_1,x,"y, z"    >
          a,b_ x ,1                        >              > a,b_ x ,1           > TRIM
          a,b_ x ,1                        > TRIM         > a,b_x,1             >
          a,b_x,1_Total,1                  >              > a,b_x,1_Total,1     > row of totals
          {"id": 1}_{"id": 2}              >              > id_1_2              >
          [{"a": "1"},_{"b": [1,2], "A": null}] >         > a,b_1,_,"[1,2]"     >
          {"a": 1.5, "d": "2026-01-05"}_{"a": "x"} >      > a,d_1.5,2026-01-05_x, > a is TEXT because of 'x' in line 2
          """)
  void file_givesTheTableOfACleanOne_orANote(
      String file, @Nullable String options, String table, @Nullable String note) {
    String reply = load(file, options);
    if (note == null) {
      assertThat(reply).containsOnlyDigits();
    } else {
      assertThat(reply).startsWith("[").contains(note);
    }
    assertThat(table()).isEqualTo(table);

    // The file is read in the same way when its table exists.
    assertThat(load(file, options == null ? "REPLACE" : options + " REPLACE"))
        .doesNotStartWith("-");
    assertThat(table()).isEqualTo(table);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '>',
      quoteCharacter = '`',
      textBlock =
          """
          a;b_1.200;x_3;y          >                  > '1.200' in line 2 may have a decimal mark or a thousands separator: give DECIMAL . or DECIMAL ,
          a,b,c_1,2,3_4,5          >                  > line 3 has only 2 of 3 fields
          name_Doe, Jo_Roe, Al     >                  > line 1 has one field, and the others more: skip it with SKIP 1
          n_"1,200"                > STRICT TYPE n I64 > '1,200' is not a valid I64
          n;s_2.5;x                > DECIMAL , TYPE n F64 > line 2, column 1 (n): '2.5' is not a valid F64 with the decimal mark ','
          {"id": 1}_{"id": 2       >                  > line 2: invalid JSON
          {"n": "1,200"}           > TYPE n F64       > '1,200' is not a valid F64
          {"id": 1}_7              >                  > line 2: each row must be a JSON object
          {"id": 1, "ID": 2}       >                  > line 1, member 'ID': the object has this member twice
          {"s": "a"}_{"s": "\\ud83d"} >                > line 2, member 's': the string has half of a surrogate pair
          {"s": "\\ude00?"}        > TYPE s BYTES     > line 1, member 's': the string has half of a surrogate pair
          {"a": 1}_{"\\ud83d": 1}  >                  > line 2
          a_1                      > ENCODING none    > unknown encoding 'none'
          """)
  void doubtfulFile_isRefusedWithItsCause(String file, @Nullable String options, String error) {
    assertThat(load(file, options)).startsWith("-ERR").contains(error);
    check(0L, "EXISTS", "t");
  }

  @Test
  void laterRows_tellTheNotationForAnExistingTable() {
    run("TABLE.CREATE t SCHEMA 2 n F64 day DATE".split(" "));
    load("n;day_" + "1.200;01/02/2024_".repeat(2000) + "2,5;02/13/2024", null);
    assertThat(table()).startsWith("n,day_1200.0,2024-01-02_").endsWith("_2.5,2024-02-13");
  }

  @Test
  void text_isDecodedByItsByteOrderMarkOrAnOption() throws IOException {
    String text = "city,n\r\nZürich,1\r\n";
    assertThat(load(Bytes.of(text), null))
        .contains("line 2, column 1 (city): the text is not UTF-8", "ENCODING 'windows-1252'");
    assertThat(load(Bytes.of("Größe\n1\n"), null)).contains("line 1: the text is not UTF-8");
    assertThat(load(text.getBytes(UTF_16LE), null)).contains("ENCODING 'UTF-16LE'");
    assertThat(load(Bytes.of("PK\3\4..."), null)).contains("workbook");
    ByteArrayOutputStream gzip = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(gzip)) {
      out.write(("\ufeff" + text).getBytes(UTF_16LE));
    }
    assertThat(load(Arrays.copyOf(gzip.toByteArray(), 30), null))
        .contains("gzip file ends too early");

    load(Bytes.of(text), "ENCODING windows-1252");
    load(text.getBytes(UTF_16LE), "ENCODING UTF-16LE");
    load(("\ufeff" + text).getBytes(UTF_16BE), null);
    load(gzip.toByteArray(), null);
    assertThat(table()).isEqualTo("city,n" + "_Zürich,1".repeat(4));
  }

  @ParameterizedTest
  @CsvSource({"UTF-32LE", "UTF-32BE", "UTF-16BE"})
  void wideText_needsAByteOrderMarkOrItsEncoding(Charset encoding) {
    String text = "city,n\nZürich,1\n";
    assertThat(load(text.getBytes(encoding), null)).contains("ENCODING '" + encoding + "'");
    assertThat(load(text.getBytes(encoding), "ENCODING " + encoding)).isEqualTo("1");
    assertThat(load(("\ufeff" + text).getBytes(encoding), null)).isEqualTo("1");
    assertThat(table()).isEqualTo("city,n_Zürich,1_Zürich,1");
  }

  @Test
  void gzipWithSeveralMembers_loadsOnlyIfItEndsWithOne() throws IOException {
    ByteArrayOutputStream gzip = new ByteArrayOutputStream();
    List<Integer> ends = new ArrayList<>();
    for (String member : List.of("n\n1\n", "", "2\n")) {
      try (OutputStream out = new GZIPOutputStream(gzip)) {
        out.write(Bytes.of(member));
      }
      ends.add(gzip.size());
    }
    byte[] file = gzip.toByteArray();
    for (int length = 2; length < file.length; length++) {
      if (!ends.contains(length)) {
        assertThat(load(Arrays.copyOf(file, length), null)).as("%d", length).contains("gzip file");
      }
    }
    byte[] damaged = file.clone();
    damaged[ends.getFirst()]++;
    assertThat(load(damaged, null)).contains("gzip file");
    assertThat(load(file, null)).isEqualTo("2");
    assertThat(load(Arrays.copyOf(file, 512), null)).as("padded with zeros").isEqualTo("2");
  }

  @Test
  void nx_keepsAKeyThatExists_andTool_spellsOptionsAsTheToolDoes() {
    assertThat(load("a,b_ x ,1", "NX TOOL")).contains("--trim");
    assertThat(load("a,b_y,2", "NX")).startsWith("-BUSYKEY");
    assertThat(load("a,b_y,2", "NX XX")).startsWith("-ERR");
    assertThat(table()).isEqualTo("a,b_ x ,1");
  }

  @ParameterizedTest
  @CsvSource({"257, ustar", "0, BZh91AY&SY"})
  void archiveWithinGzip_isNamed(int offset, String magic) throws IOException {
    ByteArrayOutputStream gzip = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(gzip)) {
      out.write(Bytes.of("x".repeat(offset) + magic + "\0"));
    }
    assertThat(load(gzip.toByteArray(), null)).contains("an archive");
  }

  @Test
  void merge_movesTheLiveRows_orChangesNothing() {
    load("n,s_1,a", null);
    run("TABLE.LOAD", "more", "n,s\n2,b\n3,c\n4,d\n");
    run("TABLE.DELETE", "more", "WHERE", "n = 3");
    run("TABLE.LOAD", "other", "n\n5\n");

    check("-ERR the tables must have the same columns", "TABLE.MERGE", "t", "other");
    check("-ERR a table can't be merged into itself", "TABLE.MERGE", "t", "t");
    check("-ERR relation \"none\" does not exist (SQLSTATE 42P01)", "TABLE.MERGE", "none", "more");
    check(2L, "TABLE.MERGE", "t", "more");

    assertThat(table()).isEqualTo("n,s_1,a_2,b_4,d");
    check(1L, "EXISTS", "more", "other");
  }

  @Test
  void optionsOfCopy_doNotImplyStrict() {
    load("a,b_1,x", null);
    Object reply =
        run(
            "TABLE.LOAD",
            "t",
            "XX",
            "FORMAT",
            "CSV",
            "HEADER",
            "DELIMITER",
            ",",
            "NULL",
            "",
            "a,b\n,\n2,y\n");
    assertThat(String.valueOf(reply)).startsWith("[1, ").contains("STRICT");
  }
}
