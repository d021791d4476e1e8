package io.hydrion.module.table.format;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonLocation;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.json.JsonReadFeature;
import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.DatePattern;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Reads JSON Lines, or one JSON array of objects. Each object is a row, and each of its members a
 * column. Arrays and objects within it stay JSON text.
 */
final class JsonLinesReader extends TableFile implements TableFile.Split {
  private static final JsonFactory PARSERS =
      JsonFactory.builder()
          .disable(JsonFactory.Feature.INTERN_FIELD_NAMES)
          .enable(JsonReadFeature.ALLOW_NON_NUMERIC_NUMBERS)
          .build();

  /** The memory that it takes to parse one byte of an object: it is copied, also as characters. */
  private static final int BYTES_PER_BYTE = 8;

  /** A row group ends early after this many bytes of the file. */
  private static final int BATCH_BYTES = 16 << 20;

  private static final List<DatePattern> PATTERNS = List.of(DatePattern.ISO);

  private final ByteSource source;
  private final LoadOptions options;
  private final List<String> notes = new ArrayList<>();
  private @Nullable Schema inferred;

  /** Receives the members of each object. */
  private interface Visitor {
    /** Receives a member that is not null. A string is without its quotes and escapes. */
    void member(String name, JsonToken kind, CsvScanner.Value value, long line);

    void nullMember(String name);

    default void endObject(long offset) {}
  }

  /** The values of one member. Strings may be dates, but are not taken for numbers. */
  private static final class Member {
    final ColumnProfile profile = new ColumnProfile(false, PATTERNS, false);
    boolean hasScalar;
    boolean hasString;

    /** Whether the value that makes it a text is a date, but not in ISO's notation. */
    boolean hasOtherDate;

    FieldProfile.@Nullable Example againstType;

    void add(JsonToken kind, CsvScanner.Value value, long line) {
      hasScalar |= kind.isNumeric() || kind.isBoolean();
      hasString |= kind == JsonToken.VALUE_STRING;
      if (kind == JsonToken.VALUE_STRING) {
        profile.excludeNumbers();
      }
      profile.add(value);
      if (againstType == null && !profile.mayBeTyped()) {
        againstType = new FieldProfile.Example(value.shown(), line);
        hasOtherDate = DatePattern.COMMON.stream().anyMatch(pattern -> value.time(pattern) != null);
      }
    }

    Type type() {
      Type type = profile.type();
      return type.equals(Type.BYTES) || (hasString && !type.isTime()) ? Type.TEXT : type;
    }
  }

  JsonLinesReader(ByteSource source, LoadOptions options, Query query) {
    super(query);
    this.source = source;
    // Nothing in JSON tells whether the string "1,200" is 1.2 or 1200, so numbers must be plain.
    CsvOptions strict =
        new CsvOptions(
            null, null, null, null, List.of(), null, null, Set.of(CsvOptions.Flag.STRICT));
    this.options =
        new LoadOptions(
            options.format(), options.encoding(), strict, options.types(), options.syntax());
  }

  @Override
  public Schema schema() {
    if (inferred != null) {
      return inferred;
    }
    Map<String, Member> members = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    List<String> names = new ArrayList<>();
    Function<String, Member> create =
        name -> {
          if (names.size() == Schema.COLUMNS_MAX || name.length() > Schema.NAME_MAX) {
            throw TableException.value(
                "a table has up to %d columns, with names of up to %d characters",
                Schema.COLUMNS_MAX, Schema.NAME_MAX);
          }
          names.add(name);
          return new Member();
        };
    parse(
        new Visitor() {
          @Override
          public void member(String name, JsonToken kind, CsvScanner.Value value, long line) {
            members.computeIfAbsent(name, create).add(kind, value, line);
          }

          @Override
          public void nullMember(String name) {
            members.computeIfAbsent(name, create);
          }
        });
    Schema.Builder schema = Schema.builder();
    for (String name : names) {
      Member member = Objects.requireNonNull(members.get(name));
      schema.nullable(name, member.type());
      if ((member.hasScalar || member.hasOtherDate)
          && member.againstType != null
          && !options.types().containsKey(name)) {
        notes.add("column %s is TEXT because of %s".formatted(name, member.againstType));
      }
    }
    inferred = schema.build();
    return inferred;
  }

  @Override
  public List<String> notes() {
    return notes;
  }

  @Override
  public List<Split> splits(Schema table) {
    return List.of(this);
  }

  @Override
  public long bytes() {
    return source.length();
  }

  @Override
  public void read(Rows rows, Consumer<Rows> to) {
    RowReader reader = new RowReader(rows, to);
    parse(reader);
    reader.flush();
  }

  /** Appends each object to the rows. */
  private final class RowReader implements Visitor {
    private final Rows rows;
    private final Consumer<Rows> to;
    private final List<FieldParser> parsers = new ArrayList<>();
    private final Map<String, Integer> positions = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    private int size;
    private long batchStart;

