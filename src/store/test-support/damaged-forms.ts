/** The file with each single bit flipped, and cut to each shorter length. */
export function damagedForms(file: Buffer): Buffer[] {
  return [...file].flatMap((byte, at) => [
    file.subarray(0, at),
    ...Array.from({ length: 8 }, (_, bit) => Buffer.from(file.with(at, byte ^ (1 << bit)))),
  ]);
}
