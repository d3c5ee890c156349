import type { JetStreamOptions } from '../../options/types.ts';
import type { ConfiguredKeys } from '../../store/keys/keyring.ts';

/** Undefined: the store is not to be encrypted. */
export function configuredKeys(
  options: Pick<JetStreamOptions, 'key' | 'oldKey' | 'cipher'>,
): ConfiguredKeys | undefined {
  const { key, oldKey, cipher } = options;
  if (key === '') return undefined;
  const previousKey = oldKey === '' ? undefined : oldKey;
  return { key, cipher: cipher === 'aes' ? 'aes' : 'chacha', previousKey };
}
