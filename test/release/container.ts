/** The image without a container engine: skopeo and umoci verify and unpack it, bubblewrap and chroot run it. Needs root. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { tnatsdVersion } from '../../src/base/version.ts';
import { type Cleanup, temporaryFolder } from '../conformance/spawned-server.ts';
import { childOf, inProject, run, start } from './programs.ts';

export interface Image {
  readonly root: string;
  readonly compressedBytes: number;
  readonly config: {
    User: string;
    Env: string[];
    Entrypoint: string[];
    Cmd: string[];
    ExposedPorts: object;
  };
}

export function unpackImage(t: Cleanup, architecture: string): Image {
  const folder = temporaryFolder(t);
  const [one, root] = [`${folder}/image:one`, join(folder, 'root')];
  const all = `oci:${inProject('build/release/image')}:${tnatsdVersion}`;
  run(['skopeo', '--override-arch', architecture, 'copy', all, `oci:${one}`]);
  run(['umoci', 'raw', 'unpack', '--image', one, root]);
  const inspect = (flag: string) => JSON.parse(run(['skopeo', 'inspect', flag, `oci:${one}`]));
  const layers: { size: number }[] = inspect('--raw').layers;
  const compressedBytes = layers.reduce((sum, { size }) => sum + size, 0);
  return { root, compressedBytes, config: inspect('--config').config };
}

interface ContainerOptions {
  readonly args?: readonly string[];
  readonly env?: readonly string[];
  /** `uid:gid` */
  readonly user?: string;
  /** Folders of the machine by their paths in the container. */
  readonly volumes?: Record<string, string>;
}

function mountsOf(root: string, volumes: Record<string, string>): string[] {
  const binds = Object.entries(volumes).flatMap(([path, folder]) => {
    const place = join(root, path);
    mkdirSync(place, { recursive: true });
    return ['--bind', folder, place];
  });
  return ['--ro-bind', root, root, '--proc', `${root}/proc`, '--dev', `${root}/dev`, ...binds];
}

/** As process 1, with a read-only root and a network of its own. Resolves when the server is ready. */
export async function startContainer(
  t: Cleanup,
  { root, config }: Image,
  options: ContainerOptions = {},
) {
  const { args = config.Cmd, env = [], user = config.User, volumes = {} } = options;
  const inside = ['chroot', `--userspec=${user}`, root, '/bin/env', '-i', ...config.Env, ...env];
  const apart = ['bwrap', '--unshare-net', '--unshare-pid', '--as-pid-1', '--ro-bind', '/', '/'];
  const outer = start(t, [
    ...apart,
    ...mountsOf(root, volumes),
    ...inside,
    ...config.Entrypoint,
    ...args,
  ]);
  await outer.logs(/Server is ready/);
  const pid = childOf(outer.pid);
  const enter = ['nsenter', '-t', String(pid), '--mount', '--net', '--pid'];
  const exec = (...command: string[]) => run([...enter, ...inside, ...command]);
  const get = (path: string) => JSON.parse(exec('wget', '-qO-', `http://127.0.0.1:8222${path}`));
  /** A client that sends `text` and stays; its log is what it gets. */
  const talk = (text: string) => {
    const shell = '(printf %s "$0"; sleep 100) | nc 127.0.0.1 4222 >&2';
    return start(t, [...enter, ...inside, 'sh', '-c', shell, `CONNECT {"protocol":1}\r\n${text}`]);
  };
  return { ...outer, pid, exec, get, talk };
}
