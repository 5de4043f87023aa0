/** Registry errors, with the same codes and messages as Confluent Schema Registry. */

/** The first three digits of the code are the HTTP status. */
export class RegistryError extends Error {
  override name = "RegistryError";

  constructor(readonly code: number, message: string) {
    super(message);
  }

  get status(): number {
    return this.code < 1000 ? this.code : Math.floor(this.code / 100);
  }
}

const error = (code: number) => (message: string) => new RegistryError(code, message);

export const subjectNotFound = (subject: string | null) =>
  new RegistryError(40401, `Subject '${subject}' not found.`);
export const versionNotFound = (version: number) =>
  new RegistryError(40402, `Version ${version} not found.`);
export const schemaNotFound = (id?: number | string) =>
  new RegistryError(40403, id === undefined ? "Schema not found" : `Schema ${id} not found`);
export const subjectSoftDeleted = (subject: string) =>
  new RegistryError(
    40404,
    `Subject '${subject}' was soft deleted.Set permanent=true to delete permanently`,
  );
export const subjectNotSoftDeleted = (subject: string) =>
  new RegistryError(
    40405,
    `Subject '${subject}' was not deleted first before being permanently deleted`,
  );
export const versionSoftDeleted = (subject: string, version: number) =>
  new RegistryError(
    40406,
    `Subject '${subject}' Version ${version} was soft deleted.Set permanent=true to delete ` +
      "permanently",
  );
export const versionNotSoftDeleted = (subject: string, version: number) =>
  new RegistryError(
    40407,
    `Subject '${subject}' Version ${version} was not deleted first before being permanently deleted`,
  );
export const levelNotSet = (subject: string) =>
  new RegistryError(
    40408,
    `Subject '${subject}' does not have subject-level compatibility configured`,
  );
export const modeNotSet = (subject: string) =>
  new RegistryError(40409, `Subject '${subject}' does not have subject-level mode configured`);
export const INCOMPATIBLE = 40901;
export const incompatible = error(INCOMPATIBLE);
export const INVALID_SCHEMA = 42201;
export const invalidSchema = error(INVALID_SCHEMA);
export const invalidVersion = (version: string) =>
  new RegistryError(
    42202,
    `The specified version '${version}' is not a valid version id. Allowed values are between ` +
      '[1, 2^31-1] and the string "latest"',
  );
export const invalidLevel = () =>
  new RegistryError(
    42203,
    "Invalid compatibility level. Valid values are none, backward, forward, full, " +
      "backward_transitive, forward_transitive, and full_transitive",
  );
export const invalidMode = (
  message = "Invalid mode. Valid values are READWRITE, READONLY, IMPORT and FORWARD.",
) => new RegistryError(42204, message);
export const notPermitted = error(42205);
export const referenceExists = (subject: string, version: number) =>
  new RegistryError(
    42206,
    "One or more references exist to the schema {magic=1,keytype=SCHEMA," +
      `subject=${subject},version=${version}}.`,
  );
export const invalidSubject = (subject: string) =>
  new RegistryError(42208, `The specified subject '${subject}' is not a valid.`);
export const schemaTooLarge = () =>
  new RegistryError(42209, "Register operation failed because schema is too large");
export const invalidRuleSet = error(42210);
export const contextNotEmpty = (context: string) =>
  new RegistryError(42211, `The specified context '${context}' is not empty.`);
export const storeFailed = error(50001);
export const timedOut = error(50002);
