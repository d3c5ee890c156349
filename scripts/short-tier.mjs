// The test files that .ci/run plays besides those of `npm test`. All others are left to .ci/full.
// Each entry is the end of the path of exactly one file. If a new one makes .ci/run take more than 20 minutes, take another out.
export const shortTier = [
  // The recorded responses of nats-server.
  'conformance/replay.slow.test.ts',
  'conformance/replay-rest.slow.test.ts',
  'conformance/jetstream/replay.slow.test.ts',
  'conformance/jetstream/replay-rest.slow.test.ts',
  'conformance/jetstream/replay.cluster.test.ts',
  'conformance/system/replay.slow.test.ts',
  'conformance/monitor/replay.slow.test.ts',
  'conformance/conf/options.slow.test.ts',

  // Side by side with nats-server 2.15.4.
  'interop/stores.interop.test.ts',
  'interop/routes.interop.test.ts',
  'interop/leafnodes.interop.test.ts',
  'replication/streams/same-answers.interop.test.ts',

  // Crashes and failing disks.
  'store/file/file-store-crash.sim.test.ts',
  'store/file/damage.sim.test.ts',
  'store/raft/group-files.sim.test.ts',
  'test/crash/crash.slow.test.ts',
  'test/crash/sim-crash.sim.test.ts',
  'store/commit/crash.sim.test.ts',
  'store/file/remains.sim.test.ts',
  'store/file/front-cut.sim.test.ts',
  'store/file/index-file.sim.test.ts',
  'offload/replicas.slow.test.ts',
  'offload/copies.slow.test.ts',
  'offload/histories.slow.test.ts',
  'sim/replication/histories.slow.test.ts',
  'sim/replication/maintenance.sim.test.ts',
  'sim/replication/sleep.sim.test.ts',
  'test/replication/consumers/sleep.sim.test.ts',
  'replication/leaders/holds.test.ts',
  'replication/leaders/hub-holds.test.ts',

  // Models.
  'store/file/file-store-contract.sim.test.ts',
  'store/memory/memory-store.contract.sim.test.ts',
  'src/subject/sublist.slow.test.ts',
  'src/auth/permissions.slow.test.ts',
  'src/store/overlap.sim.test.ts',
  'store/file/read-plans.sim.test.ts',
  'jetstream/account-model.sim.test.ts',

  // Simulated clusters.
  'test/replication/streams/streams.sim.test.ts',
  'test/replication/consumers/consumers.sim.test.ts',
  'test/replication/leaders/failover.sim.test.ts',
  'test/replication/leaders/handover.sim.test.ts',
  'test/replication/leaders/can-stop.sim.test.ts',
  'test/replication/streams/long-changes.sim.test.ts',
  'test/replication/repair/lost-log-end.sim.test.ts',
  'sim/raft/raft.sim.test.ts',

  // One test with each real component: the clients, the CLI, mosquitto, nginx and HAProxy, Prometheus, an OpenID provider, and SeaweedFS.
  'interop/go.interop.test.ts',
  'interop/javascript.interop.test.ts',
  'interop/python.interop.test.ts',
  'documents/walkthrough.interop.test.ts',
  'mqtt/clients.interop.test.ts',
  'http/proxies.interop.test.ts',
  'release/alerts.interop.test.ts',
  'oidc/real-provider.slow.test.ts',
  'offload/seaweedfs.interop.test.ts',
  'offload/streams.interop.test.ts',
  'offload/overlap.sim.test.ts',
  'offload/each-step.slow.test.ts',
  'offload/reading.slow.test.ts',
  'offload/budget.slow.test.ts',
  'offload/worker.slow.test.ts',
];
