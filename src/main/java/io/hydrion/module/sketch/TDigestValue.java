package io.hydrion.module.sketch;

import static it.unimi.dsi.fastutil.Arrays.mergeSort;

import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.store.object.ObjectType;
import it.unimi.dsi.fastutil.doubles.DoubleArrays;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.List;

/**
 * A merging t-digest (Dunning and Ertl, "Computing Extremely Accurate Quantiles Using t-Digests",
 * 2019): centroids, each a mean and a weight, that are lighter towards both ends.
 */
public final class TDigestValue extends Sketch {
  /*
   * Redis's file format cannot store unmerged values, and the result of a merge depends on when it
   * happens. Every change therefore ends with a merge, so that reads and snapshots cannot make
   * replicas diverge. Values stay unmerged only while the digest is so small that a merge would
   * merely sort them.
   */
  public static final ObjectType TYPE = new ObjectType("TDIS-TYPE", 0, TDigestValue::load);

  public static final int COMPRESSION_MAX = 100_000_000;

  /** The maximum total weight of a t-digest. Up to this value, doubles represent counts exactly. */
  private static final long WEIGHT_MAX = 1L << 53;

  private static final int CENTROID_BYTES = 2 * Double.BYTES;
  private static final int STEPS_PER_CENTROID = 32;

  private final int compression;
  private double[] means = {};
  private double[] weights = {};
  private int size;
  private long weight;
  private double min = Double.MAX_VALUE;
  private double max = -Double.MAX_VALUE;

  /** The number of leading centroids that are already sorted. */
  private int merged;

  private long merges;

  public TDigestValue(int compression) {
    this.compression = compression;
  }

  /**
   * Adds finite values, reordering the given array. The digest is unchanged if this throws.
   *
   * @throws ArithmeticException if the digest would hold more than 2^53 values
   */
  public void add(double[] values, Quota quota) {
    requireWeight(values.length);
    reserve(Math.min((long) size + values.length, Math.max(size + 1, capacity())), quota);
    for (int from = 0; from < values.length; ) {
      int to = from + Math.clamp(capacity() - 1L - size, 1, values.length - from);
      DoubleArrays.radixSort(values, from, to); // radix sort has no quadratic worst case
      for (; from < to; from++) {
        append(values[from], 1);
      }
      compress();
    }
  }

  /**
   * Adds the values of another digest. This digest is unchanged if the method throws.
   *
   * @throws ArithmeticException if the digest would hold more than 2^53 values
   */
  public void add(TDigestValue other, Quota quota) {
    requireWeight(other.weight);
    quota.spend(STEPS_PER_CENTROID * ((long) size + other.size));
    reserve((long) size + other.size, quota);
    sort();
    other.sort();
    for (int i = 0; i < other.size; i++) {
      append(other.means[i], other.weights[i]);
      if (size >= capacity() - 1) {
        compress();
      }
    }
    min = Math.min(min, other.min);
    max = Math.max(max, other.max);
    compress();
  }

  private void requireWeight(long more) {
    if (weight + more > WEIGHT_MAX) {
      throw new ArithmeticException("too many values");
    }
  }

  private void reserve(long centroids, Quota quota) {
    if (centroids > means.length) {
      int length = Math.toIntExact(centroids + centroids / 4 + 4);
      double[][] both =
          quota.allocate(
              OVERHEAD,
              (long) CENTROID_BYTES * length,
              () -> new double[][] {Arrays.copyOf(means, length), Arrays.copyOf(weights, length)});
      means = both[0];
      weights = both[1];
    }
  }

  private void append(double mean, double itsWeight) {
    means[size] = mean;
    weights[size++] = itsWeight;
    weight += (long) itsWeight;
    min = Math.min(min, mean);
    max = Math.max(max, mean);
  }

  /**
   * Compresses the t-digest to at most its capacity, since a larger one could not be loaded again.
   * One pass is enough, unless the compression is tiny and the weight is huge.
   */
  private void compress() {
    double scale = compression / (2 * Math.PI * weight * StrictMath.log((double) weight));
    if (merged == size || 2 * scale > 0.25) { // too few values for any centroids to merge
      return;
    }
    sort();
    do {
      mergeCentroids(scale);
      scale /= 2;
    } while (size > capacity());
  }

  /**
   * Merges adjacent centroids while their combined weight, times the scale factor, is at most q(1 -
   * q) for the quantile q at each of their two ends.
   */
  private void mergeCentroids(double scale) {
    int last = 0;
    double before = 0;
    for (int i = 1; i < size; i++) {
      double joined = weights[last] + weights[i];
      if (joined * scale <= Math.min(spread(before), spread(before + joined))) {
        double mean = means[last] + (means[i] - means[last]) * weights[i] / joined;
        means[last] =
            Double.isFinite(mean)
                ? mean
                : average(means[last], weights[last], means[i], weights[i]);
        weights[last] = joined;
      } else {
        before += weights[last++];
        means[last] = means[i];
        weights[last] = weights[i];
      }
    }
    size = last + 1;
    merged = size;
  }

  private double spread(double rank) {
    double q = rank / weight;
    return q * (1 - q);
  }

  /**
   * Sorts the centroids by mean. The sort is stable, so intermediate sorts do not affect the final
   * order.
   */
  private void sort() {
    if (merged < size) {
      mergeSort(
          0,
          size,
          (i, j) -> Double.compare(means[i], means[j]),
          (i, j) -> {
            DoubleArrays.swap(means, i, j);
            DoubleArrays.swap(weights, i, j);
          });
      merged = size;
      merges++;
    }
  }

