/** Schemas for `POST /batch`, which runs several operations in one request. */
import { z } from "zod";

export const BATCH_OPERATIONS_MAX = 100;

export const BatchRequest = z.strictObject({
  operations: z.array(z.strictObject({
    method: z.enum(["GET", "POST", "PUT", "PATCH", "DELETE"]),
    path: z.string().min(1).max(8_000).regex(/^\//, {
      error: "Expected a path that starts with a slash, such as /topics",
    }).meta({
      description: "Path relative to `/api/v1`, including the query string",
      example: "/topics/orders?dryRun=true",
    }),
    body: z.unknown().optional(),
  })).min(1).max(BATCH_OPERATIONS_MAX),
}).meta({
  id: "BatchRequest",
  description: "Operations run sequentially. A batch is not atomic: nothing is rolled back",
});
export type BatchRequest = z.infer<typeof BatchRequest>;

export const BatchResponse = z.object({
  results: z.array(z.object({
    status: z.number().int().meta({ description: "HTTP status of the operation" }),
    body: z.unknown(),
  })).meta({ description: "One result per operation, in request order" }),
}).meta({ id: "BatchResponse" });
export type BatchResponse = z.infer<typeof BatchResponse>;
