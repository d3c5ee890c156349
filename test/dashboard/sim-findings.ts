/** /findings of a simulated server, which has no monitoring port. */
import type { Finding } from '../../src/monitor/findings/finding.ts';
import {
  buildFindings,
  type FindingsDocument,
} from '../../src/monitor/findings/findings-document.ts';
import { Inspection } from '../../src/monitor/findings/inspection.ts';
import type { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';

/** The harness gives routes no login unless a test asks for one, so `port_open` is true of every cluster with its usual accounts. */
class HarnessInspection extends Inspection {
  override findingsOf(...args: Parameters<Inspection['findingsOf']>): Finding[] {
    const hasUsualAccounts = this.context.options.noAuthUser === 'a';
    return super
      .findingsOf(...args)
      .filter(({ kind }) => kind !== 'port_open' || !hasUsualAccounts);
  }
}

const inspections = new WeakMap<object, Inspection>();

export function inspectionOf({ program }: SimJsNode): Inspection {
  if (!inspections.has(program!))
    inspections.set(program!, new HarnessInspection(program!['context']));
  return inspections.get(program!)!;
}

/** Of the whole cluster. */
export function findingsOf(cluster: SimJsCluster, node: SimJsNode): Promise<FindingsDocument> {
  node.program!.server.options.monitorCluster = true;
  return cluster.time.drive(buildFindings(inspectionOf(node)));
}
