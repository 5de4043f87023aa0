/** gRPC server reflection, which lets tools discover the services and their message types. */
import { create, type DescFile, type DescService, toBinary } from "@bufbuild/protobuf";
import { FileDescriptorProtoSchema } from "@bufbuild/protobuf/wkt";
import { Code } from "@connectrpc/connect";
import {
  type ServerReflectionRequest,
  type ServerReflectionResponse,
  ServerReflectionResponseSchema,
} from "./generated/grpc/reflection/v1/reflection_pb.ts";

/** Returns a file and its transitive imports. */
function withImports(file: DescFile, found = new Map<string, DescFile>()): Map<string, DescFile> {
  if (found.has(file.proto.name)) return found;
  found.set(file.proto.name, file);
  for (const each of file.dependencies) withImports(each, found);
  return found;
}

export class Reflection {
  private readonly files = new Map<string, DescFile>();
  private readonly names: readonly string[];

  constructor(services: readonly DescService[]) {
    this.names = services.map(({ typeName }) => typeName);
    for (const { file } of services) withImports(file, this.files);
  }

  /** Returns the file that declares a service, method, message or enum. */
  private fileContaining(symbol: string): DescFile | undefined {
    const declaresSymbol = ({ services, messages, enums }: DescFile) =>
      [...services, ...messages, ...enums].some(({ typeName }) =>
        symbol === typeName || symbol.startsWith(`${typeName}.`)
      );
    return [...this.files.values()].find(declaresSymbol);
  }

  private buildResponse({ messageRequest: { case: kind, value } }: ServerReflectionRequest) {
    if (kind === "listServices") {
      const service = this.names.map((name) => ({ name }));
      return { case: "listServicesResponse", value: { service } } as const;
    }
    const file = kind === "fileByFilename"
      ? this.files.get(value)
      : kind === "fileContainingSymbol"
      ? this.fileContaining(value)
      : undefined;
    if (file === undefined) {
      const error = { errorCode: Code.NotFound, errorMessage: "File or symbol not found" };
      return { case: "errorResponse", value: error } as const;
    }
    const fileDescriptorProto = [...withImports(file).values()].map(({ proto }) =>
      toBinary(FileDescriptorProtoSchema, proto)
    );
    return { case: "fileDescriptorResponse", value: { fileDescriptorProto } } as const;
  }

  async *respond(
    requests: AsyncIterable<ServerReflectionRequest>,
  ): AsyncGenerator<ServerReflectionResponse> {
    for await (const originalRequest of requests) {
      const messageResponse = this.buildResponse(originalRequest);
      const { host: validHost } = originalRequest;
      const response = { validHost, originalRequest, messageResponse };
      yield create(ServerReflectionResponseSchema, response as never);
    }
  }
}
