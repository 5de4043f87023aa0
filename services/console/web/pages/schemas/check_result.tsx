/** Explains the result of a compatibility check. */
import type { Incompatibility, SchemaChecked } from "../../../api/schemas.ts";
import { texts } from "../../text.ts";

const useText = texts({
  compatible: (version: number) => `The schema is compatible. It becomes version ${version}.`,
  first: "The schema is valid. It becomes version 1.",
  registered: (version: number) => `This schema is already registered as version ${version}.`,
  invalid: "The schema is not valid:",
  incompatible: (version: number | null, level: string) =>
    `Incompatible with ${
      version === null ? "the subject's settings" : `version ${version}`
    } (${level}):`,
  more: (n: number) => `and ${n} more`,
  fieldAdded: (field: string) =>
    `The new field ${field} has no default value, so old records cannot be read. Add a default.`,
  fieldRemoved: (field: string) =>
    `The removed field ${field} has no default value, so old consumers cannot read new records. Keep the field.`,
  typeChanged: (field: string) =>
    `The type of ${field} has changed. Keep the type, or add a new field.`,
  branchRemoved: (field: string) =>
    `${field} no longer allows a type that old records may contain. Keep that type in the union.`,
  branchAdded: (field: string) =>
    `${field} allows a new type that old consumers cannot read. Add a new field instead.`,
  symbolRemoved: (field: string) =>
    `The enum of ${field} lacks symbols that old records may contain. Keep them, or give the enum a default.`,
  symbolAdded: (field: string) =>
    `The enum of ${field} has new symbols that old consumers cannot read, because their enum has no default.`,
  renamed: "A named type was renamed. Keep the name, or add the old name as an alias.",
  openAdded: (field: string) =>
    `${field} is new, but the old schema allowed any value there. Properties can be added only if the old schema sets "additionalProperties": false.`,
  closedRemoved: (field: string) =>
    `${field} was removed, but old records may contain it. Keep it.`,
  required: (field: string) =>
    `${field} is now required, but old records may lack it. Make it optional.`,
  messageRemoved: (name: string) =>
    `The message ${name} was removed, but old records may use it. Keep it.`,
  schemaType: "The schema type has changed. Use a new subject, or set the compatibility to NONE.",
}, {
  compatible: (version: number) => `Schema 兼容性检查通过，将注册为版本 ${version}。`,
  first: "Schema 有效，将注册为版本 1。",
  registered: (version: number) => `此 Schema 已注册为版本 ${version}。`,
  invalid: "Schema 无效：",
  incompatible: (version: number | null, level: string) =>
    `与${version === null ? " Subject 的配置" : `版本 ${version} `}不兼容（${level}）：`,
  more: (n: number) => `还有 ${n} 项`,
  fieldAdded: (field: string) => `新字段 ${field} 没有默认值，因此无法读取旧消息。请添加默认值。`,
  fieldRemoved: (field: string) =>
    `被删除的字段 ${field} 没有默认值，旧消费者将无法读取新消息。请保留该字段。`,
  typeChanged: (field: string) => `${field} 的类型已改变。请保留原类型，或新增字段。`,
  branchRemoved: (field: string) =>
    `${field} 不再允许旧消息中可能出现的类型。请在 union 中保留该类型。`,
  branchAdded: (field: string) => `${field} 新增了旧消费者无法读取的类型。请改为新增字段。`,
  symbolRemoved: (field: string) =>
    `${field} 的枚举缺少旧消息中可能出现的值。请保留这些值，或为枚举设置默认值。`,
  symbolAdded: (field: string) =>
    `${field} 的枚举新增了值，而旧枚举没有默认值，旧消费者将无法读取。`,
  renamed: "有命名类型被重命名。请保留原名称，或将原名称添加为别名。",
  openAdded: (field: string) =>
    `${field} 是新增的，但旧 Schema 允许该位置为任意值。只有旧 Schema 设置了 "additionalProperties": false，才能新增属性。`,
  closedRemoved: (field: string) => `${field} 已被删除，但旧消息中可能包含它。请保留。`,
  required: (field: string) => `${field} 变为必填，但旧消息中可能没有它。请改为可选。`,
  messageRemoved: (name: string) => `消息类型 ${name} 已被删除，但旧消息可能使用它。请保留。`,
  schemaType: "Schema 类型已改变。请使用新的 Subject，或将兼容性设为 NONE。",
});

