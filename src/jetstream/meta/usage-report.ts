/** What one server tells the others of an account on `$JSC.ARU`, in nats-server's bytes. */
import { Buffer } from 'node:buffer';

export interface HeldBytes {
  memory: number;
  store: number;
}

export interface UsageReport {
  /** By tier; '' where the account has none. Never empty. */
  readonly tiers: ReadonlyMap<string, HeldBytes>;
  readonly apiTotal: number;
  readonly apiErrors: number;
}

/** Before the name of a tier. The first one has the numbers of requests and of further tiers, too. */
const headBytes = { first: 44, further: 24 } as const;

export function encodeUsageReport({ tiers, apiTotal, apiErrors }: UsageReport): Buffer {
  const parts = [...tiers].flatMap(([tier, { memory, store }], at) => {
    const head = Buffer.alloc(at === 0 ? headBytes.first : headBytes.further);
    head.writeBigInt64LE(BigInt(memory), 0);
    head.writeBigInt64LE(BigInt(store), 8);
    if (at === 0) {
      head.writeBigInt64LE(BigInt(apiTotal), 16);
      head.writeBigInt64LE(BigInt(apiErrors), 24);
      head.writeUInt32LE(tiers.size - 1, 32);
    }
    head.writeBigInt64LE(BigInt(tier.length), head.length - 8);
    return [head, Buffer.from(tier, 'latin1')];
  });
  return Buffer.concat(parts);
}

/** Undefined: it is none. */
export function decodeUsageReport(bytes: Buffer): UsageReport | undefined {
  if (bytes.length < headBytes.first) return undefined;
  const numberAt = (at: number): number => Math.max(0, Number(bytes.readBigInt64LE(at)));
  const tiers = new Map<string, HeldBytes>();
  for (let at = 0, left = bytes.readUInt32LE(32); left >= 0; left--) {
    const name = at + (at === 0 ? headBytes.first : headBytes.further);
    if (name > bytes.length) return undefined;
    const end = name + numberAt(name - 8);
    if (end > bytes.length) return undefined;
    tiers.set(bytes.toString('latin1', name, end), {
      memory: numberAt(at),
      store: numberAt(at + 8),
    });
    at = end;
  }
  return { tiers, apiTotal: numberAt(16), apiErrors: numberAt(24) };
}
