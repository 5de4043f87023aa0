/** Strings and formatting for tiered storage. */
import type { TopicTiering } from "../../api/tiering.ts";
import { bytes, duration } from "../format.ts";
import { texts } from "../text.ts";

export const useTieringText = texts({
  tieredStorage: "Tiered storage",
  localSize: "Local size",
  remoteSize: "Remote size",
  storedSize: "Stored after compression",
  tieredEnd: "Tiered end",
  uploadLag: "Upload lag",
  local: (size: string) => `${size} local`,
  remote: (size: string) => `${size} remote`,
  lag: (lag: string) => `upload lag ${lag}`,
  requests: "Object store requests since startup",
  noResponse: "no response",
  missingNodes: (ids: string) => `Request counts exclude brokers that are not reporting: ${ids}.`,
}, {
  tieredStorage: "分层存储",
  localSize: "本地大小",
  remoteSize: "远程大小",
  storedSize: "压缩后大小",
  tieredEnd: "远程结束位移",
  uploadLag: "上传积压",
  local: (size: string) => `本地 ${size}`,
  remote: (size: string) => `远程 ${size}`,
  lag: (lag: string) => `上传积压 ${lag}`,
  requests: "启动以来的对象存储请求数",
  noResponse: "无响应",
  missingNodes: (ids: string) => `请求数不含未上报数据的 Broker：${ids}。`,
});

export function knownBytes(value: number | null): string {
  return value === null ? "–" : bytes(value);
}

export function uploadLag({ uploadLagBytes, uploadLagSeconds }: TopicTiering): string {
  if (uploadLagBytes === null || !uploadLagSeconds) return knownBytes(uploadLagBytes);
  return `${bytes(uploadLagBytes)} · ${duration(uploadLagSeconds)}`;
}
