/**
 * Parses and validates request bodies. Unknown fields are ignored, and null is treated as absent.
 */
import { z } from "zod";
import { parsePlainJson } from "../../../lib/text/plain_json.ts";
import { explainInvalid } from "../../http/invalid_input.ts";
import { charsetOf, decodeText, TextEncodingError } from "../../../lib/text/text_encoding.ts";
import { readBody } from "../../http/body.ts";
import { invalidLevel, invalidMode, RegistryError } from "../core/errors.ts";
import {
  checkRuleSet,
  normalizeMetadata,
  normalizeRuleSet,
  type RuleSet,
} from "../core/metadata.ts";
import type { SchemaRequest, TagChange } from "../core/registering.ts";
import { type ConfigChange, LEVELS, type Mode, MODES, POLICIES } from "../core/settings.ts";

const integer = z.union([
  z.number().int(),
  z.string().regex(/^-?\d{1,10}$/, { error: "Expected an integer" }).transform(Number),
]);
/** Scalars are coerced: 5 is accepted as "5", and "true" as true. */
const string = z.union([z.string(), z.number(), z.boolean()]).transform(String);
const flag = z.union([
  z.boolean(),
  z.enum(["true", "false"]).transform((value) => value === "true"),
]);
const names = z.array(string);
const stringMap = z.record(z.string(), string);

const metadata = z.object({
  tags: z.record(z.string(), names).nullish(),
  properties: stringMap.nullish(),
  sensitive: names.nullish(),
}).transform(({ tags, properties, sensitive }) =>
  normalizeMetadata({
    tags: tags ?? undefined,
    properties: properties ?? undefined,
    sensitive: sensitive ?? undefined,
  })
);

const text = string.nullish().transform((value) => value ?? undefined);

const rule = z.object({
  name: text,
  doc: text,
  kind: z.enum(["TRANSFORM", "CONDITION"]).nullish().transform((kind) => kind ?? "TRANSFORM"),
  mode: z.enum(["UPGRADE", "DOWNGRADE", "UPDOWN", "WRITE", "READ", "WRITEREAD"]).nullish()
    .transform((mode) => mode ?? "WRITEREAD"),
  type: text,
  tags: names.nullish().transform((tags) => tags ?? undefined),
  params: stringMap.nullish().transform((params) => params ?? undefined),
  expr: text,
  onSuccess: text,
  onFailure: text,
  disabled: flag.nullish().transform((disabled) => disabled ?? false),
});

const rules = z.array(rule).nullish().transform((list) => list ?? undefined);
const ruleSet = z.object({
  migrationRules: rules,
  domainRules: rules,
  encodingRules: rules,
  enableAt: text,
}).transform((set) => normalizeRuleSet(set as RuleSet));

const tagged = z.array(
  z.object({
    schemaEntity: z.object({
      entityPath: string,
      entityType: z.enum(["sr_record", "sr_field"]),
    }),
    tags: names,
  }).transform(({ schemaEntity: { entityPath, entityType }, tags }) => ({
    path: entityPath,
    kind: entityType,
    tags,
  })),
).nullish().transform((list) => list ?? []);

const schemaBody = z.object({
  schema: string.nullish(),
  schemaType: text,
  references: z.array(z.object({
    name: string,
    subject: string,
    version: integer,
  })).nullish(),
  metadata: metadata.nullish(),
  ruleSet: ruleSet.nullish(),
  id: integer.nullish(),
  version: integer.nullish(),
  schemaTagsToAdd: tagged,
  schemaTagsToRemove: tagged,
  propagateSchemaTags: flag.nullish(),
});

const configBody = z.object({
  alias: string.nullable(),
  aliasForDeks: string.nullable(),
  normalize: flag.nullable(),
  validateFields: flag.nullable(),
  validateNewSchemas: flag.nullable(),
  validateRules: flag.nullable(),
  compatibility: string.nullable(),
  compatibilityPolicy: string.nullable(),
  compatibilityGroup: string.nullable(),
  defaultMetadata: metadata.nullable(),
  overrideMetadata: metadata.nullable(),
  defaultRuleSet: ruleSet.nullable(),
  overrideRuleSet: ruleSet.nullable(),
}).partial();

const modeBody = z.object({ mode: string.nullable() });

