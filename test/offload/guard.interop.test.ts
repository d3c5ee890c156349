/** No other server serves the stubs of a stream, or removes it. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import {
  firstRelease,
  hasHistory,
  releasedProgram,
  releaseWithoutChecksums,
  releaseWithoutWitnesses,
  secondRelease,
} from '../earlier-release.ts';
import { MockS3 } from './mock-s3.ts';
import { metadata, OffloadServer, tnatsd } from './offload-server.ts';

test('offloaded streams outlive other servers that create and delete streams of their names', async (t) => {
  const server = await OffloadServer.start(t, (await MockS3.start(t)).url);
  const names = ['CREATED', 'UPDATED'];
  await server.ask('STREAM.CREATE.CREATED', { name: 'CREATED', metadata });
  await server.ask('STREAM.CREATE.UPDATED', { name: 'UPDATED' });
  for (const name of names) await server.fill(name, 500);
  await server.ask('STREAM.UPDATE.UPDATED', { name: 'UPDATED', metadata });
  for (const name of names) await server.untilOffloaded(name, 8e6);
  await server.stop('SIGKILL');
  execFileSync(process.execPath, [tnatsd[1]!, 'store', 'fold', '-sd', server.folder], {
    stdio: 'pipe',
  });

  const releases = hasHistory
    ? [firstRelease, secondRelease, releaseWithoutWitnesses, '2c89d6b2', releaseWithoutChecksums]
    : [];
  const programs = [
    ...['2.9.25', '2.10.29', '2.11.17', '2.12.15', '2.14.11', ''].map((version) => [
      join(projectRoot, '.cache/go-bin', version, 'nats-server'),
    ]),
    ...releases.map((commit) => releasedProgram(commit)),
  ];
  for (const program of programs) {
    await server.run(program, ['-js']);
    for (const name of names) {
      assert.equal(
        (await server.ask(`STREAM.DELETE.${name}`)).error?.err_code,
        10059,
        `${program}`,
      );
      assert.equal((await server.ask(`STREAM.CREATE.${name}`, { name })).state.messages, 0);
      if (program !== programs.at(-1)) await server.ask(`STREAM.DELETE.${name}`);
    }
    await server.stop();
  }

  await server.run();
  assert.match(server.log, /Another server has created a second stream '\$G > CREATED'/);
  for (const name of names) await server.assertReplay(name, 500);
});
