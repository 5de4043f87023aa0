import { concatenate } from "../../lib/bytes.ts";

export interface BodyLimit {
  readonly bytesMax: number;
  /** Creates the service's error for a body that exceeds `bytesMax`. */
  tooLarge(): Error;
}

/**
 * Reads a request body into memory, and stops as soon as it exceeds `limit`. The node has already
 * limited the body to `socket.request.max.bytes`, so a service needs `limit` only if its own is lower.
 */
export async function readBody(request: Request, limit?: BodyLimit): Promise<Uint8Array> {
  const requireWithinLimit = (bytes: number): void => {
    if (limit !== undefined && bytes > limit.bytesMax) throw limit.tooLarge();
  };
  requireWithinLimit(Number(request.headers.get("content-length")));
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of request.body ?? []) {
    bytes += chunk.length;
    requireWithinLimit(bytes);
    chunks.push(chunk);
  }
  return concatenate(chunks);
}
