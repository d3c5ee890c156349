// The test files that .ci/run plays besides those of `npm test`. All others are left to .ci/full.
// Each entry is the end of the path of exactly one file. If a new one makes .ci/run take more than 20 minutes, take another out.
export const shortTier = [
  // The recorded responses of nats-server.
  'conformance/replay.test.ts',
  'conformance/replay-rest.test.ts',
  'conformance/jetstream/replay.test.ts',
  'conformance/jetstream/replay-rest.test.ts',
  'conformance/jetstream/replay-cluster.test.ts',
  'conformance/system/replay.test.ts',
  'conformance/monitor/replay.test.ts',
  'conformance/conf/options.test.ts',

  // Side by side with nats-server 2.15.4.
  'interop/stores.interop.test.ts',
  'interop/routes.interop.test.ts',
  'interop/leafnodes.interop.test.ts',
  'replication/streams/same-answers.interop.test.ts',

  // Crashes and failing disks.
  'store/file/file-store-crash.test.ts',
  'store/file/damage.test.ts',
  'store/raft/group-files.test.ts',
  'test/crash/crash.test.ts',
  'test/crash/sim-crash.test.ts',
  'store/commit/crash.test.ts',
  'store/file/remains.test.ts',
  'store/file/front-cut.test.ts',
  'store/file/index-file.test.ts',
  'offload/replicas.test.ts',
  'offload/copies.test.ts',
  'offload/histories.test.ts',
  'sim/replication/histories.test.ts',
  'sim/replication/maintenance.test.ts',
  'sim/replication/sleep.test.ts',
  'test/replication/consumers/sleep.test.ts',
  'replication/leaders/holds.test.ts',
  'replication/leaders/hub-holds.test.ts',

  // Models.
  'store/file/file-store-contract.test.ts',
  'store/memory/memory-store.contract.test.ts',
  'src/subject/sublist.test.ts',
  'src/auth/permissions.test.ts',
  'src/store/overlap.test.ts',
  'store/file/read-plans.test.ts',
  'jetstream/account-model.test.ts',

  // Simulated clusters.
  'test/replication/streams/streams.test.ts',
  'test/replication/consumers/consumers.test.ts',
  'test/replication/leaders/failover.test.ts',
  'test/replication/leaders/handover.test.ts',
  'test/replication/leaders/can-stop.test.ts',
  'test/replication/streams/long-changes.test.ts',
  'test/replication/repair/lost-log-end.test.ts',
  'sim/raft/raft.test.ts',

  // One test with each real component: the clients, the CLI, mosquitto, nginx and HAProxy, Prometheus, an OpenID provider, and SeaweedFS.
  'interop/go.interop.test.ts',
  'interop/javascript.interop.test.ts',
  'interop/python.interop.test.ts',
  'documents/walkthrough.interop.test.ts',
  'mqtt/clients.interop.test.ts',
  'http/proxies.interop.test.ts',
  'release/alerts.interop.test.ts',
  'oidc/real-provider.test.ts',
  'offload/seaweedfs.interop.test.ts',
  'offload/streams.interop.test.ts',
  'offload/overlap.test.ts',
  'offload/each-step.test.ts',
  'offload/reading.test.ts',
  'offload/budget.test.ts',
  'offload/worker.test.ts',
];
