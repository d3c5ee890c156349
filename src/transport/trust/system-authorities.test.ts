import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { makeCertificate } from '../../../test/ocsp/authority.ts';
import { damagedAuthorities } from '../../options/read/tls-files.ts';
import { Authorities } from './authorities.ts';
import { readSystemAuthorities } from './system-authorities.ts';

const names = ['one', 'two', 'three', 'four'] as const;
const certificates = names.map((name) => makeCertificate({ name, ca: true }));

/** A folder with `one.pem` and `two.pem`, and below it `more` with `three.pem`, a link to it and one to `four.pem`. */
function system(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-system-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const at = (...path: string[]) => join(folder, ...path);
  mkdirSync(at('more'));
  const pem = (index: number) => certificates[index]!.certPem;
  writeFileSync(at('one.pem'), pem(0));
  writeFileSync(at('two.pem'), pem(1));
  writeFileSync(at('more', 'three.pem'), pem(2));
  writeFileSync(at('four.pem'), pem(3));
  symlinkSync('three.pem', at('more', 'hash.0'));
  symlinkSync('../four.pem', at('more', 'four.pem'));
  const places = { files: [at('none.pem'), at('one.pem'), at('two.pem')], folders: [at('more')] };
  const found = (env: Record<string, string> = {}, where = places) => {
    const authorities = readSystemAuthorities(env, where);
    return names.filter((_, index) => authorities.has(certificates[index]!.certificate)).join(' ');
  };
  return { at, found };
}

test('the first file that there is, and all of the folders', (t) => {
  assert.equal(system(t).found(), 'one three four');
});

test('SSL_CERT_FILE and SSL_CERT_DIR name others instead', (t) => {
  const { at, found } = system(t);
  assert.equal(found({ SSL_CERT_FILE: at('two.pem') }), 'two three four');
  assert.equal(found({ SSL_CERT_DIR: `${at('none')}:${at('nowhere')}` }), 'one');
  assert.equal(found({ SSL_CERT_FILE: at('two.pem'), SSL_CERT_DIR: at('none') }), 'two');
  assert.equal(found({ SSL_CERT_FILE: '', SSL_CERT_DIR: '' }), 'one three four');
  const none = { SSL_CERT_FILE: at('none.pem'), SSL_CERT_DIR: at('none') };
  const nobody = readSystemAuthorities(none, { files: [], folders: [] });
  assert.equal(nobody.size, 0, 'who is told to trust nobody does');
  assert.equal(found({ ...none, NODE_EXTRA_CA_CERTS: at('four.pem') }), 'four');
});

test('a system without any has those that come with Node', () => {
  assert.ok(readSystemAuthorities({}, { files: [], folders: [] }).size > 50);
});

test('a damaged certificate costs itself alone, and says where it begins', () => {
  const [one, two] = certificates.map(({ certPem }) => certPem) as [string, string];
  const authorities = new Authorities();
  const cut = `${one.slice(0, 200)}\n`;
  const spoilt = one.replace(/\n.{30}/, '\n');
  const text = `# a comment\n${cut}${two}${spoilt}${one}`.replaceAll('\n', '\r\n');
  const lines = text.split('\n');
  const begins = lines.flatMap((line, at) => (line.startsWith('-----BEGIN') ? [at + 1] : []));
  assert.deepEqual(damagedAuthorities(text), [begins[0], begins[2]]);
  authorities.add(text);
  assert.equal(authorities.size, 2);
  assert.equal(authorities.toPem().length, 2);
  assert.equal(authorities.named(certificates[1]!.certificate.subject).length, 1);
});
