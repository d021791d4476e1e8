package io.hydrion.module.table.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.testing.TestSeed;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class NumericsTest {
  private final Random random = new Random(TestSeed.get());

  private BigDecimal number() {
    BigInteger digits =
        new BigInteger(random.nextInt(random.nextBoolean() ? 4 : 200), random)
            .multiply(BigInteger.TEN.pow(random.nextInt(3)));
    return new BigDecimal(
        random.nextBoolean() ? digits : digits.negate(),
        random.nextInt(random.nextBoolean() ? 3 : 70));
  }

  private static Vector vector(Number value) {
    return Vector.of(Type.NUMERIC, Numerics.encode(value));
  }

  @Test
  void encoding_keepsTheDigitsAndTheOrder() {
    for (int i = 0; i < 5000; i++) {
      BigDecimal a = number();
      BigDecimal b = i % 4 == 0 ? a.setScale(a.scale() + random.nextInt(4)) : number();
      assertThat(Numerics.get(vector(a), 0)).isEqualTo(a);
      assertThat(Numerics.isValid(Numerics.encode(a), Type.NUMERIC)).isTrue();
      assertThat(Integer.signum(vector(a).compare(0, vector(b), 0)))
          .as("%s, %s", a, b)
          .isEqualTo(a.compareTo(b));
      assertThat(vector(a).hash(0, 1) == vector(b).hash(0, 1)).isEqualTo(a.compareTo(b) == 0);
    }
  }

  @Test
  void extremes_areInOrder() {
    List<String> texts =
        List.of("-Infinity", "-9e999", "-1e-1000", "0", "1e-1000", "9e999", "Infinity", "NaN");
    for (int i = 1; i < texts.size(); i++) {
      assertThat(
              vector(Numerics.parse(texts.get(i - 1)))
                  .compare(0, vector(Numerics.parse(texts.get(i))), 0))
          .as(texts.get(i))
          .isNegative();
    }
  }

  @Test
  void tooManyDigits_areRefusedWithoutExpandingThem() {
    for (String text :
        List.of("1e1000", "1e-1001", "1e999999999", "1e-999999999", "1e-99999999999")) {
      assertThatThrownBy(() -> Numerics.parse(text)).hasMessageContaining("at most 1000 digits");
    }
  }

  @Test
  void damagedBytes_areValidOnlyIfTheyEncodeANumber() {
    for (int i = 0; i < 5000; i++) {
      byte[] whole = Numerics.encode(number());
      byte[] bytes =
          Arrays.copyOf(whole, random.nextBoolean() ? whole.length : 1 + random.nextInt(8));
      bytes[random.nextInt(bytes.length)] = (byte) random.nextInt(256);
      if (Numerics.isValid(bytes, Type.NUMERIC)) {
        assertThat(Numerics.encode(Numerics.parse(Numerics.format(Numerics.decode(bytes)))))
            .isEqualTo(bytes);
      }
    }
  }
}
