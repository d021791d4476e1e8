/**
 * Eviction policies, which decide the keys to evict when a store is full. {@link
 * io.hydrion.store.policy.EvictionPolicy} is public for plug-ins, and {@link
 * io.hydrion.store.policy.EvictionPolicies} finds one by its name. {@link
 * io.hydrion.store.policy.MissRatioCurve} estimates the hit ratio at other memory limits. All are
 * thread-safe.
 */
@NullMarked
package io.hydrion.store.policy;

import org.jspecify.annotations.NullMarked;
