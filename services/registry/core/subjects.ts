/**
 * Names of subjects: `:.context:subject`, or the subject alone in the context `.`. A context without a subject
 * stands for all that is in it.
 */
import { RegistryError } from "./errors.ts";

export const DEFAULT_CONTEXT = ".";
/** Has config and mode for whatever has none of its own, in all contexts. */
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

/** What names in a context begin with. */
export function prefixOf(context: string): string {
  return context === DEFAULT_CONTEXT ? "" : `:${context}:`;
}

function subjectText({ context, name }: Subject): string {
  return prefixOf(context) + name;
}

export function normalSubject(text: string): string {
  return subjectText(parseSubject(text));
}

export function contextOf(subject: string): string {
  return parseSubject(subject).context;
}

/** The prefix for a context's name, with or without its dot and colons. */
export function contextPrefix(text: string): string {
  const bare = text.replace(/^:/, "").replace(/:$/, "");
  if (bare.includes(":")) {
    throw new RegistryError(400, `Context name '${bare}' cannot contain a colon`);
  }
  return prefixOf(bare.startsWith(".") ? bare : `.${bare}`);
}

/** A subject that another one names: within the same context unless it tells its own. */
export function besides(subject: string, named: string): string {
  const own = parseSubject(named);
  if (own.context !== DEFAULT_CONTEXT) return subjectText(own);
  return subjectText({ context: contextOf(subject), name: named });
}

export function isDefaultContext(subject: string): boolean {
  const { context, name } = parseSubject(subject);
  return context === DEFAULT_CONTEXT && name === "";
}

/** Whether a subject is the given one, or in the given context; null stands for all. */
export function isWithin(subject: string, scope: string | null): boolean {
  if (scope === null || subject === scope) return true;
  const { context, name } = parseSubject(scope);
  return name === "" && (context === GLOBAL_CONTEXT || context === contextOf(subject));
}

/** `forSettings` allows the global context as well. */
export function isValidSubject(text: string, forSettings = false): boolean {
  // deno-lint-ignore no-control-regex -- These are what is refused.
  if (/[\x00-\x1f\x7f-\x9f]/.test(text)) return false;
  const { context, name } = parseSubject(text);
  return !RESERVED.includes(name) && (forSettings || context !== GLOBAL_CONTEXT);
}
