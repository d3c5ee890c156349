/** Messages that are lost, refused or given up, and data that has fewer good copies than it should. */
import { shellWord } from '../../base/shell-word.ts';
import { lossText } from '../../jetstream/recovery/loss-causes.ts';
import {
  acceptLossCommand,
  dismissLossesSubject,
} from '../../jetstream/recovery/recovery-protocol.ts';
import { publishErrors, refusalTexts } from '../../jetstream/stream/publish-errors.ts';
import type { ServerFacts, Streak } from '../survey/facts.ts';
import type { ConsumerRow, StreamRow } from '../survey/rows.ts';
import { type Finding, finding, type Place } from './finding.ts';
import type { Lasting } from './lasting.ts';
import { assetText, counted, digits, spanText } from './wording.ts';

/** A loss stays a finding for so many times `stalled_after`, so that a look a few minutes later still sees it. */
const rememberedFactor = 10;
/** This many given-up messages in a row are more than a few bad messages. */
const givenUpMin = 5;
/** The same with acknowledged messages in between. */
const givenUpAmongOthersMin = 10;

/** A later time, which another server may send, is no valid date. */
const dateMsMax = 8.64e15;

const isRecent = (atMs: number, nowMs: number, stalledAfterMs: number): boolean =>
  nowMs - atMs < rememberedFactor * stalledAfterMs;

export function streamDamaged(place: Place, isReplica: boolean): Finding {
  const name = shellWord(place.stream ?? '');
  return finding(
    'stream_damaged',
    place,
    `The ${isReplica ? 'replica of the ' : ''}${assetText(place)} on ${place.server} has lost messages because of damaged files.`,
    isReplica
      ? 'The replica is repaired as soon as another replica is the leader, so start the servers that are down. If all replicas are damaged, run tnatsd repair. Then check the disk.'
      : `Read the log of that server to see what was lost, and check its disk. To get the lost messages, restore a backup beside the stream: tnatsd restore ${name} --backup <dir> --as <name>. To accept the loss in this stream, run: tnatsd repair ${name} --accept-loss`,
  );
}

export function streamMissing(server: string, account: string, stream: string): Finding {
  const found = finding(
    'stream_missing',
    { server, account, stream },
    `The ${assetText({ account, stream })} is offline, because ${server} had its only replica and has started without its files.`,
    'Start that server with the volume that has the files, restore the stream with tnatsd restore, delete it, or go on with an empty stream by this command.',
  );
  found.commands = [acceptLossCommand(stream)];
  return found;
}

export function possibleLoss(
  server: string,
  loss: ServerFacts['suspectedLosses'][number],
): Finding {
  const { account, stream, cause, atMs } = loss;
  const isOfStream = stream !== '';
  const time = new Date(Math.min(Math.ceil(atMs / 1000) * 1000, dateMsMax)).toISOString();
  const what = isOfStream ? `The ${assetText({ account, stream })}` : 'JetStream';
  const found = finding(
    'possible_loss',
    isOfStream ? { server, account, stream } : { server },
    `${what} may have lost acknowledged data before ${time.replace('.000', '')}: ${lossText(cause)}.`,
    isOfStream
      ? 'Check the stream with its publishers and consumers, restore a backup if you need to, and dismiss the finding with one of these commands.'
      : `Read the log of ${server}, check your streams and consumers, and dismiss the finding with this command.`,
  );
  const ofAll = `nats request '${dismissLossesSubject}' '' --replies 0  # in the system account; dismisses all`;
  found.commands = isOfStream ? [acceptLossCommand(stream), ofAll] : [ofAll];
  return found;
}

export function replicaUnverified(place: Place): Finding {
  return finding(
    'replica_unverified',
    place,
    `The replica of the ${assetText(place)} on ${place.server} may have messages that were removed, and is not served until it has been compared with another replica.`,
    'Start the other servers of the stream, or remove those that are permanently lost. Then check the disk of this one.',
  );
}

export function streamQuarantined(server: string, account: string, stream: string): Finding {
  return finding(
    'stream_quarantined',
    { server, account, stream },
    `A copy of the ${assetText({ account, stream })} is in the quarantine of ${server}.`,
    'Run tnatsd store list on that server. Bring the copy back with tnatsd restore, or remove it with tnatsd store delete.',
  );
}

export function streamUnknown(server: string, account: string, stream: string): Finding {
  return finding(
    'stream_unknown',
    { server, account, stream },
    `The ${assetText({ account, stream })} on ${server} was set aside: the meta leader does not know it, because the two servers have belonged to separate clusters.`,
    'Its data is still on that server, so keep its store. Follow "Two clusters have met" in TROUBLESHOOTING.md.',
  );
}

