import { natsVersion } from '../../src/base/version.ts';

export const referenceVersion = '2.15.4';

/** What a server has sent, with the version that tnatsd announces in the place of the reference's. The length stays. */
export function withOwnVersion(text: string): string {
  return text.replaceAll(referenceVersion, natsVersion);
}
