/** Describes registry changes for the audit log, without the schema text or config values. */
import type { ServiceHost } from "../host.ts";
import { RegistryError } from "./core/errors.ts";
import type { Change } from "./core/records.ts";

export type ChangeAudit = Pick<ReturnType<ServiceHost["auditOf"]>, "changed">;

/** The `request` field of the registry's audit events. */
export const AUDIT_REQUEST = "SchemaRegistry";

const INTERNAL_ERROR = 500;

function describe(change: Change): Record<string, unknown> {
  if (!("value" in change)) return change;
  const { value, ...key } = change;
  if (value === null) return { ...key, deleted: "permanently" };
  if (change.kind !== "SCHEMA") return key;
  const { id, isDeleted } = change.value!;
  return { ...key, id, ...isDeleted ? { deleted: "softly" } : {} };
}

/** Logs one event for each `_schemas` record. `error` is null if the write succeeded. */
export function auditChanges(audit: ChangeAudit, changes: readonly Change[], error: unknown): void {
  const code = error instanceof RegistryError ? error.code : INTERNAL_ERROR;
  const outcome = error === null ? {} : { errors: [code] };
  for (const change of changes) audit.changed(AUDIT_REQUEST, { ...describe(change), ...outcome });
}
