/** Runs in a worker thread: the tasks of one message in order, and one answer for all. */

import { serveWorker } from '../node/node-worker.ts';
import { type FileTask, runFileTask } from './file-tasks.ts';

// Files that are not there are usual, and nobody reads where this thread has looked for them.
Error.stackTraceLimit = 0;
serveWorker((tasks) => (tasks as FileTask[]).map(runFileTask));
