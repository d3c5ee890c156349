/** Where options belong that people tend to write in another block. */
const places = new Map([
  [
    'rate_limit',
    'in a user, in the limits block of an account, in an OIDC rule, or in the websocket, mqtt or http_api block',
  ],
  ['offload', 'in the jetstream block at the top level'],
  ['declarations', 'at the top level of the configuration, outside of all blocks'],
]);

/** The hint that follows the error about an unknown key. Empty if nothing is known about the key. */
export function misplacedHint(key: string): string {
  const place = places.get(key.toLowerCase());
  return place === undefined ? '' : ` (this option belongs ${place})`;
}
