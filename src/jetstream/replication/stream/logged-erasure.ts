/**
 * A snapshot says which messages are gone, but not which of them were erased. So its annex names the index of the last erasure,
 * and a member that has missed that entry erases all that the snapshot removes.
 *
 * Like the lineage, and behind it, the index is an extra member `name` of the configuration (logged-offload.ts).
 */
import { decodeLoggedConfig, encodeLoggedConfig } from '../logged-config.ts';

const member = /^(\{(?:"name":"lineage\.[\w-]*",)?)(?:"name":"erased\.(\d+)",)?/;

export function withErasedIndex(annex: Buffer | undefined, index: number): Buffer | undefined {
  const logged = annex && index > 0 && decodeLoggedConfig(annex);
  if (!logged) return annex;
  const json = logged.json.toString().replace(member, `$1"name":"erased.${index}",`);
  return encodeLoggedConfig({ ...logged, json: Buffer.from(json) });
}

/** 0: the annex names no erasure. */
export function erasedIndexOf(annex: Buffer): number {
  return Number(member.exec(decodeLoggedConfig(annex)?.json.toString() ?? '')?.[2] ?? 0);
}
