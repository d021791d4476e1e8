package io.hydrion.module.table.gpu;

import static org.bytedeco.cuda.global.cudart.*;

import io.hydrion.module.table.gpu.DeviceException.Kind;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import org.bytedeco.cuda.cudart.CUctx_st;
import org.bytedeco.cuda.cudart.CUfunc_st;
import org.bytedeco.cuda.cudart.CUmod_st;
import org.bytedeco.javacpp.BytePointer;
import org.bytedeco.javacpp.IntPointer;
import org.bytedeco.javacpp.PointerPointer;
import org.bytedeco.javacpp.SizeTPointer;

/** A GPU behind CUDA's driver API. No other class refers to the optional bytedeco binding. */
final class Cuda implements Device {
  private static final int STAGE_BYTES = BATCH_BYTES;
  private static final int DRIVER_VERSION_MIN = 13_000;
  private static final int NAME_MAX = 256;

  /** Where the compiler's options, their values, its log and its input are in the host buffer. */
  private static final int OPTION_VALUES = 16;

  private static final int LOG = 32;
  private static final int TEXT = 1024;

  private record Compiled(CUmod_st module, CUfunc_st function) {}

  private final CUctx_st context = new CUctx_st();

  /** The compiled kernels by their text, from the least recently used one on. */
  private final LinkedHashMap<String, Compiled> kernels = new LinkedHashMap<>(16, 0.75f, true);

  /**
   * A pinned host buffer for all data passed to CUDA by address. JavaCPP's allocator is avoided: it
   * forces garbage collections and fails once the process is much larger than its heap.
   */
  private final BytePointer stage = new BytePointer();

  private int device;
  private String name = "";
  private int processors;
  private int processorsMax = Integer.MAX_VALUE;

  private Cuda() {}

  /**
   * Opens the first device.
   *
   * @throws LinkageError if the binding or one of its native libraries is missing
   */
  static Device open() throws DeviceException {
    check("cuInit", cuInit(0));
    Cuda cuda = new Cuda();
    try {
      cuda.start();
      return cuda;
    } catch (DeviceException | RuntimeException | Error e) {
      cuda.close();
      throw e;
    }
  }

  private void start() throws DeviceException {
    int[] out = new int[1];
    check("cuDriverGetVersion", cuDriverGetVersion(out));
    if (out[0] < DRIVER_VERSION_MIN) {
      throw new DeviceException(
          Kind.FAILURE, "NVIDIA's driver is too old: CUDA 13 needs version 580");
    }
    check("cuDeviceGet", cuDeviceGet(out, 0));
    device = out[0];
    check(
        "cuDeviceGetAttribute",
        cuDeviceGetAttribute(out, CU_DEVICE_ATTRIBUTE_MULTIPROCESSOR_COUNT, device));
    processors = out[0];
    check("cuDevicePrimaryCtxRetain", cuDevicePrimaryCtxRetain(context, device));
    use();
    check("cuMemAllocHost", cuMemAllocHost(stage, STAGE_BYTES));
    check("cuDeviceGetName", cuDeviceGetName(stage, NAME_MAX, device));
    // Read the device name before setting the buffer's capacity. Afterwards, getString would not
    // stop at the NUL terminator.
    name = stage.getString();
    stage.capacity(STAGE_BYTES);
  }

  private ByteBuffer staged() {
    return stage.asByteBuffer().order(ByteOrder.nativeOrder());
  }

  /** Makes this device's CUDA context current on the calling thread. */
  private void use() throws DeviceException {
    check("cuCtxSetCurrent", cuCtxSetCurrent(context));
  }

  private static void check(String function, int result) throws DeviceException {
    if (result != CUDA_SUCCESS) {
      Kind kind =
          switch (result) {
            case CUDA_ERROR_OUT_OF_MEMORY -> Kind.MEMORY;
            case CUDA_ERROR_NO_DEVICE -> Kind.ABSENT;
            default -> Kind.FAILURE;
          };
      throw new DeviceException(kind, function + " failed: " + describe(result));
    }
  }

