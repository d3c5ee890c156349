import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startNode } from '../cluster/leaf-servers.ts';
import { folder } from './certificates.ts';
import { caseNames, judge } from './trust-cases.ts';

for (const name of caseNames)
  test(`trusted: ${name}`, async (t) => {
    const { found, right } = await judge(t, 'tnatsd', name);
    assert.equal(found, right);
  });

test('a damaged authority is told at the start and after a reload', async (t) => {
  const text = `leafnodes { remotes: [ { url: "tls://localhost:1", tls { ca_file: "${folder}/bundle.pem" } } ] }`;
  const node = await startNode(t, 'tnatsd', text);
  const told = /\[WRN\] tls: ca_file ".*bundle.pem" has damaged certificates, .* begin at line 1/g;
  assert.equal(node.log().match(told)?.length, 1);
  await node.reload(`${text}\ndebug: true`);
  assert.equal(node.log().match(told)?.length, 2);
});
