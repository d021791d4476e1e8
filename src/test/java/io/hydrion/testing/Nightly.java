package io.hydrion.testing;

import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Tag;

/**
 * Marks a nightly (third-tier) test, which only {@code .ci/nightly} runs. Such a test is slow, or
 * asserts timing, throughput or memory usage under load. This tag overrides all others.
 */
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@Inherited
@Tag("nightly")
public @interface Nightly {}
