/** Every request of the API against every kind of right. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { apiHandlers } from '../../src/jetstream/api/api-table.ts';
import { locate, unknownRow } from '../../src/rights/decide.ts';
import { apiRows, otherRows } from '../../src/rights/request-table.ts';
import { policyWith, requestTo, settle } from './pure.ts';

/** All are about the bucket `b`, so that one stream serves every kind. Its consumer `own` is a reader of the user. */
const rights = {
  read: '$RIGHT.streams.KV_b.read',
  part: '$RIGHT.streams.KV_b.read.$KV.b.k',
  write: '$RIGHT.streams.KV_b.write.other',
  manage: '$RIGHT.streams.KV_*.manage',
  work: '$RIGHT.consumers.KV_b.c.work',
  keys: '$RIGHT.buckets.b.read',
  put: '$RIGHT.buckets.b.write.k',
  admin: '$RIGHT.buckets.b.manage',
  objects: '$RIGHT.object_stores.b.read',
  upload: '$RIGHT.object_stores.b.write',
  store: '$RIGHT.object_stores.b.manage',
  elsewhere: '$RIGHT.streams.KV_bb.manage',
  malformed: '$RIGHT.streams.KV_b.everything',
};

const managers = 'manage admin';
const wholeReaders = `read keys ${managers}`;
const readers = `part put ${wholeReaders}`;
const workers = `work ${managers}`;
const named = `write work ${readers}`;
const anyone = Object.keys(rights).join(' ');
const reader = { config: { filter_subject: '$KV.b.k' } };

const cases: [subject: string, allowed: string, body?: object | string][] = [
  ['INFO', anyone],
  ['STREAM.NAMES', anyone],
  ['STREAM.LIST', anyone],
  ['STREAM.INFO.KV_b', named],
  ['STREAM.INFO.OBJ_b', 'objects upload store'],
  ['STREAM.MSG.GET.KV_b', readers, { last_by_subj: '$KV.b.k' }],
  ['STREAM.MSG.GET.KV_b', wholeReaders, { last_by_subj: '$KV.b.x' }],
  ['DIRECT.GET.KV_b.$KV.b.k', readers],
  ['DIRECT.GET.KV_b.$KV.b.x', wholeReaders],
  ['DIRECT.GET.KV_b', readers, { seq: 1 }],
  ['DIRECT.GET.KV_b', wholeReaders, { seq: 1, batch: 2 }],
  ['DIRECT.GET.OBJ_b.$O.b.M.x', 'objects upload store'],
  ['STREAM.CREATE.KV_b', managers, { subjects: ['$KV.b.>'] }],
  ['STREAM.CREATE.KV_b', '', { subjects: ['$KV.other.>'] }],
  ['STREAM.CREATE.OBJ_b', 'store', { subjects: ['$O.b.C.>', '$O.b.M.>'] }],
  ['STREAM.UPDATE.KV_b', managers, {}],
  ['STREAM.DELETE.KV_b', managers],
  ['STREAM.PURGE.KV_b', managers],
  ['STREAM.PURGE.KV_b', `put ${managers}`, { filter: '$KV.b.k' }],
  ['STREAM.PURGE.OBJ_b', 'upload store', { filter: '$O.b.C.x' }],
  ['STREAM.MSG.DELETE.KV_b', managers],
  ['STREAM.SNAPSHOT.KV_b', managers, {}],
  ['STREAM.RESTORE.KV_b', '', {}],
  ['STREAM.LEADER.STEPDOWN.KV_b', managers],
  ['STREAM.CANCEL_MOVE.KV_b', managers],
  ['STREAM.PEER.REMOVE.KV_b', managers],
  ['STREAM.PEER.EVACUATE.KV_b', managers],
  ['CONSUMER.NAMES.KV_b', named],
  ['CONSUMER.LIST.KV_b', named],
  ['CONSUMER.CREATE.KV_b', readers, reader],
  ['CONSUMER.CREATE.KV_b', wholeReaders, {}],
  ['CONSUMER.CREATE.KV_b.own', readers, reader],
  ['CONSUMER.CREATE.KV_b.c', managers, reader],
  ['CONSUMER.CREATE.KV_b.new.$KV.b.k', readers, reader],
  ['CONSUMER.DURABLE.CREATE.KV_b.new', readers, reader],
  ['CONSUMER.INFO.KV_b.own', readers],
  ['CONSUMER.INFO.KV_b.c', workers],
  ['CONSUMER.MSG.NEXT.KV_b.own', readers],
  ['CONSUMER.MSG.NEXT.KV_b.c', workers],
  ['CONSUMER.DELETE.KV_b.own', readers],
  ['CONSUMER.DELETE.KV_b.c', managers],
  ['CONSUMER.PAUSE.KV_b.c', managers],
  ['CONSUMER.RESET.KV_b.c', managers],
  ['CONSUMER.UNPIN.KV_b.c', managers],
  ['CONSUMER.LEADER.STEPDOWN.KV_b.own', managers],
  ['CONSUMER.PEER.REMOVE.KV_b.own', managers],
  ['CONSUMER.PEER.EVACUATE.KV_b.own', managers],
  ['META.LEADER.STEPDOWN', ''],
  ['SERVER.REMOVE', ''],
  ['ACCOUNT.PURGE.A', ''],
  ['STREAM.FUTURE.KV_b', ''],
  ['$JS.hub.API.$KV.b.k', `put ${managers}`],
  ['$JS.hub.API.$O.b.M.x', 'upload store'],
  ['$JS.ACK.KV_b.c.1.1.1.1.1', workers],
  ['$JS.ACK.KV_b.own.1.1.1.1.1', readers, '+NXT'],
  ['$JS.ACK.KV_b.own.KV_b.c.1.1.1.1.1', workers],
  ['$JS.FC.KV_b.own.x', readers],
  ['$JS.FC._.hash.KV_b.c.x', workers],
  ['$JS.SNAPSHOT.ACK.KV_b.x.1.1', managers],
  ['$JS.SNAPSHOT.RESTORE.KV_b.x', ''],
  ['$JS.EVENT.ADVISORY.API', ''],
  ['$KV.b.k', `put ${managers}`],
  ['$KV.b.x', managers],
  ['$O.b.C.x', 'upload store'],
];

