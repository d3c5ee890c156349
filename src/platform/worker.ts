/**
 * Worker threads as a parameter: long computations leave the event loop. The node implementation is
 * in node-worker.ts; a simulation answers synchronously instead of starting one.
 */
export interface WorkerHandler {
  /** The thread gets the environment variables of the process. */
  readonly inheritsEnvironment?: boolean;
  /** Limits the heap for new objects. Buffers that have become garbage are then freed sooner. */
  readonly youngHeapMegabytes?: number;
  onMessage(message: unknown): void;
  /** The thread ended on its own: after an error, or because it could not start. Once. */
  onExit(error: Error | undefined): void;
}

export interface WorkerLink {
  /** Messages are copied, except for the objects in `transfer`, which move to the thread. */
  post(message: unknown, transfer?: readonly object[]): void;
  /** How long the thread's event loop has been at work since it started. */
  busyMs?(): number;
  /** While an answer is due that nothing else waits for. */
  keepAlive?(keeps: boolean): void;
  /** Ends the thread; `onExit` is not called any more. Idempotent. */
  terminate(): void;
}

export interface Workers {
  /** They only answer messages, so a worker that has timers or a network must run in the caller's thread. */
  readonly areSimulated?: boolean;
  /** `source` is `import.meta.resolve('./x-worker.ts')`, which the bundler replaces with the text of that program. */
  start(source: string, handler: WorkerHandler): WorkerLink;
}
