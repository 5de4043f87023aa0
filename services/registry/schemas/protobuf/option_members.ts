/** Resolves the field names in option values. */
import { type FieldElement, fieldsOf, mapTypes, SCALARS } from "./syntax/elements.ts";
import { featureOf } from "./syntax/features.ts";
import type { ExtensionInfo, TypeInfo, Types } from "./types.ts";

/** A field or an extension, with the location from which its type name is resolved. */
export interface Member extends Pick<ExtensionInfo, "field" | "scope" | "file"> {
  /** The full name, if it is an extension. */
  readonly extension?: string;
  readonly isRepeated: boolean;
  readonly oneof?: string;
}

export function memberOf({ fullName, field, scope, file }: ExtensionInfo): Member {
  return { field, scope, file, extension: fullName, isRepeated: field.label === "repeated" };
}

export function membersOf({ element, fullName: scope, file }: TypeInfo): Member[] {
  if (element.kind !== "message") return [];
  return fieldsOf(element).map((field) => {
    const isRepeated = field.label === "repeated" || mapTypes(field.type) !== undefined;
    const oneof = element.oneofs.find(({ fields }) => fields.includes(field))?.name;
    return { field, scope, file, isRepeated, oneof };
  });
}

/** Setting a field of a oneof clears the other fields of that oneof. */
export function withoutCleared<T>(
  assignments: readonly T[],
  memberOf: (assignment: T) => Member | undefined,
): T[] {
  const last = new Map(assignments.map(memberOf).map((member) => [member?.oneof, member?.field]));
  return assignments.filter((assignment) => {
    const member = memberOf(assignment);
    return member?.oneof === undefined || last.get(member.oneof) === member.field;
  });
}

/** The member of `type` that a key in text format names: `field`, `Group` or `[extension]`. */
export function findMember(
  types: Types,
  type: TypeInfo | undefined,
  key: string,
  scope: string,
): Member | undefined {
  if (!key.startsWith("[")) {
    const members = type === undefined ? [] : membersOf(type);
    return members.find(({ field }) => field.name === key) ??
      members.find(({ field }) =>
        field.name === key.toLowerCase() && field.type.split(".").at(-1) === key
      );
  }
  // The name is relative to the option's scope or to the extended message.
  const name = key.slice(1, -1);
  const candidates = [types.extension(name, scope), type && types.extension(name, type.fullName)];
  const found = candidates.find((each) => each && types.extendeeOf(each) === type?.fullName) ??
    candidates[0];
  if (found !== undefined) return memberOf(found);
  // protoc also accepts the qualified name of a regular field: `(google.protobuf.FileOptions.deprecated)`.
  const dot = name.lastIndexOf(".");
  const isField = dot > 0 && types.type(name.slice(0, dot), scope)?.fullName === type?.fullName;
  return isField ? findMember(types, type, name.slice(dot + 1), scope) : undefined;
}

/** A field without a label or options. */
export function plainField(name: string, type: string, tag: number): FieldElement {
  const unset = { label: undefined, defaultValue: undefined, jsonName: undefined };
  return { name, type, tag, options: [], ...unset };
}

/** The message, map entry or enum of a member; undefined for scalars and unknown types. */
export function typeOf({ field, scope, file }: Member, types: Types): TypeInfo | undefined {
  if (SCALARS.has(field.type)) return undefined;
  const map = mapTypes(field.type);
  if (map === undefined) return types.within(file).type(field.type, scope);
  const fields = [plainField("key", map[0], 1), plainField("value", map[1], 2)];
  const empty = { options: [], reserved: [], oneofs: [], extensions: [], extends: [], types: [] };
  // The entry borrows the name of the map's message, which is the scope of the value type.
  const parent = types.within(file).type(`.${scope}`, "");
  return parent &&
    { ...parent, mapType: field.type, element: { kind: "message", name: "", fields, ...empty } };
}

export function messageOf(member: Member, types: Types): TypeInfo | undefined {
  const type = typeOf(member, types);
  return type?.element.kind === "message" ? type : undefined;
}

/** Whether a member of a message type is encoded as a group. Maps and their values never are. */
export function isDelimited({ field, file }: Member, type: TypeInfo, parent?: TypeInfo): boolean {
  if (type.mapType !== undefined || parent?.mapType !== undefined) return false;
  return field.group !== undefined ||
    featureOf("message_encoding", field.options, file) === "DELIMITED";
}
