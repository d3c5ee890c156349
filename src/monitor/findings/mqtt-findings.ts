/** Findings about MQTT devices. */
import type { ServerFacts } from '../survey/facts.ts';
import { type Finding, finding } from './finding.ts';
import { counted, spanText } from './wording.ts';

const shownMs = 3_600_000;

/** By `MqttDropFacts.limit`: the cause, the word before the client, and the remedy. */
const wordings = new Map([
  [
    'max_payload',
    ['of max_payload', 'from', 'Raise max_payload, or make the device send smaller messages.'],
  ],
  [
    'permissions',
    [
      'permissions deny them',
      'from',
      'Allow the user of the device to publish to that subject, or correct the topic in the device.',
    ],
  ],
  [
    'max_queued_messages',
    [
      'of max_queued_messages',
      'for',
      'Connect the device again, raise max_queued_messages, or set session_expiry to remove sessions that nobody resumes.',
    ],
  ],
  [
    'store',
    [
      'the store is nearly full',
      'for',
      'Connect the device again, give the store more space, or set session_expiry to remove sessions that nobody resumes.',
    ],
  ],
]);

export function* mqttDropFindings(
  server: string,
  { mqttDrops, nowMs }: ServerFacts,
): Generator<Finding> {
  for (const { account, limit, count, lastMs, who } of mqttDrops) {
    if (nowMs - lastMs >= shownMs) continue;
    const [cause = `of ${limit}`, side = 'for', remedy = 'Read the log of that server.'] =
      wordings.get(limit) ?? [];
    yield finding(
      'mqtt_drops_messages',
      { server, account },
      `The server ${server} has dropped ${counted(count, 'MQTT message')} in the account ${account} because ${cause}, most recently ${spanText(nowMs - lastMs)} ago ${side} the ${who}.`,
      remedy,
    );
  }
}
