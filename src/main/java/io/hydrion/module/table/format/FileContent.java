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
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;
import org.jspecify.annotations.Nullable;

/** Gets at the content of a file: it unpacks it, decodes its text, and tells its format. */
final class FileContent {
  private static final int BUFFER = 64 << 10;
  private static final int HEAD_BYTES = 256;
  private static final String GZIP = "\37\213";

  /** The first bytes of ZIP and xlsx, xls, Zstandard, bzip2 and xz. */
  private static final Pattern OTHER_CONTAINER =
      Pattern.compile("PK\3\4|\320\317\21\340|\\(\265/\375|BZh.1AY&SY|\375" + "7zXZ");

  private static final Pattern JSON = Pattern.compile("\\s*(\\[\\s*)?\\{\\s*[\"}]");

  private FileContent() {}

  static ByteSource unpacked(ByteSource file, Spool spool) {
    TableException.checkFormat(
        !OTHER_CONTAINER.matcher(head(file, 0)).lookingAt(),
        "the file is a workbook, an archive, or compressed other than by gzip: save it as CSV, or"
            + " unpack it");
    if (!file.has(0, GZIP)) {
      return file;
    }
    try (InputStream in = new GZIPInputStream(file.stream(0), BUFFER)) {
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
      String head = head(text, 0);
      if (head.matches("(?s)([^\0]\0[^\0]\0|\0[^\0]\0[^\0]).*")) {
        throw TableException.format(
            "the file begins with zero bytes: if it is a text, give its encoding, such as %s",
            options.spell("ENCODING", "UTF-16LE"));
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
    // Before version 0.15, an Arrow stream began with the length and the root of its schema.
    return file.has(0, ArrowReader.FILE_MAGIC + "\0")
            || file.has(0, "\377\377\377\377")
            || (file.has(3, "\0") && file.has(5, "\0\0\0"))
        ? LoadOptions.Format.ARROW
        : null;
  }

  static LoadOptions.Format textFormat(ByteSource text) {
    return JSON.matcher(head(text, textStart(text))).lookingAt()
        ? LoadOptions.Format.JSONL
        : LoadOptions.Format.CSV;
  }
}
