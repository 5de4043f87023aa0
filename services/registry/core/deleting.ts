/**
 * Deletes versions, subjects and contexts. A soft delete keeps schemas readable by ID, and must
 * precede a permanent delete.
 */
import {
  contextNotEmpty,
  referenceExists,
  subjectNotFound,
  subjectNotSoftDeleted,
  subjectSoftDeleted,
  versionNotFound,
  versionNotSoftDeleted,
  versionSoftDeleted,
} from "./errors.ts";
import { withHighestIds } from "./highest_ids.ts";
import type { Change } from "./records.ts";
import { type RegistryResult, requireWritable } from "./registering.ts";
import type { RegistryState } from "./state.ts";
import { contextOf, prefixOf } from "./subjects.ts";

/**
 * Responds with the deleted version number. Pass -1 for the latest version. Throws `RegistryError`.
 */
export function deleteVersion(
  state: RegistryState,
  subject: string,
  requestedVersion: number,
  permanent: boolean,
): RegistryResult<number> {
  const schema = state.version(subject, requestedVersion, true);
  if (schema === null) {
    throw state.has(subject, true) ? versionNotFound(requestedVersion) : subjectNotFound(subject);
  }
  const { version, isDeleted } = schema;
  if (isDeleted && !permanent) throw versionSoftDeleted(subject, version);
  requireWritable(state, subject);
  if (state.referrersOf(subject, version, permanent).length > 0) {
    throw referenceExists(subject, version);
  }
  if (!permanent) {
    const value = { ...schema, isDeleted: true };
    return { changes: [{ kind: "SCHEMA", subject, version, value }], response: version };
  }
  if (!isDeleted) throw versionNotSoftDeleted(subject, version);
  const isLast = state.versions(subject).size === 1;
  return {
    changes: withHighestIds(state, [
      { kind: "SCHEMA", subject, version, value: null },
      ...(isLast ? settingsTombstones(state, subject) : []),
    ]),
    response: version,
  };
}

/** Responds with the deleted version numbers. Throws `RegistryError`. */
export function deleteSubject(
  state: RegistryState,
  subject: string,
  permanent: boolean,
): RegistryResult<number[]> {
  if (!state.has(subject, true)) throw subjectNotFound(subject);
  if (!permanent && !state.has(subject, false)) throw subjectSoftDeleted(subject);
  requireWritable(state, subject);
  const versions = state.sortedVersions(subject).filter(({ isDeleted }) => permanent || !isDeleted);
  for (const { version, isDeleted } of versions) {
    // References from the same subject do not block the delete, because they are deleted too.
    const referrers = state.referrersOf(subject, version, permanent).flatMap(({ context, id }) =>
      state.versionsOfId(context, id).filter((each) => permanent || !each.isDeleted)
    );
    if (referrers.some((each) => each.subject !== subject)) throw referenceExists(subject, version);
    if (permanent && !isDeleted) throw subjectNotSoftDeleted(subject);
  }
  const numbers = versions.map(({ version }) => version);
  if (!permanent) {
    return {
      changes: [{ kind: "DELETE_SUBJECT", subject, version: numbers.at(-1)! }],
      response: numbers,
    };
  }
  const changes = numbers.toReversed().map((version): Change => (
    { kind: "SCHEMA", subject, version, value: null }
  ));
  return {
    changes: withHighestIds(state, [...changes, ...settingsTombstones(state, subject)]),
    response: numbers,
  };
}

function settingsTombstones(state: RegistryState, subject: string): Change[] {
  return [
    ...(state.explicitMode(subject) === null
      ? []
      : [{ kind: "MODE", subject, value: null } as const]),
    ...(state.explicitConfig(subject) === null
      ? []
      : [{ kind: "CONFIG", subject, value: null } as const]),
  ];
}

/** Throws `RegistryError`. */
export function deleteContext(state: RegistryState, scope: string): RegistryResult<null> {
  const context = contextOf(scope);
  if (state.has(prefixOf(context) || null, true)) throw contextNotEmpty(scope);
  return { changes: [{ kind: "CONTEXT", context, isThere: false }], response: null };
}
