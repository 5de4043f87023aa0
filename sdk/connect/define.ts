/** Checks plugin definitions, because JavaScript callers have no type checks. */
import type {
  ConfigKey,
  ConfigKeys,
  Sink,
  SinkOptions,
  Source,
  SourceOptions,
  Transform,
  TransformOptions,
} from "./api.d.ts";
import { InvalidConfigValue, parseValue } from "./config.ts";

export type Definition = Source | Sink | Transform;

/** The first option of each type is its required function. */
const OPTIONS = {
  source: ["read", "config", "validate", "tasksMax"],
  sink: ["open", "config", "validate"],
  transform: ["create", "config"],
};

const KEY_OPTIONS = {
  string: ["choices", "trim"],
  password: ["choices", "trim"],
  int: ["min", "max"],
  boolean: [],
  list: [],
};

function checkNames(options: object, known: readonly string[], subject: string): void {
  const unknown = Object.keys(options).find((name) => name !== "type" && !known.includes(name));
  if (unknown === undefined) return;
  throw new TypeError(`Unknown option "${unknown}" of ${subject}; use ${known.join(", ")}`);
}

function checkKey(name: string, key: ConfigKey): void {
  const subject = `the config key "${name}"`;
  if (!Object.hasOwn(KEY_OPTIONS, key?.type) || typeof key.doc !== "string") {
    const types = Object.keys(KEY_OPTIONS).join(", ");
    throw new TypeError(`Give ${subject} a doc string and one of these types: ${types}`);
  }
  checkNames(key, ["doc", "default", ...KEY_OPTIONS[key.type]], subject);
  if (key.default === undefined || key.default === null) return;
  try {
    if (typeof parseValue(key, String(key.default)) !== typeof key.default) {
      throw new InvalidConfigValue(`Not of type ${key.type}`);
    }
  } catch (error) {
    throw new TypeError(`Invalid default of ${subject}: ${(error as Error).message}`);
  }
}

/** Throws `TypeError` unless this release can run the definition. */
export function checkDefinition(value: unknown): asserts value is Definition {
  const definition = value as Definition;
  if (!Object.hasOwn(OPTIONS, definition?.type)) {
    throw new TypeError(
      "The default export must be the result of defineSource, defineSink or defineTransform",
    );
  }
  const known = OPTIONS[definition.type];
  checkNames(definition, known, `a ${definition.type}`);
  if (typeof Reflect.get(definition, known[0]) !== "function") {
    throw new TypeError(`A ${definition.type} requires the function "${known[0]}"`);
  }
  const { tasksMax = 1 } = definition as Source;
  if (!(tasksMax >= 1 && Math.floor(tasksMax) === tasksMax)) {
    throw new TypeError(`tasksMax must be a positive integer or Infinity, not ${tasksMax}`);
  }
  for (const [name, key] of Object.entries(definition.config ?? {})) checkKey(name, key);
}

function checked<T>(definition: T): T {
  checkDefinition(definition);
  return definition;
}

export function defineSource<const K extends ConfigKeys>(options: SourceOptions<K>): Source<K> {
  return checked({ ...options, type: "source" as const });
}

export function defineSink<const K extends ConfigKeys>(options: SinkOptions<K>): Sink<K> {
  return checked({ ...options, type: "sink" as const });
}

export function defineTransform<const K extends ConfigKeys>(
  options: TransformOptions<K>,
): Transform<K> {
  return checked({ ...options, type: "transform" as const });
}
