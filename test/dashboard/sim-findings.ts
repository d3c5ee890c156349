/** /findings of a simulated server, which has no monitoring port. */
import {
  buildFindings,
  type FindingsDocument,
} from '../../src/monitor/findings/findings-document.ts';
import { Inspection } from '../../src/monitor/findings/inspection.ts';
import type { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';

const inspections = new WeakMap<object, Inspection>();

export function inspectionOf({ program }: SimJsNode): Inspection {
  if (!inspections.has(program!)) inspections.set(program!, new Inspection(program!['context']));
  return inspections.get(program!)!;
}

/** Of the whole cluster. */
export function findingsOf(cluster: SimJsCluster, node: SimJsNode): Promise<FindingsDocument> {
  node.program!.server.options.monitorCluster = true;
  return cluster.time.drive(buildFindings(inspectionOf(node)));
}
