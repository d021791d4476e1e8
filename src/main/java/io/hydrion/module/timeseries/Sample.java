package io.hydrion.module.timeseries;

/** A time series sample: a value and its timestamp in milliseconds since the epoch. */
public record Sample(long time, double value) {
  /** Linearly interpolates the value at time {@code at} between this sample and another. */
  double interpolate(Sample other, long at) {
    return other.time < time
        ? other.interpolate(this, at)
        : value + (other.value - value) * (double) (at - time) / (double) (other.time - time);
  }
}