const tagsBody = z.object({
  newVersion: integer.nullish(),
  tagsToAdd: tagged,
  tagsToRemove: tagged,
  metadata: metadata.nullish(),
  ruleSet: ruleSet.nullish(),
  rulesToMerge: ruleSet.nullish(),
  rulesToRemove: names.nullish(),
});

async function textOf(request: Request): Promise<string> {
  const bytes = await readBody(request);
  try {
    return decodeText(bytes, charsetOf(request.headers.get("content-type")));
  } catch (error) {
    if (!(error instanceof TextEncodingError)) throw error;
    throw new RegistryError(400, `Cannot decode the request body: ${error.message}`);
  }
}

async function read<T>(request: Request, schema: z.ZodType<T>): Promise<T> {
  const body = (await textOf(request)).trim();
  if (body === "" || body === "null") throw new RegistryError(422, "The request has no body");
  let json: unknown;
  try {
    json = parsePlainJson(body);
  } catch (error) {
    throw new RegistryError(400, `The request body is not valid JSON: ${(error as Error).message}`);
  }
  const result = schema.safeParse(json);
  if (result.success) return result.data;
  throw new RegistryError(400, explainInvalid(schema, json).message);
}

/** Throws `RegistryError`, like the other functions in this module. */
export async function readSchema(
  request: Request,
  { checksRules = false } = {},
): Promise<SchemaRequest> {
  const body = await read(request, schemaBody);
  if (checksRules && body.ruleSet) checkRuleSet(body.ruleSet);
  return {
    // A script that copies a schema file into the request also copies its byte-order mark.
    text: body.schema?.replace(/^\ufeff/, "") ?? "",
    type: body.schemaType ?? "AVRO",
    references: body.references ?? [],
    metadata: body.metadata ?? null,
    ruleSet: body.ruleSet ?? null,
    id: body.id ?? undefined,
    version: body.version ?? undefined,
    tagsToAdd: body.schemaTagsToAdd,
    tagsToRemove: body.schemaTagsToRemove,
    propagatesTags: body.propagateSchemaTags ?? false,
  };
}

export async function readConfig(request: Request): Promise<ConfigChange> {
  const { compatibility, compatibilityPolicy, ...rest } = await read(request, configBody);
  for (const each of [rest.defaultRuleSet, rest.overrideRuleSet]) if (each) checkRuleSet(each);
  const level = compatibility && LEVELS.find((each) => each === compatibility.toUpperCase());
  if (compatibility && level === undefined || compatibility === "") throw invalidLevel();
  const policy = compatibilityPolicy &&
    POLICIES.find((each) => each === compatibilityPolicy.toUpperCase());
  if (compatibilityPolicy && policy === undefined) {
    throw new RegistryError(
      42203,
      `Invalid compatibility policy. Valid values are ${POLICIES.join(", ")}`,
    );
  }
  return {
    ...rest,
    ...(compatibility !== undefined && { compatibilityLevel: level || null }),
    ...(compatibilityPolicy !== undefined && { compatibilityPolicy: policy || null }),
  };
}

/** Returns the mode and its original spelling. A null mode deletes the setting. */
export async function readMode(
  request: Request,
): Promise<{ readonly mode: Mode | null; readonly text: string | null }> {
  const { mode: text } = await read(request, modeBody);
  if (text === null) return { mode: null, text };
  const mode = MODES.find((each) => each === text.toUpperCase());
  if (mode === undefined) throw invalidMode();
  return { mode, text };
}

export async function readTagChange(request: Request): Promise<TagChange> {
  const body = await read(request, tagsBody);
  const { ruleSet, rulesToMerge, rulesToRemove } = body;
  if (ruleSet && (rulesToMerge || rulesToRemove)) {
    throw new RegistryError(
      42210,
      "ruleSet should be omitted if specifying rulesToMerge or rulesToRemove",
    );
  }
  for (const each of [ruleSet, rulesToMerge]) if (each) checkRuleSet(each);
  return {
    newVersion: body.newVersion ?? null,
    tagsToAdd: body.tagsToAdd,
    tagsToRemove: body.tagsToRemove,
    metadata: body.metadata ?? null,
    ruleSet: ruleSet ?? null,
    rulesToMerge: rulesToMerge ?? null,
    rulesToRemove: rulesToRemove ?? null,
  };
}
