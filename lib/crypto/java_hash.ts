/** Java's `String.hashCode`, by which Kafka places keys: of UTF-16 units, as a signed 32-bit number. */
export function javaHash(text: string): number {
  let hash = 0;
  for (let i = 0; i < text.length; i++) hash = (hash * 31 + text.charCodeAt(i)) | 0;
  return hash;
}

/** Its absolute value, or 0 where it has none (Kafka's `Utils.abs`): by this, keys have their partitions. */
export function hashOf(key: string): number {
  const hash = javaHash(key);
  return hash === -0x80000000 ? 0 : Math.abs(hash);
}
