/** Several operations in one request: `POST /batch`. */
import { z } from "zod";

export const BATCH_OPERATIONS_MAX = 100;

export const BatchRequest = z.strictObject({
  operations: z.array(z.strictObject({
    method: z.enum(["GET", "POST", "PUT", "PATCH", "DELETE"]),
    path: z.string().min(1).max(8_000).regex(/^\//).meta({
      description: "Below `/api/v1`, with its query",
      example: "/topics/orders?dryRun=true",
    }),
    body: z.unknown().optional(),
  })).min(1).max(BATCH_OPERATIONS_MAX),
}).meta({
  id: "BatchRequest",
  description: "Done one after the other. This is no transaction: what succeeded stays",
});
export type BatchRequest = z.infer<typeof BatchRequest>;

export const BatchResponse = z.object({
  results: z.array(z.object({
    status: z.number().int().meta({ description: "The HTTP status it would have had by itself" }),
    body: z.unknown(),
  })).meta({ description: "One for each operation, in their order" }),
}).meta({ id: "BatchResponse" });
export type BatchResponse = z.infer<typeof BatchResponse>;
