/** What all resources of the API have: a kind, an address, a name. */
import { JSON_TYPE } from "../../http/media_types.ts";
import type { Call } from "../http/call.ts";
import { notFound } from "../http/errors.ts";
import { crn } from "../http/links.ts";

export const CLUSTER = "/v3/clusters/{cluster}";

/** Nearly all operations speak JSON and nothing else. */
export const JSON_ONLY = { contentTypes: [JSON_TYPE] } as const;
export const WITH_BODY = { bodyTypes: [JSON_TYPE], contentTypes: [JSON_TYPE] } as const;

type Path = readonly (string | number)[];

/** The address of something in the cluster. */
function selfOf(call: Call, path: Path): string {
  return call.links.to("v3", "clusters", call.surface.clusterId, ...path);
}

export function related(call: Call, ...path: Path): { readonly related: string } {
  return { related: selfOf(call, path) };
}

/** The kinds of which a resource's name consists, with their names, below the cluster. */
export type Names = readonly (readonly [kind: string, name?: string | number])[];

export function resource<T extends object>(
  call: Call,
  kind: string,
  path: Path,
  names: Names,
  fields: T,
) {
  const { clusterId } = call.surface;
  return {
    kind,
    metadata: { self: selfOf(call, path), resource_name: crn(["kafka", clusterId], ...names) },
    cluster_id: clusterId,
    ...fields,
  };
}

/** `data` is made as it is written, if it is a generator. */
export function collection(call: Call, kind: string, path: Path, data: Iterable<unknown>) {
  return { kind, metadata: { self: selfOf(call, path), next: null }, data };
}

/** Throws where the path names another cluster than this one. */
export function requireCluster(call: Call, message?: string): void {
  const asked = call.part("cluster");
  if (asked === call.surface.clusterId) return;
  throw notFound(message ?? `Cluster ${asked} cannot be found.`);
}
