/** Java's `String.hashCode`: a signed 32-bit hash of the UTF-16 code units. */
export function javaHash(text: string): number {
  let hash = 0;
  for (let i = 0; i < text.length; i++) hash = (hash * 31 + text.charCodeAt(i)) | 0;
  return hash;
}

/**
 * Returns Kafka's `Utils.abs(key.hashCode())`, which selects the partition for a key. The minimum
 * integer maps to 0.
 */
export function hashOf(key: string): number {
  const hash = javaHash(key);
  return hash === -0x80000000 ? 0 : Math.abs(hash);
}
