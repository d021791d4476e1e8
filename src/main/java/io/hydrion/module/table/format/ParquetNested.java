package io.hydrion.module.table.format;

import com.fasterxml.jackson.core.JsonGenerator;
import dev.hardwood.metadata.RepetitionType;
import dev.hardwood.schema.SchemaNode;
import dev.hardwood.schema.SchemaNode.GroupNode;
import dev.hardwood.schema.SchemaNode.PrimitiveNode;
import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Vector;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Reads a list, map or struct of a Parquet row group as JSON. Parquet stores each leaf of such a
 * type as a column, whose levels tell where its values belong (Melnik et al., "Dremel", 2010).
 */
final class ParquetNested implements RowAssembler.Values {
  private final List<ParquetColumn> columns;
  private final List<ParquetChunk> chunks;
  private final Budget memory;
  private final Field root;

  /** For each leaf, a column for its current value. */
  private final Map<Integer, ColumnBuilder> values = new HashMap<>();

  /** A node of the schema, and the range of the file's columns that are its leaves. */
  private record Field(SchemaNode node, List<Field> children, int from, int to) {
    static Field of(SchemaNode node) {
      if (node instanceof PrimitiveNode leaf) {
        return new Field(node, List.of(), leaf.columnIndex(), leaf.columnIndex() + 1);
      }
      List<Field> children = ((GroupNode) node).children().stream().map(Field::of).toList();
      return new Field(node, children, children.getFirst().from, children.getLast().to);
    }

    boolean isRepeated() {
      return node.repetitionType() == RepetitionType.REPEATED;
    }
  }

  /** Writes the value of a field that is present. */
  private interface Content {
    void write() throws IOException;
  }

  /**
   * @param columns all leaves of the file
   * @param chunks their chunks in the row group
   */
  ParquetNested(
      SchemaNode node, List<ParquetColumn> columns, List<ParquetChunk> chunks, Budget memory) {
    this.columns = columns;
    this.chunks = chunks;
    this.memory = memory.child();
    root = Field.of(node);
  }

  @Override
  public void read(int start, int n, ColumnBuilder to) {
    ParquetReader.guarded(
        () -> {
          JsonText.append(start, n, (row, json) -> writeRow(json), to);
          return to;
        });
  }

  private boolean writeRow(JsonGenerator json) throws IOException {
    for (ParquetChunk leaf : chunks.subList(root.from, root.to)) {
      ParquetChunk.require(leaf.hasNext() && leaf.repetition() == 0);
    }
    if (!root.isRepeated() && skipIfAbsent(root)) {
      return false;
    }
    write(root, json);
    return true;
  }

  /** If the next entries say that a field is NULL or has no elements, goes past them. */
  private boolean skipIfAbsent(Field field) throws IOException {
    ParquetChunk first = chunks.get(field.from);
    ParquetChunk.require(first.hasNext());
    if (first.definition() >= field.node.maxDefinitionLevel()) {
      return false;
    }
    for (int leaf = field.from; leaf < field.to; leaf++) {
      ParquetChunk.require(next(leaf).isNull(0));
    }
    return true;
  }

  private Vector next(int leaf) throws IOException {
    memory.spend(1);
    ColumnBuilder value =
        values.computeIfAbsent(leaf, i -> new ColumnBuilder(columns.get(i).type(), memory));
    value.clear();
    ParquetChunk.require(chunks.get(leaf).hasNext());
    chunks.get(leaf).next(value);
    return value.view();
  }

  private void write(Field field, JsonGenerator json) throws IOException {
    if (field.isRepeated()) {
      json.writeStartArray();
      repeat(field, () -> writePresent(field, json));
      json.writeEndArray();
    } else if (skipIfAbsent(field)) {
      json.writeNull();
    } else {
      writePresent(field, json);
    }
  }

  private void repeat(Field field, Content element) throws IOException {
    ParquetChunk first = chunks.get(field.from);
    for (boolean hasMore = !skipIfAbsent(field); hasMore; ) {
      element.write();
      hasMore = first.hasNext() && first.repetition() == field.node.maxRepetitionLevel();
    }
  }

  // The library returns a node of the schema itself as the element of a list.
  @SuppressWarnings("ReferenceEquality")
  private void writePresent(Field field, JsonGenerator json) throws IOException {
    if (!(field.node instanceof GroupNode group)) {
      JsonText.write(next(field.from), 0, columns.get(field.from).wide() != null, json);
      return;
    }
    Field inner = field.children.getFirst();
    boolean isWrapper = field.children.size() == 1 && inner.isRepeated();
    if (isWrapper && group.isList() && group.getListElement() != inner.node) {
      json.writeStartArray();
      repeat(inner, () -> write(inner.children.getFirst(), json));
      json.writeEndArray();
    } else if (isWrapper && group.isMap() && hasSimpleKey(inner)) {
      json.writeStartObject();
      repeat(inner, () -> writeEntry(inner, json));
      json.writeEndObject();
    } else if (isWrapper && (group.isList() || group.isMap())) {
      write(inner, json);
    } else {
      json.writeStartObject();
      for (Field member : field.children) {
        json.writeFieldName(member.node.name());
        write(member, json);
      }
      json.writeEndObject();
    }
  }

  /** Whether a map's keys can be JSON's names. Any other map is a list of its entries. */
  private static boolean hasSimpleKey(Field entry) {
    return !entry.children.isEmpty()
        && entry.children.size() <= 2
        && entry.children.getFirst().children.isEmpty()
        && !entry.children.getFirst().isRepeated();
  }

  private void writeEntry(Field entry, JsonGenerator json) throws IOException {
    json.writeFieldName(JsonText.text(next(entry.from), 0));
    if (entry.children.size() == 1) {
      json.writeNull();
    } else {
      write(entry.children.getLast(), json);
    }
  }
}
