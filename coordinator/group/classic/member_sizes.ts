/** Tracks the size of a classic group's members, which take memory long before the group writes its record. */
import { estimatedBytes } from "../../../lib/collections/estimated_bytes.ts";
import type { MemberUsage } from "../group.ts";
import type { ClassicMember } from "./classic_member.ts";

const MEMBER_BYTES = 512;

export class MemberSizes implements MemberUsage {
  bytes = 0;
  total: MemberUsage["total"] = null;
  /** Groups that only store offsets never need this map. */
  private sizes: Map<string, number> | null = null;

  /** `member` is null for a pending member. */
  set(memberId: string, member: ClassicMember | null): void {
    this.delete(memberId);
    const bytes = MEMBER_BYTES +
      estimatedBytes([memberId, member?.clientId, member?.instanceId, member?.protocols]);
    (this.sizes ??= new Map()).set(memberId, bytes);
    this.add(bytes);
  }

  delete(memberId: string): void {
    this.add(-(this.sizes?.get(memberId) ?? 0));
    this.sizes?.delete(memberId);
  }

  private add(bytes: number): void {
    this.bytes += bytes;
    if (this.total !== null) this.total.bytes += bytes;
  }
}
