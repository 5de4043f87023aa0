/** The route that runs several operations in one request. */
import { parsePlainJson } from "../../../../lib/text/plain_json.ts";
import type { ServiceHost } from "../../../host.ts";
import { BatchRequest, BatchResponse } from "../../api/batch.ts";
import { ApiContext } from "../context.ts";
import { type Operation, operation } from "../operation.ts";
import { ConsoleError, errorBody, toConsoleError } from "../console_error.ts";
import { parseQuery } from "../request.ts";
import { matchOperation, runOperation } from "../run_operation.ts";

type Step = BatchRequest["operations"][number];

async function runStep(
  operations: readonly Operation[],
  { method, path, body }: Step,
  context: ApiContext,
): Promise<{ status: number; body: unknown }> {
  const url = new URL(`http://localhost${path}`);
  const name = method.toLowerCase() as Operation["method"];
  const { operation, params } = matchOperation(operations, name, url.pathname);
  const input = { params, query: parseQuery(url), body: () => Promise.resolve(body) };
  const result = await runOperation(operation, input, context);
  const { status = 200 } = operation;
  if (!(result instanceof Response)) return { status, body: result };
  if (result.headers.get("content-type")?.startsWith("application/json") === true) {
    return { status: result.status, body: parsePlainJson(await result.text()) };
  }
  await result.body?.cancel();
  const message =
    `${method} ${url.pathname} returns a file, so it cannot be part of a batch. Send it as a ` +
    "separate request.";
  throw new ConsoleError(409, "INVALID_REQUEST", message);
}

function toFailure(error: unknown, { logger }: ServiceHost): { status: number; body: unknown } {
  const problem = toConsoleError(error);
  if (problem !== null) return { status: problem.status, body: errorBody(problem) };
  logger.error("batch operation failed unexpectedly", { error: String(error) });
  const message = "Internal error. See the node's log for details.";
  return { status: 500, body: errorBody(new ConsoleError(500, "UNKNOWN_SERVER_ERROR", message)) };
}

/** `operations` are those that a batch may contain. Batches cannot be nested. */
export function createBatchOperation(operations: readonly Operation[]): Operation {
  return operation({
    method: "post",
    path: "/batch",
    tag: "Batch",
    summary: "Run several operations in one request",
    description:
      "Operations run sequentially. A batch is not atomic: a failure neither rolls back " +
      "earlier operations nor stops later ones.",
    role: "view",
    body: BatchRequest,
    response: BatchResponse,
    async run({ body }, { serviceHost, caller }) {
      const results = [];
      for (const step of body.operations) {
        using context = new ApiContext(serviceHost, caller);
        try {
          results.push(await runStep(operations, step, context));
        } catch (error) {
          results.push(toFailure(error, serviceHost));
        }
      }
      return { results };
    },
  });
}
