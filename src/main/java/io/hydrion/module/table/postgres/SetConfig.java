package io.hydrion.module.table.postgres;

import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.PostgresType;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.sql.text.SqlLexer;
import io.hydrion.module.table.sql.text.SqlToken;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A SELECT of nothing but calls of {@code set_config} with constants or parameters, which drivers
 * use in place of SET.
 */
record SetConfig(List<Call> calls) {
  /** A call with the setting's name, its value, and whether that lasts only for the transaction. */
  record Call(List<SqlToken> arguments, String column) {}

  /** Parses a SELECT, or returns null if it has another form. */
  static @Nullable SetConfig parse(String text) {
    SqlLexer in = new SqlLexer(text);
    in.next();
    List<Call> calls = new ArrayList<>();
    do {
      in.accept("pg_catalog", ".");
      if (!in.accept("set_config", "(") || calls.size() == Schema.COLUMNS_MAX) {
        return null;
      }
      List<SqlToken> arguments = new ArrayList<>();
      for (String end : List.of(",", ",", ")")) {
        SqlToken argument = in.next();
        arguments.add(argument);
        if (in.accept("::")) {
          in.next();
        }
        boolean isValue =
            argument.kind() == SqlToken.Kind.STRING
                || argument.is("true")
                || argument.is("false")
                || argument.text().matches("\\$[1-9]\\d{0,3}");
        if (!isValue || !in.accept(end)) {
          return null;
        }
      }
      calls.add(new Call(arguments, in.accept("as") ? in.name() : "set_config"));
    } while (in.accept(","));
    return in.isAtEnd() ? new SetConfig(calls) : null;
  }

  List<ResultColumn> columns() {
    return calls.stream().map(call -> ResultColumn.of(call.column, Type.TEXT)).toList();
  }

  /** Gives the parameters that stand for the third argument their type. */
  void inferTypes(PreparedSql statement) {
    calls.stream()
        .map(call -> call.arguments.getLast())
        .filter(argument -> argument.kind() == SqlToken.Kind.PARAMETER)
        .forEach(argument -> statement.inferType(index(argument), PostgresType.BOOL.oid()));
  }

  /** Changes the settings, and returns their new values. */
  List<byte @Nullable []> run(SessionSettings settings, List<BoundValue> values) {
    List<byte @Nullable []> row = new ArrayList<>();
    for (Call call : calls) {
      String name = text(call.arguments.get(0), values);
      byte[] isLocal = Bytes.utf8(text(call.arguments.get(2), values));
      settings.set(
          name, text(call.arguments.get(1), values), ValueText.parseLong(Type.BOOL, isLocal) != 0);
      row.add(Bytes.utf8(settings.get(name)));
    }
    return row;
  }

  private static int index(SqlToken parameter) {
    return Integer.parseInt(parameter.text().substring(1)) - 1;
  }

  private static String text(SqlToken argument, List<BoundValue> values) {
    if (argument.kind() != SqlToken.Kind.PARAMETER) {
      return argument.value();
    } else if (index(argument) >= values.size() || values.get(index(argument)).bytes() == null) {
      throw new PostgresException(
          PostgresException.INVALID_SETTING, "set_config needs a value for " + argument.text());
    }
    return FrontendMessage.utf8(values.get(index(argument)).argument());
  }
}
