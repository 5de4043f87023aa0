/** Schemas for tiered storage, as parts of the cluster, topic and partition responses. */
import { z } from "zod";
import { Count, Offset } from "./common.ts";

/** Each value is null if it is unknown. */
const sizeFields = {
  remoteBytes: Count.nullable().meta({
    description: "Log bytes in the object store, including those that are still on disk too",
  }),
  storedBytes: Count.nullable().meta({ description: "Size of the objects, after compression" }),
  uploadLagBytes: Count.nullable().meta({
    description: "Log bytes that are not uploaded yet; null if unknown or if uploads are disabled",
  }),
  uploadLagSeconds: z.number().nullable().meta({
    description: "Age of the oldest record that is not uploaded yet",
  }),
};

export const TopicTiering = z.object(sizeFields).meta({
  id: "TopicTiering",
  description: "A value is null if it is unknown for any partition",
});
export type TopicTiering = z.infer<typeof TopicTiering>;

export const PartitionTiering = z.object({
  ...sizeFields,
  localStart: Offset.nullable().meta({ description: "First offset on the leader's disk" }),
  tieredEnd: Offset.nullable().meta({ description: "The offset after the last uploaded record" }),
}).meta({ id: "PartitionTiering", description: "A value is null if it is unknown" });
export type PartitionTiering = z.infer<typeof PartitionTiering>;

export const ClusterTiering = z.object({
  remoteBytes: sizeFields.remoteBytes,
  storedBytes: sizeFields.storedBytes,
  uploadLagBytes: Count.nullable(),
  uploadLagSeconds: sizeFields.uploadLagSeconds,
  requests: z.array(z.object({
    method: z.string().meta({ example: "PUT" }),
    status: z.number().int().meta({
      description: "HTTP status code or its equivalent; 0 if there was no response",
    }),
    count: Count,
  })).meta({ description: "Requests to the object store since each broker started" }),
  missingNodes: z.array(z.number().int()).meta({
    description: "Brokers that did not report. If there are any, request counts are lower bounds",
  }),
}).meta({
  id: "ClusterTiering",
  description: "A total is null if it is unknown for any partition",
});
export type ClusterTiering = z.infer<typeof ClusterTiering>;
