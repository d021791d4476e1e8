package io.hydrion.module.table.format;

import io.hydrion.module.table.data.TableException;
import io.hydrion.util.ByteOrderMark;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStreamWriter;
import java.io.Reader;
import java.io.Writer;
import java.nio.ByteBuffer;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Gets at the content of a file: it unpacks it, decodes its text, and tells its format. */
final class FileContent {
  private static final int HEAD_BYTES = 256;
  private static final int TAR_MAGIC_OFFSET = 257;
  private static final String GZIP = "\37\213";

  /** The first bytes of gzip, ZIP and xlsx, xls, Zstandard, bzip2 and xz. */
  private static final Pattern OTHER_CONTAINER =
      Pattern.compile(GZIP + "|PK\3\4|\320\317\21\340|\\(\265/\375|BZh.1AY&SY|\375" + "7zXZ");

  private static final Pattern JSON = Pattern.compile("\\s*(\\[\\s*)?\\{\\s*[\"}]");

  /** The encoding to suggest in an error, by which of a text's first four bytes are zero. */
  private static final Map<String, String> WIDE_ENCODINGS =
      Map.of("x0x0", "UTF-16LE", "0x0x", "UTF-16BE", "x000", "UTF-32LE", "000x", "UTF-32BE");

  /** Before version 0.15, an Arrow stream began with the length and the root of its schema. */
  private static final Pattern OLD_ARROW = Pattern.compile("(?s)...\0[\4\10\14\20\24\30\34]\0\0\0");

  private FileContent() {}

  static ByteSource unpacked(ByteSource file, Spool spool) {
    ByteSource content = gunzipped(file, spool);
    TableException.checkFormat(
        !OTHER_CONTAINER.matcher(head(content, 0)).lookingAt() && !isTar(content),
        "the file is a workbook, an archive, or compressed other than by gzip: save it as CSV, or"
            + " unpack it");
    return content;
  }

  private static boolean isTar(ByteSource file) {
    return file.has(TAR_MAGIC_OFFSET, "ustar\0") || file.has(TAR_MAGIC_OFFSET, "ustar  \0");
  }

  private static ByteSource gunzipped(ByteSource file, Spool spool) {
    if (!file.has(0, GZIP)) {
      return file;
    }
    try (InputStream in = new WholeGzipStream(file)) {
      return spool.keep(in::transferTo);
    } catch (IOException e) {
      throw TableException.format("the gzip file ends too early, or is damaged");
    }
  }

  /** Returns a text as UTF-8, which may begin with a byte order mark. */
  static ByteSource asUtf8(ByteSource text, LoadOptions options, Spool spool) {
    ByteOrderMark mark = mark(text);
    Charset encoding = mark == null ? options.encoding() : mark.charset();
    if (encoding == null) {
      String zeros = head(text, 0).replaceAll("[^\0]", "x").replace('\0', '0');
      String wide = WIDE_ENCODINGS.get(zeros.substring(0, Math.min(4, zeros.length())));
      if (wide != null) {
        throw TableException.format(
            "the file begins with zero bytes: if it is a text, give its encoding, such as %s",
            options.spell("ENCODING", wide));
      }
    }
    if (encoding == null || encoding.equals(StandardCharsets.UTF_8)) {
      return text;
    }
    try (Reader in = new InputStreamReader(text.stream(0), encoding.newDecoder())) {
      return spool.keep(
          out -> {
            Writer utf8 = new OutputStreamWriter(out, StandardCharsets.UTF_8);
            in.transferTo(utf8);
            utf8.flush();
          });
    } catch (IOException e) {
      throw TableException.format("the file is not valid %s", encoding);
    }
  }

  /** Returns the offset behind a text's byte order mark, or 0 if it has none. */
  static int textStart(ByteSource text) {
    ByteOrderMark mark = mark(text);
    return mark == null ? 0 : mark.length();
  }

  private static @Nullable ByteOrderMark mark(ByteSource text) {
    return ByteOrderMark.of(Bytes.of(head(text, 0)));
  }

  /** Returns the first bytes from an offset on, with one character for each. */
  static String head(ByteSource file, long offset) {
    ByteBuffer bytes = file.read(offset, Math.min(HEAD_BYTES, file.length() - offset));
    return Bytes.string(bytes.array(), bytes.arrayOffset(), bytes.capacity());
  }

  /** Returns the format of a Parquet or Arrow file, and null for any other. */
  static LoadOptions.@Nullable Format binaryFormat(ByteSource file) {
    // A CSV header could also begin with "PAR1", so additionally require a Parquet page header
    // (0x15) or the trailing magic bytes.
    if ((file.has(0, "PARE") && file.has(file.length() - 4, "PARE"))
        || (file.has(0, ParquetReader.MAGIC)
            && (file.has(4, "\25") || file.has(file.length() - 4, ParquetReader.MAGIC)))) {
      return LoadOptions.Format.PARQUET;
    }
    return file.has(0, ArrowReader.FILE_MAGIC + "\0")
            || file.has(0, "\377\377\377\377")
            || OLD_ARROW.matcher(head(file, 0)).lookingAt()
        ? LoadOptions.Format.ARROW
        : null;
  }

  static LoadOptions.Format textFormat(ByteSource text) {
    return JSON.matcher(head(text, textStart(text))).lookingAt()
        ? LoadOptions.Format.JSONL
        : LoadOptions.Format.CSV;
  }
}
