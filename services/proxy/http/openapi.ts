/** The proxy's OpenAPI document. */
import { z } from "zod";
import { JSON_TYPE } from "../../http/media_types.ts";
import { type Json, openApiDocument } from "../../http/openapi.ts";
import type { ProxyOperation } from "./app.ts";
import { INTEGER } from "./response_types.ts";

const DESCRIPTION = `Records by HTTP, in the two versions of the API of Confluent's REST proxy.

Whatever is refused is told as \`{"error_code": ..., "message": ...}\`; the first three digits of the code are the
status. In a stream of answers, whose status is 200, look at the \`error_code\` of each line.`;

const ERROR = z.object({ error_code: INTEGER, message: z.string() }).meta({ id: "Error" });

function proxyDocument(operations: readonly ProxyOperation[], server: string): Json {
  return openApiDocument({
    title: "Takhin's REST proxy",
    description: DESCRIPTION,
    server,
    operations: operations.map((operation) => ({
      ...operation,
      tag: operation.path.startsWith("/v3/") ? "Version 3" : "Version 2",
      // The v2 consumer operations accept a Content-Type even if they have no body.
      bodyTypes: operation.body && operation.bodyTypes,
      isBodyOptional: true,
    })),
    errorResponse: ({ contentTypes }) => ({
      description: "Refused",
      contentType: contentTypes[0],
      schema: ERROR,
    }),
  });
}

/** The operation that serves the document for `operations`. */
export function documentOperation(operations: readonly ProxyOperation[]): ProxyOperation {
  return {
    method: "get",
    path: "/openapi.json",
    summary: "The OpenAPI document",
    contentTypes: [JSON_TYPE],
    run: ({ links }) => proxyDocument(operations, links.root),
  };
}
