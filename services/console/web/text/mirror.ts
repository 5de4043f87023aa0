/** Strings for mirror topics. */
import type { Topic } from "../../api/topics.ts";
import { texts } from "../text.ts";

export const useMirrorText = texts({
  mirroring: "mirroring",
  failed: "mirror failed",
  sealed: "sealed",
  promoted: "promoted",
  "rolled-back": "rolled back",
  mirroringHint: "This topic mirrors another cluster, and is read-only until you run " +
    '"takhin mirror promote". "takhin mirror status" shows its lag.',
  failedHint: "Mirroring has failed, and this topic is read-only. Delete it to copy it again, or " +
    'keep its records with "takhin mirror promote --force".',
  sealedHint: "This topic is read-only while it is being promoted. If that was interrupted, run " +
    '"takhin mirror promote" again.',
  "rolled-backHint": "This topic was rolled back, and is read-only. Write to the source cluster.",
  readOnly: (name: string) => `${name} is a read-only mirror topic.`,
  cause: (reason: string) => `Cause: ${reason}`,
  unverified: (reason: string) => `Unverified until "takhin mirror verify" passes: ${reason}`,
  skipped: (range: string) => `Skipped: ${range}`,
}, {
  mirroring: "镜像中",
  failed: "镜像失败",
  sealed: "已封存",
  promoted: "已提升",
  "rolled-back": "已回滚",
  mirroringHint: "此主题是另一个集群的镜像，运行“takhin mirror promote”之前为只读。" +
    "可用“takhin mirror status”查看积压。",
  failedHint: "镜像已失败，此主题为只读。可删除主题以重新复制，" +
    "或运行“takhin mirror promote --force”保留现有消息。",
  sealedHint: "此主题正在提升，期间为只读。如果提升已中断，请重新运行“takhin mirror promote”。",
  "rolled-backHint": "此主题已回滚，现为只读。请写入源集群。",
  readOnly: (name: string) => `${name} 是只读的镜像主题。`,
  cause: (reason: string) => `原因：${reason}`,
  unverified: (reason: string) => `尚未校验，请运行“takhin mirror verify”：${reason}`,
  skipped: (range: string) => `已跳过：${range}`,
});

/** Returns why one of the topics cannot be written to, or undefined. */
export function useReadOnlyReason(topics: readonly (Topic | undefined)[]): string | undefined {
  const text = useMirrorText();
  const topic = topics.find((each) => each?.mirror && each.mirror.state !== "promoted");
  return topic && text.readOnly(topic.name);
}
