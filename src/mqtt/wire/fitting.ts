/** Packets within the Maximum Packet Size of a client. */

import { encodePacket } from './encode.ts';
import { encodeProperties, type Properties } from './properties.ts';

/** What a client can do without; the first is left out first. */
const dispensable = [
  'reasonString',
  'serverReference',
  'responseInformation',
  'topicAliasMaximum',
  'maximumPacketSize',
  'receiveMaximum',
] as const;

/** `bodyOf` makes the packet's body around its encoded properties. Undefined: it does not fit even so. */
export function encodeFitting(
  type: number,
  properties: Readonly<Properties>,
  bytesMax: number,
  bodyOf: (properties: string) => string,
): string | undefined {
  const kept = { ...properties };
  for (let i = 0; ; i++) {
    const packet = encodePacket(type, bodyOf(encodeProperties(kept)));
    if (packet.length <= bytesMax) return packet;
    const name = dispensable[i];
    if (name === undefined) return undefined;
    kept[name] = undefined;
  }
}

/** For packets that may end before their properties if they have none. */
export const unlessEmpty = (properties: string): string => (properties === '\0' ? '' : properties);
