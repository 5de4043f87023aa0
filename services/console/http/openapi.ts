/** The REST API's OpenAPI document. */
import { z } from "zod";
import { type Json, openApiDocument } from "../../http/openapi.ts";
import { ApiError } from "../api/common.ts";
import type { Operation } from "./operation.ts";

const DESCRIPTION = `Everything that a person can do with the cluster, for scripts.

- Offsets, producer ids and other numbers of 64 bits are texts, since many readers of JSON round them.
- Times are milliseconds since 1970, UTC.
- A change with \`dryRun=true\` is checked and told, and nothing is done.
- An error has Kafka's name for it and says what to do. 400: the request is not as this document says.
  403: the role or an ACL does not allow it. 404: there is no such thing. 409: what it says cannot be done
  as things are.`;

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
      description: "An error, with its remedy",
      contentType: "application/json",
      schema: failure === undefined ? ApiError : z.union([ApiError, failure]),
    }),
  });
}
