/** Matches records against a filter. Only data that the caller may see can match. */
import type { RecordFilter } from "../api/searches.ts";
import { type Decoded, decodeText } from "../records/content.ts";
import { tryParseJson } from "../records/json_text.ts";
import type { Masks } from "../records/masks.ts";
import type { ContentJson } from "../records/record_json.ts";
import { type DecodedRecord, headerJson, partJson } from "../records/record_view.ts";
import { ByteSearch } from "./byte_search.ts";
import { type Condition, matchesCondition, parseCondition } from "./conditions.ts";

/** Control records never match a filter. */
export type Filter = Omit<RecordFilter, "isolation">;

const encoder = new TextEncoder();
const lenientDecoder = new TextDecoder();
const bomPreservingDecoder = new TextDecoder("utf-8", { ignoreBOM: true });

/**
 * Returns the byte sequences that a displayed key may represent: its UTF-8 bytes, and its decoded
 * bytes if it is valid hex.
 */
function keyCandidates(text: string): readonly Uint8Array[] {
  const isHex = /^(?:[\da-f]{2})+$/i.test(text);
  return [encoder.encode(text), ...(isHex ? [Uint8Array.fromHex(text)] : [])];
}

export class Matcher {
  private readonly text: ByteSearch | null;
  private readonly keys: readonly ByteSearch[] | null;
  private readonly conditions: readonly Condition[];
  /** Whether the filter ignores keys, values and headers. */
  private readonly matchesAll: boolean;

  /** Throws `ConditionError`. */
  constructor(private readonly filter: Filter, private readonly masks: Masks) {
    const { text, key, fields = [] } = filter;
    this.text = text === undefined ? null : new ByteSearch(encoder.encode(text));
    this.keys = key === undefined ? null : keyCandidates(key).map((each) => new ByteSearch(each));
    this.conditions = fields.map(parseCondition);
    this.matchesAll = text === undefined && key === undefined && fields.length === 0 &&
      (filter.headers ?? []).length === 0;
  }

  /**
   * Returns whether the raw records in `data` may contain a match, which avoids parsing each one.
   * Not valid for records that were written with a schema.
   */
  mayMatch(data: Uint8Array): boolean {
    if (!this.masks.isEmpty || data.length === 0) return true;
    if (this.text !== null && !this.filter.ignoreCase && !this.text.occursIn(data)) return false;
    return this.keys === null || this.keys.some((key) => key.occursIn(data));
  }

  matches(decoded: DecodedRecord): boolean {
    const { record } = decoded;
    const { tombstones } = this.filter;
    if (record.control !== null) return false;
    if (tombstones !== undefined && tombstones !== (record.value === null)) return false;
    if (this.matchesAll) return true;
    const visible = visiblePart(decoded, this.masks.forRecord(record));
    return this.hasKey(visible.record.key, visible.key) &&
      this.hasHeaders(visible.record.headers) &&
      this.hasFields(visible.record.value, visible.value) && this.hasText(visible);
  }

  private hasKey(bytes: Uint8Array | null, decoded: Decoded | null): boolean {
    if (this.keys === null) return true;
    if (bytes === null) return false;
    return decoded?.json === this.filter.key || this.keys.some((key) => key.equals(bytes));
  }

  private hasHeaders(headers: DecodedRecord["record"]["headers"]): boolean {
    return (this.filter.headers ?? []).every((expected) =>
      headers.some(([name, value]) => {
        if (bomPreservingDecoder.decode(name) !== expected.name) return false;
        if (expected.value === undefined) return true;
        return value !== null && bomPreservingDecoder.decode(value) === expected.value;
      })
    );
  }

  private hasFields(bytes: Uint8Array | null, decoded: Decoded | null): boolean {
    if (this.conditions.length === 0) return true;
    if (bytes === null) return false;
    const text = decoded?.json ?? decodeText(bytes);
    const json = text === null ? undefined : tryParseJson(text);
    return json !== undefined &&
      this.conditions.every((condition) => matchesCondition(condition, json));
  }

  private hasText({ record, key, value }: DecodedRecord): boolean {
    if (this.text === null) return true;
    return this.containsText(record.key, key) || this.containsText(record.value, value) ||
      record.headers.some(([name, value]) =>
        this.containsText(name, null) || this.containsText(value, null)
      );
  }

  private containsText(bytes: Uint8Array | null, decoded: Decoded | null): boolean {
    if (bytes === null) return false;
    const { text = "", ignoreCase = false } = this.filter;
    const decodedJson = decoded?.json;
    if (ignoreCase) {
      return (decodedJson ?? lenientDecoder.decode(bytes)).toLowerCase().includes(
        text.toLowerCase(),
      );
    }
    return decodedJson === undefined ? this.text!.occursIn(bytes) : decodedJson.includes(text);
  }
}

/** A copy that holds only what the caller is shown, so that no filter can test a masked value. */
function visiblePart(decoded: DecodedRecord, masks: Masks): DecodedRecord {
  if (masks.isEmpty) return decoded;
  const options = { format: "auto", bytesMax: Infinity, masks } as const;
  const bytesOf = (content: ContentJson | null) => content && encoder.encode(content.data);
  const record = {
    ...decoded.record,
    key: bytesOf(partJson(decoded, "key", options)),
    value: bytesOf(partJson(decoded, "value", options)),
    headers: decoded.record.headers.map(([name, value]) =>
      [name, bytesOf(headerJson(lenientDecoder.decode(name), value, options))] as const
    ),
  };
  return { record, key: null, value: null };
}
