package io.hydrion.module.table.format;

import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.CpuEngine;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.plan.Plan.Scan;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Opens files as TABLE.LOAD does without options. */
public final class TestFiles {
  private TestFiles() {}

  public static TableFile open(byte[] file) {
    return open(file, Query.unlimited());
  }

  static TableFile open(byte[] file, Query query) {
    return TableFile.open(ByteSource.of(file), LoadOptions.NONE, query);
  }

  static TableFile open(byte[] file, @Nullable Boolean hasHeader, CsvOptions.Flag flag) {
    CsvOptions csv =
        new CsvOptions(null, null, hasHeader, null, List.of(), null, null, Set.of(flag));
    LoadOptions options = new LoadOptions(null, null, csv, Map.of(), LoadOptions.Syntax.COMMAND);
    return TableFile.open(ByteSource.of(file), options, Query.unlimited());
  }

  /** Loads a file into a table and returns the table as CSV. */
  static String csv(TableFile file) throws IOException {
    TableLog.Insertion insertion = new TableLog.Insertion(Query.unlimited());
    file.map(file.schema(), insertion::encode).forEach(insertion::add);
    byte[] head = TableLog.definition(new TableLog.Definition(file.schema()));
    Table table = TableLog.read(List.of(head, insertion.finish().bytes()), () -> {});
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    CsvWriter.write(CpuEngine.execute(new Scan("t", table), Query.unlimited()), out);
    return out.toString(StandardCharsets.UTF_8);
  }
}
