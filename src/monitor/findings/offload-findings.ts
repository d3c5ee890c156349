import type { StreamFacts } from '../survey/facts.ts';
import { type Finding, finding } from './finding.ts';
import { assetText } from './wording.ts';

/** Each replica offloads by itself, so each has its own findings. */
export function* offloadFindings(
  server: string,
  { account, name, offload, group }: StreamFacts,
): Generator<Finding> {
  const place = { server, account, stream: name };
  const stream = group === undefined ? assetText(place) : `${assetText(place)} on ${server}`;
  if (offload?.missing) {
    yield finding(
      'offload_missing',
      place,
      `In the ${stream}, ${offload.missing}.`,
      'Check bucket, prefix and keys in the offload block, or restore an earlier version of the object. Consumers wait at that message. To accept the loss, purge the stream up to the end of the object.',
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
