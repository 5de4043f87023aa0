/** Routes for `/subjects`: register, look up and delete schemas. */
import { deleteSubject, deleteVersion } from "../core/deleting.ts";
import {
  INVALID_SCHEMA,
  invalidSubject,
  RegistryError,
  schemaNotFound,
  subjectNotFound,
  versionNotFound,
} from "../core/errors.ts";
import { elsewhere, findByProperties, findVersion, listSubjects, passes } from "../core/queries.ts";
import { type FoundSchema, Registration, type SchemaRequest } from "../core/registering.ts";
import type { RegisteredSchema, RegistryState, StoredSchema } from "../core/state.ts";
import {
  ALL_CONTEXTS,
  besides,
  contextOf,
  DEFAULT_CONTEXT,
  isValidSubject,
} from "../core/subjects.ts";
import type { RegistryView } from "../registry.ts";
import { registeredAnswer, schemaAnswer } from "./answers.ts";
import { readSchema, readTagChange } from "./bodies.ts";
import { placed } from "./place.ts";
import {
  aliasedIn,
  answer,
  applyChange,
  isSet,
  paged,
  permit,
  reads,
  type RegistryContext,
  type RegistryOperation,
  subjectIn,
  versionIn,
} from "./routing.ts";

function deletedFilterParam(c: RegistryContext) {
  return isSet(c, "deletedOnly") ? "only" : isSet(c, "deleted") ? "with" : "without";
}

/**
 * Returns the schema text in the requested format, or the stored text if the schema type does not
 * support it.
 */
export function formatted(
  { parser }: RegistryView,
  schema: RegisteredSchema,
  format: string | undefined,
): string {
  const requested = format?.trim() ?? "";
  return (requested === "" ? null : parser.stored(schema).formatted(requested)) ?? schema.text;
}

/** Qualifies the references with their contexts if the query has `referenceFormat=qualified`. */
export function withContexts(c: RegistryContext, schema: StoredSchema): StoredSchema {
  const shouldQualify = c.req.query("referenceFormat") === "qualified" &&
    contextOf(schema.subject) !== DEFAULT_CONTEXT;
  if (!shouldQualify) return schema;
  const references = schema.references.map((reference) => ({
    ...reference,
    subject: besides(schema.subject, reference.subject),
  }));
  return { ...schema, references };
}

export function tagsIn(c: RegistryContext, { parser }: RegistryView, schema: StoredSchema) {
  const requested = c.req.queries("findTags") ?? [];
  if (requested.length === 0) return undefined;
  const found = parser.stored(schema).tagged?.() ?? [];
  return requested.includes("*")
    ? found
    : found.filter(({ tags }) => tags.some((tag) => requested.includes(tag)));
}

/** Throws `RegistryError`. */
function versionOf(c: RegistryContext, { state }: RegistryView): StoredSchema {
  const subject = aliasedIn(c, state);
  const version = versionIn(c);
  const withDeleted = isSet(c, "deleted");
  const schema = findVersion(state, subject, version, withDeleted);
  if (schema !== null) return schema;
  throw state.has(subject, withDeleted) ? versionNotFound(version) : subjectNotFound(subject);
}

/**
 * Some clients submit Protobuf schemas as base64 descriptors, and expect the response in the same
 * format.
 */
function formatOf({ type, text }: SchemaRequest): string | undefined {
  return type === "PROTOBUF" && /^[A-Za-z0-9+/]+=*$/.test(text) ? "serialized" : undefined;
}

/** Throws `RegistryError`. */
export function normalizes(c: RegistryContext, state: RegistryState, subject: string): boolean {
  return isSet(c, "normalize") || state.config(subject).normalize === true;
}

function lookUp(c: RegistryContext, view: RegistryView, request: SchemaRequest): FoundSchema {
  const { state, parser } = view;
  const subject = aliasedIn(c, state);
  const withDeleted = isSet(c, "deleted");
  const registration = new Registration(state, parser);
  const find = (each: string) =>
    registration.lookUp(each, request, normalizes(c, state, subject), withDeleted);
  const found = find(subject);
  if (found !== null) return found;
  for (const each of elsewhere(state, subject)) {
    const match = state.has(each, true) ? tryFind(() => find(each)) : null;
    if (match !== null) return match;
  }
  throw state.has(subject, withDeleted) ? schemaNotFound() : subjectNotFound(subject);
}

/**
 * Returns null if the schema is invalid, because its references may not exist in another context.
 */
function tryFind(find: () => FoundSchema | null): FoundSchema | null {
  try {
    return find();
  } catch (error) {
    if (!(error instanceof RegistryError) || error.code !== INVALID_SCHEMA) throw error;
    return null;
  }
}

