package io.hydrion.module.table.gpu;

/** Thrown when the driver rejects a call, no device is available, or its results are wrong. */
final class DeviceException extends Exception {
  private static final long serialVersionUID = 1;

  /** What follows for the device. */
  enum Kind {
    /** This machine has none. */
    ABSENT,
    /** It only ran out of memory, and is still usable. */
    MEMORY,
    FAILURE
  }

  private final Kind kind;

  DeviceException(Kind kind, String message) {
    super(message);
    this.kind = kind;
  }

  Kind kind() {
    return kind;
  }

  @Override
  public String getMessage() {
    return String.valueOf(super.getMessage());
  }
}
