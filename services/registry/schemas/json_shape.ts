/**
 * How the JSON rendering of a payload relates to its schema. The rendering renames fields and adds wrapper
 * objects, so a path written against the schema needs this to find its field.
 */

export interface JsonShape {
  /** Describes a member of an object, or with any key the items of an array. `holder` is that object. */
  member(key: string, holder: { readonly [key: string]: unknown }): JsonMember;
}

export interface JsonMember {
  /** Sequences of names that address the member, in addition to its key. An empty one marks a wrapper. */
  readonly aliases: readonly (readonly string[])[];
  /** Null if the member's value is plain JSON, without aliases or wrappers. */
  readonly shape: JsonShape | null;
}

export const PLAIN_MEMBER: JsonMember = { aliases: [], shape: null };

/** The shape of an array or a map. */
export function collectionShape(elements: JsonShape | null): JsonShape | null {
  if (elements === null) return null;
  const member: JsonMember = { aliases: [], shape: elements };
  return { member: () => member };
}

/** The shape of an object with fixed keys. The members are built on first use, because schemas can be recursive. */
export function objectShape(members: () => Iterable<readonly [string, JsonMember]>): JsonShape {
  let byKey: ReadonlyMap<string, JsonMember> | undefined;
  return { member: (key) => (byKey ??= new Map(members())).get(key) ?? PLAIN_MEMBER };
}
