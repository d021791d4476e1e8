package io.hydrion.cluster.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.util.Bytes;
import io.scalecube.cluster.Member;
import io.scalecube.cluster.transport.api.Message;
import java.io.ByteArrayOutputStream;
import java.io.ObjectOutputStream;
import org.junit.jupiter.api.Test;

class GossipInputTest {
  @Test
  void messageOfANodeWithRelocatedClasses_isRead() throws Exception {
    Class<?> type = Class.forName("io.scalecube.cluster.metadata.GetMetadataRequest");
    var constructor = type.getDeclaredConstructor(Member.class);
    constructor.setAccessible(true);
    Object request = constructor.newInstance(new Member("id", "alias", "host:1", "namespace"));
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (ObjectOutputStream out = new ObjectOutputStream(bytes)) {
      Message.withData(request).qualifier("sc/metadata/req").build().writeExternal(out);
    }
    String relocated = Bytes.string(bytes.toByteArray()).replace("io.scalecube.", "my.scalecube.");

    Object read = GossipInput.message(Bytes.of(relocated)).data();

    assertThat(read).isInstanceOf(type);
  }
}
