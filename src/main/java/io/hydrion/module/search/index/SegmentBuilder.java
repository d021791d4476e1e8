package io.hydrion.module.search.index;

import io.hydrion.module.search.schema.DocumentAnalysis;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Builds a new index segment from buffered documents. */
final class SegmentBuilder {
  private static final class Term {
    final byte[] bytes;
    final long head;
    final IntArrayList occurrences;

    Term(byte[] bytes, IntArrayList occurrences) {
      this.bytes = bytes;
      this.occurrences = occurrences;
      head = TermDictionary.head(bytes, 0, bytes.length);
    }

    int compare(Term other) {
      return head != other.head
          ? Long.compareUnsigned(head, other.head)
          : Arrays.compareUnsigned(bytes, other.bytes);
    }
  }

  private SegmentBuilder() {}

  static IndexSegment seal(List<DocumentAnalysis> documents, IndexDefinition definition) {
    ByteColumn.Builder keys = new ByteColumn.Builder();
    documents.forEach(document -> keys.add(document.key()));
    DocumentTable table = new DocumentTable(keys.build());
    Map<String, IntArrayList> occurrences = HashMap.newHashMap(8 * documents.size());
    int columns = 0;
    for (int number = 0; number < documents.size(); number++) {
      DocumentAnalysis document = documents.get(number);
      table.set(number, document);
      columns = Math.max(columns, document.columns());
      for (int i = 0; i < document.terms().size(); i++) {
        IntArrayList list =
            occurrences.computeIfAbsent(document.terms().get(i), term -> new IntArrayList(3));
        list.add(number);
        list.add(document.fieldOf(i));
        list.add(document.positionOf(i));
      }
    }
    List<Term> sorted = new ArrayList<>(occurrences.size());
    occurrences.forEach((term, list) -> sorted.add(new Term(Bytes.of(term), list)));
    sorted.sort(Term::compare);
    ByteColumn.Builder terms = new ByteColumn.Builder();
    Postings.Writer lists = new Postings.Writer();
    for (Term term : sorted) {
      terms.add(term.bytes);
      writeList(term.occurrences, lists, table, definition);
    }
    @Nullable NumberColumn[] numbers = new NumberColumn[columns];
    @Nullable DictionaryColumn[] sortKeys = new DictionaryColumn[columns];
    for (int column = 0; column < columns; column++) {
      numbers[column] = numbers(documents, column);
      sortKeys[column] = sortKeys(documents, column);
    }
    return new IndexSegment(table, terms.build(), lists, numbers, sortKeys);
  }

  /** Writes a term's occurrences, each given as document, field and position. */
  private static void writeList(
      IntArrayList occurrences,
      Postings.Writer out,
      DocumentTable table,
      IndexDefinition definition) {
    float frequency = 0;
    for (int i = 0; i < occurrences.size(); i += 3) {
      int document = occurrences.getInt(i);
      int field = occurrences.getInt(i + 1);
      if (field != DocumentAnalysis.NO_FIELD) {
        out.addOccurrence(field, occurrences.getInt(i + 2));
        frequency += definition.weight(field);
      }
      if (i + 3 == occurrences.size() || occurrences.getInt(i + 3) != document) {
        out.endPosting(document);
        table.raiseFrequency(document, frequency);
        frequency = 0;
      }
    }
    out.endList();
  }

  private static @Nullable NumberColumn numbers(List<DocumentAnalysis> documents, int column) {
    NumberColumn.Builder builder = null;
    for (int number = 0; number < documents.size(); number++) {
      double[] values = documents.get(number).numbers(column);
      if (values != null) {
        builder = builder == null ? new NumberColumn.Builder() : builder;
        for (double value : values) {
          builder.add(number, value);
        }
      }
    }
    return builder == null ? null : builder.build(documents.size());
  }

  private static @Nullable DictionaryColumn sortKeys(List<DocumentAnalysis> documents, int column) {
    DictionaryColumn.Builder builder = new DictionaryColumn.Builder();
    for (int number = 0; number < documents.size(); number++) {
      byte[] key = documents.get(number).sortKey(column);
      if (key != null) {
        builder.add(number, key);
      } else if (documents.get(number).isOmitted(column)) {
        builder.omit(number);
      }
    }
    return builder.build(documents.size());
  }
}
