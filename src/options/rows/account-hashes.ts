/** Puts the hashes of accounts into the subjects of an account's exports and imports, of a file or a JWT. */

import { goQuote } from '../../base/go-quote.ts';
import { withAccountHashes } from '../../subject/account-hash.ts';
import { TransformError } from '../../subject/transform-errors.ts';
import type { AccountOptions, SubjectMappingOptions } from '../types.ts';

type Linked = Pick<
  AccountOptions,
  'name' | 'streamExports' | 'serviceExports' | 'streamImports' | 'serviceImports'
>;

/** Changes them in place. One that is wrong is taken out; returns why. */
export function resolveAccountHashes(account: Linked): string[] {
  const errors: string[] = [];
  const resolve = (
    what: string,
    links: { subject: string; account?: string; to?: string; prefix?: string }[],
  ): void => {
    for (const link of [...links]) {
      const accounts = {
        own: account.name,
        ...(link.account !== undefined && { imported: link.account }),
      };
      try {
        for (const key of ['subject', 'prefix', 'to'] as const)
          if (link[key]) link[key] = withAccountHashes(link[key], accounts);
      } catch (error) {
        if (!(error instanceof TransformError)) throw error;
        errors.push(`Error adding ${what} ${goQuote(link.subject)}: ${error.message}`);
        links.splice(links.indexOf(link), 1);
      }
    }
  };
  resolve('stream export', account.streamExports);
  resolve('service export', account.serviceExports);
  resolve('stream import', account.streamImports);
  resolve('service import', account.serviceImports);
  return errors;
}

/** Throws TransformError. */
export function mappingWithHashes(
  { source, destinations }: SubjectMappingOptions,
  own: string,
): SubjectMappingOptions {
  return {
    source: withAccountHashes(source, { own }),
    destinations: destinations.map((one) => ({
      ...one,
      subject: withAccountHashes(one.subject, { own }),
    })),
  };
}
