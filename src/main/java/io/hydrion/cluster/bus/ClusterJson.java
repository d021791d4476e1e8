package io.hydrion.cluster.bus;

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonInclude.Include;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonValue;
import com.fasterxml.jackson.annotation.Nulls;
import com.fasterxml.jackson.annotation.PropertyAccessor;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.deser.std.StdDeserializer;
import com.fasterxml.jackson.databind.exc.InvalidTypeIdException;
import com.fasterxml.jackson.databind.introspect.Annotated;
import com.fasterxml.jackson.databind.introspect.AnnotatedParameter;
import com.fasterxml.jackson.databind.introspect.JacksonAnnotationIntrospector;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.StdSerializer;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.util.BitSet;
import java.util.concurrent.CompletionException;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The JSON format for inter-node messages and on-disk state. A node ignores fields that only newer
 * versions know. Sets of slots are text, such as {@code 0-5460,7000}.
 */
public final class ClusterJson {
  private static final ObjectMapper MAPPER =
      JsonMapper.builder()
          .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
          .defaultPropertyInclusion(JsonInclude.Value.construct(Include.NON_NULL, Include.NON_NULL))
          .visibility(PropertyAccessor.ALL, Visibility.NONE)
          .visibility(PropertyAccessor.FIELD, Visibility.ANY)
          .visibility(PropertyAccessor.CREATOR, Visibility.ANY)
          .annotationIntrospector(new RequiredComponents())
          .addMixIn(TopologyChange.class, ChangeNames.class)
          .addMixIn(Topology.class, TopologyAsParts.class)
          .addModule(
              new SimpleModule()
                  .addSerializer(new SlotsWriter())
                  .addDeserializer(BitSet.class, new SlotsReader()))
          .build();

  private ClusterJson() {}

  public static byte[] write(Object value) {
    try {
      return MAPPER.writeValueAsBytes(value);
    } catch (IOException e) {
      throw new IllegalArgumentException("cannot be written: " + value, e);
    }
  }

  /**
   * Parses JSON produced by {@link #write}.
   *
   * @throws IOException if the input is not a valid value of the given type
   */
  public static <T> T read(byte[] json, Class<T> type) throws IOException {
    T value = MAPPER.readValue(json, type);
    if (value == null) {
      throw new IOException("null instead of a " + type.getSimpleName());
    }
    return value;
  }

  /** Whether {@link #read} failed on a type of topology change that this build does not know. */
  public static boolean isUnknownChange(IOException failure) {
    return failure instanceof InvalidTypeIdException unknown && unknown.getTypeId() != null;
  }