type Text = ReturnType<typeof useText>;

/** Shortens `#/properties/a/required/b` to `"a.b"`, and a Protobuf field `#/Order/2` to `"Order #2"`. */
function nameOf(location: string): string {
  if (!location.startsWith("#/")) return `"${location}"`;
  const name = location.replaceAll(/\/(?:properties|required)\/([^/]+)/g, "/$1").slice(2);
  return `"${name.replace(/\/(\d+)$/, " #$1").replaceAll("/", ".")}"`;
}

/** Returns null for the rarer kinds, which the registry's own description explains. */
function explanationOf({ kind, reader, location }: Incompatibility, text: Text): string | null {
  if (kind === "SCHEMA_TYPE_CHANGED") return text.schemaType;
  if (kind === "NAME_MISMATCH") return reader === "new" ? text.renamed : null;
  if (/^#?\/?$/.test(location)) return null;
  const name = nameOf(location);
  const isBackward = reader === "new";
  switch (kind) {
    case "READER_FIELD_MISSING_DEFAULT_VALUE":
      return (isBackward ? text.fieldAdded : text.fieldRemoved)(name);
    case "MISSING_UNION_BRANCH":
      return (isBackward ? text.branchRemoved : text.branchAdded)(name);
    case "MISSING_ENUM_SYMBOLS":
      return (isBackward ? text.symbolRemoved : text.symbolAdded)(name);
    case "TYPE_MISMATCH":
    case "TYPE_CHANGED":
    case "TYPE_NARROWED":
    case "FIELD_KIND_CHANGED":
    case "FIELD_SCALAR_KIND_CHANGED":
    case "FIELD_NAMED_TYPE_CHANGED":
      return text.typeChanged(name);
  }
  if (!isBackward) return null;
  switch (kind) {
    case "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL":
    case "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL":
      return text.openAdded(name);
    case "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL":
      return text.closedRemoved(name);
    case "REQUIRED_ATTRIBUTE_ADDED":
    case "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL":
    case "REQUIRED_FIELD_ADDED":
      return text.required(name);
    case "MESSAGE_REMOVED":
      return text.messageRemoved(name);
    default:
      return null;
  }
}

function Reason({ found }: { readonly found: Incompatibility }) {
  const explanation = explanationOf(found, useText());
  return (
    <li>
      {explanation}
      <div className={explanation === null ? undefined : "muted"} lang="en">{found.message}</div>
    </li>
  );
}

export function CheckResult({ checked }: { readonly checked: SchemaChecked }) {
  const text = useText();
  switch (checked.result) {
    case "compatible":
      return (
        <p className="good">
          {checked.version === 1 ? text.first : text.compatible(checked.version)}
        </p>
      );
    case "registered":
      return <p className="muted">{text.registered(checked.version)}</p>;
    case "invalid":
      return (
        <>
          <p className="bad">{text.invalid}</p>
          <p lang="en">{checked.message}</p>
        </>
      );
    case "incompatible": {
      const { version, level, incompatibilities, total } = checked;
      return (
        <>
          <p className="bad">{text.incompatible(version, level)}</p>
          <ul className="incompatibilities">
            {incompatibilities.map((found, i) => <Reason key={i} found={found} />)}
            {total > incompatibilities.length && (
              <li>{text.more(total - incompatibilities.length)}</li>
            )}
          </ul>
        </>
      );
    }
  }
}
