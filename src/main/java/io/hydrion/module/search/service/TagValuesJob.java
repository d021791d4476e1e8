package io.hydrion.module.search.service;

import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.index.ByteColumn;
import io.hydrion.module.search.index.Postings;
import io.hydrion.module.search.index.SegmentView;
import io.hydrion.module.search.schema.IndexField;
import io.hydrion.module.search.schema.IndexTerms;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntPredicate;

/** FT.TAGVALS: the tags that at least one document has, in ascending order. */
record TagValuesJob(QueryCall call, IndexField field) implements QueryJob {
  static TagValuesJob parse(QueryCall call) {
    call.requireArgumentCount(3);
    IndexField field = call.definition.field(call.words.get(2));
    if (field == null || field.type() != IndexField.Type.TAG) {
      throw new CommandError(field == null ? "No such field" : "Not a tag field");
    }
    call.use(field.number());
    return new TagValuesJob(call, field);
  }

  @Override
  public List<SearchValue[]> part() {
    byte[] prefix = Bytes.of(IndexTerms.tags(field));
    Set<SearchValue> tags = new HashSet<>();
    for (SegmentView view : call.snapshot().segments()) {
      ByteColumn terms = view.segment().dictionary().terms();
      IntPredicate adder =
          i -> {
            SearchValue tag =
                new SearchValue.Text(
                    Arrays.copyOfRange(terms.copy(i), prefix.length, terms.length(i)));
            if (isUsed(view, i) && tags.add(tag)) {
              call.budget.reserve(3 * tag.heapBytes());
            }
            return true;
          };
      view.segment().dictionary().forEachWithPrefix(prefix, adder);
    }
    return tags.stream().map(tag -> new SearchValue[] {tag}).toList();
  }

  private boolean isUsed(SegmentView view, int term) {
    Postings postings = view.segment().postings(term);
    for (int document = -1; (document = postings.advance(document + 1)) != Postings.END; ) {
      call.budget.spend(10);
      if (view.isLive(document) && call.includes(view.segment().documents(), document)) {
        return true;
      }
    }
    return false;
  }

  @Override
  public Reply finish(List<List<SearchValue[]>> parts) {
    Set<SearchValue> tags = new TreeSet<>(SearchValue::compare);
    for (List<SearchValue[]> part : parts) {
      for (SearchValue[] row : part) {
        call.budget.spend(30);
        tags.add(row[0]);
      }
    }
    return out -> {
      out.set(tags.size());
      tags.forEach(tag -> tag.writeTo(out));
    };
  }
}
