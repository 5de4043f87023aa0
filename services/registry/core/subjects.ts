/**
 * Subject names: `:.context:subject`, or an unqualified subject in the default context `.`. A
 * context without a subject name refers to all of its subjects.
 */
import { RegistryError } from "./errors.ts";

export const DEFAULT_CONTEXT = ".";
/** Holds the fallback config and mode for all contexts. */
export const GLOBAL_CONTEXT = ".__GLOBAL";
export const ALL_CONTEXTS = ":*:";

const RESERVED = ["__GLOBAL", "__EMPTY"];

export interface Subject {
  readonly context: string;
  readonly name: string;
}

export function parseSubject(text: string): Subject {
  if (text.startsWith(":.")) {
    const end = text.indexOf(":", 1);
    return end < 0
      ? { context: text.slice(1), name: "" }
      : { context: text.slice(1, end), name: text.slice(end + 1) };
  }
  if (text.startsWith(ALL_CONTEXTS)) return { context: "*", name: text.slice(ALL_CONTEXTS.length) };
  return { context: DEFAULT_CONTEXT, name: text };
}

/** Returns the prefix of the subject names in a context. */
export function prefixOf(context: string): string {
  return context === DEFAULT_CONTEXT ? "" : `:${context}:`;
}

function subjectText({ context, name }: Subject): string {
  return prefixOf(context) + name;
}

export function normalizeSubject(text: string): string {
  return subjectText(parseSubject(text));
}

export function contextOf(subject: string): string {
  return parseSubject(subject).context;
}

/** Returns the prefix for a context name, which may include or omit its dot and colons. */
export function contextPrefix(text: string): string {
  const bare = text.replace(/^:/, "").replace(/:$/, "");
  if (bare.includes(":")) {
    throw new RegistryError(400, `Context name '${bare}' cannot contain a colon`);
  }
  return prefixOf(bare.startsWith(".") ? bare : `.${bare}`);
}

/**
 * Resolves `target` relative to the context of `subject`. A qualified name keeps its
 * context.
 */
export function qualifySubject(subject: string, target: string): string {
  const parsed = parseSubject(target);
  if (parsed.context !== DEFAULT_CONTEXT) return subjectText(parsed);
  return subjectText({ context: contextOf(subject), name: target });
}

export function isDefaultContext(subject: string): boolean {
  const { context, name } = parseSubject(subject);
  return context === DEFAULT_CONTEXT && name === "";
}

/** Whether `subject` equals `scope` or is in that context. A null scope matches every subject. */
export function isWithin(subject: string, scope: string | null): boolean {
  if (scope === null || subject === scope) return true;
  const { context, name } = parseSubject(scope);
  return name === "" && (context === GLOBAL_CONTEXT || context === contextOf(subject));
}

/** `forSettings` also allows the global context. */
export function isValidSubject(text: string, forSettings = false): boolean {
  // deno-lint-ignore no-control-regex -- Control characters are invalid in subjects.
  if (/[\x00-\x1f\x7f-\x9f]/.test(text)) return false;
  const { context, name } = parseSubject(text);
  return !RESERVED.includes(name) && (forSettings || context !== GLOBAL_CONTEXT);
}
