package io.hydrion.util.text;

import io.hydrion.util.ByteOrderMark;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * The mapping between bytes on the wire or in a file and strings, without loss: UTF-8 where the
 * bytes are UTF-8, and U+DC80 to U+DCFF for each byte that is not (the scheme of PEP 383). So
 * passwords may contain any bytes, and paths stay readable.
 */
public final class ConfigText {
  private static final int ESCAPE = 0xDC00;

  private ConfigText() {}

  /** Returns the lines of a file, with one character for each byte. */
  public static List<String> lines(byte[] content) {
    return List.of(Bytes.string(ByteOrderMark.toUtf8(content)).split("\r\n?|\n", -1));
  }

  /** Decodes bytes to a string; {@link #encode} restores the same bytes. */
  public static String decode(byte[] bytes) {
    CharsetDecoder decoder =
        StandardCharsets.UTF_8
            .newDecoder()
            .onMalformedInput(CodingErrorAction.REPORT)
            .onUnmappableCharacter(CodingErrorAction.REPORT);
    ByteBuffer in = ByteBuffer.wrap(bytes);
    CharBuffer out = CharBuffer.allocate(bytes.length);
    while (true) {
      CoderResult result = decoder.decode(in, out, true);
      if (!result.isError()) {
        return out.flip().toString();
      }
      for (int i = result.length(); i > 0; i--) {
        out.put((char) (ESCAPE | (in.get() & 0xff)));
      }
      decoder.reset();
    }
  }

  /** Encodes a string; a lone surrogate that represents no byte becomes '?'. */
  public static byte[] encode(String text) {
    int i = 0;
    while (i < text.length() && !Character.isSurrogate(text.charAt(i))) {
      i++;
    }
    if (i == text.length()) {
      return text.getBytes(StandardCharsets.UTF_8);
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream(text.length() + 16);
    for (i = 0; i < text.length(); ) {
      int codePoint = text.codePointAt(i);
      i += Character.charCount(codePoint);
      if (codePoint >= ESCAPE + 0x80 && codePoint <= ESCAPE + 0xff) {
        out.write(codePoint);
      } else {
        out.writeBytes(Character.toString(codePoint).getBytes(StandardCharsets.UTF_8));
      }
    }
    return out.toByteArray();
  }

  /**
   * Encodes text as a string with one character per byte, the form used for client arguments and
   * configuration lines.
   */
  public static String toByteString(String text) {
    return new String(encode(text), StandardCharsets.ISO_8859_1);
  }

  /** Decodes a string with one character per byte, such as a command argument, into text. */
  public static String fromByteString(String bytes) {
    return decode(bytes.getBytes(StandardCharsets.ISO_8859_1));
  }
}
