package io.hydrion.table.gpu;

/** Thrown when the driver rejects a call or no device is available. */
final class DeviceException extends Exception {
  private static final long serialVersionUID = 1;

  private final boolean isMemory;

  DeviceException(String message, boolean isMemory) {
    super(message);
    this.isMemory = isMemory;
  }

  /** Whether the device only ran out of memory, in which case it is still usable. */
  boolean isMemory() {
    return isMemory;
  }
}
