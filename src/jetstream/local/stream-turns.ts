/**
 * Limits how many streams of the server are opened or closed at a time, because each needs memory, files and the disk.
 * Accounts take turns. An account that has none in progress waits only for the limit `most`, so neither a thousand
 * streams of another account nor some very slow ones keep it waiting.
 */
import { FewAtATime } from '../../base/few-at-a-time.ts';

export const together = 8;
export const most = 32;

export const streamTurns = (): FewAtATime =>
  new FewAtATime(most, (own, all) => own === 0 || all < together);
