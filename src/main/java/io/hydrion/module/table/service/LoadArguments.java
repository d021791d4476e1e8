package io.hydrion.module.table.service;

import static io.hydrion.config.Directives.CLUSTER_ENABLED;

import io.hydrion.execution.Request;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.format.CsvOptions;
import io.hydrion.module.table.format.LoadOptions;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.GivenOptions;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The arguments of a TABLE.LOAD with a file. Options may stand before the data, where {@code
 * redis-cli -x} needs them, and behind it, where a URL's query puts them.
 *
 * @param data the index of the file among the arguments
 * @param ticket the index of the ticket of a COPY's SQL transaction, or 0
 */
record LoadArguments(
    int data,
    boolean replaces,
    boolean mustExist,
    boolean mustBeNew,
    LoadOptions options,
    int ticket) {
  private static final int VALUE_LENGTH_MAX = 4 * Schema.NAME_MAX;

  static LoadArguments parse(Request request) {
    int data = 0;
    boolean replaces = false;
    boolean mustExist = false;
    boolean mustBeNew = false;
    boolean isTool = false;
    int ticket = 0;
    LoadOptions.Format format = null;
    String delimiter = null;
    String quote = null;
    Boolean hasHeader = null;
    Long skippedLines = null;
    String encoding = null;
    String decimalMark = null;
    Set<CsvOptions.Flag> flags = EnumSet.noneOf(CsvOptions.Flag.class);
    List<String> nulls = new ArrayList<>();
    String dateFormat = null;
    Map<String, Type> types = new LinkedHashMap<>();
    GivenOptions given = new GivenOptions();
    for (int at = 2; at < request.argc(); ) {
      int word = at++;
      CsvOptions.Flag flag = flag(request, word);
      if (request.is(word, "append") || request.is(word, "replace")) {
        given.add("append/replace");
        replaces = request.is(word, "replace");
      } else if (request.is(word, "nx") || request.is(word, "xx")) {
        given.add("nx/xx");
        mustExist = request.is(word, "xx");
        mustBeNew = !mustExist;
      } else if (request.is(word, "tool")) {
        given.add("tool");
        isTool = true;
      } else if (request.is(word, "transaction")) {
        given.add("transaction");
        ticket = at++;
      } else if (request.is(word, "format")) {
        given.add("format");
        format = format(request, at++);
      } else if (request.is(word, "delimiter")) {
        given.add("delimiter");
        delimiter = value(request, at++);
      } else if (request.is(word, "quote")) {
        given.add("quote");
        quote = value(request, at++);
      } else if (request.is(word, "header") || request.is(word, "noheader")) {
        given.add("header/noheader");
        hasHeader = request.is(word, "header");
      } else if (request.is(word, "skip")) {
        given.add("skip");
        skippedLines = TableArguments.number(request, at++, 0, Integer.MAX_VALUE);
      } else if (request.is(word, "null") && nulls.size() <= CsvOptions.NULLS_MAX) {
        nulls.add(value(request, at++));
      } else if (request.is(word, "dateformat")) {
        given.add("dateformat");
        dateFormat = value(request, at++);
      } else if (request.is(word, "decimal")) {
        given.add("decimal");
        decimalMark = value(request, at++);
      } else if (request.is(word, "encoding")) {
        given.add("encoding");
        encoding = value(request, at++);
      } else if (flag != null) {
        given.add(Bytes.lower(flag.name()));
        flags.add(flag);
      } else if (request.is(word, "type") && types.size() < Schema.COLUMNS_MAX) {
        if (types.put(value(request, at), Type.parse(value(request, at + 1))) != null) {
          throw new CommandError("ERR TYPE gives a column two types");
        }
        at += 2;
      } else if (data == 0) {
        data = word;
      } else {
        throw new CommandError(Errors.SYNTAX);
      }
    }
    if (data == 0) {
      throw new CommandError(Errors.SYNTAX);
    }
    // In cluster version 1, a COPY has these options and cannot say STRICT. Its node may still be
    // at that version when this one is not.
    if (mustExist
        && request.settings().get(CLUSTER_ENABLED)
        && format == LoadOptions.Format.CSV
        && Boolean.TRUE.equals(hasHeader)
        && !isTool
        && ",".equals(delimiter)
        && nulls.equals(List.of(""))
        && decimalMark == null) {
      flags.add(CsvOptions.Flag.STRICT);
    }
    CsvOptions csv =
        new CsvOptions(
            delimiter, quote, hasHeader, skippedLines, nulls, dateFormat, decimalMark, flags);
    return new LoadArguments(
        data,
        replaces,
        mustExist,
        mustBeNew,
        new LoadOptions(
            format,
            encoding == null ? null : LoadOptions.encoding(encoding),
            csv,
            types,
            isTool ? LoadOptions.Syntax.TOOL : LoadOptions.Syntax.COMMAND),
        ticket);
  }

  private static CsvOptions.@Nullable Flag flag(Request request, int at) {
    return Arrays.stream(CsvOptions.Flag.values())
        .filter(flag -> request.is(at, Bytes.lower(flag.name())))
        .findFirst()
        .orElse(null);
  }

  private static LoadOptions.Format format(Request request, int at) {
    String name = value(request, at);
    return Arrays.stream(LoadOptions.Format.values())
        .filter(format -> format.name().equalsIgnoreCase(name))
        .findFirst()
        .orElseThrow(() -> new CommandError(Errors.SYNTAX));
  }

  private static String value(Request request, int at) {
    if (at >= request.argc() || request.length(at) > VALUE_LENGTH_MAX) {
      throw new CommandError(Errors.SYNTAX);
    }
    return TableArguments.text(request, at);
  }
}
