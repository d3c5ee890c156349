/** A decimal number such as `1.5` times its unit, exactly, and rounded toward zero. */
export function scaled(digits: string, unit: bigint): bigint {
  const [whole = '', fraction = ''] = digits.split('.');
  return (BigInt(whole + fraction) * unit) / 10n ** BigInt(fraction.length);
}