/** Takes the row of a stream's leader. */
export function* streamLosses(
  row: StreamRow,
  lasting: Lasting,
  stalledAfterMs: number,
): Generator<Finding> {
  const place = { account: row.account, stream: row.name };
  const asset = assetText(place);
  const joining = row.group?.replicas.filter(({ name }) => !row.holders.includes(name)) ?? [];
  const copies = row.holders.length + joining.length;
  if (copies < row.replicas && lasting.hasSettled(`copies ${asset}`)) {
    yield finding(
      'replicas_missing',
      place,
      `The ${asset} has only ${digits(copies)} of its ${counted(row.replicas, 'replica')}.`,
      'Add servers that match the placement of the stream and have enough free space, or lower its number of replicas.',
    );
  }
  const { refused } = row;
  // The consumers whose dead letters wait are findings.
  const isTarget = row.subjects.length > 0 && row.subjects.every((one) => one.startsWith('_DLQ.'));
  if (refused === undefined || isTarget) return;
  if (!isRecent(refused.lastMs, row.reportedMs, stalledAfterMs)) return;
  // A full subject may be a lock that is taken, and other subjects have room. So the refusals themselves must go on.
  const isOfSubject = refused.error === refusalTexts.maxMsgsPerSubject;
  if (isOfSubject && refused.lastMs - refused.firstMs < lasting.settleMs) return;
  // A full work queue refuses for moments.
  if (!lasting.hasSettledSince(row.reportedMs - refused.firstMs)) return;
  yield finding(
    'stream_refuses',
    place,
    `The ${asset} has refused the last ${refused.count === 1 ? 'message' : counted(refused.count, 'message')}: ${refused.error}.`,
    refused.error === publishErrors.sealed.message
      ? 'A sealed stream cannot be changed. Stop its publishers, or let them publish to another stream.'
      : 'Remove messages, raise the limit, or stop its publishers.',
  );
}

/** Takes the row of a consumer's leader. */
export function* consumerLosses(row: ConsumerRow, stalledAfterMs: number): Generator<Finding> {
  const { account, stream, name: consumer, missed, reportedMs } = row;
  const place = { account, stream, consumer };
  // A watcher wants the newest messages, and the queue of an absent device has its limit on purpose.
  if (!row.isDurable || stream.startsWith('$MQTT_')) return;
  if (missed !== undefined && isRecent(missed.lastMs, reportedMs, stalledAfterMs)) {
    yield finding(
      'consumer_loses_messages',
      place,
      `The ${assetText(place)} has lost ${counted(missed.count, 'message')} because of the limits of its stream, the last one ${spanText(reportedMs - missed.lastMs)} ago.`,
      'Make its client faster, or raise the limits of the stream. A work queue or interest stream can refuse messages while it is full instead, with discard: new.',
    );
  }
  const how = howGivenUp(row, stalledAfterMs);
  if (how === undefined) return;
  yield finding(
    'consumer_gives_up',
    place,
    `The ${assetText(place)} has given up on ${how}.`,
    'Fix the client that fails on these messages, or increase ack_wait. To get them again, send their dead letters back, or reset the consumer to the first of them, which also repeats the later messages.',
  );
}

function howGivenUp(row: ConsumerRow, stalledAfterMs: number): string | undefined {
  const { givenUp, givenUpShare: share, reportedMs } = row;
  const reaches = ({ count, lastMs }: Streak, min: number): boolean =>
    count >= min && isRecent(lastMs, reportedMs, stalledAfterMs);
  if (givenUp !== undefined && reaches(givenUp, givenUpMin))
    return `its last ${counted(givenUp.count, 'message')} at max_deliver, and none was acknowledged`;
  if (share === undefined || !reaches(share, givenUpAmongOthersMin)) return undefined;
  const percent = Math.round((share.count * 100) / Math.max(share.count, share.among));
  return `${digits(share.count)} of ${counted(share.among, 'message')} (${percent} %) at max_deliver, the last one ${spanText(reportedMs - share.lastMs)} ago`;
}

/** Takes the row of a stream's leader. */
export function* streamDiscards(row: StreamRow, stalledAfterMs: number): Generator<Finding> {
  const { account, name: stream, discarded, reportedMs } = row;
  // MQTT stores a message before it knows whether a session needs it.
  if (discarded === undefined || stream.startsWith('$MQTT_')) return;
  if (!isRecent(discarded.lastMs, reportedMs, stalledAfterMs)) return;
  yield finding(
    'stream_discards',
    { account, stream },
    `The ${assetText({ account, stream })} has interest retention and no consumer, so it has discarded its last ${counted(discarded.count, 'message')}.`,
    'Create its consumers, without an inactive_threshold that removes them, or change its retention to limits.',
  );
}

/** Takes the row of an origin's leader. The copy may be in another cluster, so the finding's place is the origin. */
export function* copierLosses(row: StreamRow, stalledAfterMs: number): Generator<Finding> {
  const { lastSequence, reportedMs } = row;
  const place = { account: row.account, stream: row.name };
  const origin = `its origin ${row.account} > ${row.name}`;
  for (const { account, stream, startSequence, aheadMs, missed } of row.copiers) {
    const copy = stream === '' ? 'A mirror or source' : `The ${assetText({ account, stream })}`;
    if (aheadMs > 0 && isRecent(aheadMs, reportedMs, stalledAfterMs)) {
      const how =
        startSequence > lastSequence + 1
          ? `is ahead of ${origin}, which ends at sequence ${digits(lastSequence)}, and copies no message before`
          : `was ahead of ${origin}, and has skipped messages before`;
      yield finding(
        'mirror_ahead',
        place,
        `${copy} ${how} sequence ${digits(startSequence)}.`,
        'If the origin was restored or created again, back up the copy, then delete it and create it again.',
      );
    }
    if (missed !== undefined && isRecent(missed.lastMs, reportedMs, stalledAfterMs)) {
      yield finding(
        'mirror_loses_messages',
        place,
        `${copy} has missed ${counted(missed.count, 'message')} that ${origin} removed before they were copied.`,
        'Raise the limits of the origin, so that it keeps messages for as long as the copy may be slow or disconnected.',
      );
    }
  }
}
