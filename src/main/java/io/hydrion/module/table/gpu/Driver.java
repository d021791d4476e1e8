package io.hydrion.module.table.gpu;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.module.table.gpu.DeviceException.Kind;
import io.hydrion.util.OptionalDependency;
import org.jspecify.annotations.Nullable;

/**
 * Loads the CUDA binding on first use, and explains what to install if that fails.
 *
 * <p>The binding is {@code org.bytedeco:cuda}, because {@code java.lang.foreign} would leave Java
 * 21 without a GPU.
 */
final class Driver {
  /**
   * The reason why the CUDA binding failed to load. It is cached because the JVM attempts class
   * initialization only once.
   */
  @GuardedBy("Driver.class")
  private static @Nullable String failure;

  private Driver() {}

  /** Loads and initializes the driver, or throws if there is none or it has no device. */
  static synchronized void load() throws DeviceException {
    if (failure == null) {
      try {
        Device.initialize();
        return;
      } catch (LinkageError e) {
        failure = explain(e);
      }
    }
    throw new DeviceException(Kind.ABSENT, failure);
  }

  private static String explain(LinkageError error) {
    Throwable cause = error;
    while (cause.getCause() != null) {
      cause = cause.getCause();
    }
    String message = String.valueOf(cause.getMessage());
    if (cause instanceof ClassNotFoundException && message.startsWith("org.bytedeco")) {
      return OptionalDependency.GPU.neededBy("the GPU");
    }
    if (message.contains("libcuda.so.1: cannot open")) {
      return "NVIDIA's driver (libcuda.so.1) is not installed";
    }
    if (message.contains("libcudart.so.13: cannot open")) {
      return "libcudart.so.13 is missing: run ./hydrion build gpu and restart; see"
          + " docs/guides/gpu.md";
    }
    return "the native library of org.bytedeco:cuda can't be loaded: " + message;
  }
}
