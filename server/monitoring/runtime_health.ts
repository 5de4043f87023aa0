/** Reports that the node runs without `lib/os/op_id_guard.ts`. */
import { OP_ID_GUARD_REMEDY } from "../../lib/os/op_id_guard.ts";
import type { Problem } from "../../services/host.ts";

/** Child processes and workers use the same runtime, so they do not report separately. */
export function* runtimeProblems(opIdGuardFailure: string | null): Iterable<Problem> {
  if (opIdGuardFailure === null) return;
  yield {
    code: "opIdGuardMissing",
    problem: "The node can crash after 2^31 I/O operations, because the workaround for Deno's " +
      `operation ID wrap is missing. Cause: ${opIdGuardFailure}`,
    remedy: `${OP_ID_GUARD_REMEDY} Until then, restart the node once per 500 million requests.`,
  };
}
