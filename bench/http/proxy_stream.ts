/** Produces JSON records of 100 B through the REST proxy's streaming API. */
import type { HttpNode } from "./http_node.ts";

const RECORDS_PER_CHUNK = 100;
const RECORD = JSON.stringify({ value: { type: "JSON", data: { id: 7, text: "x".repeat(80) } } });
const CHUNK = new TextEncoder().encode(`${RECORD}\n`.repeat(RECORDS_PER_CHUNK));

export const recordsPath = (topic: string): string =>
  `/proxy/v3/clusters/-/topics/${topic}/records`;

/** Throws unless the proxy's response acknowledges `count` records. */
export function requireWritten(response: string, count: number): void {
  const written = response.split('"error_code":200').length - 1;
  if (written >= count) return;
  throw new Error(`only ${written} of ${count} records were written: ${response.slice(-500)}`);
}

/** Sends one request per record, one at a time. */
export async function produceEach(node: HttpNode, topic: string, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    requireWritten(await node.request(recordsPath(topic), { body: RECORD }), 1);
  }
}

/** Streams records in one request as fast as the proxy accepts them, and reads all responses. */
export async function stream({ url }: HttpNode, topic: string, count: number): Promise<void> {
  const chunks = Array.from({ length: Math.ceil(count / RECORDS_PER_CHUNK) }, () => CHUNK);
  const response = await fetch(`${url}${recordsPath(topic)}`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: ReadableStream.from(chunks),
  });
  requireWritten(await response.text(), count);
}
