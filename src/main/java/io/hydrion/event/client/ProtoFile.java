package io.hydrion.event.client;

import com.google.protobuf.DescriptorProtos.DescriptorProto;
import com.google.protobuf.DescriptorProtos.FieldDescriptorProto;
import com.google.protobuf.DescriptorProtos.FieldDescriptorProto.Label;
import com.google.protobuf.DescriptorProtos.FieldDescriptorProto.Type;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.DescriptorProtos.MethodDescriptorProto;
import com.google.protobuf.DescriptorProtos.OneofDescriptorProto;
import com.google.protobuf.DescriptorProtos.ServiceDescriptorProto;
import com.google.protobuf.Descriptors.DescriptorValidationException;
import com.google.protobuf.Descriptors.FileDescriptor;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses one of our {@code .proto} files, so that the server and generated clients share one
 * definition. Supports services and messages with fields, but not nested messages.
 */
final class ProtoFile {
  private static final Pattern COMMENT = Pattern.compile("//.*");
  private static final Pattern PACKAGE = Pattern.compile("package (\\S+);");
  private static final Pattern BLOCK = Pattern.compile("(message|service) (\\w+) \\{([^}]*)}");
  private static final Pattern FIELD =
      Pattern.compile("(optional |repeated )?(\\w+) (\\w+) = (\\d+);");
  private static final Pattern METHOD =
      Pattern.compile("rpc (\\w+)\\((stream )?(\\w+)\\) returns \\((stream )?(\\w+)\\);");

  private ProtoFile() {}

  static FileDescriptor parse(String name, String text) {
    String plain = COMMENT.matcher(text).replaceAll("");
    FileDescriptorProto.Builder file =
        FileDescriptorProto.newBuilder().setName(name).setSyntax("proto3");
    Matcher packageName = PACKAGE.matcher(plain);
    if (packageName.find()) {
      file.setPackage(packageName.group(1));
    }
    for (Matcher block = BLOCK.matcher(plain); block.find(); ) {
      if (block.group(1).equals("message")) {
        file.addMessageType(message(block.group(2), block.group(3)));
      } else {
        file.addService(service(block.group(2), block.group(3)));
      }
    }
    try {
      return FileDescriptor.buildFrom(file.build(), new FileDescriptor[0]);
    } catch (DescriptorValidationException e) {
      throw new IllegalArgumentException(name, e);
    }
  }

  private static DescriptorProto message(String name, String body) {
    DescriptorProto.Builder message = DescriptorProto.newBuilder().setName(name);
    for (Matcher found = FIELD.matcher(body); found.find(); ) {
      FieldDescriptorProto.Builder field =
          FieldDescriptorProto.newBuilder()
              .setName(found.group(3))
              .setNumber(Integer.parseInt(found.group(4)));
      String type = found.group(2);
      if (Character.isUpperCase(type.charAt(0))) {
        field.setType(Type.TYPE_MESSAGE).setTypeName(type);
      } else {
        field.setType(Type.valueOf("TYPE_" + type.toUpperCase(Locale.ROOT)));
      }
      if ("repeated ".equals(found.group(1))) {
        field.setLabel(Label.LABEL_REPEATED);
      } else if (found.group(1) != null) {
        // A synthetic oneof tracks whether the field is present.
        field.setProto3Optional(true).setOneofIndex(message.getOneofDeclCount());
        message.addOneofDecl(OneofDescriptorProto.newBuilder().setName("_" + found.group(3)));
      }
      message.addField(field);
    }
    return message.build();
  }

  private static ServiceDescriptorProto service(String name, String body) {
    ServiceDescriptorProto.Builder service = ServiceDescriptorProto.newBuilder().setName(name);
    for (Matcher found = METHOD.matcher(body); found.find(); ) {
      service.addMethod(
          MethodDescriptorProto.newBuilder()
              .setName(found.group(1))
              .setClientStreaming(found.group(2) != null)
              .setInputType(found.group(3))
              .setServerStreaming(found.group(4) != null)
              .setOutputType(found.group(5)));
    }
    return service.build();
  }
}
