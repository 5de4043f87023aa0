/** Builds the fields that all v3 resources share: a kind, a URL and a resource name. */
import { JSON_TYPE } from "../../http/media_types.ts";
import type { Call } from "../http/call.ts";
import { notFound } from "../http/errors.ts";
import { crn } from "../http/links.ts";

export const CLUSTER = "/v3/clusters/{cluster}";

/** Most v3 operations support only JSON. */
export const JSON_ONLY = { contentTypes: [JSON_TYPE] } as const;
export const WITH_BODY = { bodyTypes: [JSON_TYPE], contentTypes: [JSON_TYPE] } as const;

type Path = readonly (string | number)[];

/** Returns the URL of a resource in the cluster. */
function selfUrl(call: Call, path: Path): string {
  return call.links.to("v3", "clusters", call.serviceHost.clusterId, ...path);
}

export function related(call: Call, ...path: Path): { readonly related: string } {
  return { related: selfUrl(call, path) };
}

/** The segments of a resource name that follow the cluster. */
export type Names = readonly (readonly [kind: string, name?: string | number])[];

export function resource<T extends object>(
  call: Call,
  kind: string,
  path: Path,
  names: Names,
  fields: T,
) {
  const { clusterId } = call.serviceHost;
  return {
    kind,
    metadata: { self: selfUrl(call, path), resource_name: crn(["kafka", clusterId], ...names) },
    cluster_id: clusterId,
    ...fields,
  };
}

/** If `data` is a generator, its items are built as the response is written. */
export function collection(call: Call, kind: string, path: Path, data: Iterable<unknown>) {
  return { kind, metadata: { self: selfUrl(call, path), next: null }, data };
}

/** Throws a 404 error if the path names another cluster. */
export function requireCluster(call: Call, message?: string): void {
  const requested = call.param("cluster");
  if (requested === call.serviceHost.clusterId) return;
  throw notFound(message ?? `Cluster ${requested} cannot be found.`);
}
