package io.hydrion.module.search.schema;

import static java.util.Objects.requireNonNull;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.search.aggregate.SearchExpression;
import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.schema.IndexField.Flag;
import io.hydrion.module.search.schema.IndexField.Type;
import io.hydrion.module.search.shape.IntervalKeys;
import io.hydrion.module.search.shape.PlanarShape;
import io.hydrion.module.search.shape.ShapeReader;
import io.hydrion.module.search.text.Phonetics;
import io.hydrion.module.search.text.StemLanguage;
import io.hydrion.module.search.text.TextTokenizer;
import io.hydrion.module.vectorset.VectorSpace;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import io.hydrion.util.algorithm.geo.GeoHash;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The data that a search index extracts from one document. {@link #read} copies the values and
 * computes their fingerprint. Only if the fingerprint has changed does {@link #analyze} convert
 * them into terms, numbers and vectors. After that, the object is not modified.
 */
public final class DocumentAnalysis {
  /**
   * The numeric column that holds the time at which each document or one of its indexed fields
   * expires, so that it must be reindexed.
   */
  public static final int EXPIRY_COLUMN = 0;

  /** The numeric column for document scores, and the string column for document payloads. */
  public static final int SCORE_COLUMN = 1;

  public static final int PAYLOAD_COLUMN = 1;
  static final int FIRST_FIELD_COLUMN = 2;

  /** The maximum combined size of a document's key and indexed values, in bytes. */
  public static final int BYTES_MAX = 8 << 20;

  /**
   * The maximum number of words, stems and tags per document. It is limited because the writer
   * holds a lock while they are sorted.
   */
  private static final int TERMS_MAX = 300_000;

  /**
   * The base work limit for evaluating an index's FILTER, in budget steps. Each byte read adds one
   * step to the limit.
   */
  private static final int FILTER_STEPS = 1 << 19;

  /** The work limit for reading and validating a document's shapes, in budget steps. */
  private static final int SHAPE_STEPS = 1 << 24;

  private static final int DIVISOR_MAX = 16;
  private static final int BYTES_PER_CHECK = 256 * 1024;

  /** Building a segment takes up to this many times the size of its documents. */
  private static final int SEALING_FACTOR = 4;

  /** The placeholder field number for terms that have no position in a text, such as tags. */
  public static final int NO_FIELD = -1;

  /** The number of positions that are skipped between the strings of a JSON array. */
  private static final int VALUE_GAP = 99;

  /** The minimum word length for stemming. */
  private static final int STEMMED_MIN = 4;

  /** The heap overhead per term occurrence in bytes, excluding the term's text. */
  private static final int TERM_BYTES = 64;

  /** The maximum length of a TAG value stored in an index column, unless the field is SORTABLE. */
  private static final int COLUMN_LENGTH_MAX = 256;

  private final IndexDefinition definition;
  private final IntSupplier indexCount;
  private final byte[] key;
  private final long label;
  private long fingerprint;
  private long readBytes;
  private long bytes;
  private long checkedBytes;
  private long shapeSteps;

  /**
   * The divisor applied to the document size limits when many indexes cover the key. 0 until it is
   * first needed.
   */
  private int divisor;

  private StemLanguage language;

  /** The raw values of each field, kept until they have been analyzed. */
  private List<List<SearchValue>> values = new ArrayList<>();

  private final List<String> terms = new ArrayList<>();

  /** The field number and word position of each term occurrence in the document. */
  private final IntArrayList places = new IntArrayList();

  private final double[] @Nullable [] numbers;
  private final byte[] @Nullable [] sortKeys;
  private final BitSet omitted = new BitSet(0);
  private List<List<byte[]>> vectors = new ArrayList<>();
  private int position;
  private float length;

  private DocumentAnalysis(IndexDefinition definition, byte[] key, IntSupplier indexCount) {
    this.indexCount = indexCount;
    this.definition = definition;
    this.key = key;
    label = labelOf(key);
    language = definition.options().language();
    numbers = new double[FIRST_FIELD_COLUMN + definition.fields().size()][];
    sortKeys = new byte[numbers.length][];
  }

  /**
   * Returns a key's label: the hash that identifies the key within search indexes. Its secret seed
   * differs between processes.
   */
  public static long labelOf(byte[] key) {
    return SeededHash.of(key);
  }

  /**
   * Reads a document.
   *
   * @param indexCount how many indexes cover the key; it is asked only for a large document
   * @return null if it does not pass the index's FILTER
   * @throws DocumentLimitError when it is too large
   */
  public static @Nullable DocumentAnalysis read(
      IndexDefinition definition, byte[] key, DocumentContent content, IntSupplier indexCount) {

    DocumentAnalysis document = new DocumentAnalysis(definition, key, indexCount);
    document.take(key.length);
    SearchExpression filter = definition.options().filter();
    if (filter != null && !document.passes(filter, content)) {
      return null;
    }
    for (IndexField field : definition.fields()) {
      document.read(field, content);
    }
    document.readOptions(content);
    return document;
  }

  private void take(long more) {
    readBytes += more;
    if (exceeds(readBytes, BYTES_MAX)) {
      throw new DocumentLimitError(
          "The indexed values of a document may have at most 8 MB" + divisorNote());
    }
    checkHeap(readBytes);
  }

  /**
   * Returns whether a document exceeds a size limit. If one or two indexes cover the key, each gets
   * the full limit. More indexes share twice the limit, because a single write has to update them
   * all.
   */
  private boolean exceeds(long amount, int limit) {
    return amount > limit / DIVISOR_MAX && amount > limit / divisor();
  }

  private int divisor() {
    if (divisor == 0) {
      divisor = Math.clamp(Math.ceilDiv(indexCount.getAsInt(), 2), 1, DIVISOR_MAX);
    }
    return divisor;
  }

  private String divisorNote() {
    return divisor == 1 ? "" : ", divided by " + divisor + " because its key is in many indexes";
  }

  /**
   * Refuses to index a large document if the heap could not hold it while its index segment is
   * built.
   */
  private void checkHeap(long documentBytes) {
    if (documentBytes >= checkedBytes + BYTES_PER_CHECK) {
      checkedBytes = documentBytes;
      if (!Heap.fits(SEALING_FACTOR * documentBytes, SEALING_FACTOR * documentBytes)) {
        throw new DocumentLimitError("OOM there is no memory to index so large a document");
      }
    }
  }

  private boolean passes(SearchExpression filter, DocumentContent content) {
    SearchValue[] operands =
        filter.properties().stream()
            .map(
                name ->
                    name.equals("__key")
                        ? new SearchValue.Text(key)
                        : content.load(definition.pathOf(name), false, this::take))
            .toArray(SearchValue[]::new);
    Budget budget = new Budget(BYTES_MAX - readBytes);
    budget.limitSteps(FILTER_STEPS + readBytes);
    try {
      return filter.test(operands, budget);
    } catch (NoMemoryException | BudgetException e) {
      throw new DocumentLimitError("The FILTER is too costly for this document");
    }
  }

  private void read(IndexField field, DocumentContent content) {
    List<SearchValue> found = content.values(field.path(), this::take);
    values.add(found);
    // Leave absent fields out of the document's fingerprint, so that adding a field with FT.ALTER
    // does not reindex the documents that lack it.
    if (!found.isEmpty() || field.has(Flag.INDEXMISSING)) {
      mix(field.number());
      mix(new SearchValue.Items(found));
    }
    if (field.has(Flag.SORTABLE) && field.type() != Type.NUMERIC && !found.isEmpty()) {
      SearchValue shown =
          found.getFirst() instanceof SearchValue.Text text
              ? text
              : content.load(field.path(), false, this::take);
      sortKeys[field.column()] = shown instanceof SearchValue.None ? null : shown.toBytes();
    } else if (!field.has(Flag.SORTABLE) && !found.isEmpty()) {
      readUnsortable(field, found.getFirst(), content);
    }
  }

  /**
   * Stores the value of a non-SORTABLE field in an index column, provided that the column can
   * reproduce exactly what a query would load from the key.
   */
  private void readUnsortable(IndexField field, SearchValue first, DocumentContent content) {
    boolean isJson = definition.options().isJson();
    if (field.type() == Type.NUMERIC) {
      omitted.set(field.column(), isJson && !(first instanceof SearchValue.Real));
    } else if (field.type() == Type.TAG) {
      // For JSON, use the value as a reply would show it, which differs from the indexed form: an
      // array appears as its text, and a boolean as a number.
      boolean mayFit = first.heapBytes() <= 16L * COLUMN_LENGTH_MAX;
      SearchValue shown = isJson && mayFit ? content.load(field.path(), false, this::take) : first;
      if (shown instanceof SearchValue.Text text && text.bytes().length <= COLUMN_LENGTH_MAX) {
        sortKeys[field.column()] = text.bytes();
        mix(text);
      } else {
        omitted.set(field.column());
      }
    }
  }

  private void readOptions(DocumentContent content) {
    IndexOptions options = definition.options();
    if (option(options.languageField(), content) instanceof SearchValue.Text name) {
      StemLanguage own = StemLanguage.find(name.toString());
      if (own != null) {
        language = own;
      }
    }
    double score = option(options.scoreField(), content).toNumber();
    if (Double.isFinite(score)) {
      numbers[SCORE_COLUMN] = new double[] {score};
    }
    if (option(options.payloadField(), content) instanceof SearchValue.Text payload) {
      sortKeys[PAYLOAD_COLUMN] = payload.bytes();
    }
    if (content.expiresAt() != DocumentContent.NEVER) {
      numbers[EXPIRY_COLUMN] = new double[] {(double) content.expiresAt()};
      mix(content.expiresAt());
    }
  }

  private SearchValue option(String path, DocumentContent content) {
    if (path.isEmpty()) {
      return SearchValue.None.MISSING;
    }
    SearchValue value = content.load(path, false, this::take);
    mix(value);
    return value;
  }

  private void mix(SearchValue value) {
    switch (value) {
      case SearchValue.Text text -> mix(SeededHash.of(text.bytes()));
      case SearchValue.Real real -> mix(Double.doubleToLongBits(real.value()));
      case SearchValue.Items list -> {
        mix(list.items().size());
        list.items().forEach(this::mix);
      }
      case SearchValue.None none -> mix(none == SearchValue.None.NULL ? -1 : -2);
      case SearchValue.Matches matches -> mix(matches.first());
    }
  }

  private void mix(long value) {
    fingerprint = SeededHash.of(SeededHash.of(fingerprint) + value);
  }

  // ---- analysis

  /**
   * Converts the document's values into terms, numbers and vectors.
   *
   * @throws CommandError if a value is invalid for its field, or there are too many terms; the
   *     document is then not indexed
   */
  public void analyze() {
    for (IndexField field : definition.fields()) {
      List<SearchValue> all = new ArrayList<>();
      for (SearchValue value : values.get(field.number())) {
        flatten(value, field.type() == Type.VECTOR, all);
      }
      vectors.add(
          field.vector() == null ? List.of() : all.stream().map(v -> vector(field, v)).toList());
      switch (field.type()) {
        case TEXT -> all.forEach(value -> addWords(field, text(field, value)));
        case TAG -> all.forEach(value -> addTags(field, text(field, value)));
        case NUMERIC, GEO -> addNumbers(field, all);
        case GEOSHAPE -> addShape(field, all);
        case VECTOR -> {}
      }
      if (all.isEmpty() && field.has(Flag.INDEXMISSING)) {
        addTerm(IndexTerms.missing(field), NO_FIELD);
      }
      byte[] sortKey = sortKeys[field.column()];
      bytes += sortKey != null ? TERM_BYTES + sortKey.length : 0;
    }
    byte[] payload = sortKeys[PAYLOAD_COLUMN];
    bytes += payload != null ? payload.length : 0;
    bytes += 4L * TERM_BYTES + key.length + (long) Long.BYTES * numbers.length;
    values = List.of();
  }

  /**
   * Adds a value to the list, flattening an array into its items and skipping nulls. An array that
   * represents one vector is not flattened.
   */
  private static void flatten(SearchValue value, boolean isVector, List<SearchValue> to) {
    if (value instanceof SearchValue.Items list
        && (!isVector
            || list.items().isEmpty()
            || list.items().getFirst() instanceof SearchValue.Items)) {
      list.items().stream().filter(item -> item != SearchValue.None.NULL).forEach(to::add);
    } else if (value != SearchValue.None.NULL) {
      to.add(value);
    }
  }

  private static CommandError invalid(IndexField field, String reason) {
    return new CommandError(
        "Invalid value for the %s field `%s`: %s".formatted(field.type(), field.name(), reason));
  }

  private static String text(IndexField field, SearchValue value) {
    if (value instanceof SearchValue.Text text) {
      return Bytes.string(text.bytes());
    }
    throw invalid(field, "it is not a string");
  }

  private void addTerm(String term, int field) {
    if (exceeds(terms.size() + 1, TERMS_MAX)) {
      throw new DocumentLimitError(
          "A document may have at most " + TERMS_MAX + " words, stems and tags" + divisorNote());
    }
    terms.add(term);
    places.add(field);
    places.add(position);
    bytes += TERM_BYTES + term.length();
    checkHeap(bytes);
  }

  private void addWords(IndexField field, String text) {
    if (field.has(Flag.NOINDEX)) {
      return;
    } else if (!terms.isEmpty() && places.getInt(places.size() - 2) == field.number()) {
      position += VALUE_GAP;
    }
    if (text.isEmpty() && field.has(Flag.INDEXEMPTY)) {
      addTerm(IndexTerms.word(""), field.number());
    }
    for (TextTokenizer words = new TextTokenizer(text); words.next(); ) {
      String word = words.word();
      if (definition.options().stopWords().contains(word)) {
        continue;
      }
      position++;
      length += (float) field.weight();
      addTerm(IndexTerms.word(word), field.number());
      String stem =
          field.has(Flag.NOSTEM) || word.length() < STEMMED_MIN ? word : language.stem(word);
      if (!stem.equals(word)) {
        addTerm(IndexTerms.stem(stem), field.number());
      }
      String code = field.has(Flag.PHONETIC) ? Phonetics.indexedCode(word) : "";
      if (!code.isEmpty()) {
        addTerm(IndexTerms.phonetic(code), field.number());
      }
    }
  }

  private void addTags(IndexField field, String text) {
    String prefix = IndexTerms.tags(field);
    for (int from = 0, to; from <= text.length() && !field.has(Flag.NOINDEX); from = to + 1) {
      to = field.separator() == 0 ? -1 : text.indexOf(field.separator(), from);
      to = to < 0 ? text.length() : to;
      String tag = text.substring(from, to).trim();
      if (!tag.isEmpty() || field.has(Flag.INDEXEMPTY)) {
        addTerm(prefix.concat(field.normalize(tag)), NO_FIELD);
      }
    }
  }

  private void addNumbers(IndexField field, List<SearchValue> all) {
    double[] column = new double[all.size()];
    for (int i = 0; i < column.length; i++) {
      SearchValue value = all.get(i);
      if (field.type() == Type.GEO) {
        column[i] = (double) place(field, text(field, value));
      } else {
        column[i] = value.toNumber() + 0.0; // adding 0.0 turns -0.0 into 0.0
        if (Double.isNaN(column[i])
            || (definition.options().isJson() && value instanceof SearchValue.Text)) {
          throw invalid(field, "it is not a number");
        }
      }
    }
    numbers[field.column()] = column;
    bytes += 16 + (long) Double.BYTES * column.length;
  }

  /** Puts a shape into the field's string column, and its interval key into the numeric column. */
  private void addShape(IndexField field, List<SearchValue> all) {
    if (all.isEmpty() || field.has(Flag.NOINDEX)) {
      return;
    } else if (all.size() > 1) {
      throw invalid(field, "it has several shapes");
    }
    Budget budget = new Budget();
    budget.limitSteps(SHAPE_STEPS / divisor() - shapeSteps);
    try {
      PlanarShape shape =
          ShapeReader.read(text(field, all.getFirst()), field.has(Flag.FLAT), budget);
      sortKeys[field.column()] = shape.encode();
      numbers[field.column()] = new double[] {IntervalKeys.of(shape.minX(), shape.maxX())};
    } catch (IllegalArgumentException e) {
      throw new CommandError("Error indexing geoshape: " + e.getMessage());
    } catch (NoMemoryException | BudgetException e) {
      throw new DocumentLimitError("The shape in `" + field.name() + "` is too costly to validate");
    }
    shapeSteps += budget.steps();
  }

  /** The geohash of a longitude and a latitude, with a comma or a blank between them. */
  private static long place(IndexField field, String written) {
    String text = written.trim();
    int between = text.indexOf(',') >= 0 ? text.indexOf(',') : text.indexOf(' ');
    double longitude = SearchValue.of(text.substring(0, Math.max(0, between)).trim()).toNumber();
    double latitude = SearchValue.of(text.substring(between + 1).trim()).toNumber();
    if (Double.isNaN(longitude + latitude) || !GeoHash.isValidPosition(longitude, latitude)) {
      throw invalid(field, "it is not a longitude and a latitude");
    }
    return GeoHash.encode(GeoHash.withinGrid(longitude), latitude);
  }

  private byte[] vector(IndexField field, SearchValue value) {
    VectorSpace space = requireNonNull(field.vector()).space();
    try {
      if (value instanceof SearchValue.Items list) {
        return space.fromNumbers(
            list.items().stream()
                .mapToDouble(
                    item -> item instanceof SearchValue.Real real ? real.value() : Double.NaN)
                .toArray());
      } else if (value instanceof SearchValue.Text blob && !definition.options().isJson()) {
        return space.fromBlob(ByteBuffer.wrap(blob.bytes()));
      }
    } catch (IllegalArgumentException e) {
      throw invalid(field, String.valueOf(e.getMessage()));
    }
    throw invalid(field, "it is not an array of numbers");
  }

  // ---- results

  public byte[] key() {
    return key;
  }

  public long label() {
    return label;
  }

  /**
   * Returns a hash of the document's indexed content, used to detect changes. The seed is secret.
   */
  public long fingerprint() {
    return fingerprint;
  }

  /** Returns the estimated heap size of this analyzed document in bytes, excluding its vectors. */
  public int bytes() {
    return (int) bytes;
  }

  /** Returns the document length used for scoring: its word count, weighted by field. */
  public float length() {
    return length;
  }

  /** Returns the document's term occurrences, ordered by position. */
  public List<String> terms() {
    return terms;
  }

  /** The number of the field that an occurrence is in, or {@link #NO_FIELD}. */
  public int fieldOf(int occurrence) {
    return places.getInt(2 * occurrence);
  }

  /**
   * Returns the position of a term occurrence: the number of words before it, across all fields.
   */
  public int positionOf(int occurrence) {
    return places.getInt(2 * occurrence + 1);
  }

  /** Returns the number of columns in the index definition used to analyze this document. */
  public int columns() {
    return numbers.length;
  }

  public double @Nullable [] numbers(int column) {
    return column < numbers.length ? numbers[column] : null;
  }

  public byte @Nullable [] sortKey(int column) {
    return column < sortKeys.length ? sortKeys[column] : null;
  }

  /**
   * Returns whether the document has a value that the index column cannot represent, so that
   * queries must read it from the key.
   */
  public boolean isOmitted(int column) {
    return omitted.get(column);
  }

  /** Returns the document's vectors by field, and drops this object's reference to them. */
  public List<List<byte[]>> takeVectors() {
    List<List<byte[]>> taken = vectors;
    vectors = List.of();
    return taken;
  }
}
