package io.hydrion.module.sketch;

import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.util.algorithm.MurmurHash2;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A scalable Bloom filter (Almeida et al., Information Processing Letters 101, 2007). Each
 * sub-filter has half the error rate of the one before, so that their sum stays below the rate that
 * was asked for. An item's bits come from two hashes (Kirsch and Mitzenmacher, ESA 2006).
 */
public final class BloomValue extends ScalableFilter {
  public static final ObjectType TYPE = new ObjectType("MBbloom--", 4, BloomValue::load);

  /**
   * Redis's option bits for a Bloom filter with 64-bit hashes whose sizes are not rounded to powers
   * of two.
   */
  private static final int SCALING = 5;

  private static final int NONSCALING = SCALING | 8;

  /**
   * An upper bound on how often an error rate (a double) can be halved before reaching zero. It
   * limits the number of sub-filters and hash functions.
   */
  private static final int HALVINGS_MAX = 1100;

  private static final int HEADER_BYTES = 20;
  private static final int SHAPE_BYTES = 53;

  /**
   * ln(2) and its square, rounded to 15 digits so that filter sizes and hash counts match those
   * that Redis reports.
   */
  private static final double LN_2 = 0.693147180559945;

  private static final double LN_2_SQUARED = 0.480453013918201;

  /** The parameters of a sub-filter. */
  public record Shape(long capacity, double errorRate, long hashes, double bitsPerItem, long bits) {
    static Shape optimal(long capacity, double errorRate) {
      double bitsPerItem = -StrictMath.log(errorRate) / LN_2_SQUARED;
      long bits = Math.clamp((long) (capacity * bitsPerItem), 1, Byte.SIZE * PagedBytes.LENGTH_MAX);
      long hashes = (long) Math.ceil(LN_2 * bitsPerItem);
      return new Shape(
          capacity, errorRate, hashes, bitsPerItem, Math.ceilDiv(bits, Long.SIZE) * Long.SIZE);
    }

    /** Returns the size of the sub-filter's bitmap in bytes. */
    public long length() {
      return bits / Byte.SIZE;
    }

    void validate() throws IOException {
      check(capacity > 0 && errorRate > 0 && errorRate < 1, "capacity or error rate");
      check(hashes > 0 && hashes <= HALVINGS_MAX, "number of hashes");
      check(bits > 0 && bits % Byte.SIZE == 0 && length() <= PagedBytes.LENGTH_MAX, "size");
    }
  }

  private static final class Layer {
    final Shape shape;
    final PagedBytes bitmap;
    long size;

    Layer(Shape shape, PagedBytes bitmap, long size) {
      this.shape = shape;
      this.bitmap = bitmap;
      this.size = size;
    }

    /**
     * Tests an item's bits in this Bloom sub-filter, and returns how many were set before the first
     * unset one.
     */
    int matches(long hash, long stride) {
      int i = 0;
      for (; i < shape.hashes; i++) {
        long bit = Long.remainderUnsigned(hash + i * stride, shape.bits);
        if ((bitmap.get(bit >>> 3) >>> (bit & 7) & 1) == 0) {
          break;
        }
      }
      return i;
    }

    void add(long hash, long stride) {
      for (int i = 0; i < shape.hashes; i++) {
        long bit = Long.remainderUnsigned(hash + i * stride, shape.bits);
        bitmap.set(bit >>> 3, bitmap.get(bit >>> 3) | 1 << (bit & 7));
      }
      size++;
    }
  }

  private final List<Layer> layers = new ArrayList<>(1);
  private final boolean isScaling;
  private final int expansion;

  private BloomValue(boolean isScaling, int expansion) {
    this.isScaling = isScaling;
    this.expansion = expansion;
  }

  /**
   * Creates an empty Bloom filter.
   *
   * @param errorRate above {@link Double#MIN_VALUE} and below 1
   * @param expansion the ratio of the capacities of successive sub-filters; 0 only if not scaling
   */
  public static BloomValue create(
      long capacity, double errorRate, boolean isScaling, int expansion, Quota quota) {
    BloomValue filter = new BloomValue(isScaling, expansion);
    filter.grow(Shape.optimal(capacity, isScaling ? errorRate / 2 : errorRate), quota);
    return filter;
  }

  private void grow(Shape shape, Quota quota) {
    append(shape, PagedBytes.allocate(shape.length(), bytes(), quota), 0);
  }

  private void append(Shape shape, PagedBytes bitmap, long size) {
    layers.add(new Layer(shape, bitmap, size));
    addPart(bitmap);
  }

  @Override
  public boolean mayContain(byte[] a, int off, int len, Quota quota) {
    long hash = MurmurHash2.hash64(ByteBuffer.wrap(a), off, len, MurmurHash2.FACTOR_64);
    return mayContain(hash, MurmurHash2.hash64(ByteBuffer.wrap(a), off, len, hash), quota);
  }

  private boolean mayContain(long hash, long stride, Quota quota) {
    for (int i = layers.size() - 1; i >= 0; i--) {
      int matches = layers.get(i).matches(hash, stride);
      quota.spend(matches + 1L);
      if (matches == shape(i).hashes) {
        return true;
      }
    }
    return false;
  }

