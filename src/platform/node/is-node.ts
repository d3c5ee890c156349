/** Bun and Deno imitate Node, but have only a part of `node:v8`, and Deno's threads do not share file descriptors. */
export const isRealNode = !('bun' in process.versions || 'deno' in process.versions);
