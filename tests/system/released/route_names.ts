/** Lists the routes of an OpenAPI document with their query parameters, fields and enum values. */

/** A schema, or an object that wraps one: a parameter, a request body, a response or a media type. */
interface Schema {
  readonly $ref?: string;
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly items?: Schema;
  readonly schema?: Schema;
  readonly content?: Readonly<Record<string, Schema>>;
  readonly oneOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
}

interface Operation {
  readonly parameters?: readonly (Schema & { readonly in: string; readonly name: string })[];
  readonly requestBody?: Schema;
  readonly responses?: Readonly<Record<string, Schema>>;
}

export interface OpenApiDocument {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

function resolve(document: OpenApiDocument, reference: string): Schema {
  const steps = reference.split("/").slice(1);
  return steps.reduce((parent: object, step) => Reflect.get(parent, step), document);
}

/** `references` are the ones being expanded, so that a recursive schema is listed only once. */
function* schemaNames(
  prefix: string,
  schema: Schema | boolean | undefined,
  document: OpenApiDocument,
  references: readonly string[] = [],
): Generator<string> {
  if (typeof schema !== "object") return;
  const { $ref } = schema;
  if ($ref !== undefined) {
    if (references.includes($ref)) return;
    return yield* schemaNames(prefix, resolve(document, $ref), document, [...references, $ref]);
  }
  for (const value of schema.enum ?? []) yield `${prefix} = ${value}`;
  for (const [key, property] of Object.entries(schema.properties ?? {})) {
    yield `${prefix}.${key}`;
    yield* schemaNames(`${prefix}.${key}`, property, document, references);
  }
  const nested = [
    schema.items,
    schema.additionalProperties,
    schema.schema,
    ...Object.values(schema.content ?? {}),
    ...[schema.oneOf, schema.anyOf, schema.allOf].flat(),
  ];
  for (const each of nested) yield* schemaNames(prefix, each, document, references);
}

export function* routeNames(service: string, document: OpenApiDocument): Generator<string> {
  for (const [path, operations] of Object.entries(document.paths)) {
    for (const [method, operation] of Object.entries(operations)) {
      // Clients do not depend on the names of path parameters.
      const route = `route ${service} ${method.toUpperCase()} ${path.replaceAll(/\{.*?\}/g, "{}")}`;
      yield route;
      for (const parameter of operation.parameters ?? []) {
        if (parameter.in !== "query") continue;
        yield `${route} ?${parameter.name}`;
        yield* schemaNames(`${route} ?${parameter.name}`, parameter, document);
      }
      yield* schemaNames(`${route} request`, operation.requestBody, document);
      for (const [status, response] of Object.entries(operation.responses ?? {})) {
        if (status.startsWith("2")) yield* schemaNames(`${route} response`, response, document);
      }
    }
  }
}
