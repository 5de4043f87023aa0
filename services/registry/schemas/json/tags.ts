/**
 * The `confluent:tags` of objects and their properties. A path lists every step, as in
 * `object.items.array.object.id` or `object.choice.oneof.1.object`. Alternatives are numbered in
 * Confluent Schema Registry's sort order.
 */
import {
  isArray,
  isObject,
  type JsonNode,
  type JsonObject,
} from "../../../../lib/text/json_tree.ts";
import { InvalidSchemaError, type TaggedEntity } from "../parsed_schema.ts";
import { valueKey } from "./identities.ts";
import type { LoadedSchema } from "./load.ts";
import type { SchemaNode } from "./model.ts";

const TAGS = "confluent:tags";

interface Entity {
  readonly path: string;
  readonly kind: TaggedEntity["kind"];
  readonly raw: JsonObject;
}

const ORDER: readonly SchemaNode["kind"][] = [
  "array",
  "boolean",
  "combined",
  "conditional",
  "const",
  "any",
  "enum",
  "never",
  "not",
  "null",
  "number",
  "object",
  "reference",
  "string",
];

const compareText = (a: string | undefined, b: string | undefined) => {
  return a === b ? 0 : a === undefined || b !== undefined && a < b ? -1 : 1;
};

/**
 * Returns the last tiebreaker for alternatives of the same kind, after title, description and
 * default.
 */
function detailOf(node: SchemaNode): string {
  const list = (names: Iterable<string>) => {
    const sorted = [...names].sort();
    return [String(sorted.length).padStart(9, "0"), ...sorted].join("\n");
  };
  switch (node.kind) {
    case "object":
      return `${list(node.properties.keys())}\n${list(node.required)}`;
    case "enum":
      return list(node.values.keys());
    case "const":
      return node.value;
    case "combined":
      return `${node.criterion.toLowerCase()}\n${String(node.parts.length).padStart(9, "0")}`;
    default:
      return "";
  }
}

function compareNodes(a: SchemaNode, b: SchemaNode): number {
  const text = ({ source: [, raw] }: SchemaNode, keyword: string) => {
    const value = isObject(raw) ? raw.get(keyword) : undefined;
    return value === undefined ? undefined : typeof value === "string" ? value : valueKey(value);
  };
  return ORDER.indexOf(a.kind) - ORDER.indexOf(b.kind) ||
    ["title", "description", "default"].map((keyword) =>
      compareText(text(a, keyword), text(b, keyword))
    )
      .find((order) => order !== 0) ||
    compareText(detailOf(a), detailOf(b));
}

function* walkEntities(
  schema: LoadedSchema,
  node: SchemaNode,
  scope: string,
  inField: boolean,
): Generator<Entity> {
  const [, raw] = node.source;
  if (node.kind === "combined") {
    for (const [i, part] of node.parts.toSorted(compareNodes).entries()) {
      yield* walkEntities(schema, part, `${scope}${node.criterion.toLowerCase()}.${i}.`, false);
    }
  } else if (node.kind === "array" && node.items !== undefined) {
    yield* walkEntities(schema, node.items, `${scope}array.`, false);
  } else if (node.kind === "not") yield* walkEntities(schema, node.not, `${scope}not.`, false);
  else if (node.kind === "object" && isObject(raw)) {
    const path = `${scope}object`;
    if (!inField) yield { path, kind: "sr_record", raw };
    for (const [name, property] of node.properties) {
      const [, raw] = property.source;
      if (isObject(raw)) yield { path: `${path}.${name}`, kind: "sr_field", raw };
      yield* walkEntities(schema, property, `${path}.${name}.`, true);
    }
    for (const keyword of ["definitions", "$defs"]) {
      const definitions = raw.get(keyword);
      if (!isObject(definitions)) continue;
      for (const [name, definition] of definitions) {
        const node = schema.read(definition);
        if (node !== null) {
          yield* walkEntities(schema, node, `${path}.${keyword}.${name}.`, false);
        }
      }
    }
  }
}

function tagsOf(raw: JsonObject): string[] {
  const tags = raw.get(TAGS);
  return isArray(tags) ? tags.map((tag) => typeof tag === "string" ? tag : valueKey(tag)) : [];
}

export function taggedEntities(schema: LoadedSchema): TaggedEntity[] {
  return [...walkEntities(schema, schema.root, "", false)]
    .map(({ path, kind, raw }) => ({ path, kind, tags: tagsOf(raw) }))
    .filter(({ tags }) => tags.length > 0);
}

/**
 * Updates tags in place in the loaded JSON. Throws `InvalidSchemaError` if a path does not exist.
 */
export function changeTags(
  schema: LoadedSchema,
  toAdd: readonly TaggedEntity[],
  toRemove: readonly TaggedEntity[],
): void {
  const entities = [...walkEntities(schema, schema.root, "", false)];
  const change = ({ path, kind }: TaggedEntity, edit: (tags: string[]) => string[]) => {
    const found = entities.find((entity) =>
      entity.kind === kind && entity.path === path.replace(/^\./, "")
    );
    if (found === undefined) {
      throw new InvalidSchemaError(`No matching path '${path}' found in the schema`);
    }
    const raw = found.raw as Map<string, JsonNode>;
    const tags = edit(tagsOf(raw));
    if (tags.length > 0) raw.set(TAGS, tags);
    else raw.delete(TAGS);
  };
  for (const entity of toAdd) change(entity, (tags) => [...new Set([...tags, ...entity.tags])]);
  for (const entity of toRemove) {
    change(entity, (tags) => tags.filter((tag) => !entity.tags.includes(tag)));
  }
}
