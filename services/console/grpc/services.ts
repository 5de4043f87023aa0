/** The services of `takhin.console.v1`. */
import type { DescService } from "@bufbuild/protobuf";
import type { ConnectRouter, HandlerContext } from "@connectrpc/connect";
import type { ServiceHost } from "../../host.ts";
import type { Operation } from "../http/operation.ts";
import { getCaller } from "./caller_value.ts";
import { connectError } from "./errors.ts";
import { ServerReflection } from "./generated/grpc/reflection/v1/reflection_pb.ts";
import { ServerReflection as OlderReflection } from "./generated/grpc/reflection/v1alpha/reflection_pb.ts";
import {
  ConfigService,
  GroupService,
  MetricsService,
  RecordService,
  TopicService,
} from "./generated/takhin/console/v1/console_pb.ts";
import { Reflection } from "./reflection.ts";
import { search, tail, watch } from "./streams.ts";
import { type Unary, unaryMethods } from "./unary.ts";

const SERVICES = [TopicService, RecordService, GroupService, ConfigService, MetricsService];

/** Maps unary methods to REST API operations. */
const UNARY: readonly (readonly [DescService, Readonly<Record<string, Unary>>])[] = [
  [TopicService, {
    listTopics: ["get", "/topics"],
    getTopic: ["get", "/topics/{topic}"],
    createTopic: ["post", "/topics"],
    updateTopic: ["patch", "/topics/{topic}"],
    deleteTopic: ["delete", "/topics/{topic}"],
  }],
  [RecordService, {
    listRecords: ["get", "/topics/{topic}/records"],
    produce: ["post", "/topics/{topic}/records"],
  }],
  [GroupService, {
    listGroups: ["get", "/groups"],
    getGroup: ["get", "/groups/{group}"],
    setOffsets: ["post", "/groups/{group}/offsets"],
    deleteGroup: ["delete", "/groups/{group}"],
  }],
  [ConfigService, {
    getConfigs: ["get", "/configs/{kind}/{name}"],
    updateConfigs: ["patch", "/configs/{kind}/{name}"],
  }],
];

type Stream<Request> = (
  serviceHost: ServiceHost,
  request: Request,
  context: HandlerContext,
) => AsyncGenerator<unknown>;

/**
 * Wraps a streaming call so that its errors match those of the REST API. The call is aborted if the
 * caller's credential is revoked, or if the caller loses read access to the requested topic.
 */
function streaming<Request extends object>(serviceHost: ServiceHost, stream: Stream<Request>) {
  return async function* (request: Request, context: HandlerContext) {
    const caller = getCaller(context);
    const topic = "topic" in request ? String(request.topic) : null;
    const denied = new AbortController();
    const unwatch = serviceHost.watchAccess(caller, topic, (error) => denied.abort(error));
    const signal = AbortSignal.any([context.signal, denied.signal]);
    try {
      for await (const message of stream(serviceHost, request, { ...context, signal })) {
        await serviceHost.requireAccess(caller, topic);
        yield message;
      }
      denied.signal.throwIfAborted();
    } catch (error) {
      throw connectError(denied.signal.reason ?? error, serviceHost.logger);
    } finally {
      unwatch();
    }
  };
}

export function addServices(
  router: ConnectRouter,
  serviceHost: ServiceHost,
  operations: readonly Operation[],
): void {
  const streams: Readonly<Record<string, object>> = {
    [RecordService.typeName]: {
      tail: streaming(serviceHost, tail),
      search: streaming(serviceHost, search),
    },
    [MetricsService.typeName]: {
      watch: streaming(serviceHost, watch),
    },
  };
  const unary = new Map(UNARY);
  for (const service of SERVICES) {
    router.service(service, {
      ...unaryMethods(serviceHost, operations, service, unary.get(service) ?? {}),
      ...streams[service.typeName],
    } as never);
  }
  const reflection = new Reflection([...SERVICES, ServerReflection, OlderReflection]);
  const serverReflectionInfo = reflection.respond.bind(reflection);
  router.service(ServerReflection, { serverReflectionInfo });
  // The v1alpha protocol has the same messages under different names.
  router.service(OlderReflection, { serverReflectionInfo } as never);
}
