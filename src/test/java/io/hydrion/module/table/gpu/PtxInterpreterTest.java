package io.hydrion.module.table.gpu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.hydrion.module.table.gpu.PtxCode.Register;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Plants faults in small kernels, which the interpreter must find, and mends them again. */
@Tag("gpu")
class PtxInterpreterTest {
  private static final int WORDS = 2 * Device.BLOCK;
  private static final String SOUND = "no finding";

  private interface Body {
    void emit(Kernel kernel, PtxCode code, Register array);
  }

  private final long[] words = new long[WORDS];

  @BeforeAll
  static void install() {
    assumeTrue(CudaDriver.isInterpreted(), "a device finds no races");
    CudaDriver.install();
  }

  /** Runs two blocks with an array that has a zero for each thread, and returns the finding. */
  private String run(Body body) throws DeviceException {
    try (Device device = Driver.open()) {
      long array = device.allocate(8 * WORDS);
      device.clear(array, 8 * WORDS);
      Kernel kernel = new Kernel("planted");
      body.emit(kernel, kernel.start, kernel.constant(array));
      try {
        device.launch(kernel, 2);
      } catch (DeviceException e) {
        return CudaDriver.finding();
      }
      device.download(array, words);
      return SOUND;
    }
  }

  private static Object ownWord(Kernel kernel, Register array, int offset) {
    PtxCode code = kernel.start;
    Register block = code.b32("mov.u32", PtxCode.BLOCK);
    Register index = code.b32("mad.lo.s32", block, Device.BLOCK, kernel.thread);
    return PtxCode.at(code.address(array, index, 8), offset);
  }

  @Test
  void race_isFound_evenBetweenBlocks() throws DeviceException {
    Body plain =
        (kernel, code, array) ->
            code.ifTrue(
                code.predicate("setp.eq.s32", kernel.thread, 0),
                () -> {
                  Register old = code.b64("ld.global.u64", PtxCode.at(array, 0));
                  code.emit("st.global.u64", PtxCode.at(array, 0), code.b64("add.s64", old, 1));
                });
    assertThat(run(plain)).startsWith("planted: a race");
    assertThat(
            run((kernel, code, array) -> code.emit("red.global.add.u64", PtxCode.at(array, 0), 1)))
        .isEqualTo(SOUND);
    assertThat(words[0]).isEqualTo(WORDS);
  }

  @Test
  void writeToWhatIsReadAsConstant_isFound() throws DeviceException {
    Body body =
        (kernel, code, array) -> {
          Register first = code.b64("ld.global.nc.u64", PtxCode.at(array, 0));
          code.emit("st.global.u64", ownWord(kernel, array, 0), first);
        };
    assertThat(run(body)).contains("read as constant");
  }

  /** Each thread writes a shared word, and after a barrier reads that of another thread. */
  private static Body exchange(int distance, String barrier) {
    return (kernel, code, array) -> {
      Register shared = kernel.shared(4 * Device.BLOCK);
      code.emit("st.shared.u32", code.element(shared, kernel.thread, 4), 0);
      code.emit("bar.sync", 0);
      code.emit("st.shared.u32", code.element(shared, kernel.thread, 4), kernel.thread);
      if (!barrier.isEmpty()) {
        code.emit(barrier, barrier.equals("bar.sync") ? 0 : -1);
      }
      Register other = code.b32("xor.b32", kernel.thread, distance);
      Register value = code.b64("ld.shared.u32", code.element(shared, other, 4));
      code.emit("st.global.u64", ownWord(kernel, array, 0), value);
    };
  }

  @Test
  void missingBarrier_isFound() throws DeviceException {
    assertThat(run(exchange(1, ""))).contains("no barrier is between them");
    assertThat(run(exchange(1, "bar.warp.sync"))).isEqualTo(SOUND);
    assertThat(run(exchange(32, "bar.warp.sync"))).contains("no barrier is between them");
    assertThat(run(exchange(32, "bar.sync"))).isEqualTo(SOUND);
    assertThat(words[1]).isEqualTo(33);
  }

  @Test
  void barrierThatSomeThreadsMiss_isFound() throws DeviceException {
    Body body =
        (kernel, code, array) ->
            code.when(code.predicate("setp.ne.s32", kernel.thread, 5)).emit("bar.sync", 0);
    assertThat(run(body)).contains("others that never come");
  }

  private static Body load(int offset) {
    return (kernel, code, array) -> code.b64("ld.global.u64", ownWord(kernel, array, offset));
  }

  @Test
  void accessOutOfBounds_isFound() throws DeviceException {
    assertThat(run(load(0))).isEqualTo(SOUND);
    assertThat(run(load(8))).contains("out of bounds", "ld.global.u64");
    assertThat(run(load(-8))).contains("out of bounds");
    assertThat(run((kernel, code, array) -> code.b64("ld.global.u64", PtxCode.at(array, 4))))
        .contains("misaligned");
    assertThat(
            run(
                (kernel, code, array) ->
                    code.emit("st.shared.u32", PtxCode.at(kernel.shared(4), 4), 0)))
        .contains("out of bounds");
  }

  @Test
  void readOfUnwrittenMemory_isFound() throws DeviceException {
    assertThat(
            run(
                (kernel, code, array) ->
                    code.b32("ld.shared.u32", PtxCode.at(kernel.shared(4), 0))))
        .contains("never written");
  }

  @Test
  void threads_runInAnOrderThatTheSeedDetermines() throws DeviceException {
    List<long[]> orders = new ArrayList<>();
    for (int seed : new int[] {1, 2, 1}) {
      CudaDriver.set("seed", seed);
      run(
          (kernel, code, array) -> {
            Register turn = code.b64("atom.global.add.u64", PtxCode.at(array, 0), 1);
            code.emit("red.global.add.u64", ownWord(kernel, array, 0), turn);
          });
      orders.add(words.clone());
    }
    assertThat(orders.get(0)).isEqualTo(orders.get(2)).isNotEqualTo(orders.get(1));
  }
}
