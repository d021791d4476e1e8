package io.hydrion.table.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.table.RowGroup;
import io.hydrion.table.Rows;
import io.hydrion.table.Schema;
import io.hydrion.table.Table;
import io.hydrion.table.TableSnapshot;
import io.hydrion.table.TableVersion;
import io.hydrion.table.data.Scratch;
import io.hydrion.table.data.TableException;
import io.hydrion.table.data.Type;
import io.hydrion.table.format.TableLog.Definition;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class TableLogTest {
  private static final Schema SCHEMA =
      Schema.builder().column("id", Type.I64).nullable("name", Type.TEXT).build();

  private static Rows rows(int first, int n) {
    Rows rows = new Rows(SCHEMA);
    for (int i = first; i < first + n; i++) {
      rows.add((long) i, i % 3 == 0 ? null : ("n" + i % 7).getBytes());
    }
    return rows;
  }

  /** A table of insertions with so many rows each. */
  private static byte[] log(int... sizes) {
    ByteArrayOutputStream log = new ByteArrayOutputStream();
    log.writeBytes(TableLog.create(new Definition(SCHEMA)));
    int first = 0;
    for (int size : sizes) {
      byte[] part = TableLog.insertion(rows(first, size));
      TableLog.follow(part, log.toByteArray(), 0, log.size());
      log.writeBytes(part);
      first += size;
    }
    return log.toByteArray();
  }

  private static List<String> contents(TableSnapshot table) {
    List<String> all = new ArrayList<>();
    Scratch scratch = new Scratch();
    for (RowGroup group : table.groups()) {
      for (int row = 0; row < group.size(); row++) {
        if (group.isDeleted(row)) {
          continue;
        }
        byte[] name = (byte[]) group.get(table.schema().column("name"), row, scratch);
        all.add(
            group.get(table.schema().column("id"), row, scratch)
                + (name == null ? "" : new String(name)));
      }
    }
    all.sort(null);
    return all;
  }

  private static TableVersion read(byte[] log) {
    return TableLog.read(log, () -> {});
  }

  @Test
  void insertionsOfAllSizes_areReadBack() {
    int full = RowGroup.ROWS;
    for (int[] sizes : new int[][] {{}, {1, 2, 3}, {full - 1, 1, 1}, {5, full + 1, 7}, {full}}) {
      int n = Arrays.stream(sizes).sum();
      Table expected = new Table(SCHEMA);
      expected.insert(rows(0, n));
      TableVersion table = read(log(sizes));
      assertThat(table.schema()).isEqualTo(SCHEMA);
      assertThat(contents(table.snapshot()))
          .as(Arrays.toString(sizes))
          .isEqualTo(contents(expected.snapshot()));
    }
  }

  @Test
  void manySmallInsertions_becomeFewGroups() {
    int[] sizes = new int[200];
    Arrays.fill(sizes, 10);
    assertThat(read(log(sizes)).snapshot().groups()).hasSize(1);
  }

  @Test
  void rest_isReadBehindWhatIsKnown() {
    byte[] all = log(4, 5, 6);
    int known = log(4, 5).length;
    TableVersion first = read(Arrays.copyOf(all, known));
    List<String> before = contents(first.snapshot());
    byte[] rest = Arrays.copyOfRange(all, known, all.length);
    // Twice: only the first one can continue in place.
    for (int i = 0; i < 2; i++) {
      TableVersion next = TableLog.read(rest, 0, TableLog.sealBefore(all, known), first, () -> {});
      assertThat(contents(next.snapshot())).isEqualTo(contents(read(all).snapshot()));
      assertThat(contents(first.snapshot())).isEqualTo(before);
    }
  }

  @Test
  void damage_isFoundWhereverItIs() {
    byte[] log = log(3, 4);
    for (int i = 0; i < log.length; i++) {
      byte[] damaged = log.clone();
      damaged[i] ^= 0x41;
      assertThatThrownBy(() -> read(damaged)).as("byte %d", i).isInstanceOf(TableException.class);
    }
    int whole = log(3).length;
    for (int end = whole + 1; end < log.length; end++) {
      byte[] cut = Arrays.copyOf(log, end);
      assertThatThrownBy(() -> read(cut)).as("%d bytes", end).isInstanceOf(TableException.class);
    }
  }
}
