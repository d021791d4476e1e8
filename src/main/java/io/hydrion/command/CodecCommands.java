package io.hydrion.command;

import static io.hydrion.execution.Row.row;
import static io.hydrion.model.Flags.*;

import io.hydrion.engine.Engine;
import io.hydrion.execution.Request;
import io.hydrion.execution.Row;
import io.hydrion.table.cpu.Query;
import io.hydrion.table.data.Packer;
import io.hydrion.table.data.TableException;
import io.hydrion.table.format.Codec;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/** CODEC.*: compresses what a client sends, on the threads for queries. */
final class CodecCommands {
  private static final String SYNTAX =
      "<LZ4 | ZSTD | BROTLI | PACK | DELTA> data [DEVICE <AUTO | GPU | CPU>]";

  private final Engine engine;

  CodecCommands(Engine engine) {
    this.engine = engine;
  }

  /** The rows of the family. */
  List<Row> table() {
    return List.of(
        row("CODEC.DECODE", -3, "table", "0.1.0", NOSCRIPT | NO_MULTI, SYNTAX)
            .complexity("O(N), N = bytes that come out")
            .summary("Returns data that were encoded.")
            .run(TableAccess.refusing((q, out) -> run(q, false))),
        row("CODEC.ENCODE", -3, "table", "0.1.0", NOSCRIPT | NO_MULTI, SYNTAX)
            .complexity("O(N), N = bytes")
            .summary("Compresses data.")
            .run(TableAccess.refusing((q, out) -> run(q, true))));
  }

  /** AUTO means the CPU, because copies would use up most of the gain (decision 94). */
  private static boolean wantsGpu(Request q) {
    if (q.argc() == 3) {
      return false;
    }
    if (q.argc() != 5
        || !q.is(3, "device")
        || !(q.is(4, "auto") || q.is(4, "gpu") || q.is(4, "cpu"))) {
      throw TableException.invalid("syntax error");
    }
    return q.is(4, "gpu");
  }

  private void run(Request q, boolean encodes) {
    Codec codec =
        Arrays.stream(Codec.values())
            .filter(one -> q.is(1, one.name().toLowerCase(Locale.ROOT)))
            .findFirst()
            .orElseThrow(
                () ->
                    TableException.invalid(
                        "unknown codec: there are LZ4, ZSTD, BROTLI, PACK, DELTA"));
    boolean isOnGpu = wantsGpu(q);
    if (isOnGpu && !codec.packs()) {
      throw TableException.invalid("DEVICE GPU: %s runs only on the CPU", codec);
    }
    Room.forArguments(q);
    byte[] data = q.copy(2);
    long max = q.settings().protoMaxBulkLen();
    Query query = engine.tables().query(TableChanges.MILLIS_MAX);
    Packer packer = isOnGpu ? engine.tables().gpu().packer(query) : Packer.CPU;
    TableAccess.await(
        engine.tables(),
        q,
        query,
        () ->
            encodes
                ? codec.encode(data, packer)
                : codec.decode(data, max, query.memory(), query::check, packer),
        (again, to, result) -> to.bulk(result));
  }
}
