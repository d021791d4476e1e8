package io.hydrion.module.table.gpu;

import static org.bytedeco.cuda.global.cudart.*;

import io.hydrion.module.table.gpu.DeviceException.Kind;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.bytedeco.cuda.cudart.CUctx_st;
import org.bytedeco.cuda.cudart.CUfunc_st;
import org.bytedeco.cuda.cudart.CUmod_st;
import org.bytedeco.javacpp.BytePointer;
import org.bytedeco.javacpp.PointerPointer;
import org.bytedeco.javacpp.SizeTPointer;

/** A GPU behind CUDA's driver API. No other class refers to the optional bytedeco binding. */
final class Cuda implements Device {
  private static final int STAGE_BYTES = BATCH_BYTES;
  private static final int DRIVER_VERSION_MIN = 13_000;
  private static final int NAME_MAX = 256;

  private final CUctx_st context = new CUctx_st();
  private final CUmod_st module = new CUmod_st();
  private final Map<String, CUfunc_st> kernels = new HashMap<>();

  /**
   * A pinned host buffer for all data passed to CUDA by address. JavaCPP's allocator is avoided: it
   * forces garbage collections and fails once the process is much larger than its heap.
   */
  private final BytePointer stage = new BytePointer();

  /** The binary image of the CUDA module, kept for as long as the module is loaded. */
  private final BytePointer image = new BytePointer();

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
    byte[] fatbin = Driver.kernels();
    check("cuMemAllocHost", cuMemAllocHost(image, fatbin.length));
    check("cuModuleLoadData", cuModuleLoadData(module, image.put(fatbin)));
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

  private static String describe(int result) {
    return switch (result) {
      case CUDA_ERROR_OUT_OF_MEMORY -> "the device is out of memory";
      case CUDA_ERROR_NO_DEVICE -> "the driver has no device";
      case CUDA_ERROR_NO_BINARY_FOR_GPU, CUDA_ERROR_UNSUPPORTED_PTX_VERSION ->
          "the driver or the device is too old for CUDA 13";
      default -> "error " + result;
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
  public void fill(long address, int value, long bytes) throws DeviceException {
    use();
    check("cuMemsetD8", cuMemsetD8(address, (byte) value, bytes));
  }

  @Override
  public void launch(String kernel, int blocks, int sharedBytes, ByteBuffer arguments)
      throws DeviceException {
    use();
    CUfunc_st function = kernels.get(kernel);
    if (function == null) {
      function = new CUfunc_st();
      check("cuModuleGetFunction", cuModuleGetFunction(function, module, kernel));
      kernels.put(kernel, function);
    }
    // CUDA expects an array of parameter pointers. Write the single pointer, followed by the
    // parameter that it points to.
    staged().putLong(stage.address() + Long.BYTES).put(arguments.duplicate());
    PointerPointer<?> parameters = new PointerPointer<>(stage);
    check(
        "cuLaunchKernel",
        cuLaunchKernel(function, blocks, 1, 1, BLOCK, 1, 1, sharedBytes, null, parameters, null));
    check("cuCtxSynchronize", cuCtxSynchronize());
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
    if (!module.isNull()) {
      cuModuleUnload(module);
    }
    if (!image.isNull()) {
      cuMemFreeHost(image);
    }
    cuDevicePrimaryCtxRelease(device);
  }
}
