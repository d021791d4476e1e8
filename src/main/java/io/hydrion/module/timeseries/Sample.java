package io.hydrion.module.timeseries;

/** A value at a time, in ms since the epoch. */
public record Sample(long time, double value) {
  /** The value at a time on the straight line through this sample and another. */
  double interpolate(Sample other, long at) {
    return other.time < time
        ? other.interpolate(this, at)
        : value + (other.value - value) * (double) (at - time) / (double) (other.time - time);
  }
}
