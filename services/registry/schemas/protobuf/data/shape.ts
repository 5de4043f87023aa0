/** The shape of Protobuf's JSON mapping: declared and JSON names, oneofs, extensions and `Any`. */
import {
  collectionShape,
  type JsonMember,
  type JsonShape,
  objectShape,
  PLAIN_MEMBER,
} from "../../json_shape.ts";
import type { DescField, DescMessage, Registry } from "../runtime.ts";

const ANY = "google.protobuf.Any";

/** These types are rendered as the JSON that they hold, not by their fields. */
export const FREE_FORM = /^google\.protobuf\.(?:Struct|Value|ListValue)$/;

/** Inside an `Any`, these types are rendered below the key `value`. */
export const WRAPPED_IN_ANY =
  /^google\.protobuf\.(?:Any|Struct|Duration|Timestamp|FieldMask|\w*Value)$/;

function namesOf({ name, jsonName }: Pick<DescField, "name" | "jsonName">): string[] {
  const camelCase = name.replace(/_+(.?)/g, (_, first: string) => first.toUpperCase());
  return [...new Set([name, jsonName, camelCase])];
}

export class ProtobufShapes {
  private readonly shapes = new Map<DescMessage, JsonShape>();

  constructor(private readonly registry: Registry) {}

  of(message: DescMessage | undefined): JsonShape | null {
    if (message === undefined || FREE_FORM.test(message.typeName)) return null;
    let shape = this.shapes.get(message);
    if (shape === undefined) {
      shape = message.typeName === ANY
        ? { member: (key, holder) => this.memberOfAny(key, holder["@type"]) }
        : objectShape(() => this.members(message));
      this.shapes.set(message, shape);
    }
    return shape;
  }

  private memberOfAny(key: string, typeUrl: unknown): JsonMember {
    if (key === "@type" || typeof typeUrl !== "string") return PLAIN_MEMBER;
    const packed = this.registry.getMessage(typeUrl.slice(typeUrl.lastIndexOf("/") + 1));
    const shape = this.of(packed);
    if (WRAPPED_IN_ANY.test(packed?.typeName ?? "")) return { aliases: [[]], shape };
    return shape?.member(key, {}) ?? PLAIN_MEMBER;
  }

  private *members(message: DescMessage): Generator<readonly [string, JsonMember]> {
    for (const field of message.fields) {
      const names = namesOf(field);
      const { oneof } = field;
      const groups = oneof === undefined ? [] : [oneof.name, oneof.localName];
      const aliases = names.flatMap((name) => [[name], ...groups.map((group) => [group, name])]);
      yield [field.jsonName, { aliases, shape: this.fieldShape(field) }];
    }
    for (const extension of this.registry) {
      if (extension.kind !== "extension" || extension.extendee.typeName !== message.typeName) {
        continue;
      }
      const aliases = [...namesOf(extension), extension.typeName].map((name) => [name]);
      yield [extension.jsonName, { aliases, shape: this.fieldShape(extension) }];
    }
  }

  private fieldShape(
    { fieldKind, message }: Pick<DescField, "fieldKind" | "message">,
  ): JsonShape | null {
    const shape = this.of(message);
    return fieldKind === "list" || fieldKind === "map" ? collectionShape(shape) : shape;
  }
}
