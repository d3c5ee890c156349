import { shellWord } from '../../base/shell-word.ts';
import type { StreamFacts } from '../survey/facts.ts';
import { type Finding, finding } from './finding.ts';
import { assetText, counted } from './wording.ts';

/** A restore does not replace a stream that has messages. */
const onSpare = 'on a spare server that is stopped and has the same offload block';

function giveUpCommand(stream: string, { first, last }: { first: number; last: number }): string {
  const subject = shellWord(`$JS.API.STREAM.MSG.DELETE.${stream}`);
  return `nats request ${subject} '{"tnatsd_give_up":[${first},${last}]}'`;
}

/** Each replica offloads by itself, so each has its own findings. */
export function* offloadFindings(
  server: string,
  { account, name, offload, group }: StreamFacts,
): Generator<Finding> {
  const place = { server, account, stream: name };
  const stream = group === undefined ? assetText(place) : `${assetText(place)} on ${server}`;
  if (offload?.missing) {
    const range = offload.missingRange;
    const remedy = range
      ? `remove only the unreadable messages from ${range.first} to ${range.last} with: ${giveUpCommand(name, range)}`
      : 'delete the messages of that object.';
    yield finding(
      'offload_missing',
      place,
      `In the ${stream}, ${offload.missing}.`,
      `Check bucket, prefix and keys in the offload block, or restore an earlier version of the object. Consumers wait at that message${group === undefined ? '' : ', unless another replica can read it'}. To accept the loss, ${remedy}`,
    );
  }
  const [old] = offload?.oldHistories ?? [];
  if (old !== undefined) {
    yield finding(
      'offload_old_history',
      place,
      `The ${stream} has begun again, empty or from a copy of its store. The bucket keeps its old history, which may have messages that the stream lacks: ${offload?.oldHistories.join(', ')}.`,
      `To get those messages, run "tnatsd offload restore -c <file> ${old}" ${onSpare}. If no other server uses that history and you do not need it, run "tnatsd offload discard -c <file> ${old} --yes", which keeps the objects that this stream needs.`,
    );
  }
  if (offload?.kept) {
    const { count, first, last, claimant } = offload.kept;
    const why = claimant ? `${claimant} still needs them` : 'nothing says that they were removed';
    yield finding(
      'offload_kept',
      place,
      `The ${stream} has none of the messages in ${counted(count, 'object')} between the sequences ${first} and ${last}. They stay in the bucket, because ${why}.`,
      claimant
        ? 'That is a copy of this store, or a replica with an older version. If the copy is gone, delete its history with "tnatsd offload discard".'
        : `If they were lost, get the id from "tnatsd offload list", and run "tnatsd offload restore -c <file> <id>" ${onSpare}. After that, or if they were removed, for example by an older version, delete the objects with: ${giveUpCommand(name, offload.kept)}`,
    );
  }
  if (offload?.error) {
    yield finding(
      'offload_failing',
      place,
      `The offloading of the ${stream} has a problem: ${offload.error}.`,
      'Read the log of the server, and run tnatsd offload check with its configuration file. Messages that cannot be uploaded stay on disk, so watch the free space.',
    );
  }
}
