package io.hydrion.testing;

import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Tag;

/**
 * Marks an integration (second-tier) test, which {@code .ci/run} runs but {@code mvn verify} does
 * not. Such a test needs an external {@link Program}, or waits for real processes and timers.
 */
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@Inherited
@Tag("integration")
public @interface Integration {}
