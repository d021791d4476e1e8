package example;

import io.hydrion.store.policy.EvictionPolicy;
import java.util.List;

/** {@code POLICY largest-first}: evicts the largest keys, and so keeps as many as it can. */
public final class LargestFirst implements EvictionPolicy, EvictionPolicy.Provider {
  @Override
  public List<String> names() {
    return List.of("largest-first");
  }

  /** This eviction policy is stateless, so all stores can share one instance. */
  @Override
  public EvictionPolicy create(String name, Parameters parameters) {
    return this;
  }

  @Override
  public int added(int hash, long now) {
    return 0;
  }

  @Override
  public int used(int hash, int bits, long now) {
    return 0;
  }

  @Override
  public long score(Key key, long now) {
    return key.bytes();
  }
}
