/**
 * Checks the new stream after it was closed and opened again. Offloading has compared every byte of a message with its new object before
 * it made the stub, so no payload is downloaded here.
 */

import { counted, digits } from '../../../monitor/findings/wording.ts';
import type { FileStreamStore } from '../../../store/file/file-store.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import { everything } from '../../../store/stream-store.ts';
import type { CommandHost } from '../command-host.ts';
import { Fault, type SourceBucket } from '../source-bucket.ts';
import { objectsOf } from '../source-objects.ts';
import { readLastMessages } from './restore-plan.ts';
import type { RestoreState } from './restore-state.ts';
import { addToTally } from './tally.ts';

/** The copy is of no use, and has to be made anew. */
export class BadCopyError extends Error {}

const messagesPerTurn = 4096;

/** Visits the messages of a store in their order, without their offloaded payloads. `betweenTurns` runs after every few thousand. */
export async function visitHeads(
  host: CommandHost,
  { heads }: FileStreamStore,
  visit: (msg: StoredMsg) => void,
  betweenTurns: (visited: number) => Promise<void> | void,
): Promise<void> {
  const msg = new StoredMsg();
  for (let next = 1, visited = 0; ;) {
    const result = heads.readNext(next, everything, msg);
    if (result === 'none') return;
    if (result === 'damaged') throw new BadCopyError(`its files are damaged at sequence ${next}`);
    if (result === 'cold') {
      host.signal.throwIfAborted();
      await heads.warmNext(next, everything);
      continue;
    }
    next = msg.sequence + 1;
    visit(msg);
    if (++visited % messagesPerTurn !== 0) continue;
    await betweenTurns(visited);
    await host.turns.next();
  }
}

/** Rejects with a BadCopyError unless each stub has an object that the configured keys open, and the tally is that of the old objects. */
export async function checkCopy(
  host: CommandHost,
  bucket: SourceBucket,
  store: FileStreamStore,
  state: RestoreState,
): Promise<void> {
  const listed = objectsOf(await bucket.list(state.id));
  const ends = await readLastMessages(host, bucket, listed);
  const objects = listed.filter((_, i) => !(ends[i] instanceof Fault));
  const fault = ends.find((end) => end instanceof Fault);
  const found = { messages: 0, hash: 0 };
  let [opened, covered] = [0, 0];
  const visit = (msg: StoredMsg): void => {
    addToTally(found, msg);
    for (; opened < objects.length && objects[opened]!.first <= msg.sequence; opened++)
      covered = Math.max(covered, objects[opened]!.last);
    if (!msg.isStub || msg.sequence <= covered) return;
    const why = fault === undefined ? '' : `: ${fault.text}`;
    throw new BadCopyError(`no new object has message ${msg.sequence}${why}`);
  };
  await visitHeads(host, store, visit, (visited) =>
    host.showProgress(`Checking message ${digits(visited)} of ${digits(state.messages)}`),
  );
  // Later steps have removed messages from a copy that had passed.
  if (state.step !== 'copying') return;
  if (found.messages !== state.messages)
    throw new BadCopyError(
      `it has ${counted(found.messages, 'message')} instead of ${digits(state.messages)}`,
    );
  if (found.hash !== state.hash || store.state().lastSequence !== state.through)
    throw new BadCopyError('its messages differ from those of the old objects');
}
