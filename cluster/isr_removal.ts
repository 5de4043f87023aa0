/**
 * Takhin's extension of AlterPartition, with which a replica takes itself or its leader out of the
 * ISR (ADR 40). The request has an empty ISR, which every other controller rejects, and one of
 * these codes in place of the leader recovery state.
 */
export const IsrRemoval = {
  /** The sender is intact but cannot append. It stays if the ISR would fall below its minimum. */
  UNWRITABLE: 64,
  /** The sender may lack committed records, so it also leaves the ELR. */
  DAMAGED: 65,
  /** The sender has committed records that the leader lacks. */
  INCOMPLETE_LEADER: 66,
} as const;

export type IsrRemoval = typeof IsrRemoval[keyof typeof IsrRemoval];

export function isIsrRemoval(code: number): code is IsrRemoval {
  return Object.values<number>(IsrRemoval).includes(code);
}
