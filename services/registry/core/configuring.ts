/**
 * Changes the config and mode of a subject or context. A null subject means the default context.
 */
import { invalidMode, notPermitted, referenceExists, subjectNotFound } from "./errors.ts";
import { withHighestIds } from "./highest_ids.ts";
import type { Change } from "./records.ts";
import { type RegistryResult, requireWritable } from "./registering.ts";
import { changedConfig, type Config, type ConfigChange, type Mode } from "./settings.ts";
import type { RegistryState } from "./state.ts";
import { contextOf, DEFAULT_CONTEXT, GLOBAL_CONTEXT, parseSubject, prefixOf } from "./subjects.ts";

/** Responds with the resulting config. Throws `RegistryError`. */
export function setConfig(
  state: RegistryState,
  subject: string | null,
  change: ConfigChange,
): RegistryResult<Config> {
  requireWritable(state, subject);
  const config = changedConfig(state.storedConfig(subject), change);
  return { changes: [{ kind: "CONFIG", subject, value: config }], response: config };
}

/** Responds with the deleted config. Throws `RegistryError`. */
export function deleteConfig(state: RegistryState, subject: string | null): RegistryResult<Config> {
  const config = state.explicitConfig(subject);
  if (config === null) throw subjectNotFound(subject);
  requireWritable(state, subject);
  return { changes: [{ kind: "CONFIG", subject, value: null }], response: config };
}

/** A null mode deletes the current setting. Throws `RegistryError`. */
export function setMode(
  state: RegistryState,
  subject: string | null,
  mode: Mode | null,
  force: boolean,
): RegistryResult<Mode | null> {
  if (mode === "FORWARD" && subject !== prefixOf(GLOBAL_CONTEXT)) {
    throw invalidMode("Forward mode only supported on global level");
  }
  const startsImport = mode === "IMPORT" && state.mode(subject) !== "IMPORT" && !force;
  const changes: Change[] = startsImport
    ? withHighestIds(state, purgeForImport(state, subject))
    : [];
  return { changes: [...changes, { kind: "MODE", subject, value: mode }], response: mode };
}

/**
 * Imported schemas keep their IDs, so the scope must have no active schemas and its soft-deleted
 * ones are purged.
 */
function purgeForImport(state: RegistryState, subject: string | null): Change[] {
  if (state.has(subject, false)) throw notPermitted("Cannot import since found existing subjects");
  const deleted = state.subjects(subject).flatMap((each) => state.sortedVersions(each));
  for (const { subject, version } of deleted) {
    if (state.referrersOf(subject, version, true).length > 0) {
      throw referenceExists(subject, version);
    }
  }
  return [
    ...deleted.map(({ subject, version }): Change => (
      { kind: "SCHEMA", subject, version, value: null }
    )),
    { kind: "CLEAR_SUBJECT", subject },
  ];
}

/**
 * Responds with the deleted mode. `recursive` also deletes the modes of a context's subjects.
 * Throws `RegistryError`.
 */
export function deleteMode(
  state: RegistryState,
  subject: string | null,
  recursive: boolean,
): RegistryResult<Mode | null> {
  const mode = state.explicitMode(subject);
  if (mode === null && !recursive) throw subjectNotFound(subject);
  const isContext = subject === null || parseSubject(subject).name === "";
  const context = subject === null ? DEFAULT_CONTEXT : contextOf(subject);
  const nestedSubjects = recursive && isContext ? state.subjectsWithMode(context) : [];
  return {
    changes: [subject, ...nestedSubjects].map((each): Change => ({
      kind: "MODE",
      subject: each,
      value: null,
    })),
    response: mode,
  };
}
