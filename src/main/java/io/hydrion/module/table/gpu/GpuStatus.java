package io.hydrion.module.table.gpu;

import java.util.Map;

/**
 * What INFO and the metrics say about the GPU.
 *
 * @param name of the device; empty until one is found
 * @param reason why it is not used; empty if it is
 * @param queries how many it has taken part in
 * @param fallbacks how many queries the CPU has computed in its place, by cause
 * @param columnBytes the device memory that holds columns
 */
public record GpuStatus(
    State state,
    String name,
    String reason,
    long queries,
    Map<Cause, Long> fallbacks,
    long columnBytes) {
  /** What is known of the device. ABSENT and FAILED last until the server restarts. */
  public enum State {
    /** No query has needed it, or there was no memory for its self-test. */
    UNTESTED,
    READY,
    ABSENT,
    FAILED
  }

  /** Why a query has fallen back to the CPU. */
  public enum Cause {
    UNSUPPORTED,
    BUSY,
    MEMORY,
    FAILURE
  }
}
