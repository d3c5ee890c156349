/** Sizes and counts as people type them and as the `nats` CLI prints them. */
import { scaled } from '../../base/scaled.ts';
import { sizeUnits } from '../../conf/scalars.ts';

function asInt64(value: bigint): bigint | undefined {
  return BigInt.asIntN(64, value) === value ? value : undefined;
}

/** `1.5GB`, `512 KiB`, `5k`, `10,000`, `10_000`, `1e6`. The units are those of the configuration language. Undefined for any other text. */
export function parseAmount(text: string): bigint | undefined {
  const given = text.trim().toLowerCase();
  const power = /^(\d+)e\+?(\d\d?)$/.exec(given);
  if (power !== null) return asInt64(BigInt(power[1]!) * 10n ** BigInt(power[2]!));
  const [, whole, fraction = '', name = ''] =
    /^(-?\d+|[1-9]\d{0,2}(?:[,_\s]\d{3})+)(\.\d+)?\s*([a-z]*)$/.exec(given) ?? [];
  const unit = sizeUnits.get(/^(b|bytes?)$/.test(name) ? '' : name);
  if (whole === undefined || unit === undefined) return undefined;
  // In many countries 1.000 is a thousand, and 1,500 GB is one and a half.
  if (unit === 1n ? fraction !== '' : /^\d+,\d+$/.test(whole + fraction)) return undefined;
  const amount = scaled(whole.replace(/[,_\s]/g, '') + fraction, unit);
  // 0 means that there is no limit.
  return amount === 0n && /[1-9]/.test(fraction) ? undefined : asInt64(amount);
}
