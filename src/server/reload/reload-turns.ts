import { noteWork } from '../../platform/stall-watch.ts';
import { type Turns, workTurns } from '../../platform/work-turns.ts';
import type { Server } from '../server.ts';

/** The turns of a reload. Once the server stops, `next` rejects: what is left of the reload must not start anything. */
export function reloadTurns(server: Pick<Server, 'scheduler' | 'shuttingDown'>): Turns {
  const turns = workTurns(server.scheduler);
  return {
    share: turns.share,
    async next() {
      await turns.next();
      refuseWhileStopping(server);
      noteWork(() => 'reloading the configuration');
    },
  };
}

export function refuseWhileStopping({ shuttingDown }: Pick<Server, 'shuttingDown'>): void {
  if (shuttingDown) throw new Error('the server is shutting down');
}
