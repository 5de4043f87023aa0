/** Routes for `/schemas` (lookups by ID and GUID across subjects) and `/compatibility`. */
import { INVALID_SCHEMA, RegistryError, schemaNotFound, versionNotFound } from "../core/errors.ts";
import {
  aliasesOf,
  findByGuid,
  findById,
  idsOfGuid,
  listSchemas,
  resolveAlias,
} from "../core/queries.ts";
import { Registration } from "../core/registering.ts";
import type { RegistryState, StoredSchema } from "../core/state.ts";
import { contextOf, normalizeSubject } from "../core/subjects.ts";
import { SCHEMA_TYPES } from "../schemas/parsed_schema.ts";
import type { RegistryView } from "../registry.ts";
import { schemaResponse } from "./responses.ts";
import { readSchema } from "./bodies.ts";
import { withContextPrefix } from "./context_path.ts";
import {
  authorize,
  isSet,
  paginate,
  readHandler,
  type RegistryContext,
  type RegistryOperation,
  resolvedSubjectParam,
  respond,
  versionParam,
} from "./routing.ts";
import {
  formatSchema,
  requestedTags,
  shouldNormalize,
  withQualifiedReferences,
} from "./subject_routes.ts";

function findWithId(c: RegistryContext, state: RegistryState): StoredSchema | null {
  const subject = normalizeSubject(withContextPrefix(c.req.query("subject") ?? "", c.env.prefix));
  return findById(state, Number(c.req.param("id")), resolveAlias(state, subject));
}

/** Throws `RegistryError`. */
function requireById(c: RegistryContext, state: RegistryState): StoredSchema {
  const schema = findWithId(c, state);
  if (schema === null) throw schemaNotFound(Number(c.req.param("id")));
  return schema;
}

/** Returns the versions that have the requested ID, across all subjects. */
function versionsWithId(c: RegistryContext, state: RegistryState): readonly StoredSchema[] {
  const found = findWithId(c, state);
  if (found === null) throw schemaNotFound();
  const { subject, id } = found;
  const withDeleted = isSet(c, "deleted");
  return state.versionsOfId(contextOf(subject), id).filter(({ isDeleted }) =>
    withDeleted || !isDeleted
  );
}

function requireByGuid(c: RegistryContext, { state }: RegistryView): StoredSchema {
  const guid = c.req.param("guid")!.toLowerCase();
  const schema = findByGuid(state, guid);
  if (schema === null) throw schemaNotFound(guid);
  return schema;
}

const NUMERIC_ID = { id: "-?[0-9]+" };

/** Creates a handler that checks a schema's compatibility with the versions from `previousOf`. */
function compatibilityCheck(
  previousOf: (c: RegistryContext, state: RegistryState, subject: string) => StoredSchema[],
): RegistryOperation["run"] {
  return async (c, service) => {
    await authorize(service, c, "Read");
    const isVerbose = isSet(c, "verbose");
    const check = async () => {
      const request = await readSchema(c.req.raw);
      return await service.registry.read(({ state, parser }) => {
        const subject = resolvedSubjectParam(c, state);
        const previous = previousOf(c, state, subject);
        const isNormalized = shouldNormalize(c, state, subject);
        return new Registration(state, parser).check(subject, request, previous, isNormalized);
      });
    };
    const reasons = await check().catch((error) => {
      const isInvalid = error instanceof RegistryError && error.code === INVALID_SCHEMA;
      if (!isVerbose || !isInvalid) throw error;
      return [error.message];
    });
    return respond(c, {
      is_compatible: reasons.length === 0,
      ...(isVerbose && { messages: reasons }),
    });
  };
}

export const SCHEMA_OPERATIONS: readonly RegistryOperation[] = [
  {
    method: "get",
    path: "/schemas",
    run: readHandler(({ state }, c) => {
      const schemas = listSchemas(state, {
        prefix: withContextPrefix(c.req.query("subjectPrefix") ?? "", c.env.prefix),
        filter: isSet(c, "deleted") ? "with" : "without",
        latestOnly: isSet(c, "latestOnly"),
        ruleType: c.req.query("ruleType") ?? "",
        byAlias: isSet(c, "aliases"),
      });
      const aliases = isSet(c, "aliases") ? aliasesOf(state) : null;
      return paginate(c, schemas).map((schema) =>
        schemaResponse(schema, { aliases: aliases?.get(schema.subject) })
      );
    }),
  },
  {
    method: "get",
    path: "/schemas/types",
    run: readHandler(() => SCHEMA_TYPES.toSorted((a, b) => TYPE_ORDER[a] - TYPE_ORDER[b])),
  },
  {
    method: "get",
    path: "/schemas/ids/{id}",
    pathPatterns: NUMERIC_ID,
    run: readHandler((view, c) => {
      const schema = requireById(c, view.state);
      const { id: _, ...found } = schemaResponse(withQualifiedReferences(c, schema), {
        text: formatSchema(view, schema, c.req.query("format")),
        tags: requestedTags(c, view, schema),
        maxId: isSet(c, "fetchMaxId") ? view.state.highestId(contextOf(schema.subject)) : undefined,
      });
      return found;
    }),
  },
  {
    method: "get",
    path: "/schemas/ids/{id}/schema",
    pathPatterns: NUMERIC_ID,
    async run(c, service) {
      await authorize(service, c, "Read");
      const text = await service.registry.read((view) =>
        formatSchema(view, requireById(c, view.state), c.req.query("format"))
      );
      return c.body(text, 200, { "content-type": c.env.type });
    },
  },
  {
    method: "get",
    path: "/schemas/ids/{id}/subjects",
    pathPatterns: NUMERIC_ID,
    run: readHandler(({ state }, c) =>
      paginate(c, versionsWithId(c, state).map(({ subject }) => subject))
    ),
  },
  {
    method: "get",
    path: "/schemas/ids/{id}/versions",
    pathPatterns: NUMERIC_ID,
    run: readHandler(({ state }, c) =>
      paginate(c, versionsWithId(c, state).map(({ subject, version }) => ({ subject, version })))
    ),
  },
  {
    method: "get",
    path: "/schemas/guids/{guid}",
    run: readHandler((view, c) => {
      const schema = requireByGuid(c, view);
      const { subject: _, version: _v, id: _i, ...found } = schemaResponse(schema, {
        text: formatSchema(view, schema, c.req.query("format")),
      });
      return found;
    }),
  },
  {
    method: "get",
    path: "/schemas/guids/{guid}/ids",
    run: readHandler(({ state }, c) => idsOfGuid(state, c.req.param("guid")!.toLowerCase())),
  },
  {
    method: "post",
    path: "/compatibility/subjects/{subject}/versions",
    run: compatibilityCheck((_, state, subject) =>
      state.sortedVersions(subject).filter(({ isDeleted }) => !isDeleted)
    ),
  },
  {
    method: "post",
    path: "/compatibility/subjects/{subject}/versions/{version}",
    run: compatibilityCheck((c, state, subject) => {
      const version = versionParam(c);
      const schema = state.version(subject, version);
      if (schema === null && version !== -1) throw versionNotFound(version);
      return schema === null ? [] : [schema];
    }),
  },
];

/** The order in which Confluent Schema Registry lists the types. */
const TYPE_ORDER = { JSON: 0, PROTOBUF: 1, AVRO: 2 } as const;