  /** Returns an error's name and number and, for those that are likely, what to do about it. */
  private static String describe(int result) {
    BytePointer name = new BytePointer();
    boolean isNamed = cuGetErrorName(result, name) == CUDA_SUCCESS && !name.isNull();
    String error = (isNamed ? name.getString() : "an unknown error") + " (" + result + ")";
    return switch (result) {
      case CUDA_ERROR_OUT_OF_MEMORY -> "the device is out of memory";
      case CUDA_ERROR_NO_DEVICE -> "the driver has no device";
      case CUDA_ERROR_SYSTEM_DRIVER_MISMATCH, CUDA_ERROR_COMPAT_NOT_SUPPORTED_ON_DEVICE ->
          error
              + "; libcuda.so.1 does not match NVIDIA's kernel module. Reboot after an update of"
              + " the driver, and in a container use the host's library";
      case CUDA_ERROR_NO_BINARY_FOR_GPU, CUDA_ERROR_UNSUPPORTED_PTX_VERSION ->
          error + "; use a Turing GPU or a newer one, and version 580 or later of the driver";
      case CUDA_ERROR_JIT_COMPILER_NOT_FOUND, CUDA_ERROR_STUB_LIBRARY ->
          error + "; install the whole driver, with libcuda.so.1 and libnvidia-ptxjitcompiler.so.1";
      case CUDA_ERROR_ECC_UNCORRECTABLE, CUDA_ERROR_HARDWARE_STACK_ERROR ->
          error + "; the hardware may be faulty. Check it with nvidia-smi -q, and reset it";
      case CUDA_ERROR_LAUNCH_TIMEOUT ->
          error + "; a watchdog has stopped the kernel. Use a GPU that drives no display";
      case CUDA_ERROR_ILLEGAL_ADDRESS,
          CUDA_ERROR_MISALIGNED_ADDRESS,
          CUDA_ERROR_ILLEGAL_INSTRUCTION,
          CUDA_ERROR_LAUNCH_FAILED,
          CUDA_ERROR_LAUNCH_OUT_OF_RESOURCES,
          CUDA_ERROR_INVALID_PTX ->
          error + "; this is probably a bug in Hydrion. Please report it with this message";
      default -> error + "; check that nvidia-smi works for this user, and read the system's log";
    };
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public int processors() {
    return Math.min(processors, processorsMax);
  }

  @Override
  public void limitProcessors(int most) {
    processorsMax = most;
  }

  @Override
  public long freeBytes() throws DeviceException {
    use();
    SizeTPointer free = new SizeTPointer(stage);
    SizeTPointer total = new SizeTPointer(stage).position(1);
    check("cuMemGetInfo", cuMemGetInfo(free, total));
    return free.get();
  }

  @Override
  public long allocate(long bytes) throws DeviceException {
    use();
    long[] address = new long[1];
    check("cuMemAlloc", cuMemAlloc(address, bytes));
    return address[0];
  }

  @Override
  public void free(long address) throws DeviceException {
    use();
    check("cuMemFree", cuMemFree(address));
  }

  @Override
  public void upload(List<Object> arrays, long to) throws DeviceException {
    use();
    long sent = 0;
    int filled = 0;
    for (Object array : arrays) {
      filled = (int) Device.aligned(filled);
      long bytes = DeviceMemory.bytes(array);
      for (long at = 0; at < bytes; ) {
        if (filled == STAGE_BYTES) {
          check("cuMemcpyHtoD", cuMemcpyHtoD(to + sent, stage, filled));
          sent += filled;
          filled = 0;
        }
        int n = (int) Math.min(STAGE_BYTES - filled, bytes - at);
        put(staged().position(filled), array, at, n);
        at += n;
        filled += n;
      }
    }
    if (filled > 0) {
      check("cuMemcpyHtoD", cuMemcpyHtoD(to + sent, stage, filled));
    }
  }

  /** Copies {@code n} bytes of an array, from byte {@code at} on. */
  private static void put(ByteBuffer to, Object array, long at, int n) {
    switch (array) {
      case byte[] a -> to.put(a, (int) at, n);
      case char[] a -> to.asCharBuffer().put(a, (int) (at / 2), n / 2);
      case int[] a -> to.asIntBuffer().put(a, (int) (at / 4), n / 4);
      case float[] a -> to.asFloatBuffer().put(a, (int) (at / 4), n / 4);
      case long[] a -> to.asLongBuffer().put(a, (int) (at / 8), n / 8);
      case double[] a -> to.asDoubleBuffer().put(a, (int) (at / 8), n / 8);
      default -> throw new IllegalArgumentException(array.getClass().toString());
    }
  }

  @Override
  public void download(long from, long[] to) throws DeviceException {
    use();
    long bytes = DeviceMemory.bytes(to);
    for (long at = 0; at < bytes; at += STAGE_BYTES) {
      int n = (int) Math.min(STAGE_BYTES, bytes - at);
      check("cuMemcpyDtoH", cuMemcpyDtoH(stage, from + at, n));
      staged().asLongBuffer().get(to, (int) (at / 8), n / 8);
    }
  }

  @Override
  public void clear(long address, long bytes) throws DeviceException {
    use();
    check("cuMemsetD8", cuMemsetD8(address, (byte) 0, bytes));
  }

  @Override
  public void launch(Kernel kernel, int blocks) throws DeviceException {
    use();
    CUfunc_st function = compile(kernel);
    // CUDA expects an array of parameter pointers. Write the single pointer, followed by the
    // parameter that it points to.
    staged().asLongBuffer().put(stage.address() + Long.BYTES).put(kernel.arguments());
    PointerPointer<?> parameters = new PointerPointer<>(stage);
    int shared = kernel.sharedBytes();
    String what = "the kernel " + kernel.name();
    check(
        what, cuLaunchKernel(function, blocks, 1, 1, BLOCK, 1, 1, shared, null, parameters, null));
    check(what, cuCtxSynchronize());
  }

  private CUfunc_st compile(Kernel kernel) throws DeviceException {
    String text = kernel.text();
    Compiled compiled = kernels.get(text);
    if (compiled == null) {
      if (kernels.size() == KERNELS_MAX) {
        check("cuModuleUnload", cuModuleUnload(kernels.pollFirstEntry().getValue().module));
      }
      compiled = new Compiled(load(kernel.name(), text), new CUfunc_st());
      check(
          "cuModuleGetFunction",
          cuModuleGetFunction(compiled.function, compiled.module, kernel.name()));
      kernels.put(text, compiled);
    }
    return compiled.function;
  }

  /** Has the driver compile PTX. A failure's message includes the start of the compiler's log. */
  private CUmod_st load(String kernel, String text) throws DeviceException {
    ByteBuffer buffer = staged();
    buffer.putInt(CU_JIT_ERROR_LOG_BUFFER).putInt(CU_JIT_ERROR_LOG_BUFFER_SIZE_BYTES);
    buffer.position(OPTION_VALUES).putLong(stage.address() + LOG).putLong(TEXT - LOG);
    buffer.put(new byte[TEXT - LOG]).put(text.getBytes(StandardCharsets.US_ASCII)).put((byte) 0);
    CUmod_st module = new CUmod_st();
    int result =
        cuModuleLoadDataEx(
            module,
            new BytePointer(stage).position(TEXT),
            2,
            new IntPointer(stage),
            new PointerPointer<>(stage).position(OPTION_VALUES / Long.BYTES));
    byte[] log = new byte[TEXT - LOG];
    buffer.get(LOG, log);
    String reason = new String(log, StandardCharsets.US_ASCII).trim().replace('\n', ' ');
    check("compiling the kernel " + kernel + (reason.isEmpty() ? "" : " (" + reason + ")"), result);
    return module;
  }

  /**
   * Releases all CUDA resources. Errors are ignored, because anything left over is freed with the
   * CUDA context.
   */
  @Override
  public void close() {
    if (context.isNull()) {
      return;
    }
    cuCtxSetCurrent(context);
    if (!stage.isNull()) {
      cuMemFreeHost(stage);
    }
    kernels.values().forEach(compiled -> cuModuleUnload(compiled.module));
    cuDevicePrimaryCtxRelease(device);
  }
}