  /**
   * Adds an item unless the filter already reports it as present. The filter is unchanged if this
   * throws.
   */
  public Addition add(byte[] a, int off, int len, Quota quota) {
    long hash = MurmurHash2.hash64(ByteBuffer.wrap(a), off, len, MurmurHash2.FACTOR_64);
    long stride = MurmurHash2.hash64(ByteBuffer.wrap(a), off, len, hash);
    if (mayContain(hash, stride, quota)) {
      return Addition.PRESENT;
    }
    Shape last = layers.getLast().shape;
    if (layers.getLast().size >= last.capacity) {
      if (!isScaling || last.errorRate / 2 == 0 || layers.size() == HALVINGS_MAX) {
        return Addition.FULL;
      }
      grow(Shape.optimal(product(last.capacity, expansion), last.errorRate / 2), quota);
    }
    layers.getLast().add(hash, stride);
    quota.charge(last.hashes);
    return Addition.ADDED;
  }

  @Override
  public long size() {
    return layers.stream().mapToLong(layer -> layer.size).sum();
  }

  public long size(int subFilter) {
    return layers.get(subFilter).size;
  }

  public Shape shape(int subFilter) {
    return layers.get(subFilter).shape;
  }

  /** Returns the number of items that the filter can hold before it has to grow. */
  public long capacity() {
    return layers.stream().mapToLong(layer -> layer.shape.capacity).sum();
  }

  public boolean isScaling() {
    return isScaling;
  }

  public int expansion() {
    return expansion;
  }

  @Override
  public ObjectType type() {
    return TYPE;
  }

  @Override
  BloomValue duplicate() {
    BloomValue copy = new BloomValue(isScaling, expansion);
    layers.forEach(layer -> copy.append(layer.shape, layer.bitmap.duplicate(), layer.size));
    return copy;
  }

  // ---- serialization

  @Override
  public void save(ModuleOutput out) throws IOException {
    out.unsigned(size());
    out.unsigned(layers.size());
    out.unsigned(isScaling ? SCALING : NONSCALING);
    out.unsigned(expansion);
    for (Layer layer : layers) {
      out.unsigned(layer.shape.capacity);
      out.real(layer.shape.errorRate);
      out.unsigned(layer.shape.hashes);
      out.real(layer.shape.bitsPerItem);
      out.unsigned(layer.shape.bits);
      // Placeholder for log2 of the filter size, which Redis uses only for power-of-two sizes.
      out.unsigned(0);
      layer.bitmap.save(out);
      out.unsigned(layer.size);
    }
  }

  private static BloomValue withOptions(long options, long expansion) throws IOException {
    check(options == SCALING || options == NONSCALING, "options");
    boolean isScaling = options == SCALING;
    return new BloomValue(
        isScaling, within(expansion, isScaling ? 1 : 0, Integer.MAX_VALUE, "expansion"));
  }

  private static BloomValue load(ModuleInput in, long bytesMax) throws IOException {
    check(in.version() == TYPE.version(), "encoding version");
    Quota quota = Quota.ofBytes(bytesMax);
    long size = in.unsigned();
    int count = within(in.unsigned(), 1, HALVINGS_MAX, "number of sub-filters");
    BloomValue filter = withOptions(in.unsigned(), in.unsigned());
    for (int i = 0; i < count; i++) {
      Shape shape = new Shape(in.unsigned(), in.real(), in.unsigned(), in.real(), in.unsigned());
      shape.validate();
      check(in.unsigned() == 0, "size");
      filter.append(
          shape, PagedBytes.load(in, shape.length(), filter.bytes(), quota), in.unsigned());
    }
    check(size == filter.size(), "number of items");
    return filter;
  }

  @Override
  public byte[] header() {
    ByteBuffer out = littleEndian(HEADER_BYTES + SHAPE_BYTES * layers.size());
    out.putLong(size()).putInt(layers.size());
    out.putInt(isScaling ? SCALING : NONSCALING).putInt(expansion);
    for (Layer layer : layers) {
      Shape shape = layer.shape;
      out.putLong(shape.length()).putLong(shape.bits).putLong(layer.size);
      out.putDouble(shape.errorRate).putDouble(shape.bitsPerItem);
      out.putInt((int) shape.hashes).putLong(shape.capacity).put((byte) 0);
    }
    return out.array();
  }

  /**
   * Creates a Bloom filter with zeroed bitmaps from a SCANDUMP {@link #header}.
   *
   * @throws IOException if the header is invalid
   */
  public static BloomValue ofHeader(ByteBuffer in, Quota quota) throws IOException {
    check(in.order(ByteOrder.LITTLE_ENDIAN).remaining() >= HEADER_BYTES, "length");
    long size = in.getLong();
    Shape[] shapes = new Shape[within(in.getInt(), 1, HALVINGS_MAX, "number of sub-filters")];
    BloomValue filter = withOptions(in.getInt(), in.getInt());
    check(in.remaining() == SHAPE_BYTES * shapes.length, "length");
    long[] sizes = new long[shapes.length];
    long heapBytes = 0;
    for (int i = 0; i < shapes.length; i++) {
      long length = in.getLong();
      long bits = in.getLong();
      sizes[i] = in.getLong();
      double errorRate = in.getDouble();
      double bitsPerItem = in.getDouble();
      int hashes = in.getInt();
      shapes[i] = new Shape(in.getLong(), errorRate, hashes, bitsPerItem, bits);
      shapes[i].validate();
      check(in.get() == 0 && length == shapes[i].length(), "size");
      heapBytes += PagedBytes.heapBytes(length);
    }
    check(size == Arrays.stream(sizes).sum(), "number of items");
    return quota.allocate(
        0,
        heapBytes,
        () -> {
          for (int i = 0; i < shapes.length; i++) {
            filter.append(shapes[i], new PagedBytes(shapes[i].length()), sizes[i]);
          }
          return filter;
        });
  }
}
