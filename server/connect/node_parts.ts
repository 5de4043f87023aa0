/** The parts of a node that the Connect runtime uses. */
import type { Services } from "../../broker/dispatch/services.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { MemoryBudget } from "../child_process/memory_budget.ts";
import type { NodeServiceHost } from "../service_host.ts";
import type { ServiceRunner } from "../service_process/service_runner.ts";
import type { CredentialSources } from "./owner_credentials.ts";

export interface NodeParts extends CredentialSources {
  readonly services: Services;
  readonly host: NodeServiceHost;
  readonly serviceRunner: Pick<ServiceRunner, "handle">;
  readonly memoryBudget: Pick<MemoryBudget, "add" | "admitWorker" | "hasLimit">;
  readonly logger: LogOutput;
  /** Returns an error while the object store shows that this cluster is an outdated copy or a clone. */
  readonly storeDivergence?: () => Error | null;
}

/** The client ID of the node's own requests for Connect. */
export const RUNTIME_CLIENT_ID = "connect-runtime";
