package io.hydrion.security.audit;

import io.hydrion.util.Bytes;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/** A line of the audit log while it is built: a JSON object in ASCII. */
final class AuditRecord {
  /** The maximum length of an audit field. Longer values are truncated and end in "...". */
  static final int TEXT_MAX = 1024;

  private final StringBuilder json = new StringBuilder(320);

  AuditRecord(long millis, String action) {
    json.append("{\"@timestamp\":\"").append(Instant.ofEpochMilli(millis)).append('"');
    put("event.action", action);
  }

  /** Decodes as UTF-8 a name that is stored with one character per byte. */
  static String name(String bytes) {
    String start = bytes.length() > 4 * TEXT_MAX ? bytes.substring(0, 4 * TEXT_MAX + 1) : bytes;
    return new String(Bytes.of(start), StandardCharsets.UTF_8);
  }

  AuditRecord by(Actor actor) {
    actor.describe(this::put);
    return this;
  }

  AuditRecord put(String field, long number) {
    json.append(",\"").append(field).append("\":").append(number);
    return this;
  }

  /** Adds a field, unless it has no value. */
  AuditRecord put(String field, @Nullable String text) {
    if (text != null) {
      json.append(",\"").append(field).append("\":\"");
      for (int i = 0; i < Math.min(text.length(), TEXT_MAX); i++) {
        char c = text.charAt(i);
        if (c < ' ' || c > '~') {
          json.append("\\u").append(HexFormat.of().toHexDigits(c));
        } else {
          json.append(c == '"' || c == '\\' ? "\\" : "").append(c);
        }
      }
      json.append(text.length() > TEXT_MAX ? "...\"" : "\"");
    }
    return this;
  }

  String line() {
    return json + "}\n";
  }
}
