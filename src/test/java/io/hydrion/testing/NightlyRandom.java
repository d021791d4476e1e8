package io.hydrion.testing;

import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Tag;

/**
 * Marks a slow randomized test, which only {@code .ci/nightly random} runs: with a new seed, and
 * with ten times the rounds. Its class must use {@link TestSeed} or {@link TestEffort}, because
 * that step selects its classes by those names.
 */
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@Inherited
@Tag("random")
public @interface NightlyRandom {}
