package io.hydrion.module.search.query;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.module.search.schema.IndexTerms;
import io.hydrion.module.search.text.StemLanguage;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A whole query.
 *
 * @param nearest if not null, only the k nearest of the filter's documents match
 * @param yields the vector queries whose distances have names
 */
public record SearchQuery(Clause filter, @Nullable VectorQuery nearest, List<VectorQuery> yields) {
  /** The same among the documents that some more clauses find. */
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

  /** Tells whether the query looks for a word, which is in lower case. */
  public Predicate<String> words(IndexDefinition definition, QueryOptions options, Budget budget) {
    Set<String> terms = new HashSet<>();
    List<TermPattern> patterns = new ArrayList<>();
    collect(filter, terms, patterns);
    StemLanguage language = options.language(definition);
    return word -> {
      budget.spend(20);
      byte[] term = Bytes.of(IndexTerms.word(word));
      return terms.contains(IndexTerms.word(word))
          || terms.contains(IndexTerms.stem(language.stem(word)))
          || definition.synonyms().getOrDefault(word, List.of()).stream()
              .anyMatch(group -> terms.contains(IndexTerms.synonym(group)))
          || patterns.stream().anyMatch(pattern -> pattern.matches(term, 0, term.length, budget));
    };
  }

  private static void collect(Clause clause, Set<String> terms, List<TermPattern> patterns) {
    List<Clause> parts = List.of();
    if (clause instanceof Clause.Term term) {
      terms.add(term.term());
    } else if (clause instanceof Clause.Expansion expansion) {
      patterns.add(expansion.pattern());
    } else if (clause instanceof Clause.And and) {
      parts = and.clauses();
    } else if (clause instanceof Clause.Or or) {
      parts = or.clauses();
    } else if (clause instanceof Clause.Maybe maybe) {
      parts = List.of(maybe.clause());
    } else if (clause instanceof Clause.Boost boost) {
      parts = List.of(boost.clause());
    }
    parts.forEach(part -> collect(part, terms, patterns));
  }
}
