/**
 * Which keys go first when a store is full. {@link io.hydrion.store.policy.EvictionPolicy} is
 * public for plug-ins, and {@link io.hydrion.store.policy.EvictionPolicies} finds one by its name.
 * All policies are thread-safe.
 */
@NullMarked
package io.hydrion.store.policy;

import org.jspecify.annotations.NullMarked;
