package io.hydrion.module.table.postgres;

import io.hydrion.module.table.data.PostgresType;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads the binary format of COPY FROM. */
final class BinaryCopyDecoder extends CopyDecoder {
  /** A reader must understand these flags of the header. PostgreSQL sets none of them. */
  private static final int CRITICAL_FLAGS = 0xffff0000;

  /** The part of the data that is being collected in {@link #field}. */
  private enum State {
    HEADER,
    EXTENSION,
    COLUMN_COUNT,
    LENGTH,
    VALUE,
    END
  }

  private State state = State.HEADER;
  private int length = CopyFormat.HEADER_BYTES;
  private int column;

  BinaryCopyDecoder(List<ResultColumn> columns) {
    super(columns);
  }

  @Override
  void add(byte[] data) {
    for (int at = 0; at < data.length; ) {
      int count = Math.min(data.length - at, length - field.length());
      field.append(Bytes.string(data, at, count));
      at += count;
      while (field.length() == length) {
        byte[] part = Bytes.of(field.toString());
        field.setLength(0);
        take(ByteBuffer.wrap(part));
      }
    }
  }

  private void take(ByteBuffer part) {
    switch (state) {
      case HEADER -> takeHeader(part);
      case EXTENSION -> expect(State.COLUMN_COUNT, Short.BYTES);
      case COLUMN_COUNT -> takeColumnCount(part.getShort());
      case LENGTH -> {
        if (part.getInt(0) == -1) {
          takeValue(null);
        } else {
          expect(State.VALUE, part.getInt(0));
        }
      }
      case VALUE -> takeValue(part.array());
      case END -> throw invalid("there are data after the end marker");
    }
  }

  private void expect(State next, int bytes) {
    if (bytes < 0) {
      throw invalid("a length is negative");
    }
    state = next;
    length = bytes;
  }

  private void takeHeader(ByteBuffer header) {
    int flagsAt = CopyFormat.SIGNATURE.length();
    if (!Bytes.string(header.array(), 0, flagsAt).equals(CopyFormat.SIGNATURE)
        || (header.getInt(flagsAt) & CRITICAL_FLAGS) != 0) {
      throw invalid("the data do not begin with the header of the binary format");
    }
    expect(State.EXTENSION, header.getInt(flagsAt + Integer.BYTES));
  }

  private void takeColumnCount(int count) {
    if (count == -1) {
      expect(State.END, 1);
    } else if (count == columns.size()) {
      expect(State.LENGTH, Integer.BYTES);
    } else {
      throw invalid("the row has " + count + " fields instead of " + columns.size());
    }
  }

  private void takeValue(byte @Nullable [] value) {
    boolean endsRow = column == columns.size() - 1;
    writeValue(column, value == null ? null : text(value, columns.get(column)));
    column = endsRow ? 0 : column + 1;
    line += endsRow ? 1 : 0;
    expect(endsRow ? State.COLUMN_COUNT : State.LENGTH, endsRow ? Short.BYTES : Integer.BYTES);
  }

  private String text(byte[] value, ResultColumn target) {
    // An earlier version has made a smallint column an integer, which the client need not know.
    boolean isSmall = target.oid() == PostgresType.INT4.oid() && value.length == Short.BYTES;
    try {
      int oid = isSmall ? PostgresType.INT2.oid() : target.oid();
      return Bytes.string(new BoundValue(oid, true, value).argument());
    } catch (PostgresException e) {
      throw new PostgresException(
          e.state(), "line " + line + ", column \"" + target.name() + "\": " + e.getMessage());
    }
  }

  /** As in PostgreSQL, the end marker may be missing. */
  @Override
  void end() {
    if (!field.isEmpty() || (state != State.END && state != State.COLUMN_COUNT)) {
      throw invalid("the data end too early");
    }
  }
}
