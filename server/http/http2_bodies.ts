/** Converts between the streams of `node:http2` and web streams, with backpressure in both directions. */
import type { Http2ServerRequest, Http2ServerResponse, ServerHttp2Stream } from "node:http2";
import { inNextIteration } from "../../lib/async/clock.ts";

/** HTTP/2 error codes (RFC 9113, section 7). gRPC clients report INTERNAL_ERROR as INTERNAL. */
const NO_ERROR = 0;
const INTERNAL_ERROR = 2;

const GRPC_UNAVAILABLE = "14";

export function requestBody(request: Http2ServerRequest): ReadableStream<Uint8Array> {
  // The response may still be sent after the handler has stopped reading.
  let chunks: AsyncIterator<Uint8Array> | null = null;
  return new ReadableStream({
    async pull(controller) {
      chunks ??= request.iterator({ destroyOnReturn: false });
      const { done, value } = await chunks.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
  }, { highWaterMark: 0 });
}

export const isGone = ({ closed, destroyed }: ServerHttp2Stream): boolean => closed || destroyed;

function drained(response: Http2ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      response.off("drain", done).off("close", done);
      resolve();
    };
    response.on("drain", done).on("close", done);
  });
}

/** Sends the response, and `trailers` once its body has ended. Returns early if the client is gone. */
export async function sendResponse(
  target: Http2ServerResponse,
  { status, headers, body }: Response,
  trailers: Headers,
): Promise<void> {
  const { stream } = target;
  if (isGone(stream)) return await body?.cancel();
  // Stop a client that is still sending. The runtime sends the trailers in the next iteration, and
  // an earlier reset would drop them.
  stream.once("wantTrailers", () =>
    inNextIteration(() => {
      if (!isGone(stream) && stream.state.remoteClose === 0) stream.close(NO_ERROR);
    }));
  target.writeHead(status, Object.fromEntries(headers));
  try {
    for await (const chunk of body ?? []) {
      if (isGone(stream)) return;
      if (!target.write(chunk)) await drained(target);
    }
  } catch {
    // The client has canceled, or the service process has exited, which the node logs.
    if (isGone(stream)) return;
    const isGrpc = /^application\/grpc(?:\+|$)/.test(headers.get("content-type") ?? "");
    if (!isGrpc) return stream.close(INTERNAL_ERROR);
    trailers.set("grpc-status", GRPC_UNAVAILABLE);
    trailers.set("grpc-message", "The service process exited; the response is incomplete.");
  }
  if (isGone(stream)) return;
  target.addTrailers(Object.fromEntries(trailers));
  target.end();
}
