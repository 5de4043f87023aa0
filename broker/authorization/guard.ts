/**
 * A guard authorizes a request before its handler runs. It denies all or part of the request,
 * passes on the rest, and removes unauthorized resources from the response. This keeps
 * authorization out of the handlers.
 *
 * A guard never calls the handler. It returns a verdict, and does work that grows with the request
 * or the response in generators, which `guarded` runs with the scheduler.
 */
import { forEachInSteps, type Steps } from "../../lib/async/steps.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import type { OperationName, ResourceTypeName } from "../../security/acl.ts";
import type { Access } from "./access.ts";

type Request<Q extends Fields> = Decoded<Message<Q>>;
type Response<S extends Fields> = Draft<Message<S>>;

/** Either the complete response, or the authorized part of the request and how to complete its response. */
export type Verdict<Q extends Fields, S extends Fields> =
  | { readonly response: Response<S> }
  | {
    readonly request: Request<Q>;
    readonly complete?: (response: Response<S>) => Response<S> | Steps<Response<S>>;
  };

/** Throws `KafkaError` to deny the whole request. Must have no side effects other than logging denials. */
export type Check<Q extends Fields, S extends Fields> = (
  request: Request<Q>,
  access: Access,
) => Verdict<Q, S> | Steps<Verdict<Q, S>>;

export interface Guard {
  readonly key: number;
  readonly check: Check<Fields, Fields>;
}

export function guard<Q extends Fields, S extends Fields>(
  { key }: Api<Q, S>,
  check: NoInfer<Check<Q, S>>,
): Guard {
  return { key, check: check as unknown as Check<Fields, Fields> };
}

/** A guard for an API that needs no permission. */
export const allowAll = <Q extends Fields, S extends Fields>(api: Api<Q, S>): Guard =>
  guard(api, (request) => ({ request }));

/** A guard that requires one of these operations on the cluster. */
export const onCluster = <Q extends Fields, S extends Fields>(
  api: Api<Q, S>,
  ...oneOf: OperationName[]
): Guard =>
  guard(api, (request, access) => {
    if (!oneOf.some((operation) => access.permitsQuietly(operation, "CLUSTER"))) {
      access.require(oneOf[0], "CLUSTER");
    }
    return { request };
  });

/** A guard that requires an operation on the resource that the request names. */
export const onResource = <Q extends Fields, S extends Fields>(
  api: Api<Q, S>,
  operation: OperationName,
  type: ResourceTypeName,
  nameOf: (request: Request<Q>) => string,
): Guard =>
  guard(api, (request, access) => {
    access.require(operation, type, nameOf(request));
    return { request };
  });

interface TopicPartitions {
  readonly partitions: readonly { readonly partitionIndex: number }[];
}

/** The response for a topic that the client may not access: each partition has the error. */
export function deniedTopic<T extends TopicPartitions>({ partitions, ...topic }: T) {
  const errorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  return {
    ...topic,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
  };
}

/** Splits items into the authorized ones and the error responses for the others, keeping their order. */
export function* authorizeEach<T, D>(
  items: Iterable<T>,
  isAuthorized: (item: T) => boolean,
  denial: (item: T) => D,
): Steps<[allowed: T[], denied: D[]]> {
  const allowed: T[] = [];
  const denied: D[] = [];
  yield* forEachInSteps(
    items,
    (item) => isAuthorized(item) ? allowed.push(item) : denied.push(denial(item)),
  );
  return [allowed, denied];
}

type ElementOf<R, K extends keyof R> = NonNullable<R[K]> extends readonly (infer E)[] ? E : never;

/** Completes a response by adding the denied elements at the start or the end of one of its arrays. */
export function withDenied<R, K extends keyof R>(
  field: K,
  denied: NoInfer<readonly ElementOf<R, K>[]>,
  position: "first" | "last" = "last",
): (response: R) => R {
  return (response) => {
    if (denied.length === 0) return response;
    const handled = (response[field] ?? []) as typeof denied;
    const all = position === "first" ? denied.concat(handled) : handled.concat(denied);
    return { ...response, [field]: all };
  };
}
