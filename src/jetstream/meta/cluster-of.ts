/** The way from a JetStream to its cluster, for the server and its monitoring. It loads none of the cluster's code. */
import type { JetStream } from '../local/jetstream.ts';
import type { JetStreamCluster } from './jetstream-cluster.ts';

/** Filled by `JetStreamCluster.open`. */
export const clusters = new WeakMap<JetStream, JetStreamCluster>();

/** Undefined on a single server, and without JetStream. */
export function clusterOf(js: JetStream | undefined): JetStreamCluster | undefined {
  return js && clusters.get(js);
}
