import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { getJson, temporaryFolder } from '../conformance/spawned-server.ts';
import { freePort } from '../free-port.ts';
import { inProject, start } from '../release/programs.ts';

const script = inProject('bin/tnatsd.cjs');
const onUnix = { skip: process.platform === 'win32' };

/** The exit code and the output, in one text. */
function reload(...args: string[]): Promise<string> {
  return new Promise((resolve) => {
    execFile(process.execPath, [script, 'reload', ...args], (error, stdout, stderr) =>
      resolve(`${error?.code ?? 0} ${stdout}${stderr}`),
    );
  });
}

async function startServer(t: TestContext) {
  const folder = temporaryFolder(t);
  const [file, pidFile] = [join(folder, 'server.conf'), join(folder, 'pid')];
  const http = `127.0.0.1:${await freePort()}`;
  const base = `listen: "127.0.0.1:${await freePort()}", http: "${http}", pid_file: "${pidFile}"`;
  const write = (more: string): void => writeFileSync(file, `${base}\n${more}\n`);
  write('');
  const server = start(t, [process.execPath, script, '-c', file]);
  await server.logs(/Server is ready/);
  const maxPayload = async (): Promise<unknown> =>
    (await getJson(`http://${http}/varz`))?.max_payload;
  return { pid: server.pid, pidFile, write, maxPayload };
}

test('reload waits for the result, and reports a failure without the values', onUnix, async (t) => {
  const { pid, pidFile, write, maxPayload } = await startServer(t);
  write('max_payload: 1000');
  assert.match(await reload(pidFile), /^0 The server .* has reloaded/);
  assert.equal(await maxPayload(), 1000);
  for (const [text, expected] of [
    ['server_name: hush', /^1 .*needs a restart \(ServerName\)/],
    ['hush: 1', /^1 .*an error at .*server.conf:2:1/],
  ] as const) {
    write(text);
    const output = await reload(`${pid}`);
    assert.match(output, expected);
    assert.doesNotMatch(output, /hush/);
  }
  assert.equal(await maxPayload(), 1000);
  write('');
  for (const output of await Promise.all([reload(pidFile), reload(pidFile)]))
    assert.match(output, /^0 /);
});

test('reload says when it has no result, and can be repeated', onUnix, async (t) => {
  const { pid, pidFile } = await startServer(t);
  process.kill(pid, 'SIGSTOP');
  const output = await reload(pidFile, '--timeout', '1s');
  process.kill(pid, 'SIGCONT');
  assert.match(output, /^2 .*the signal was sent, but .* no result within 1 s/);
  assert.match(await reload(pidFile), /^0 /);
  assert.match(await reload(`${pidFile}.missing`), /^2 .*invalid pid: .*name one server/);
});
