package io.hydrion.module.search.query;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.module.search.schema.IndexField;
import io.hydrion.module.search.schema.IndexTerms;
import io.hydrion.module.search.text.Phonetics;
import io.hydrion.module.search.text.StemLanguage;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A parsed search query.
 *
 * @param nearest the KNN clause, if any, which keeps only the k nearest of the documents that pass
 *     the filter
 * @param yields the vector queries whose distances are returned under a name
 */
public record SearchQuery(Clause filter, @Nullable VectorQuery nearest, List<VectorQuery> yields) {
  /** Returns a copy of this query whose filter also requires the given clauses. */
  public SearchQuery and(List<Clause> more) {
    return more.isEmpty()
        ? this
        : new SearchQuery(
            new Clause.And(Stream.concat(Stream.of(filter), more.stream()).toList()),
            nearest,
            yields);
  }

  public List<String> yieldNames() {
    return yields.stream().map(VectorQuery::name).toList();
  }

  /** Whether the query has a KNN or VECTOR_RANGE clause. */
  public boolean usesVectors() {
    return nearest != null || leaves(Clause.Within.class, true).findAny().isPresent();
  }

  /** The highest number of a field that the query searches; -1 if it searches none. */
  public int lastField(IndexDefinition definition) {
    int lastText = -1;
    for (IndexField field : definition.fields()) {
      if (field.type() == IndexField.Type.TEXT && !field.has(IndexField.Flag.NOINDEX)) {
        lastText = field.number();
      }
    }
    return Math.max(lastFieldOf(filter, lastText), nearest == null ? -1 : nearest.field.number());
  }

  private static int lastFieldOf(Clause clause, int lastText) {
    return switch (clause) {
      case Clause.Constant constant -> -1;
      case Clause.Labels labels -> -1;
      case Clause.Term term -> lastFieldOf(term.term(), term.fields(), lastText);
      case Clause.Synonyms any -> lastFieldOf(IndexTerms.WORDS, any.fields(), lastText);
      case Clause.Expansion any ->
          lastFieldOf(Bytes.string(any.pattern().start()), any.fields(), lastText);
      case Clause.And and -> lastFieldOf(and.clauses(), lastText);
      case Clause.Or or -> lastFieldOf(or.clauses(), lastText);
      case Clause.Not not -> lastFieldOf(not.clause(), lastText);
      case Clause.Maybe maybe -> lastFieldOf(maybe.clause(), lastText);
      case Clause.Boost boost -> lastFieldOf(boost.clause(), lastText);
      case Clause.Range range -> range.field().number();
      case Clause.Spatial spatial -> spatial.field().number();
      case Clause.Circle circle -> circle.field().number();
      case Clause.Within within -> within.query().field.number();
    };
  }

  private static int lastFieldOf(List<Clause> clauses, int lastText) {
    int last = -1;
    for (Clause clause : clauses) {
      last = Math.max(last, lastFieldOf(clause, lastText));
    }
    return last;
  }

  private static int lastFieldOf(String term, @Nullable BitSet fields, int lastText) {
    if (!IndexTerms.isText(term)) {
      return IndexTerms.fieldOf(term);
    }
    return fields == null ? lastText : fields.length() - 1;
  }

  /** Tests whether a query searches for a word of a document. */
  public interface WordTest {
    /**
     * @param word in lower case
     * @param isPhonetic whether the word is in a PHONETIC field
     */
    boolean matches(String word, boolean isPhonetic);
  }

  /** Returns the test for the words that this query searches for. */
  public WordTest words(IndexDefinition definition, QueryOptions options, Budget budget) {
    Set<String> terms =
        leaves(Clause.Term.class, false).map(Clause.Term::term).collect(Collectors.toSet());
    Set<String> groups =
        leaves(Clause.Synonyms.class, false)
            .map(Clause.Synonyms::group)
            .collect(Collectors.toSet());
    List<TermPattern> patterns =
        leaves(Clause.Expansion.class, false).map(Clause.Expansion::pattern).toList();
    StemLanguage language = options.language(definition);
    return (word, isPhonetic) -> {
      budget.spend(20);
      return terms.contains(IndexTerms.word(word))
          || terms.contains(IndexTerms.stem(language.stem(word)))
          || (isPhonetic && terms.contains(IndexTerms.phonetic(Phonetics.indexedCode(word))))
          || definition.synonyms().getOrDefault(word, List.of()).stream().anyMatch(groups::contains)
          || patterns.stream().anyMatch(pattern -> pattern.matchesWord(word, budget));
    };
  }

  /** Returns the innermost clauses of one type, in the order of the query's text. */
  public <T extends Clause> Stream<T> leaves(Class<T> type, boolean includesNegated) {
    List<Clause> all = new ArrayList<>();
    collect(filter, includesNegated, all);
    return all.stream().filter(type::isInstance).map(type::cast);
  }

  private static void collect(Clause clause, boolean includesNegated, List<Clause> leaves) {
    List<Clause> parts = List.of();
    if (clause instanceof Clause.And and) {
      parts = and.clauses();
    } else if (clause instanceof Clause.Or or) {
      parts = or.clauses();
    } else if (clause instanceof Clause.Maybe maybe) {
      parts = List.of(maybe.clause());
    } else if (clause instanceof Clause.Boost boost) {
      parts = List.of(boost.clause());
    } else if (clause instanceof Clause.Not not && includesNegated) {
      parts = List.of(not.clause());
    } else {
      leaves.add(clause);
    }
    parts.forEach(part -> collect(part, includesNegated, leaves));
  }
}
