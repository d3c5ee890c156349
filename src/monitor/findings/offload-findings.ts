import type { StreamRow } from '../survey/rows.ts';
import { type Finding, finding } from './finding.ts';
import { assetText } from './wording.ts';

export function* offloadFindings({ account, name, offload }: StreamRow): Generator<Finding> {
  const place = { account, stream: name };
  if (offload?.missing) {
    yield finding(
      'offload_missing',
      place,
      `In the ${assetText(place)}, ${offload.missing}.`,
      'Check bucket, prefix and keys in the offload block, or restore an earlier version of the object. Consumers wait at that message. To accept the loss, purge the stream up to the end of the object.',
    );
  }
  if (offload?.error) {
    yield finding(
      'offload_failing',
      place,
      `The offloading of the ${assetText(place)} has a problem: ${offload.error}.`,
      'Read the log of the server, and run tnatsd offload check with its configuration file. Messages that cannot be uploaded stay on disk, so watch the free space.',
    );
  }
}
