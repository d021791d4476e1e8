package io.hydrion.module.timeseries.command;

import io.hydrion.module.timeseries.SampleList;
import io.hydrion.protocol.RespWriter;
import java.math.BigDecimal;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Samples and labels in replies. */
final class SeriesReplies {
  /** About what a sample takes in a reply. */
  static final int SAMPLE_BYTES = 40;

  /** From here on, a number has an exponent. */
  private static final double PLAIN_MAX = 1e16;

  private SeriesReplies() {}

  /** Writes each time with its values, which are {@code width} consecutive samples. */
  static void samples(SampleList samples, int width, RespWriter out) {
    out.array(samples.size() / width);
    for (int i = 0; i < samples.size(); i += width) {
      out.array(1L + width);
      out.integer(samples.time(i));
      for (int column = 0; column < width; column++) {
        value(samples.value(i + column), out);
      }
    }
  }

  static void sample(long time, double value, RespWriter out) {
    out.array(2);
    out.integer(time);
    value(value, out);
  }

  private static void value(double value, RespWriter out) {
    if (!out.isResp3()) {
      out.simple(text(value));
    } else if (Double.isNaN(value)) {
      out.real("nan");
    } else {
      out.real(value);
    }
  }

  /** The shortest digits, as RedisTimeSeries lays them out: 0.5 is 5E-1. */
  static String text(double value) {
    double magnitude = Math.abs(value);
    if (magnitude >= 1 && magnitude < PLAIN_MAX && value == Math.rint(value)) {
      return Long.toString((long) value);
    } else if (!Double.isFinite(value) || (magnitude >= 1 && magnitude < 1e7)) {
      return Double.toString(value);
    }
    String sign = Math.copySign(1, value) < 0 ? "-" : "";
    if (value == 0) {
      return sign + "0";
    }
    BigDecimal exact = BigDecimal.valueOf(magnitude).stripTrailingZeros();
    if (magnitude >= 1 && magnitude < PLAIN_MAX) {
      return sign + exact.toPlainString();
    }
    String digits = exact.unscaledValue().toString();
    String fraction = digits.length() > 1 ? "." + digits.substring(1) : "";
    return sign + digits.charAt(0) + fraction + "E" + (digits.length() - 1 - exact.scale());
  }

  /**
   * A map; in RESP2 an array of pairs.
   *
   * @param words names and values by turns; a value may be null
   */
  static void labels(List<? extends @Nullable String> words, RespWriter out) {
    mapOrList(words.size() / 2, out);
    for (int i = 0; i < words.size(); i++) {
      if (i % 2 == 0 && !out.isResp3()) {
        out.array(2);
      }
      String word = words.get(i);
      if (word != null) {
        out.bulk(word);
      } else {
        out.nil();
      }
    }
  }

  /** Begins a map of so many {@linkplain #entry entries}; in RESP2 an array of them. */
  static void mapOrList(int entries, RespWriter out) {
    if (out.isResp3()) {
      out.map(entries);
    } else {
      out.array(entries);
    }
  }

  /** Begins an entry with its name. So many elements follow; in RESP2 the name is one more. */
  static void entry(String name, int elements, RespWriter out) {
    if (out.isResp3()) {
      out.bulk(name);
      out.array(elements);
    } else {
      out.array(1 + elements);
      out.bulk(name);
    }
  }
}
