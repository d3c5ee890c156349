/** A key-value bucket or an object store is a stream whose name has a prefix. Commands accept the name without it. */

export const bucketPrefixes = { keyValue: 'KV_', objects: 'OBJ_' } as const;

/** The streams of the key-value bucket and of the object store with this name. */
export const bucketStreamsOf = (name: string): string[] =>
  Object.values(bucketPrefixes).map((prefix) => prefix + name);

/** Which of the `known` streams is meant: the one with exactly this name, or else that of a bucket. Without any, it is the name itself. */
export function meantStream(name: string, known: readonly string[]): string {
  const buckets = bucketStreamsOf(name).filter((stream) => known.includes(stream));
  if (known.includes(name) || buckets.length === 0) return name;
  if (buckets.length === 1) return buckets[0]!;
  throw new Error(
    `${name} is both a key-value bucket and an object store: name ${buckets.join(' or ')}`,
  );
}
