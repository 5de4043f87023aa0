/** The Protobuf runtime. This is the only registry module that imports `@bufbuild/protobuf`. */
import type { DescFile, DescMessage, Message } from "@bufbuild/protobuf";
import * as wkt from "@bufbuild/protobuf/wkt";

export {
  create,
  createFileRegistry,
  createRegistry,
  type DescExtension,
  type DescField,
  type DescMessage,
  fromBinary,
  fromJson,
  fromJsonString,
  isFieldSet,
  type JsonObject,
  type JsonValue,
  type Message,
  type MessageInitShape,
  type MessageShape,
  type Registry,
  ScalarType,
  toBinary,
  toJson,
} from "@bufbuild/protobuf";
export { reflect } from "@bufbuild/protobuf/reflect";
export { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
export {
  type DescriptorProto,
  DescriptorProtoSchema,
  type EnumDescriptorProto,
  EnumDescriptorProtoSchema,
  EnumOptionsSchema,
  EnumValueOptionsSchema,
  ExtensionRangeOptionsSchema,
  type FieldDescriptorProto,
  FieldDescriptorProto_Label,
  FieldDescriptorProto_Type,
  FieldDescriptorProtoSchema,
  FieldOptionsSchema,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  FileDescriptorSetSchema,
  FileOptionsSchema,
  MessageOptionsSchema,
  MethodOptionsSchema,
  OneofOptionsSchema,
  ServiceOptionsSchema,
  ValueSchema,
} from "@bufbuild/protobuf/wkt";

export const BUILT_IN_FILES: readonly DescFile[] = [
  wkt.file_google_protobuf_compiler_plugin,
  wkt.file_google_protobuf_cpp_features,
  wkt.file_google_protobuf_go_features,
  wkt.file_google_protobuf_java_features,
  wkt.file_google_protobuf_any,
  wkt.file_google_protobuf_api,
  wkt.file_google_protobuf_descriptor,
  wkt.file_google_protobuf_duration,
  wkt.file_google_protobuf_empty,
  wkt.file_google_protobuf_field_mask,
  wkt.file_google_protobuf_source_context,
  wkt.file_google_protobuf_struct,
  wkt.file_google_protobuf_timestamp,
  wkt.file_google_protobuf_type,
  wkt.file_google_protobuf_wrappers,
];

/** The standard `google/protobuf` files by path. */
export const PROTOBUF_FILES: ReadonlyMap<string, wkt.FileDescriptorProto> = new Map(
  BUILT_IN_FILES.map(({ proto }) => [proto.name, proto]),
);

const OPTIONS: readonly DescMessage[] = [
  wkt.FileOptionsSchema,
  wkt.MessageOptionsSchema,
  wkt.FieldOptionsSchema,
  wkt.OneofOptionsSchema,
  wkt.EnumOptionsSchema,
  wkt.EnumValueOptionsSchema,
  wkt.ExtensionRangeOptionsSchema,
  wkt.ServiceOptionsSchema,
  wkt.MethodOptionsSchema,
];

/** Returns the descriptor of an options message. */
export function schemaOf({ $typeName }: Message): DescMessage {
  return OPTIONS.find(({ typeName }) => typeName === $typeName)!;
}
