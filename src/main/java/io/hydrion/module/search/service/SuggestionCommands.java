package io.hydrion.module.search.service;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.DENYOOM;
import static io.hydrion.protocol.spec.CommandFlags.MODULE;
import static io.hydrion.protocol.spec.CommandFlags.READONLY;
import static io.hydrion.protocol.spec.CommandFlags.WRITE;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.command.MemoryCheck;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.module.search.suggest.Suggestion;
import io.hydrion.module.search.suggest.SuggestionDictionary;
import io.hydrion.module.search.suggest.SuggestionDictionary.Match;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.DoubleText;
import java.util.List;

/**
 * The FT.SUG* auto-completion commands. To enable them, a module registers {@link #TABLE} and
 * declares {@link SuggestionDictionary#TYPE}.
 */
public final class SuggestionCommands {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("FT.SUGADD", -4, "search", "8.0.0", WRITE | DENYOOM | MODULE)
              .syntax("key string score:double [INCR] [PAYLOAD payload]")
              .keys(1, 1, 1, "RW ACCESS UPDATE")
              .complexity("O(log N), N = suggestions")
              .summary("Adds a suggestion to a dictionary, and returns their number.")
              .run(SuggestionCommands::add),
          row("FT.SUGGET", -3, "search", "8.0.0", READONLY | MODULE)
              .syntax("key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX max:integer]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(M log N) as a rule, M = max, N = suggestions; more with FUZZY")
              .summary("Returns the best suggestions that begin with a prefix.")
              .run(SuggestionCommands::get),
          row("FT.SUGDEL", 3, "search", "8.0.0", WRITE | MODULE, "key string")
              .keys(1, 1, 1, "RW DELETE")
              .complexity("O(log N), N = suggestions")
              .summary("Deletes a suggestion, and the key with its last one.")
              .run(SuggestionCommands::delete),
          row("FT.SUGLEN", 2, "search", "8.0.0", READONLY | MODULE, "key")
              .keys(1, 1, 1, "RO")
              .complexity("O(1)")
              .summary("Returns the number of suggestions in a dictionary.")
              .run(SuggestionCommands::length));

  private static final String BAD_SCORE = "ERR invalid score";
  private static final String NO_ARGUMENT = "Expected an argument, but none provided";
  private static final int SHOWN_MAX = 128;
  private static final int PREFIX_CHARS_LIMIT = 100;
  private static final long MAX_DEFAULT = 5;
  private static final long MATCH_BYTES = 72;

  private SuggestionCommands() {}

  /** The dictionary at a key that has been looked up; a new one if there is none. */
  private static SuggestionDictionary dictionary(Request request, Entry entry) {
    SuggestionDictionary dictionary = request.db().object(entry, SuggestionDictionary.class);
    return dictionary == null ? new SuggestionDictionary() : dictionary;
  }

  private static void require(boolean holds, String error) {
    if (!holds) {
      throw new CommandError(error);
    }
  }

  private static void add(Request request, RespWriter out) {
    boolean isIncrement = false;
    int payloadAt = 0;
    for (int i = 4; i < request.argc(); i++) {
      if (request.is(i, "incr")) {
        isIncrement = true;
      } else if (request.is(i, "payload")) {
        payloadAt = ++i;
        require(i < request.argc(), "Invalid payload: " + NO_ARGUMENT);
      } else {
        throw new CommandError("Unknown argument `" + request.text(i, SHOWN_MAX) + "`");
      }
    }
    Entry entry = request.writeKey(1);
    SuggestionDictionary dictionary = dictionary(request, entry);
    double score = DoubleText.parse(request.bytes(3), request.offset(3), request.length(3));
    require(!Double.isNaN(score), BAD_SCORE);
    require(request.length(2) <= SuggestionDictionary.TEXT_MAX, "ERR suggestion is too long");
    if (request.length(2) > 0) {
      int payloadLength = payloadAt == 0 ? 0 : request.length(payloadAt);
      long more = Suggestion.heapBytes(request.length(2), payloadLength);
      MemoryCheck.forGrowth(request, dictionary.bytes() + more, more);
      byte[] payload = Bytes.EMPTY;
      if (payloadLength > 0) {
        payload = request.budget().allocate(payloadLength);
        request.buffer(payloadAt).get(request.offset(payloadAt), payload);
      }
      require(dictionary.add(request.copy(2), (float) score, isIncrement, payload), BAD_SCORE);
      if (entry.exists()) {
        request.db().signals().changedObject(entry);
      } else {
        request.db().setObject(entry, dictionary, Partition.NEVER);
      }
    }
    out.integer(dictionary.size());
  }

  private static void get(Request request, RespWriter out) {
    require(request.length(2) < 2 * PREFIX_CHARS_LIMIT, "Invalid query length");
    boolean isFuzzy = false;
    boolean withScores = false;
    boolean withPayloads = false;
    long max = MAX_DEFAULT;
    for (int i = 3; i < request.argc(); i++) {
      if (request.is(i, "fuzzy")) {
        isFuzzy = true;
      } else if (request.is(i, "withscores")) {
        withScores = true;
      } else if (request.is(i, "withpayloads")) {
        withPayloads = true;
      } else if (request.is(i, "max")) {
        require(++i < request.argc(), "MAX: " + NO_ARGUMENT);
        max = request.integer(i, "MAX: Could not convert argument to expected type");
        require(max > 0, "MAX: Value is outside acceptable bounds");
      } else {
        throw new CommandError("Unrecognized argument: " + request.text(i, SHOWN_MAX));
      }
    }
    SuggestionDictionary dictionary = dictionary(request, request.readKey(1));
    byte[] prefix = request.copy(2);
    require(new String(prefix, UTF_8).length() < PREFIX_CHARS_LIMIT, "Invalid query");
    request.budget().reserve(MATCH_BYTES * Math.min(max, dictionary.size()));
    List<Match> matches = dictionary.complete(prefix, isFuzzy, max, request.memory().timedBudget());
    out.array((long) matches.size() * (1 + (withScores ? 1 : 0) + (withPayloads ? 1 : 0)));
    for (Match match : matches) {
      out.bulk(match.suggestion().text());
      if (withScores) {
        out.real(match.score());
      }
      if (withPayloads && match.suggestion().payload().length == 0) {
        out.nil();
      } else if (withPayloads) {
        out.bulk(match.suggestion().payload());
      }
    }
  }

  private static void delete(Request request, RespWriter out) {
    Entry entry = request.writeKey(1);
    SuggestionDictionary dictionary = dictionary(request, entry);
    boolean isRemoved =
        request.length(2) <= SuggestionDictionary.TEXT_MAX && dictionary.remove(request.copy(2));
    if (isRemoved && dictionary.size() == 0) {
      request.db().delete(entry, "del");
    } else if (isRemoved) {
      request.db().signals().changedObject(entry);
    }
    out.integer(isRemoved ? 1 : 0);
  }

  private static void length(Request request, RespWriter out) {
    out.integer(dictionary(request, request.readKey(1)).size());
  }
}
