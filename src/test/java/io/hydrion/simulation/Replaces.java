package io.hydrion.simulation;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Marks a public static method that {@link SimulationLoader} calls instead of the method with the
 * same name and parameters in these classes. The receiver, if any, is the first parameter. A method
 * named {@code construct} replaces a constructor.
 */
@Target(ElementType.METHOD)
public @interface Replaces {
  Class<?>[] value();
}
