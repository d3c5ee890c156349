/** Findings about MQTT devices. */
import type { ServerFacts } from '../survey/facts.ts';
import { type Finding, finding } from './finding.ts';
import { counted, spanText } from './wording.ts';

const shownMs = 3_600_000;

export function* mqttDropFindings(
  server: string,
  { mqttDrops, nowMs }: ServerFacts,
): Generator<Finding> {
  for (const { account, limit, count, lastMs, who } of mqttDrops) {
    if (nowMs - lastMs >= shownMs) continue;
    const isOfSize = limit === 'max_payload';
    yield finding(
      'mqtt_drops_messages',
      { server, account },
      `The server ${server} has dropped ${counted(count, 'MQTT message')} in the account ${account} because of ${limit}, most recently ${spanText(nowMs - lastMs)} ago ${isOfSize ? 'from' : 'for'} the ${who}.`,
      isOfSize
        ? 'Raise max_payload, or make the device send smaller messages.'
        : 'Connect the device again, raise max_queued_messages, or set session_expiry to remove sessions that nobody resumes.',
    );
  }
}
