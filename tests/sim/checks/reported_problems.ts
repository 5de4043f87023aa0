/** Computes the problems of a node's `/health`, because simulated nodes have no HTTP server. */
import type { Broker } from "../../../server/broker.ts";
import { healthInput } from "../../../server/monitoring/health_input.ts";
import { findHealthProblems } from "../../../server/monitoring/health_problems.ts";
import type { NodeView } from "../../../server/monitoring/node_view.ts";
import type { Problem } from "../../../services/host.ts";

/** Creating a view starts monitors, so each node gets only one. */
const views = new WeakMap<Broker, NodeView>();

export function reportedProblems(broker: Broker): Problem[] {
  if (!views.has(broker)) views.set(broker, broker["monitoring"]["http"]!["options"].view());
  const job = healthInput(views.get(broker)!);
  let step = job.next();
  while (!step.done) step = job.next();
  // The heap belongs to the test's process.
  return findHealthProblems(step.value).filter(({ code }) => code !== "heapFull");
}
