/**
 * Replaces masked fields in JSON text. All rules are matched in one walk over the document: each rule that
 * can still match below a value is carried along as the steps that it has left.
 */
import type { Mask } from "../../config/mask_fields.ts";
import { isContainer, type JsonPath } from "../../lib/text/json_path.ts";
import { type JsonShape, PLAIN_MEMBER } from "../registry/schemas/json_shape.ts";
import { countKeys, startsLikeJson, tryParseJson } from "./json_text.ts";
import { hasMatch, type Pending, stepIntoItem, stepIntoMember } from "./field_paths.ts";

/** The replacement for a masked value. */
export const MASK = "***";

/** Values that are nested deeper than this are masked. */
const DEPTH_MAX = 200;

/** JSON inside a string counts as this many levels, which bounds how often the same text is parsed. */
const EMBEDDED_DEPTH = 25;

/** Failed parses are slow. After this many in a document, strings that start like JSON are masked. */
const FAILED_PARSES_MAX = 1_000;

/** The state of the walk over one document. */
interface Walk {
  isMasked: boolean;
  keysSeen: number;
}

export interface MaskedText {
  /** The input itself if nothing is masked. */
  readonly text: string;
  /** "all" if the text was replaced as a whole. */
  readonly masked: "none" | "fields" | "all";
}

const ALL_MASKED: MaskedText = { text: MASK, masked: "all" };

export class JsonMasker {
  /** Rules that start at the top of the document. */
  private readonly paths: Pending;
  /** Rules that start at any depth. */
  private readonly names: Pending;
  /** Finds a field in text that is not JSON: `email=`, `"email":`, `<email>`. */
  private readonly mentions = new Map<string, RegExp>();
  /** In the current document. */
  private failedParses = 0;

  constructor(fields: readonly Mask["field"][]) {
    this.paths = fields.filter((field) => typeof field !== "string");
    // A name with dots may be a single key, or a path written without `$.`.
    this.names = fields.filter((field) => typeof field === "string")
      .flatMap((name) => name.includes(".") ? [[name], name.split(".")] : [[name]]);
    for (const name of [...this.paths, ...this.names].flat()) {
      if (typeof name !== "string") continue;
      const literal = name.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
      this.mentions.set(name, new RegExp(`(?<!\\w)${literal}[\\\\"']{0,8}\\s{0,8}[:=>]`));
    }
  }

  /** Masks the JSON rendering of a payload. A rendering that is not an object or array is masked as a whole. */
  maskRendered(json: string, shape: JsonShape | null): MaskedText {
    this.failedParses = 0;
    return this.maskJson(json, shape, this.paths, 0) ?? ALL_MASKED;
  }

  /** Masks text that has no schema, and may or may not be JSON. */
  maskText(text: string): MaskedText {
    this.failedParses = 0;
    const masked = this.maskJson(text, null, this.paths, 0);
    if (masked !== null) return masked;
    const isUnsafe = startsLikeJson(text) || this.isMentioned(text, this.paths);
    return isUnsafe ? ALL_MASKED : { text, masked: "none" };
  }

  /** Null if the text is not a JSON object or array. */
  private maskJson(
    text: string,
    shape: JsonShape | null,
    pending: Pending,
    depth: number,
  ): MaskedText | null {
    if (hasMatch(pending)) return ALL_MASKED;
    if (!startsLikeJson(text)) return null;
    if (this.failedParses >= FAILED_PARSES_MAX) return ALL_MASKED;
    const json = tryParseJson(text);
    if (json === undefined) {
      this.failedParses++;
      return null;
    }
    const walk: Walk = { isMasked: false, keysSeen: 0 };
    this.visit(json, shape, pending, depth, walk);
    // The parser keeps only the last of duplicate keys, so the original text may hold unchecked values.
    if (!walk.isMasked && walk.keysSeen === countKeys(text)) return { text, masked: "none" };
    return { text: JSON.stringify(json), masked: "fields" };
  }

  private isMentioned(text: string, pending: Pending): boolean {
    const mentionsPath = (steps: JsonPath) => {
      const name = steps.findLast((step) => typeof step === "string");
      return name !== undefined && this.mentions.get(name)!.test(text);
    };
    return pending.some(mentionsPath) || this.names.some(mentionsPath);
  }

  /** Masks containers in place. Returns the value that replaces `value`. */
  private visit(
    value: unknown,
    shape: JsonShape | null,
    pending: Pending,
    depth: number,
    walk: Walk,
  ): unknown {
    // A message that is rendered as one value, such as a Timestamp, has no separate fields to mask.
    const isFlattened = shape !== null && value !== null && !isContainer(value) &&
      pending.some(([step]) => step === null || shape.member(String(step), {}) !== PLAIN_MEMBER);
    if (hasMatch(pending) || depth > DEPTH_MAX || isFlattened) {
      walk.isMasked = true;
      return MASK;
    }
    if (typeof value === "string") return this.visitString(value, pending, depth, walk);
    if (Array.isArray(value)) {
      const itemShape = shape?.member("0", {}).shape ?? null;
      const hasIndex = pending.some(([step]) => step !== null && /^\d+$/.test(String(step)));
      const shared = hasIndex ? null : stepIntoItem(pending, 0);
      for (let i = 0; i < value.length; i++) {
        value[i] = this.visit(
          value[i],
          itemShape,
          shared ?? stepIntoItem(pending, i),
          depth + 1,
          walk,
        );
      }
    } else if (isContainer(value)) {
      for (const key of Object.keys(value)) {
        walk.keysSeen++;
        const member = shape?.member(key, value) ?? PLAIN_MEMBER;
        const next = stepIntoMember(pending, key, member.aliases, this.names);
        value[key] = this.visit(value[key], member.shape, next, depth + 1, walk);
      }
    }
    return value;
  }

  /** Strings often hold serialized JSON, as in change data capture and in envelopes of failed records. */
  private visitString(value: string, pending: Pending, depth: number, walk: Walk): string {
    if (pending.length === 0 && this.names.length === 0) return value;
    const inner = this.maskJson(value, null, pending, depth + EMBEDDED_DEPTH);
    const text = inner?.text ?? (this.isMentioned(value, pending) ? MASK : value);
    if (text !== value) walk.isMasked = true;
    return text;
  }
}
