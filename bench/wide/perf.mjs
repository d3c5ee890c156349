// Says where the time of a row went, in all threads of the tested servers and in the kernel. It needs Linux's `perf`.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { own, scratch } from '../servers.mjs';
import { SetupError } from '../toolchain.mjs';

/** With these flags Node writes the names of its functions to a file that perf reads. */
export const perfFlags = ['--perf-basic-prof', '--no-logfile-per-isolate', '--logfile=/dev/null'];

export const removePerfMap = (pid) => rmSync(`/tmp/perf-${pid}.map`, { force: true });

function report(file, keys, lines) {
  const args = ['report', '-i', file, '--stdio', '-q', '--sort', keys, '-t', '\t'];
  const text = execFileSync('perf', args, { encoding: 'utf8', stdio: 'pipe', maxBuffer: 1 << 28 });
  const rows = text.split('\n').filter((row) => row !== '');
  return rows.slice(0, lines).map((row) => row.replace(/\s+/g, ' ').slice(0, 110));
}

/** Runs `work` while the processes are sampled, prints the report, and resolves with the result of `work`. */
export async function withPerf(pids, work) {
  const file = join(scratch(), 'perf.data');
  const args = ['record', '-q', '-N', '-B', '-F', '2500', '-p', pids.join(), '-o', file];
  const perf = own(spawn('perf', args, { stdio: 'inherit' }));
  await once(perf, 'spawn').catch(() => {
    throw new SetupError('--profile needs the program perf, which Debian has in linux-perf');
  });
  const closed = once(perf, 'close');
  const result = await work();
  perf.kill('SIGINT');
  await closed;
  console.log(`Threads:${report(file, 'comm', 6).join()}`);
  console.log(`Code:${report(file, 'dso', 7).join()}`);
  console.log(report(file, 'sym', 30).join('\n'));
  return result;
}