    RowReader(Rows rows, Consumer<Rows> to) {
      this.rows = rows;
      this.to = to;
      for (Column column : rows.schema().columns()) {
        positions.put(column.name(), parsers.size());
        parsers.add(
            new FieldParser(
                column, rows.column(parsers.size()), options, DecimalMark.POINT, PATTERNS));
      }
    }

    @Override
    public void member(String name, JsonToken kind, CsvScanner.Value value, long line) {
      parser(name).append(value);
    }

    @Override
    public void nullMember(String name) {
      if (positions.containsKey(name)) {
        parser(name).appendNull();
      }
    }

    private FieldParser parser(String name) {
      int column = positions.computeIfAbsent(name, rows.schema()::indexOf);
      if (rows.column(column).size() > size) {
        throw TableException.value("the object has this member twice");
      }
      return parsers.get(column);
    }

    @Override
    public void endObject(long offset) {
      query.budget().spend(parsers.size());
      for (int i = 0; i < parsers.size(); i++) {
        Column column = rows.schema().columns().get(i);
        if (rows.column(i).size() > size) {
          continue;
        } else if (!column.nullable() && column.defaultValue() == null) {
          throw SqlState.NOT_NULL_VIOLATION.error("column '%s' can't be NULL", column.name());
        }
        rows.appendDefault(i, 1);
      }
      if (++size == RowGroup.ROWS || offset - batchStart > BATCH_BYTES) {
        flush();
        batchStart = offset;
      }
    }

    void flush() {
      if (size > 0) {
        to.accept(rows);
        rows.clear();
        size = 0;
      }
    }
  }

  private void parse(Visitor visitor) {
    Budget memory = query.budget().child();
    InputStream counted =
        new FilterInputStream(source.stream(0)) {
          @Override
          public int read(byte[] to, int at, int length) throws IOException {
            memory.reserve((long) BYTES_PER_BYTE * length);
            return super.read(to, at, length);
          }
        };
    try (JsonParser json = PARSERS.createParser(counted)) {
      JsonToken token = json.nextToken();
      boolean isArray = token == JsonToken.START_ARRAY;
      token = isArray ? json.nextToken() : token;
      for (; token == JsonToken.START_OBJECT; token = json.nextToken()) {
        parseObject(json, visitor);
        memory.releaseAll();
      }
      if ((token == JsonToken.END_ARRAY ? json.nextToken() : token) != null) {
        throw TableException.format(
            "line %d: each row must be a JSON object", json.currentTokenLocation().getLineNr());
      }
    } catch (JsonProcessingException e) {
      String cause =
          String.valueOf(e.getOriginalMessage())
              .replaceFirst("(?s)\\s*\\(?(for \\w+ starting|start marker) at .*", "");
      throw TableException.format(
          "line %d: %s",
          e.getLocation() == null ? 1 : e.getLocation().getLineNr(),
          cause.contains("UTF-8")
              ? String.valueOf(options.notUtf8().getMessage())
              : "invalid JSON: " + Printable.line(cause));
    } catch (IOException e) {
      throw options.notUtf8();
    } finally {
      memory.releaseAll();
    }
  }

  private void parseObject(JsonParser json, Visitor visitor) throws IOException {
    String name = null;
    try {
      for (name = json.nextFieldName(); name != null; name = json.nextFieldName()) {
        JsonToken kind = json.nextToken();
        JsonLocation start = json.currentTokenLocation();
        if (kind == JsonToken.VALUE_NULL) {
          visitor.nullMember(name);
        } else if (kind.isStructStart()) {
          json.skipChildren();
          ByteBuffer text =
              source.read(
                  start.getByteOffset(),
                  json.currentLocation().getByteOffset() - start.getByteOffset());
          CsvScanner.Value value =
              new CsvScanner.Value(text.array(), text.arrayOffset(), text.capacity(), true);
          visitor.member(name, kind, value, start.getLineNr());
        } else {
          byte[] text = utf8(json.getText());
          visitor.member(
              name, kind, new CsvScanner.Value(text, 0, text.length, true), start.getLineNr());
        }
      }
      visitor.endObject(json.currentLocation().getByteOffset());
    } catch (TableException e) {
      throw e.withMessage(
          "line %d%s: %s",
          json.currentTokenLocation().getLineNr(),
          name == null ? "" : ", member '" + Printable.abbreviate(name, Schema.NAME_MAX) + "'",
          String.valueOf(e.getMessage()));
    }
  }

  private static byte[] utf8(String text) {
    byte[] bytes = Bytes.utf8(text);
    // What has no UTF-8 has become a question mark.
    if (Bytes.indexOf(bytes, 0, bytes.length, '?') >= 0
        && !StandardCharsets.UTF_8.newEncoder().canEncode(text)) {
      throw TableException.value("the string has half of a surrogate pair, which is no character");
    }
    return bytes;
  }
}
