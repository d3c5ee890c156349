/** Holds together the list in the manual, the table in the code, and what servers really subscribe to. */

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../../src/base/test-support/project-root.ts';
import { InternalClient } from '../../../src/deliver/internal-client.ts';
import { dashboardSubject } from '../../../src/monitor/dashboard/documents.ts';
import { internalRowOf } from '../../../src/subject/find-internal.ts';
import { internalSubjects, type Senders } from '../../../src/subject/internal-subjects.ts';
import { read } from '../../documents/blocks.ts';
import { tours } from '../../fuzz/forged/tours.ts';
import { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import { Patches } from '../../sim/replication/patches.ts';
import { samples } from './samples.ts';

const words: Record<Senders, string> = {
  clients: 'clients',
  leafNodes: 'servers',
  sessionSharers: 'session servers',
  members: 'members',
  raft: 'Raft',
  nobody: 'nobody',
  operators: 'operators',
};

test('the manual lists the table', () => {
  const [, list = ''] = read('docs/INTERNAL-SUBJECTS.md').split(
    /^## (?:The list|What is refused)$/m,
  );
  const listed = [...list.matchAll(/^\| (`.*?`) \| .* \| (.+) \|$/gm)].map(([, subjects, who]) => [
    subjects,
    who,
  ]);
  const table = internalSubjects.map(({ patterns, senders }) => [
    patterns.map((pattern) => `\`${pattern}\``).join(', '),
    words[senders],
  ]);
  assert.deepEqual(listed, table);
});

test('each pattern finds its own row, also behind the way to another cluster', () => {
  for (const { subject, row } of samples) {
    for (const way of [
      '',
      '_GR_.abcdef.ghijkl.',
      '$GR.abcd.',
      '_GR_.abcdef.ghijkl._GR_.abcdef.ghijkl.',
    ])
      assert.equal(internalRowOf(way + subject), row, way + subject);
  }
  for (const subject of [
    'a',
    '$',
    '_',
    '_INBOX.a',
    '$JS',
    '$JSC',
    '$MQTT.a',
    '$KV.a.b',
    '$SYS.brokers.a',
    '_GR_.a',
  ])
    assert.equal(internalRowOf(subject), undefined, subject);
  assert.equal(internalRowOf('$JS.M.API.INFO')?.senders, 'clients', 'a domain may be called M');
  assert.equal(internalRowOf('$JS.ACK.$MQTT_msgs.exporter_1.1.1.1.1.0')?.senders, 'clients');
});

/** They listen where a configuration says: the subjects of a stream, and the deliver subject of its mirror or source. */
const isChosen = (file: string, subject: string): boolean =>
  file === 'src/jetstream/stream/ingest.ts' ||
  file === 'src/cluster/holds/brakes.ts' ||
  file === 'src/cluster/holds/late-messages.ts' ||
  // An ordinary inbox, whose responses the server only passes on.
  (file === 'src/rights/questions.ts' && subject.startsWith('_INBOX.')) ||
  (file === 'src/cluster/holds/hold.ts' && !subject.startsWith('$')) ||
  (file === 'src/jetstream/sourcing/upstream.ts' && !subject.startsWith('$'));

/** They call methods of these names on other things than an InternalClient. */
const notInternal =
  /^src\/(?:dashboard\/|cli\/|client\/subscriptions|rights\/connection-guard|http\/(?:inbox|routes\/subjects)\.ts|mqtt\/session\/(?:session|subscribe-packets)\.ts)/;

function filesThatSubscribe(): string[] {
  return readdirSync(join(projectRoot, 'src'), { recursive: true, encoding: 'utf8' })
    .map((path) => `src/${path}`)
    .filter(
      (path) =>
        /\.ts$/.test(path) && !/\.test\.ts$|test-support/.test(path) && !notInternal.test(path),
    )
    .filter((path) => /\.subscribe(?:Sink)?\(/.test(read(path)));
}

/** The file that subscribes, behind those whose own `subscribe` only passes the call on. */
function callersIn(stack: string): string[] {
  const frames = [...stack.matchAll(/at (.*)\/(src\/[\w/-]+\.ts):/g)];
  const last = frames.findIndex(([, name]) => !/\.subscribe /.test(name!));
  return frames.slice(0, last + 1).map(([, , file]) => file!);
}

test('every subscription of a server has a row', async (t) => {
  const patches = new Patches();
  t.after(() => patches.undo());
  const files = new Set<string>();
  const withoutRow = new Set<string>();
  for (const method of ['subscribe', 'subscribeSink']) {
    patches.around(InternalClient, method, ({ account }, subscribe, subject: string) => {
      const callers = callersIn(new Error().stack!);
      const file = callers.at(-1)!;
      const senders = internalRowOf(subject)?.senders;
      const hasRow =
        senders !== undefined && (senders !== 'operators' || !['A', 'B'].includes(account.name));
      for (const one of callers) files.add(one);
      if (!hasRow && !isChosen(file, subject)) withoutRow.add(`${file}: ${subject}`);
      return subscribe();
    });
  }
  for (const name of [
    'server',
    'cluster',
    'replicatedFeatures',
    'callouts',
    'resolvers',
    'offloading',
    'hub',
    'watchers',
    'rights',
  ] as const)
    await tours[name].play(await tours[name].start(1), []);
  // Simulated servers have no monitoring port, which would ask for this.
  const { program } = (await SimJsCluster.alone()).node('n1');
  program!.server.events!.line.serve(dashboardSubject('id'), () => {});
  assert.deepEqual([...withoutRow], []);
  const unseen = filesThatSubscribe().filter((file) => !files.has(file));
  assert.deepEqual(
    unseen,
    [],
    'let a tour of test/fuzz/forged/tours.ts reach the subscriptions of these files',
  );
});