export const SUBJECT_OPERATIONS: readonly RegistryOperation[] = [
  {
    method: "get",
    path: "/subjects",
    run: reads(({ state }, c) => {
      const prefix = c.req.query("subjectPrefix");
      const qualifiedPrefix = prefix === undefined && !c.env.isContext
        ? ALL_CONTEXTS
        : placed(prefix ?? "", c.env.prefix);
      return paged(c, listSubjects(state, qualifiedPrefix, deletedFilterParam(c)));
    }),
  },
  {
    method: "post",
    path: "/subjects/{subject}",
    async run(c, service) {
      await permit(service, c, "Read");
      const request = await readSchema(c.req.raw);
      const found = await service.registry.read((view) => {
        const schema = lookUp(c, view, request);
        return schemaAnswer(schema, { text: formatted(view, schema, c.req.query("format")) });
      });
      return answer(c, found);
    },
  },
  {
    method: "delete",
    path: "/subjects/{subject}",
    async run(c, service) {
      await permit(service, c, "Delete");
      const permanent = isSet(c, "permanent");
      return answer(
        c,
        await applyChange(
          service,
          c,
          ({ state }) => deleteSubject(state, aliasedIn(c, state), permanent),
        ),
      );
    },
  },
  {
    method: "get",
    path: "/subjects/{subject}/metadata",
    run: reads((view, c) => {
      const subject = aliasedIn(c, view.state);
      const [names, values] = [c.req.queries("key") ?? [], c.req.queries("value") ?? []];
      const properties = names.slice(0, values.length).map((name, i) => [name, values[i]] as const);
      const withDeleted = isSet(c, "deleted");
      const schema = findByProperties(view.state, subject, properties, withDeleted);
      if (schema !== null) {
        return schemaAnswer(schema, { text: formatted(view, schema, c.req.query("format")) });
      }
      throw view.state.has(subject, withDeleted) ? schemaNotFound() : subjectNotFound(subject);
    }),
  },
  {
    method: "get",
    path: "/subjects/{subject}/versions",
    run: reads(({ state }, c) => {
      const subject = aliasedIn(c, state);
      const filter = deletedFilterParam(c);
      if (!state.has(subject, filter !== "without")) throw subjectNotFound(subject);
      if (isSet(c, "deletedAsNegative")) {
        return paged(
          c,
          state.listed(subject).map(({ version, isDeleted }) => isDeleted ? -version : version),
        );
      }
      const versions = state.listed(subject).filter(({ isDeleted }) => passes(isDeleted, filter));
      return paged(c, versions.map(({ version }) => version));
    }),
  },
  {
    method: "post",
    path: "/subjects/{subject}/versions",
    async run(c, service) {
      await permit(service, c, "Write");
      const request = await readSchema(c.req.raw, { checksRules: true });
      const requestedSubject = subjectIn(c);
      if (!isValidSubject(requestedSubject)) throw invalidSubject(requestedSubject);
      const schema = await applyChange(service, c, ({ state, parser }) => {
        const subject = aliasedIn(c, state);
        const options = { normalize: normalizes(c, state, subject), force: isSet(c, "force") };
        return new Registration(state, parser).register(subject, request, options);
      });
      const format = c.req.query("format") ?? formatOf(request);
      const text = await service.registry.read((view) => formatted(view, schema, format));
      return answer(c, registeredAnswer(schema, text));
    },
  },
  {
    method: "get",
    path: "/subjects/{subject}/versions/{version}",
    run: reads((view, c) => {
      const schema = versionOf(c, view);
      return schemaAnswer(withContexts(c, schema), {
        text: formatted(view, schema, c.req.query("format")),
        tags: tagsIn(c, view, schema),
      });
    }),
  },
  {
    method: "get",
    path: "/subjects/{subject}/versions/{version}/schema",
    async run(c, service) {
      await permit(service, c, "Read");
      const text = await service.registry.read((view) =>
        formatted(view, versionOf(c, view), c.req.query("format"))
      );
      return c.body(text, 200, { "content-type": c.env.type });
    },
  },
  {
    method: "delete",
    path: "/subjects/{subject}/versions/{version}",
    async run(c, service) {
      await permit(service, c, "Delete");
      const [version, permanent] = [versionIn(c), isSet(c, "permanent")];
      const deleted = await applyChange(
        service,
        c,
        ({ state }) => deleteVersion(state, aliasedIn(c, state), version, permanent),
      );
      return answer(c, deleted);
    },
  },
  {
    method: "get",
    path: "/subjects/{subject}/versions/{version}/referencedby",
    run: reads(({ state }, c) => {
      const [subject, version] = [aliasedIn(c, state), versionIn(c)];
      const schema = findVersion(state, subject, version, true);
      if (schema === null) {
        throw state.has(subject, true) ? versionNotFound(version) : subjectNotFound(subject);
      }
      const referrers = state.referrersOf(schema.subject, schema.version, isSet(c, "deleted"));
      return paged(c, referrers.map(({ id }) => id));
    }),
  },
  {
    method: "post",
    path: "/subjects/{subject}/versions/{version}/tags",
    async run(c, service) {
      await permit(service, c, "Write");
      const [version, change] = [versionIn(c), await readTagChange(c.req.raw)];
      const schema = await applyChange(
        service,
        c,
        ({ state, parser }) =>
          new Registration(state, parser).retag(aliasedIn(c, state), version, change),
      );
      return answer(c, registeredAnswer(schema));
    },
  },
];
