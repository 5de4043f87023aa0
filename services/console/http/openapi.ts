/** The REST API's OpenAPI document. */
import { z } from "zod";
import { type Json, openApiDocument } from "../../http/openapi.ts";
import { ApiError } from "../api/common.ts";
import type { Operation } from "./operation.ts";

const DESCRIPTION = `Manage and inspect a Takhin cluster. The web console uses this same API.

- Offsets, producer IDs and other 64-bit integers are strings, because many JSON parsers round them.
- Timestamps are Unix time in milliseconds.
- With \`dryRun=true\`, a change is validated and its effect is reported, but nothing is changed.
- An error has a Kafka error name and a suggested fix. 400: the request does not match this document.
  403: denied by the role or an ACL. 404: not found. 409: the request conflicts with the current state
  of the cluster.`;

function withRoleInDescription(operation: Operation): Operation {
  const { description, role } = operation;
  const prefix = description === undefined ? "" : `${description}\n\n`;
  return { ...operation, description: `${prefix}Role: \`${role}\`.` };
}

/** `server` is the API's root, such as `/api/v1`. */
export function consoleDocument(operations: readonly Operation[], server: string): Json {
  return openApiDocument({
    title: "Takhin",
    description: DESCRIPTION,
    server,
    operations: operations.map(withRoleInDescription),
    errorResponse: ({ failure }) => ({
      description: "An error with a suggested fix",
      contentType: "application/json",
      schema: failure === undefined ? ApiError : z.union([ApiError, failure]),
    }),
  });
}
