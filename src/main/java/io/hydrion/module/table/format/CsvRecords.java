package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.format.CsvScanner.Position;
import java.util.ArrayList;
import java.util.List;

/**
 * The records below a CSV file's header, divided into chunks that threads can read at the same
 * time. Only a scan from the start can tell whether a line break is within quotes, so a quick first
 * pass finds the bounds.
 */
final class CsvRecords {
  /** A chunk ends early after this many bytes, which bounds memory when records are long. */
  private static final int CHUNK_BYTES = 16 << 20;

  private final ByteSource source;
  private final CsvScanner.Dialect dialect;
  private final int fields;
  private final boolean isStrict;
  private final List<Chunk> chunks = new ArrayList<>();

  /** The number of blank records that the user may want to know of, and the line of the first. */
  private long blankRecords;

  private long firstBlankLine;

  /** Where the last record with a value begins. The line is 0 if there is none. */
  private long lastOffset;

  private long lastLine;

  /** A range of the file with up to a row group of records. */
  record Chunk(Position start, long end, int rows) {}

  CsvRecords(
      ByteSource source,
      CsvScanner.Dialect dialect,
      Position start,
      int fields,
      boolean isStrict,
      Budget memory) {
    this.source = source;
    this.dialect = dialect;
    this.fields = fields;
    this.isStrict = isStrict;
    try (CsvScanner in = scan(start, source.length(), memory)) {
      for (Position from = start; from.offset() < source.length(); from = in.position()) {
        int rows = skipChunk(in, from.offset() + CHUNK_BYTES);
        chunks.add(new Chunk(from, in.position().offset(), rows));
      }
    }
  }

  /** Returns the number of rows that it has passed. */
  private int skipChunk(CsvScanner in, long end) {
    int rows = 0;
    while (rows < RowGroup.ROWS && in.position().offset() < end) {
      Position at = in.position();
      boolean hasValue = in.trySkip();
      if (!hasValue && !in.next()) {
        break;
      } else if (hasValue || !in.isBlank()) {
        lastOffset = at.offset();
        lastLine = at.line();
        rows++;
      } else {
        rows += isRow(in) ? 1 : 0;
        if (!isStrict && (fields == 1 ? in.isEmptyLine() : in.size() > 1) && blankRecords++ == 0) {
          firstBlankLine = at.line();
        }
      }
    }
    return rows;
  }

  List<Chunk> chunks() {
    return chunks;
  }

  CsvScanner scan(Chunk chunk, Budget memory) {
    return scan(chunk.start, chunk.end, memory);
  }

  private CsvScanner scan(Position start, long end, Budget memory) {
    return new CsvScanner(source, dialect, start, end, memory);
  }

  /** Goes to the next batch of records that are rows of the table; false at the end. */
  boolean nextBatch(CsvScanner in, int rowsMax) {
    while (in.next()) {
      if (isRow(in)) {
        in.extendBatch(rowsMax);
        return true;
      }
    }
    return false;
  }

  /** Blank records are no rows, but an empty line is the only way to write a single NULL. */
  private boolean isRow(CsvScanner in) {
    return !in.isBlank() || (in.isEmptyLine() ? fields == 1 : isStrict);
  }

  /** Tells the user about blank records, and about a last one that looks like a sum. */
  List<String> notes(LoadOptions options, Budget memory) {
    List<String> notes = new ArrayList<>();
    if (blankRecords > 0 && fields == 1) {
      notes.add("empty lines, such as line %s, are NULL".formatted(firstBlankLine));
    } else if (blankRecords > 0) {
      notes.add(
          "rows without values, such as line %s, are skipped (%s in all): %s keeps them"
              .formatted(firstBlankLine, blankRecords, options.spell("STRICT")));
    }
    if (lastLine > 0 && fields > 1 && !isStrict) {
      try (CsvScanner in = scan(new Position(lastOffset, lastLine), source.length(), memory)) {
        String label = in.next() ? in.value(0).strip().shown() : "";
        if (label.matches("(?i)((grand )?totals?|sum|summe|gesamt):?")) {
          notes.add(
              "line %s, '%s', looks like a row of totals, but is loaded like the others"
                  .formatted(lastLine, label));
        }
      }
    }
    return notes;
  }
}
