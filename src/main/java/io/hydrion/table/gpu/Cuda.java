package io.hydrion.table.gpu;

/**
 * Opens a GPU through its driver library. This requires the foreign function API of newer Java
 * versions.
 */
final class Cuda {
  /** The library that NVIDIA's driver installs. */
  static final String DRIVER = "libcuda.so.1";

  private Cuda() {}

  /**
   * Opens the first device.
   *
   * @param library the driver's library, by its name or path
   * @throws DeviceException when there is none, with the reason
   */
  static Device open(String library) throws DeviceException {
    throw new DeviceException("Java 25 is needed for a GPU", false);
  }
}
