/**
 * API 60, DescribeCluster: lists the brokers or controllers of the cluster (KIP-700, KIP-919,
 * KIP-1073).
 */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { DescribeCluster } from "../../protocol/messages/60_describe_cluster.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import {
  AUTHORIZED_OPERATIONS_OMITTED,
  CLUSTER_OPERATIONS,
} from "./shared/authorized_operations.ts";

const EndpointType = { BROKER: 1, CONTROLLER: 2 } as const;

const endpointTypeName = (code: number) =>
  Object.entries(EndpointType).find(([, each]) => each === code)?.[0];

interface ClusterNode {
  readonly brokerId: number;
  readonly host: string;
  readonly port: number;
  readonly rack?: string | null;
  readonly isFenced?: boolean;
}

function brokers(image: MetadataImage, listener: string, withFenced: boolean): ClusterNode[] {
  return [...image.brokers.values()].flatMap((broker) => {
    const endpoint = broker.endpoints.find(({ name }) => name === listener);
    if (endpoint === undefined || (broker.fenced && !withFenced)) return [];
    const { host, port } = endpoint;
    return [{ brokerId: broker.id, host, port, rack: broker.rack, isFenced: broker.fenced }];
  });
}

function controllers(image: MetadataImage, listener: string): ClusterNode[] {
  return [...image.controllers.values()].flatMap(({ id, endpoints }) => {
    const endpoint = endpoints.find(({ name }) => name === listener);
    return endpoint === undefined ? [] : [{ brokerId: id, ...hostAndPort(endpoint) }];
  });
}

function hostAndPort({ host, port }: { host: string; port: number }) {
  return { host, port };
}

/**
 * Returns the node that clients should send controller requests to. Any unfenced broker forwards
 * them.
 */
function controllerId({ services, client }: RequestContext): number {
  if (client.role === "controller") return services.raft.leaderAndEpoch.leaderId;
  return [...services.image.brokers.values()].find(({ fenced }) => !fenced)?.id ?? -1;
}

export const describeCluster = apiHandler({
  api: DescribeCluster,
  handle(request, context) {
    const { services, client, version } = context;
    const { endpointType } = request;
    const expected = client.role === "broker" ? EndpointType.BROKER : EndpointType.CONTROLLER;
    if (endpointType !== expected) {
      const requested = endpointTypeName(endpointType);
      const specificError = requested === undefined
        ? ErrorCode.UNSUPPORTED_ENDPOINT_TYPE
        : ErrorCode.MISMATCHED_ENDPOINT_TYPE;
      return {
        errorCode: version === 0 ? ErrorCode.INVALID_REQUEST : specificError,
        errorMessage: requested === undefined
          ? `Unsupported endpoint type ${endpointType}`
          : `The request was sent to an endpoint of type ${endpointTypeName(expected)}, ` +
            `but we wanted an endpoint of type ${requested}`,
      };
    }
    const nodes = client.role === "broker"
      ? brokers(services.image, client.listener, request.includeFencedBrokers)
      : controllers(services.image, client.listener);
    const controller = controllerId(context);
    return {
      endpointType,
      clusterId: services.clusterId,
      controllerId: nodes.some(({ brokerId }) => brokerId === controller) ? controller : -1,
      brokers: nodes,
      clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
        ? CLUSTER_OPERATIONS
        : AUTHORIZED_OPERATIONS_OMITTED,
    };
  },
  failed: ({ code, message }) => ({ errorCode: code, errorMessage: message }),
});
