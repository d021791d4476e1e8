package io.hydrion.module.search.service;

import io.hydrion.command.CatalogChanges;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/**
 * The commands that change and list the dictionaries of FT.SPELLCHECK. ACL rules guard the name of
 * a dictionary like a key.
 */
record DictionaryCommands(CatalogChanges changes) {
  List<CommandDefinition> table() {
    int grows = (changes.flags() & CommandFlags.WRITE) != 0 ? CommandFlags.DENYOOM : 0;
    return List.of(
        row("FT.DICTADD", grows)
            .summary("Adds terms to a spelling dictionary, and returns how many were new.")
            .run(this::add),
        row("_FT.DICTADD", grows)
            .variantOf("FT.DICTADD")
            .summary("The command that Redis sends to its replicas for FT.DICTADD.")
            .run(this::add),
        row("FT.DICTDEL", 0)
            .summary("Removes terms from a spelling dictionary, and returns how many it had.")
            .run(this::delete),
        row("_FT.DICTDEL", 0)
            .variantOf("FT.DICTDEL")
            .summary("The command that Redis sends to its replicas for FT.DICTDEL.")
            .run(this::delete),
        CommandDefinition.row(
                "FT.DICTDUMP",
                2,
                "search",
                "8.0.0",
                CommandFlags.READONLY | CommandFlags.MODULE,
                "dictionary")
            .complexity("O(N), N = terms")
            .summary("Lists the terms of a spelling dictionary.")
            .run(DictionaryCommands::dump));
  }

  private CommandDefinition.Builder row(String name, int flags) {
    return CommandDefinition.row(
            name,
            -3,
            "search",
            "8.0.0",
            changes.flags() | CommandFlags.MODULE | flags,
            "dictionary term [term ...]")
        .acl("search", "write")
        .trait(CommandTrait.USES_DATABASE)
        .complexity("O(N), N = the terms of the dictionary");
  }

  private void add(Request request, RespWriter out) {
    change(request, out, SpellingDictionary::with);
  }

  private void delete(Request request, RespWriter out) {
    change(request, out, SpellingDictionary::without);
  }

  private void change(
      Request request,
      RespWriter out,
      BiFunction<SpellingDictionary, List<String>, SpellingDictionary> edit) {
    boolean isCopy = request.isCopying();
    long bytes = IntStream.range(1, request.argc()).mapToLong(i -> 1L + request.length(i)).sum();
    if (!isCopy && bytes > SpellingDictionary.BYTES_MAX) {
      throw SpellingDictionary.tooLarge();
    }
    int database = request.db().index();
    List<String> words = IndexQueries.words(request, request.argc());
    Authorization.requireKey(Authorization.keys(request, true), Bytes.of(words.get(1)));
    // A cluster repeats the plan after a conflict. Its last run is the one that is committed.
    AtomicInteger growth = new AtomicInteger();
    UnaryOperator<List<CatalogEntry>> plan =
        catalog -> {
          SpellingDictionary before = SpellingDictionary.find(catalog, database, words.get(1));
          SpellingDictionary after = edit.apply(before, words.subList(2, words.size()));
          growth.set(after.terms().size() - before.terms().size());
          if (growth.get() > 0 && !isCopy) {
            after.checkSize();
          }
          return growth.get() == 0 ? catalog : after.storeIn(catalog);
        };
    changes.apply(request, out, plan, to -> to.integer(Math.abs(growth.get())));
  }

  private static void dump(Request request, RespWriter out) {
    Authorization.requireKey(Authorization.keys(request, false), Bytes.of(request.text(1)));
    List<String> terms =
        SpellingDictionary.find(Indexes.catalog(request), request.db().index(), request.text(1))
            .terms();
    out.set(terms.size());
    terms.forEach(term -> out.bulk(Bytes.of(term)));
  }
}
