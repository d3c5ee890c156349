// node scripts/record-sessions.mjs [group…]: records the answers of the real nats-server to the
// session tables of test/conformance into test/conformance/recorded. Needs nats-server 2.15.4
// (NATS_SERVER, .cache/go-bin or ~/go/bin). `monitor` records the monitoring documents,
// `system` the answers and events of the system account,
// `websocket` the answers to requests for an upgrade, `jetstream` JetStream (CONFORMANCE_ONLY=text
// for the scenarios whose name contains the text; CONFORMANCE_CLUSTER=1 for what a cluster of three
// answers otherwise, after the single server is recorded).
import { spawnSync } from 'node:child_process';
import { ensureInstalled, root } from './setup.mjs';

ensureInstalled();
const kinds = ['monitor', 'system', 'websocket', 'jetstream'];
const programs = ['test/conformance/record.ts'];
for (const kind of kinds) programs.push(`test/conformance/${kind}/record.ts`);
const wanted = process.argv.slice(2);
for (const program of programs) {
  const kind = kinds.find((one) => program.includes(`/${one}/`));
  const others = wanted.filter((one) => !kinds.includes(one));
  const asked = kind === undefined ? others.length > 0 : wanted.includes(kind);
  if (wanted.length > 0 && !asked) continue;
  const { status } = spawnSync(process.execPath, [program, ...wanted], {
    cwd: root,
    stdio: 'inherit',
  });
  if (status !== 0) process.exitCode = status ?? 1;
}