  /**
   * Like {@link #read}, but throws an unchecked exception, for use in {@code CompletableFuture}
   * stages.
   */
  public static <T> T readUnchecked(byte[] json, Class<T> type) {
    try {
      return read(json, type);
    } catch (IOException e) {
      throw new CompletionException(e);
    }
  }

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "change")
  @JsonSubTypes({
    @JsonSubTypes.Type(value = TopologyChange.Join.class, name = "join"),
    @JsonSubTypes.Type(value = TopologyChange.Rejoin.class, name = "rejoin"),
    @JsonSubTypes.Type(value = TopologyChange.Forget.class, name = "forget"),
    @JsonSubTypes.Type(value = TopologyChange.Withdraw.class, name = "withdraw"),
    @JsonSubTypes.Type(value = TopologyChange.Prune.class, name = "prune"),
    @JsonSubTypes.Type(value = TopologyChange.Upgrade.class, name = "upgrade"),
    @JsonSubTypes.Type(value = TopologyChange.LeaseLength.class, name = "lease-length"),
    @JsonSubTypes.Type(
        value = TopologyChange.LongerLeasesExpired.class,
        name = "longer-leases-expired"),
    @JsonSubTypes.Type(value = TopologyChange.Reassign.class, name = "reassign"),
    @JsonSubTypes.Type(value = TopologyChange.Assign.class, name = "assign"),
    @JsonSubTypes.Type(value = TopologyChange.Place.class, name = "place"),
    @JsonSubTypes.Type(value = TopologyChange.Split.class, name = "move"),
    @JsonSubTypes.Type(value = TopologyChange.CommitMigration.class, name = "hand-over"),
    @JsonSubTypes.Type(value = TopologyChange.Replicate.class, name = "replicate"),
    @JsonSubTypes.Type(value = TopologyChange.Promote.class, name = "promote"),
    @JsonSubTypes.Type(value = TopologyChange.Recover.class, name = "recover"),
    @JsonSubTypes.Type(value = TopologyChange.ClearLosses.class, name = "clear-losses"),
    @JsonSubTypes.Type(value = TopologyChange.SwitchOver.class, name = "cede"),
    @JsonSubTypes.Type(value = TopologyChange.Receive.class, name = "receive"),
    @JsonSubTypes.Type(value = TopologyChange.Abandon.class, name = "abandon"),
    @JsonSubTypes.Type(value = TopologyChange.Share.class, name = "share"),
    @JsonSubTypes.Type(value = TopologyChange.Configure.class, name = "configure"),
    @JsonSubTypes.Type(value = TopologyChange.Restore.class, name = "restore"),
    @JsonSubTypes.Type(value = TopologyChange.Failed.class, name = "failed"),
    @JsonSubTypes.Type(value = TopologyChange.InSync.class, name = "in-sync"),
  })
  private interface ChangeNames {}

  /**
   * Makes Jackson require every record component that is neither primitive nor {@link Nullable}.
   */
  private static final class RequiredComponents extends JacksonAnnotationIntrospector {
    private static final long serialVersionUID = 1L;

    @Override
    public JsonSetter.Value findSetterInfo(Annotated annotated) {
      if (!(annotated instanceof AnnotatedParameter parameter)
          || !parameter.getDeclaringClass().isRecord()
          || parameter.getRawType().isPrimitive()) {
        return super.findSetterInfo(annotated);
      }
      RecordComponent component =
          parameter.getDeclaringClass().getRecordComponents()[parameter.getIndex()];
      boolean isOptional = component.getAnnotatedType().isAnnotationPresent(Nullable.class);
      return JsonSetter.Value.construct(isOptional ? Nulls.SET : Nulls.FAIL, Nulls.FAIL);
    }
  }

  /** Makes Jackson write and read a {@link Topology} as its parts. */
  abstract static class TopologyAsParts {
    @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
    TopologyAsParts(Topology.Parts parts) {}

    @JsonValue
    abstract Topology.Parts parts();
  }

  private static final class SlotsWriter extends StdSerializer<BitSet> {
    private static final long serialVersionUID = 1L;

    SlotsWriter() {
      super(BitSet.class);
    }

    @Override
    public void serialize(BitSet slots, JsonGenerator out, SerializerProvider provider)
        throws IOException {
      out.writeString(
          Slots.ranges(slots).stream().map(Slots.Range::toString).collect(Collectors.joining(",")));
    }
  }

  private static final class SlotsReader extends StdDeserializer<BitSet> {
    private static final long serialVersionUID = 1L;

    SlotsReader() {
      super(BitSet.class);
    }

    @Override
    public BitSet deserialize(JsonParser in, DeserializationContext context) throws IOException {
      BitSet slots = new BitSet(Slots.COUNT);
      String text = in.getText();
      for (String range : text.isEmpty() ? new String[0] : text.split(",", -1)) {
        int dash = range.indexOf('-');
        try {
          int from = Integer.parseInt(dash < 0 ? range : range.substring(0, dash));
          int to = dash < 0 ? from : Integer.parseInt(range.substring(dash + 1));
          if (from > to || to >= Slots.COUNT) {
            throw new IOException("not a range of slots: " + range);
          }
          slots.set(from, to + 1);
        } catch (NumberFormatException e) {
          throw new IOException("not a range of slots: " + range, e);
        }
      }
      return slots;
    }
  }
}
