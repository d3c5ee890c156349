// One file with Node and the program, as a "single executable application" of Node. bin/launch.cjs is its main script.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { root } from '../project.mjs';
import { fuse, linuxExecutable, resourceName } from './elf.mjs';
import { hostPlatform, runtimeOf, versionOf } from './runtimes.mjs';
import { isInstalled, output, ReleaseError, scratchFolder } from './tools.mjs';

const filesIn = (folder) => readdirSync(folder).map((name) => join(folder, name));

/** They begin with their hash; those of the library do not. */
function programFiles() {
  return filesIn(join(root, 'dist')).filter(
    (path) => path.endsWith('.cjs') && /^\/\/ \w{64}\n/.test(readFileSync(path, 'latin1')),
  );
}

/**
 * With these flags V8 optimizes sooner after it has seen a new type, and uses its expensive optimizer only for the hottest code. A server
 * that gets load right after its start then spends less time on compiling (docs/PERFORMANCE.md).
 * They were measured only with Linux's Node.
 */
const v8Flags = {
  linux: [
    '--minimum-invocations-after-ic-update=200',
    '--invocation-count-for-turbofan=30000',
    // Otherwise V8 collects a small heap for every 8 MiB of new buffers, which is a fifth of the work in `bench -- spread`.
    '--heap-growing-percent=100',
    // src/platform/memory/node-memory.ts says why. It would set this only after a burst has begun.
    '--external-memory-accounted-in-global-limit',
  ],
};

/** By default V8 ends the process at a heap of 2 or 4 GiB, however much memory the machine or container has. */
const heapFlag = '--max-old-space-size-percentage=90';

const systemOf = (platform) => platform.split('-')[0];

/** The same version of Node must write it that will read it. */
function buildBlob(platform, files) {
  const cwd = scratchFolder();
  const assets = Object.fromEntries(files.map((path) => [basename(path), path]));
  const config = {
    main: 'launch.cjs',
    output: 'blob',
    disableExperimentalSEAWarning: true,
    execArgv: [heapFlag, ...(v8Flags[systemOf(platform)] ?? [])],
    assets,
  };
  // The blob has the path of the main script.
  copyFileSync(join(root, 'bin', config.main), join(cwd, config.main));
  writeFileSync(join(cwd, 'sea.json'), JSON.stringify(config));
  output(runtimeOf(hostPlatform, versionOf(platform)), ['--experimental-sea-config', 'sea.json'], {
    cwd,
  });
  return readFileSync(join(cwd, config.output));
}

async function inject(path, blob) {
  const postject = await import('postject');
  await postject.inject(path, resourceName, blob, {
    sentinelFuse: fuse,
    machoSegmentName: 'NODE_SEA',
  });
}

/** Runs a tool that not every machine has. */
function tryTool(command, args, path, otherwise) {
  if (isInstalled(command)) output(command, [...args, path]);
  else console.error(`release: ${command} is not installed, so ${path} ${otherwise}`);
}

/** Node's signature would be a broken one. It is the end of the file, and the fifth data directory of PE32+ names it. */
function withoutAuthenticode(file) {
  const entry = file.readUInt32LE(0x3c) + 24 + 112 + 4 * 8;
  const end = file.readUInt32LE(entry) || file.length;
  return file.fill(0, entry, entry + 8).subarray(0, end);
}

const writeProgram = (path, bytes) => writeFileSync(path, bytes, { mode: 0o755 });

const writers = {
  linux: (path, node, blob) => writeProgram(path, linuxExecutable(node, blob)),
  async darwin(path, node, blob) {
    writeProgram(path, node);
    tryTool(
      process.platform === 'darwin' ? 'strip' : 'llvm-strip',
      ['-x'],
      path,
      'keeps 22 MB of symbols',
    );
    await inject(path, blob);
    tryTool(
      'codesign',
      ['-f', '-s', '-'],
      path,
      'must be signed on a Mac: codesign -f -s - tnatsd',
    );
  },
  async win32(path, node, blob) {
    writeProgram(path, withoutAuthenticode(node));
    await inject(path, blob);
  },
};

/** Starts and stops the executable; resolves with the code caches that it has written. */
async function makeCaches(path) {
  const cwd = scratchFolder();
  writeFileSync(
    join(cwd, 'conf'),
    // Something of every file of the program.
    `listen: "127.0.0.1:-1", http: "127.0.0.1:-1", jetstream { store_dir: store }
    server_name: a, mqtt { listen: "127.0.0.1:-1" }`,
  );
  const env = { ...process.env, NODE_OPTIONS: undefined, XDG_CACHE_HOME: cwd };
  const server = spawn(path, ['-c', 'conf'], { cwd, env, timeout: 120_000, killSignal: 'SIGKILL' });
  let log = '';
  server.stderr.on('data', (text) => {
    log += text;
    // Not at once: on Windows the signal leaves it no time to write.
    if (log.includes('Server is ready')) setTimeout(() => server.kill(), 1000).unref();
  });
  await once(server, 'close');
  if (!log.includes('Server is ready')) throw new ReleaseError(`${path} does not start:\n${log}`);
  return filesIn(join(cwd, 'tnatsd'));
}

/** A code cache is valid only on the platform that made it; executables for others write theirs at the first start. */
export async function buildExecutable(platform, path) {
  const node = runtimeOf(platform);
  const write = (to, files) =>
    writers[systemOf(platform)](to, readFileSync(node), buildBlob(platform, files));
  const files = programFiles();
  if (platform === hostPlatform) {
    const first = join(scratchFolder(), basename(path));
    await write(first, files);
    files.push(...(await makeCaches(first)));
  }
  await write(path, files);
}
