import type { LookupAddress } from 'node:dns';

/** Of several addresses the one that Go takes, to listen or to send: the first of IPv4, else the first. */
export function preferredAddress(found: readonly LookupAddress[]): LookupAddress | undefined {
  return found.find(({ family }) => family === 4) ?? found[0];
}

/** All addresses of a host name, in the order of the system; rejects with its error. */
export function lookUp(host: string): Promise<readonly LookupAddress[]> {
  // Loaded when it is needed: most servers are told addresses.
  const dns = process.getBuiltinModule('node:dns');
  return new Promise((resolve, reject) => {
    dns.lookup(host, { all: true, verbatim: true }, (error, found) => {
      if (error === null) resolve(found);
      else reject(error);
    });
  });
}
