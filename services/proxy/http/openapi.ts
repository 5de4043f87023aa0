/** The proxy's OpenAPI document. */
import { z } from "zod";
import { JSON_TYPE } from "../../http/media_types.ts";
import { type Json, openApiDocument } from "../../http/openapi.ts";
import type { ProxyOperation } from "./app.ts";
import { INTEGER } from "./response_types.ts";

const DESCRIPTION =
  "Produce, consume and administer over HTTP, using the Confluent REST Proxy v2 and v3 " +
  `APIs.\nErrors are returned as \`{"error_code": ..., "message": ...}\`; the first three ` +
  "digits of the code are the HTTP status. A streamed response always has status 200, so check " +
  "the `error_code` of each line.";

const ERROR = z.object({ error_code: INTEGER, message: z.string() }).meta({ id: "Error" });

function proxyDocument(operations: readonly ProxyOperation[], server: string): Json {
  return openApiDocument({
    title: "Takhin REST Proxy",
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
      description: "Error",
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
    summary: "Get the OpenAPI document",
    contentTypes: [JSON_TYPE],
    run: ({ links }) => proxyDocument(operations, links.root),
  };
}
