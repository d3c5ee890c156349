/** What is wrong with the copies of a stream or consumer: its replicas, and what a mirror or source takes from its origin. */

import type { UpstreamFacts } from '../survey/facts.ts';
import type { AssetRow, StreamRow } from '../survey/rows.ts';
import { isDown } from '../survey/survey.ts';
import { type Finding, finding, type Place } from './finding.ts';
import type { Lasting } from './lasting.ts';
import { assetText, counted, digits, namesText, spanText } from './wording.ts';

/** A copy that moves is behind only with so many messages or entries. */
const farBehind = 1000;
/** Origins send a heartbeat each second. */
const originSilentMs = 15_000;

/** Nobody serves it. */
export function outage(row: AssetRow, place: Place, lasting: Lasting): Finding | undefined {
  const { group, presence, holders, lostHolders } = row;
  const asset = assetText(place);
  if (presence === 'offline' && holders.length === 1) {
    const isStream = place.consumer === undefined;
    const ifLost = isStream
      ? 'remove it from the cluster, delete the stream, and restore a backup'
      : 'remove it from the cluster, and the consumer delivers its messages again from another server';
    return finding(
      isStream ? 'stream_offline' : 'consumer_offline',
      { ...place, server: holders[0] },
      `The ${asset} is offline: its only copy is on ${holders[0]}.`,
      `Start that server. If it is permanently lost, ${ifLost}. Use three replicas to stay available when one server fails.`,
    );
  }
  const isLed = group === undefined || (group.leader !== '' && !lostHolders.includes(group.leader));
  const hasQuorum = !isDown(row);
  if (hasQuorum && (isLed || presence === 'missing')) return undefined;
  if (hasQuorum && !lasting.hasSettled(`leader ${asset}`)) return undefined;
  return noLeader(asset, place, holders.length, lostHolders);
}

export function noLeader(what: string, place: Place, size: number, lost: string[]): Finding {
  if (lost.length * 2 >= size) {
    const cause = `${digits(lost.length)} of its ${counted(size, 'server')} ${lost.length === 1 ? 'is' : 'are'} offline (${namesText(lost.toSorted())})`;
    const remedy =
      'Start the offline servers. If they are permanently lost, see "The majority is lost" in TROUBLESHOOTING.md.';
    return finding('no_leader', place, `The ${what} has no leader: ${cause}.`, remedy);
  }
  return finding(
    'no_leader',
    place,
    `The ${what} has no leader, although a majority of its servers is online.`,
    'Check their disks, their logs and the routes between them.',
  );
}

export function replicaDiffers(place: Place): Finding {
  return finding(
    'replica_differs',
    place,
    `The replica of the ${assetText(place)} on ${place.server} differs from its peers.`,
    'The replica is repaired from the majority automatically. If the finding persists, read the log of that server and check its disk.',
  );
}

/** Of a leader. One that is offline, or whose server leaves, is a finding of that server. */
export function* replicasBehind(
  row: AssetRow,
  place: Place,
  lasting: Lasting,
  isLeaving: (server: string) => boolean,
): Generator<Finding> {
  for (const { name, current, offline, lag, position } of row.group?.replicas ?? []) {
    if (current || offline || isLeaving(name)) continue;
    const asset = assetText(place);
    if (!lasting.hasSettled(`behind ${asset} ${name} ${lag < farBehind ? position : ''}`)) continue;
    const how =
      lag > 0
        ? `is ${digits(lag)} ${lag === 1 ? 'entry' : 'entries'} behind`
        : 'is not responding to';
    yield finding(
      'replica_behind',
      { ...place, server: name },
      `The replica of the ${asset} on ${name} ${how} its leader ${row.server}.`,
      'If it does not catch up, check the disk of that server and its route to the leader.',
    );
  }
}

/** Of a leader. */
export function* upstreamsBehind(row: StreamRow, lasting: Lasting): Generator<Finding> {
  const place = { account: row.account, stream: row.name };
  for (const upstream of row.upstreams) {
    // `originChanges` names the cause.
    if (upstream.change?.reaction === 'stopped') continue;
    const key = `origin ${assetText(place)} ${upstream.name}`;
    const cut = whyCutOff(upstream);
    const lags = () =>
      upstream.lag >= farBehind
        ? lasting.hasLasted(`${key} far`)
        : upstream.lag > 0 && lasting.hasSettled(`${key} at ${row.lastSequence}`);
    if (cut === undefined ? !lags() : !lasting.hasSettled(key)) continue;
    const [how, remedy] = diagnosisOf(upstream, cut);
    yield finding('mirror_lags', place, `The ${assetText(place)} ${how}.`, remedy);
  }
}

function diagnosisOf(
  { name, lag, refusal }: UpstreamFacts,
  cut: string | undefined,
): [how: string, remedy: string] {
  if (cut !== undefined) {
    return [
      `receives nothing from its origin ${name}: ${cut}`,
      'Check that the origin exists and has a leader, and the imports and links that lead to it.',
    ];
  }
  const behind = `is ${counted(lag, 'message')} behind its origin ${name}`;
  return refusal === ''
    ? [behind, 'Check its limits, its disk, and the speed of the connection to the origin.']
    : [
        `${behind}, and refuses the next message: ${refusal}`,
        'Raise that limit, or free up space.',
      ];
}

function whyCutOff({ error, silentMs }: UpstreamFacts): string | undefined {
  if (error !== '') return error;
  if (silentMs === undefined) return 'it has never been reached';
  return silentMs > originSilentMs ? `it has been silent for ${spanText(silentMs)}` : undefined;
}