  /**
   * Returns the weighted average of {@code low} and {@code high}, avoiding overflow near the limits
   * of double.
   */
  private static double average(double low, double lowWeight, double high, double highWeight) {
    double sum = lowWeight + highWeight;
    double average = (low * lowWeight + high * highWeight) / sum;
    if (!Double.isFinite(average)) {
      average = low * (lowWeight / sum) + high * (highWeight / sum);
    }
    return Math.max(low, Math.min(average, high));
  }

  // ---- estimates; all are NaN for an empty digest

  /*
   * Estimates are interpolated between the midpoints of centroids. A centroid with a single value
   * is exact, so no interpolation happens within its rank. The first and last centroids are never
   * merged with others.
   */

  /** How much of a centroid's weight lies on each side of its mean. */
  private double flank(int centroid) {
    return weights[centroid] == 1 ? 0 : weights[centroid] / 2;
  }

  /** The value below which this fraction of all values lies. */
  public double quantile(double fraction) {
    sort();
    double rank = fraction * weight;
    if (rank < 1) {
      return min();
    }
    double border = 0;
    for (int i = 0; i + 1 < size; i++) {
      border += weights[i];
      double from = border - flank(i);
      double to = border + flank(i + 1);
      if (rank < from) {
        return means[i];
      } else if (rank < to) {
        return average(means[i], to - rank, means[i + 1], rank - from);
      }
    }
    return max;
  }

  /** Estimates the fraction of values below {@code value}, counting equal values as half. */
  public double cdf(double value) {
    sort();
    int next = 0;
    double below = 0;
    while (next < size && means[next] < value) {
      below += weights[next++];
    }
    double equal = 0;
    for (int i = next; i < size && means[i] == value; i++) {
      equal += weights[i];
    }
    if (equal > 0 || next == 0 || next == size) {
      return (below + equal / 2) / weight;
    }
    double low = means[next - 1];
    double between = flank(next - 1) + flank(next);
    double part = between * (value - low) / (means[next] - low);
    if (!Double.isFinite(part)) {
      part = between * ((value / 2 - low / 2) / (means[next] / 2 - low / 2));
    }
    return (below - flank(next - 1) + part) / weight;
  }

  /** The mean of the values between two quantiles. */
  public double trimmedMean(double low, double high) {
    sort();
    double from = Math.floor(low * weight);
    double to = Math.ceil(high * weight);
    double sum = 0;
    double before = 0;
    for (int i = 0; i < size; before += weights[i++]) {
      sum += means[i] * Math.max(0, Math.min(to, before + weights[i]) - Math.max(from, before));
    }
    return sum / (to - from);
  }

  public double min() {
    return size == 0 ? Double.NaN : min;
  }

  public double max() {
    return size == 0 ? Double.NaN : max;
  }

  // ---- statistics

  public int compression() {
    return compression;
  }

  /** Returns the maximum number of centroids that the digest can hold. */
  public int capacity() {
    return 6 * compression + 10;
  }

  public int centroids() {
    return size;
  }

  public int mergedCentroids() {
    return merged;
  }

  /** How many values have been added. */
  public long weight() {
    return weight;
  }

  public long mergedWeight() {
    return (long) Arrays.stream(weights, 0, merged).sum();
  }

  public long merges() {
    return merges;
  }

  @Override
  public ObjectType type() {
    return TYPE;
  }

  @Override
  public long bytes() {
    return OVERHEAD + (long) CENTROID_BYTES * means.length;
  }

  @Override
  TDigestValue duplicate() {
    TDigestValue copy = new TDigestValue(compression);
    copy.means = Arrays.copyOf(means, size);
    copy.weights = Arrays.copyOf(weights, size);
    copy.size = size;
    copy.weight = weight;
    copy.min = min;
    copy.max = max;
    copy.merged = merged;
    copy.merges = merges;
    return copy;
  }

  // ---- serialization

  @Override
  public void save(ModuleOutput out) throws IOException {
    write(out, true);
  }

  @Override
  public void digest(OutputStream out) throws IOException {
    write(ModuleOutput.to(out), false);
  }

  private void write(ModuleOutput out, boolean withHistory) throws IOException {
    sort();
    out.real(compression);
    out.real(min);
    out.real(max);
    out.signed(capacity());
    out.signed(size);
    out.signed(0); // the number of unmerged centroids
    out.signed(withHistory ? merges : 0);
    out.real((double) weight);
    out.real(0); // the weight of the unmerged centroids
    for (double[] column : List.of(means, weights)) {
      for (int i = 0; i < size; i++) {
        out.real(column[i]);
      }
    }
  }

  private static TDigestValue load(ModuleInput in, long bytesMax) throws IOException {
    Quota quota = Quota.ofBytes(bytesMax);
    TDigestValue digest =
        new TDigestValue(within((long) in.real(), 1, COMPRESSION_MAX, "compression"));
    digest.min = in.real();
    digest.max = in.real();
    check(in.signed() == digest.capacity(), "capacity");
    digest.size = within(in.signed(), 0, digest.capacity(), "number of centroids");
    int waiting = within(in.signed(), 0, digest.size == 0 ? 1 : 0, "number of centroids");
    digest.merges = in.signed();
    double weight = in.real() + in.real();
    for (int i = 0; i < digest.size; i++) {
      // Grow the arrays as centroids are read, since their saved count may be corrupt.
      digest.reserve(i + 1L, quota);
      digest.means[i] = in.real();
    }
    for (int i = 0; i < digest.size; i++) {
      double each = in.real();
      check(each >= 1 && each == Math.rint(each) && each <= WEIGHT_MAX - digest.weight, "weight");
      digest.weights[i] = each;
      digest.weight += (long) each;
    }
    digest.merged = digest.size;
    if (waiting == 1) { // for a one-value digest, Redis saves only the minimum and maximum
      digest.add(new double[] {digest.min}, quota);
    }
    check(weight == digest.weight, "total weight");
    return digest;
  }
}
