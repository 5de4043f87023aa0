/** Deletes subjects and versions, and sets compatibility levels, with previews. */
import { deleteConfig, setConfig } from "../../../registry/core/configuring.ts";
import { deleteSubject, deleteVersion } from "../../../registry/core/deleting.ts";
import { subjectNotFound } from "../../../registry/core/errors.ts";
import type { RegistryState, StoredSchema } from "../../../registry/core/state.ts";
import { contextOf } from "../../../registry/core/subjects.ts";
import type { Notice } from "../../api/common.ts";
import type {
  CompatibilityLevel,
  CompatibilitySet,
  DeleteSubjectQuery,
  SubjectDeleted,
} from "../../api/schemas.ts";
import { ConsoleError } from "../../http/console_error.ts";
import { changeRegistry, type RegistryCaller } from "./registry_access.ts";
import { inheritedLevelOf, levelOf, referrersOf, resolveSubject, topicOf } from "./subjects.ts";

/** An error names at most this many referencing versions. */
const NAMED_MAX = 10;

/** The registry rejects the same deletions, but does not name the referencing versions. */
function requireUnreferenced(
  state: RegistryState,
  deleted: readonly StoredSchema[],
  { version: only, permanent }: DeleteSubjectQuery,
): void {
  for (const { subject, version } of deleted) {
    const names = referrersOf(state, subject, version)
      .filter((each) => (permanent || !each.isDeleted) && (only || each.subject !== subject))
      .map((each) => `${each.subject} version ${each.version}`);
    if (names.length === 0) continue;
    const listed = names.slice(0, NAMED_MAX).join(", ") + (names.length > NAMED_MAX ? ", …" : "");
    const message = `Version ${version} of ${subject} is referenced by ${listed}. ` +
      `Delete the referencing versions ${permanent ? "permanently " : ""}first.`;
    throw new ConsoleError(409, "INVALID_REQUEST", message);
  }
}

/** Returns the IDs that no other subject has. */
function exclusiveIds(state: RegistryState, deleted: readonly StoredSchema[]): number[] {
  const all = new Set(deleted);
  const exclusive = deleted.filter(({ subject, id }) =>
    state.versionsOfId(contextOf(subject), id).every((each) => all.has(each))
  );
  return [...new Set(exclusive.map(({ id }) => id))];
}

/** Throws `ConsoleError`. */
export function removeSubject(
  context: RegistryCaller,
  name: string,
  query: DeleteSubjectQuery,
): Promise<SubjectDeleted> {
  const { version, permanent = false, dryRun = false } = query;
  return changeRegistry(context, "Delete", dryRun, ({ state }) => {
    const subject = resolveSubject(state, name);
    // The registry treats a context's name as all of its subjects.
    if (state.versions(subject).size === 0) throw subjectNotFound(subject);
    const deleted = state.sortedVersions(subject).filter((each) =>
      (version ?? each.version) === each.version && (permanent || !each.isDeleted)
    );
    requireUnreferenced(state, deleted, query);
    const { changes } = version === undefined
      ? deleteSubject(state, subject, permanent)
      : deleteVersion(state, subject, version, permanent);
    const response = {
      dryRun,
      warnings: [],
      versions: deleted.map(({ version }) => version),
      lostIds: permanent ? exclusiveIds(state, deleted) : [],
      topic: topicOf(context, subject),
    };
    return { changes, response };
  });
}

function droppedSettings(state: RegistryState, subject: string): Notice[] {
  const settings = Object.keys(state.storedConfig(subject) ?? {})
    .filter((key) => key !== "compatibilityLevel").join(", ");
  if (settings === "") return [];
  return [{
    code: "subjectConfigDropped",
    message: `This also deletes the subject's other settings: ${settings}.`,
    remedy: "To keep them, select the inherited level explicitly.",
    values: { settings },
  }];
}

/** Throws `ConsoleError`. */
export function setCompatibility(
  context: RegistryCaller,
  name: string,
  level: CompatibilityLevel | null,
  dryRun: boolean,
): Promise<CompatibilitySet> {
  return changeRegistry(context, "AlterConfigs", dryRun, ({ state }) => {
    const subject = resolveSubject(state, name);
    if (state.versions(subject).size === 0) throw subjectNotFound(subject);
    const response = {
      dryRun,
      warnings: level === null ? droppedSettings(state, subject) : [],
      before: levelOf(state, subject),
      after: level ?? inheritedLevelOf(state, subject),
    };
    if (level === null && state.storedConfig(subject) === null) return { changes: [], response };
    const { changes } = level === null
      ? deleteConfig(state, subject)
      : setConfig(state, subject, { compatibilityLevel: level });
    return { changes, response };
  });
}
