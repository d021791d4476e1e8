package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.TableException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A CSV, JSON Lines, Arrow or Parquet file to import into a table. All methods throw {@link
 * TableException} if the file is invalid. The caller uses it from one thread.
 */
public abstract class TableFile {
  /** The threads, the memory and the time for reading. */
  final Query query;

  /** A run of rows that can be read by itself, at the same time as others. */
  public interface Split {
    /** Returns about how many bytes of the file it takes. */
    long bytes();

    /**
     * Reads the rows. Columns are found by their names and converted; those that the file lacks get
     * their default.
     *
     * @param rows an empty buffer, which is left empty
     * @param to receives up to a row group at a time, which is valid only during the call
     */
    void read(Rows rows, Consumer<Rows> to);
  }

  /**
   * Some of a file's splits as a file of their own, with the options of TABLE.LOAD for it.
   *
   * @param parts the bytes of that file, in order
   */
  public record Excerpt(List<ByteSource> parts, List<String> options) {
    public long length() {
      return parts.stream().mapToLong(ByteSource::length).sum();
    }

    public InputStream stream() {
      return new SequenceInputStream(
          Collections.enumeration(parts.stream().map(part -> part.stream(0)).toList()));
    }
  }

  TableFile(Query query) {
    this.query = query;
  }

  /** Opens a file. If it has to be unpacked or decoded first, the result is kept in memory. */
  public static TableFile open(ByteSource source, LoadOptions options, Query query) {
    return open(source, options, query, Spool.inMemory(query.budget()));
  }

  /** Opens a file. If it has to be unpacked or decoded first, the spool keeps the result. */
  public static TableFile open(ByteSource packed, LoadOptions options, Query query, Spool spool) {
    ByteSource source = FileContent.unpacked(packed, spool);
    LoadOptions.Format format =
        options.format() == null ? FileContent.binaryFormat(source) : options.format();
    boolean isText = format != LoadOptions.Format.PARQUET && format != LoadOptions.Format.ARROW;
    if (isText) {
      source = FileContent.asUtf8(source, options, spool);
    }
    format = format == null ? FileContent.textFormat(source) : format;
    if ((format != LoadOptions.Format.CSV && !options.csv().equals(CsvOptions.NONE))
        || (!isText && options.encoding() != null)) {
      throw TableException.invalid("the file is %s, but has options for CSV", format);
    }
    return switch (format) {
      case CSV -> new CsvReader(source, options, query);
      case JSONL -> new JsonLinesReader(source, options, query);
      case ARROW -> new ArrowReader(source, query);
      case PARQUET -> new ParquetReader(source, query);
    };
  }

  /** Returns the schema that the file declares, or one inferred from all its values. */
  public abstract Schema schema();

  /** Divides the rows for a table into splits, in the order of the file. */
  public abstract List<Split> splits(Schema table);

  /**
   * Returns a range of the {@link #splits} without decoding them.
   *
   * @return null if the file does not allow that
   */
  public @Nullable Excerpt excerpt(int from, int to) {
    return null;
  }

  /** Tells the user what was assumed, and why columns are TEXT. Call it after {@link #splits}. */
  public List<String> notes() {
    return List.of();
  }

  /** Reads all rows on this thread, as {@link Split#read} does. */
  public final void read(Schema table, Consumer<Rows> to) {
    Budget memory = query.budget().child();
    try {
      Rows rows = new Rows(table, memory);
      splits(table).forEach(split -> split.read(rows, to));
    } finally {
      memory.releaseAll();
    }
  }

  /**
   * Reads all rows on the query's threads, and applies a function to each row group.
   *
   * @return the results, in the order of the file
   */
  public final <T> List<T> map(Schema table, Function<Rows, T> function) {
    List<Split> splits = splits(table);
    Map<Integer, List<T>> results = new ConcurrentSkipListMap<>();
    Queue<Rows> buffers = new ConcurrentLinkedQueue<>();
    Budget memory = query.budget().child();
    IntConsumer read =
        i -> {
          Rows rows = Objects.requireNonNullElseGet(buffers.poll(), () -> new Rows(table, memory));
          List<T> groups = new ArrayList<>();
          splits.get(i).read(rows, group -> groups.add(function.apply(group)));
          results.put(i, groups);
          buffers.add(rows);
        };
    try {
      forEach(splits.size(), read);
    } catch (NoMemoryException e) {
      if (splits.size() == 1) {
        throw e;
      }
      // Each thread has had its own buffer. There may be enough memory for a single one.
      buffers.clear();
      memory.releaseAll();
      IntStream.range(0, splits.size()).filter(i -> !results.containsKey(i)).forEach(read);
    } finally {
      memory.releaseAll();
    }
    return results.values().stream().flatMap(List::stream).toList();
  }

  /**
   * Runs numbered tasks on the query's threads. If several find errors in the file, it throws that
   * of the lowest number, so that the message does not depend on timing.
   */
  final void forEach(int count, IntConsumer task) {
    NavigableMap<Integer, TableException> errors = new ConcurrentSkipListMap<>();
    try {
      query.forEach(
          count,
          i -> {
            try {
              task.accept(i);
            } catch (TableException e) {
              errors.put(i, e);
              throw e;
            }
          });
    } catch (TableException e) {
      throw errors.firstEntry().getValue();
    }
  }

  /** Makes the names in a file valid for a table: it numbers empty and repeated ones. */
  static List<String> columnNames(List<String> given) {
    Set<String> taken = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    List<String> names = new ArrayList<>();
    for (String text : given) {
      String base = text.isBlank() ? "column" + (names.size() + 1) : text;
      String name = base;
      for (int n = 2; !taken.add(name); n++) {
        name = base + "_" + n;
      }
      names.add(name);
    }
    return names;
  }
}
