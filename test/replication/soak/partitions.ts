import type { ProcessJsNode } from '../harness/process-js-cluster.ts';

/** A network between processes in which routes can be silenced. Clients reach every server all the time. */
export interface Partitions {
  /** Nothing passes in this direction. */
  block(from: ProcessJsNode, to: ProcessJsNode): void;
  heal(): void;
}
