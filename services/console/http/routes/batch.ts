/** Several operations in one request. */
import type { ServiceHost } from "../../../host.ts";
import { BatchRequest, BatchResponse } from "../../api/batch.ts";
import { ApiContext } from "../context.ts";
import { type Operation, operation } from "../operation.ts";
import { errorBody, Problem, problemOf } from "../problem.ts";
import { queryOf } from "../request.ts";
import { operationAt, runOperation } from "../run_operation.ts";

type Step = BatchRequest["operations"][number];

async function answerOf(
  operations: readonly Operation[],
  { method, path, body }: Step,
  context: ApiContext,
): Promise<{ status: number; body: unknown }> {
  const url = new URL(`http://localhost${path}`);
  const name = method.toLowerCase() as Operation["method"];
  const { operation, params } = operationAt(operations, name, url.pathname);
  const given = { params, query: queryOf(url), body: () => Promise.resolve(body) };
  const answer = await runOperation(operation, given, context);
  const { status = 200 } = operation;
  if (!(answer instanceof Response)) return { status, body: answer };
  if (answer.headers.get("content-type")?.startsWith("application/json") === true) {
    return { status: answer.status, body: await answer.json() };
  }
  await answer.body?.cancel();
  const message = `${method} ${url.pathname} answers with a file. Ask for it by itself.`;
  throw new Problem(409, "INVALID_REQUEST", message);
}

function failureOf(error: unknown, { logger }: ServiceHost): { status: number; body: unknown } {
  const problem = problemOf(error);
  if (problem !== null) return { status: problem.status, body: errorBody(problem) };
  logger.error("an operation of a batch failed unexpectedly", { error: String(error) });
  const message = "Something unexpected failed; the node's log says what.";
  return { status: 500, body: errorBody(new Problem(500, "UNKNOWN_SERVER_ERROR", message)) };
}

/** `operations` are all that may be asked for; a batch in a batch is none of them. */
export function batchOf(operations: readonly Operation[]): Operation {
  return operation({
    method: "post",
    path: "/batch",
    tag: "Batch",
    summary: "Do several things, with an answer for each",
    description: "They are done one after the other. This is no transaction: what has succeeded " +
      "stays, and what comes after a failure is done, too.",
    role: "view",
    body: BatchRequest,
    response: BatchResponse,
    async run({ body }, { surface, asker }) {
      const results = [];
      for (const step of body.operations) {
        using context = new ApiContext(surface, asker);
        try {
          results.push(await answerOf(operations, step, context));
        } catch (error) {
          results.push(failureOf(error, surface));
        }
      }
      return { results };
    },
  });
}
