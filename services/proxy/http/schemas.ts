/** What bodies and answers look like, as JSON Schema: `openapi.ts` shows it, and bodies have these fields only. */

export interface Schema {
  /** One with a title is shown once, and referred to. */
  readonly title?: string;
  readonly description?: string;
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Schema;
  readonly anyOf?: readonly Schema[];
}

export interface ObjectSchema<Name extends string = string> extends Schema {
  readonly properties: Readonly<Record<Name, Schema>>;
}

export const ANY: Schema = {};
export const TEXT: Schema = { type: "string" };
export const WHOLE: Schema = { type: "integer" };
export const FLAG: Schema = { type: "boolean" };

export const listOf = (items: Schema): Schema => ({ type: "array", items });

export const mapOf = (values: Schema): Schema => ({ type: "object", additionalProperties: values });

export const oneOf = (names: readonly string[]): Schema => ({ type: "string", enum: names });

export const orNull = (schema: Schema): Schema => ({ anyOf: [schema, { type: "null" }] });

export const described = (schema: Schema, description: string): Schema => ({
  ...schema,
  description,
});

/** An object with fields that are always there, and others that may be. */
export function object<Required extends string, Optional extends string = never>(
  required: Readonly<Record<Required, Schema>>,
  optional = {} as Readonly<Record<Optional, Schema>>,
): ObjectSchema<Required | Optional> {
  const properties = { ...required, ...optional } as ObjectSchema<
    Required | Optional
  >["properties"];
  return { type: "object", properties, required: Object.keys(required) };
}

export const titled = <S extends Schema>(title: string, schema: S): S => ({ title, ...schema });

export function namesIn({ properties }: ObjectSchema): readonly string[] {
  return Object.keys(properties);
}