const whole = (subject: string): string =>
  subject.startsWith('$') ? subject : `$JS.API.${subject}`;

test('each kind of right allows exactly its requests, also in another domain', () => {
  for (const [subject, allowed, body] of cases) {
    for (const to of new Set([
      whole(subject),
      whole(subject).replace('$JS.API.', '$JS.hub.API.'),
    ])) {
      const passing = Object.entries(rights).filter(([, entry]) => {
        return 'rule' in settle(policyWith({ allow: [entry] }), requestTo(to, body));
      });
      const names = passing.map(([name]) => name).sort();
      assert.deepEqual(names, allowed.split(' ').filter(Boolean).sort(), to);
    }
  }
});

test('a denial that concerns no stream changes no verdict', () => {
  const policy = policyWith({ deny: ['$SYS.>'] }, ['unrelated.>']);
  for (const [subject, , body] of cases)
    assert.ok('rule' in settle(policy, requestTo(whole(subject), body)), subject);
});

test('every row has a case, and every request of the server has a row', () => {
  const tested = new Set(cases.map(([subject]) => locate(requestTo(whole(subject))).row));
  for (const row of [...apiRows, ...otherRows]) assert.ok(tested.has(row), row.pattern);
  const served = apiHandlers.flatMap(({ subjects }) => subjects);
  // Those of clusters, and those that streams and consumers answer themselves.
  const root = join(projectRoot, 'src/jetstream');
  const files = readdirSync(root, { recursive: true, encoding: 'utf8' });
  for (const file of files.filter((name) => /(?<!\.test)\.ts$/.test(name))) {
    const text = readFileSync(join(root, file), 'utf8');
    const literals =
      /(?:api\(|subject: )'([A-Z]+\.[A-Z_.*]+)'|`\$JS\.API\.([A-Z]+\.[A-Z.]+\.\$\{[^`]+)`/g;
    for (const [, plain, template] of text.matchAll(literals)) {
      if (file.endsWith('hold-orders.ts')) continue;
      served.push(
        plain ?? template!.replace(/\$\{oldNames[^}]*\}/, '*.*').replace(/\$\{[^}]*\}/g, '*'),
      );
    }
  }
  for (const known of ['META.RESCUE', 'CONSUMER.RESET.*.*', 'DIRECT.GET.*', 'STREAM.PEER.REMOVE.*'])
    assert.ok(served.includes(known), known);
  for (const pattern of served)
    assert.notEqual(
      locate(requestTo(whole(pattern.replace(/[*>]/g, 'x')))).row,
      unknownRow,
      pattern,
    );
});
