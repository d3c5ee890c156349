/** The dashboard as one HTML file; see scripts/dashboard-page.mjs. */
declare module '#dashboard-page' {
  const page: { gzipBase64: string; scriptSha256: string; styleSha256: string };
  export default page;
}
/** Fast forms that every Node version has and the types leave out. */
interface Buffer {
  latin1Slice(start?: number, end?: number): string;
  utf8Slice(start?: number, end?: number): string;
  latin1Write(text: string, offset?: number, length?: number): number;
  utf8Write(text: string, offset?: number, length?: number): number;
}
/** The part of WebAssembly that the arena uses; Node's types leave it to the DOM's. */
declare namespace WebAssembly {
  class Module {
    constructor(bytes: Uint8Array);
  }
  class Instance {
    constructor(module: Module);
    readonly exports: Record<string, unknown>;
  }
  interface Memory {
    readonly buffer: ArrayBuffer;
  }
}
/** Node has it since 26.14, and its types do not have it yet. */
declare module 'node:zlib' {
  export const crc32c: ((data: Uint8Array) => number) | undefined;
}
