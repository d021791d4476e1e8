package io.hydrion.module.table.service;

import static io.hydrion.config.Directives.PROTO_MAX_BULK_LEN;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.encoding.Packer;
import io.hydrion.module.table.format.Codec;
import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.List;

/** The CODEC.* commands, which compress and decompress client data on the query threads. */
public final class CodecCommands {
  private static final String SYNTAX =
      "<LZ4 | ZSTD | BROTLI | PACK | DELTA> data [DEVICE <AUTO | GPU | CPU>]";

  private final TableService tables;

  public CodecCommands(TableService tables) {
    this.tables = tables;
  }

  /** Returns the definitions of the CODEC.* commands. */
  public List<CommandDefinition> table() {
    return List.of(
        row("CODEC.DECODE", -3, "table", "0.1.0", NOSCRIPT | NO_MULTI, SYNTAX)
            .complexity("O(N), N = bytes of output")
            .summary("Decodes encoded data.")
            .run(TableAccess.refusing((request, out) -> run(request, false))),
        row("CODEC.ENCODE", -3, "table", "0.1.0", NOSCRIPT | NO_MULTI, SYNTAX)
            .complexity("O(N), N = bytes")
            .summary("Compresses data.")
            .run(TableAccess.refusing((request, out) -> run(request, true))));
  }

  /**
   * Parses the DEVICE option. AUTO means the CPU, because copying data to and from the GPU would
   * cancel most of the gain: the copy of 8 MB takes about 1.7 ms, and saves at most 2.6.
   */
  private static boolean wantsGpu(Request request) {
    if (request.argc() == 3) {
      return false;
    }
    if (request.argc() != 5
        || !request.is(3, "device")
        || !(request.is(4, "auto") || request.is(4, "gpu") || request.is(4, "cpu"))) {
      throw TableException.invalid("syntax error");
    }
    return request.is(4, "gpu");
  }

  private void run(Request request, boolean encodes) {
    Codec codec =
        Arrays.stream(Codec.values())
            .filter(one -> request.is(1, Bytes.lower(one.name())))
            .findFirst()
            .orElseThrow(
                () ->
                    TableException.invalid(
                        "unknown codec: there are LZ4, ZSTD, BROTLI, PACK, DELTA"));
    boolean isOnGpu = wantsGpu(request);
    if (isOnGpu && !codec.packs()) {
      throw TableException.invalid("DEVICE GPU: %s runs only on the CPU", codec);
    }
    request.budget().reserve(2L * request.byteCount());
    byte[] data = request.copy(2);
    long max = request.settings().get(PROTO_MAX_BULK_LEN);
    Query query = tables.query(TableChanges.MILLIS_MAX);
    Packer packer = isOnGpu ? tables.gpu().packer(query) : Packer.CPU;
    tables.await(
        request,
        query,
        () ->
            encodes
                ? codec.encode(data, packer)
                : codec.decode(data, max, query.budget(), query::check, packer),
        (again, to, result) -> to.bulk(result));
  }
}
