/** Runs in the thread for the journal. Its only message brings the shared memory. */

import { workerPort } from '../node/node-worker.ts';
import { JournalSlot } from './journal-slot.ts';

const port = workerPort();
port.once('message', (memory: SharedArrayBuffer) => {
  port.postMessage('ready');
  new JournalSlot(memory).serve();
});
