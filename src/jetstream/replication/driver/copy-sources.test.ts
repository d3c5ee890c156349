import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CopySources, decodeSources, sourcesMax } from './copy-sources.ts';

const peers = Array.from({ length: sourcesMax + 1 }, (_, n) => `server_${n}`);

function after(...sources: string[]): CopySources {
  const noted = new CopySources([]);
  for (const source of sources) noted.note(source);
  return noted;
}

test('each source is listed once', () => {
  assert.deepEqual(after('server_0', 'server_1', 'server_0').peers, ['server_0', 'server_1']);
});

test('an unknown source, or one too many, makes the whole list unknown', () => {
  assert.equal(after('server_0', '', 'server_1').peers, undefined);
  assert.deepEqual(after(...peers.slice(1)).peers, peers.slice(1));
  assert.equal(after(...peers).peers, undefined);
});

test('a comparison clears the list only if nothing was copied since its digest', () => {
  const sources = after('server_0');
  const { version } = sources;
  sources.note('server_0');
  sources.clear(version);
  assert.deepEqual(sources.peers, ['server_0']);
  sources.clear(sources.version);
  assert.deepEqual(sources.peers, []);
});

test('only a short list of peers is understood', () => {
  for (const list of [[], ['server_0']]) assert.deepEqual(decodeSources(list), list);
  for (const other of [undefined, null, 'server_0', {}, [7], [''], peers])
    assert.equal(decodeSources(other), undefined);
});
