/** Steps that a cluster of tnatsd answers otherwise than one of nats-server, on purpose: rows of docs/DIFFERENCES.md. */
import { parseRanges } from '../pending.ts';

import { messageSeparator } from '../run.ts';

/** These are compared with what a single nats-server did. */
const steps: [scenarios: RegExp, steps: string][] = [
  // `ack_floor`
  [/^r3-acks-retention-/, '39'],
  [/^r3-consumers-below-6$/, '22-23,35-36,47-48'],
  [/^r3-stores-(aes|chacha|first|plain|s2)$/, '51,72,86,100'],
  // The API level that a consumer requires
  [/^r1-consumers-fields-/, '642,644'],
  [/^r[13]-consumers-update-[0-2]$/, '96'],
  // `discard: new`
  [/^r3-messages-limits-/, '65-68'],
  [/^r3-rare-replaced$/, '1-2,6-7'],
  // Sealing, the name of a deleted direct consumer
  [/^r1-streams-update-[56]$/, '71'],
  [/^r1-consumers-fields-push$/, '526'],
  // The advisories of a deleted stream
  [/^r3-backup-file$/, '30'],
  // The error of a source whose origin does not exist
  [/^r[13]-sources-/, '28'],
];

export function isAsOnOneServer(scenario: string, step: number): boolean {
  return steps.some(([names, numbers]) => names.test(scenario) && parseRanges(numbers).has(step));
}

const withoutMessages = (text: string, part: string): string =>
  [...new Set(text.split(messageSeparator))]
    .filter((message) => !message.includes(part))
    .join(messageSeparator);

/** What is expected in the place of the cluster's recording. */
export function corrected(scenario: string, step: number, recorded: string): string {
  if (/^r[13]-api-absent$/.test(scenario) && (step === 7 || step === 38))
    return '{"type":"io.nats.jetstream.api.v1.stream_snapshot_response","error":{"code":404,"err_code":10059,"description":"stream not found"}}';
  if (scenario !== 'r1-advisories') return recorded;
  // An update is advised as a create, a pause answers the create again and is advised twice, and a purge shows its header as the request.
  if ([8, 10, 12].includes(step)) {
    const once = withoutMessages(recorded, 'ADVISORY.CONSUMER.CREATED');
    return step === 8 ? once : withoutMessages(once, '"subject":"$JS.API.CONSUMER.CREATE');
  }
  return step === 22
    ? recorded.replace(/"request":"NATS\/1.*?","response"/, '"response"')
    : recorded;
}

/** Without what says that there is a cluster; also where JSON stands in a string. */
export function withoutCluster(text: string): string {
  return text
    .replace(/,\\?"cluster\\?":(\{[^}]*\}|"\w+")/g, '')
    .replace(/"server":"[^"]*"/g, '')
    .replace(/"num_replicas":\d/g, '');
}
